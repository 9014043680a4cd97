using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Mon;

/// <summary>The cluster's authority, the key of this monitor, and who is connected with which key.</summary>
internal sealed partial class MonServer
{
    private const long KeyRetryNanos = Units.NanosPerSecond;

    private readonly MapDelta _keyDelta = new();
    private NodeKeys? _keys;
    private long _keyRetryAt;
    private long _adminRetryAt;
    private bool _isAskingForKey;
    private NodeKeyStore? _keyStore;
    private KnownKeys? _reviewed;
    private long _reviewAt;

    /// <summary>True if the cluster requires keys, or that is not known yet. Any thread.</summary>
    public bool RequiresKeys => _keys is not { IsKnownToBeOpen: true };

    /// <summary>Features that this monitor announces. Without OpenSSL it cannot take part in a cluster with
    /// keys.</summary>
    private HelloFeatures OwnFeatures =>
        (_keys?.Own is null ? 0 : HelloFeatures.KeyRecords)
        | (_options.HasOpenMetrics ? HelloFeatures.OpenMetrics : 0);

    /// <summary>Takes this monitor's key from the device, or makes one.</summary>
    private async ReactorTask OpenKeysAsync(DeviceLabel label)
    {
        if (_options.Secrets is not { } secrets) { return; }
        _keys = new NodeKeys(PeerRole.Mon, label.NodeId);
        (_transport.Keys, _dialer.Keys) = (_keys, _keys);
        _keys.Follow(_store.Map);
        _keys.FollowStore(MonList.RemovedBelow(_store), RestoredStore.FirstLaterOsd(_store),
            Authority.FormerOf(_store));
        if (OpenSslLibrary.WhyMissing is { } missing)
        {
            _log.Warn($"this monitor cannot authenticate itself: {missing}");
            return;
        }
        _keyStore = new NodeKeyStore(_device, label, _keys, secrets);
        await _keyStore.LoadAsync();
        Errno status = await _keyStore.EnsureAsync();
        if (status is not Errno.None) { _log.Warn($"the key cannot be written to the device: {ErrnoText.Of(status)}"); }
        await _orders!.LookAsync();
        SignOwnKey();
    }

    /// <summary>Judges a peer by the keys in the map. As long as peers may come without keys, a node that has one may,
    /// too: its copy of the map may be older than the monitors' keys.</summary>
    /// <returns>Null, or the reason for the refusal.</returns>
    private string? WhyNotByKey(in Hello peer) =>
        _keys is null || (peer.Identity is null && _keys.AdmitsPlain) ? null : _keys.Judge(in peer);

    /// <param name="transaction">Null = everything may have changed.</param>
    private void FollowKeys(StoreTransaction? transaction)
    {
        if (_keys is null) { return; }
        _keyDelta.Clear();
        _keyDelta.Full = transaction is null;
        foreach (StoreChange change in transaction?.Changes ?? []) { _keyDelta.Add(change.Key); }
        _keys.Follow(_store.Map, _keyDelta);
        _keys.FollowStore(MonList.RemovedBelow(_store), RestoredStore.FirstLaterOsd(_store),
            Authority.FormerOf(_store));
        if (_keyDelta.Full || _keyDelta.Cluster) { SignOwnKey(); }
    }

    /// <summary>Signs this monitor's certificate. Every monitor has the authority's secret in its store.</summary>
    private void SignOwnKey()
    {
        if (_keys?.Own is not { } own || _store.Map.Cluster is not { Auth: not AuthMode.AuthOff } cluster
            || (own.Certificate.Issuer != _keys.Name && own.Certificate.IsSignedBy(cluster.Authority)))
        {
            return;
        }
        if (Authority.TrySignOwn(_store, _keys.Name, own.Key.Public) is { } certificate)
        {
            _keys.Use(own.Key, certificate);
            SaveCertificateAsync(own.Key, certificate, cluster.Authority).Forget();
        }
    }

    /// <summary>Writes the certificate to the device, with the authority's public key: 'auth recover' needs
    /// that.</summary>
    private async ReactorTask SaveCertificateAsync(SigningKey key, Certificate certificate, PublicKey authority)
    {
        Errno status = await _keyStore!.CertifyAsync(key, certificate.Der, authority.ToBytes());
        if (status is not Errno.None)
        {
            _log.Warn($"the key cannot be written to the device: {ErrnoText.Of(status)}");
        }
    }

    /// <summary>Ends the connections of peers that the map does not let in any more. Answers that are on their way get
    /// half a second: that to the request which has changed the keys is among them.</summary>
    private void ReviewPeers(long nowNanos)
    {
        if (_keys is null || ReferenceEquals(_reviewed, _keys.Known)) { return; }
        if (_reviewAt == 0) { _reviewAt = nowNanos + (KeyRetryNanos / 2); }
        if (nowNanos < _reviewAt) { return; }
        (_reviewed, _reviewAt) = (_keys.Known, 0);
        foreach (ControlSession session in _sessions.ToArray())
        {
            if (!session.IsUp || WhyNotByKey(in session.Connection.PeerHello) is null) { continue; }
            session.Connection.Close(Errno.NotPermitted);
        }
    }

    /// <summary>Has the monitors take the administrator whom this monitor's device names.</summary>
    private void TendNewAdmin(long nowNanos)
    {
        if (_orders!.Admin is not { } admin || nowNanos < _adminRetryAt || _store.Map.Cluster is null)
        {
            return;
        }
        _adminRetryAt = nowNanos + KeyRetryNanos;
        if (_store.Map.Clients.TryFind(admin.Key, out ClientInfo? known) && known.IsAdmin)
        {
            // 'mon recover' may need this administrator, and then replaces all clients.
            if (IsStoreOld || !_orders.TryEndAdmin()) { return; }
            _log.Warn($"{admin.Name} is an administrator with the key {admin.Key}, as this monitor's device says");
            return;
        }
        ControlRequest request = new()
        {
            AuthRecover = new AuthAddRequest { Name = admin.Name, PublicKey = KeyBytes.Of(admin.Key) },
        };
        if (IsLeader)
        {
            _queue.Enqueue(() => _commands.RecoverAdmin(request.AuthRecover, _reactor.Clock.WallMillis).Changes);
            _queue.Pump();
        }
        else if (_leadership.LeaderAddress is { } leader)
        {
            _dialer.AskMonAsync(leader, request, nowNanos + RelayNanos).Forget();
        }
    }

    /// <summary>Has the key of this monitor noted in the map, if another one stands there or none.</summary>
    private void TendOwnKey(long nowNanos)
    {
        if (_keys?.Own is not { } own || _isAskingForKey || nowNanos < _keyRetryAt || IsStoreOld
            || _store.Map.Cluster is not { Auth: not AuthMode.AuthOff } cluster)
        {
            return;
        }
        foreach (MonInfo mon in cluster.Mons)
        {
            if (mon.Id != Id || mon.Store != _instance || mon.Key == own.Key.Public) { continue; }
            _keyRetryAt = nowNanos + KeyRetryNanos;
            ControlRequest request = new() { NodeKey = new NodeKeyRequest { PublicKey = KeyBytes.Of(own.Key.Public) } };
            if (IsLeader)
            {
                // its own word needs no proof
                Caller self = new(PeerRole.Mon, Id.Value, _keys.Name, mon.Key, _instance, IsProved: true);
                _queue.Enqueue(() => _commands.NoteKey(request.NodeKey, self).Changes);
                _queue.Pump();
            }
            else if (_leadership.LeaderAddress is { } leader)
            {
                AskForKeyAsync(leader, request).Forget();
            }
        }
    }

    private async ReactorTask AskForKeyAsync(NetAddress leader, ControlRequest request)
    {
        _isAskingForKey = true;
        ControlReply reply = await _dialer.AskMonAsync(leader, request, _reactor.NowNanos + RelayNanos);
        _isAskingForKey = false;
        if (reply.Status is ControlStatus.StatusPermission or ControlStatus.StatusExists)
        {
            _log.Warn($"{_keys!.Name} is not believed with its key {_keys.Own!.Key.Public}: {reply.Text}");
            _keyRetryAt = _reactor.NowNanos + (60 * KeyRetryNanos);
        }
    }

    /// <summary>Adds an authority to a new cluster. One that is made open gets none without OpenSSL. If a monitor has
    /// not said yet that it knows keys, the authority follows when all have.</summary>
    private ClusterInfo WithAuthority(MonChanges changes, ClusterInfo cluster)
    {
        if (_identity.Founding is { } founding)
        {
            // A cluster that requires keys never has a monitor without one, not even until the first tick.
            PublicKey own = _keys?.Own?.Key.Public ?? default;
            List<MonInfo> mons = [.. cluster.Mons.Select(mon => mon.Id == Id ? mon with { Key = own } : mon)];
            return Authority.Found(changes, cluster with { Mons = mons }, founding);
        }
        if (_options.Secrets is not { } secrets) { return cluster; }
        if (OpenSslLibrary.WhyMissing is { } missing)
        {
            _log.Warn($"the cluster gets no keys: {missing}; 'fastblock auth enable' makes them later");
            return cluster;
        }
        if (_facts.AllMonsKeepKeys()) { return Authority.Make(_store, changes, cluster, secrets); }
        changes.Put(StoreKeys.AuthorityWanted, [1]);
        return cluster;
    }

    /// <returns>Null if the cluster waits for no authority, or has to wait longer.</returns>
    private MonChanges? MakeAuthorityLater()
    {
        bool isDue = _store.TryGet(StoreKeys.AuthorityWanted, out _) && _store.Map.Cluster is not null
            && _options.Secrets is not null && OpenSslLibrary.WhyMissing is null
            && _facts.AllMonsKeepKeys();
        if (!isDue) { return null; }
        MonChanges changes = new(_store);
        changes.Delete(StoreKeys.AuthorityWanted);
        ClusterInfo cluster = _store.Map.Cluster!;
        if (cluster.Auth is AuthMode.AuthOff)
        {
            changes.Put(MapKeys.Cluster, Authority.Make(_store, changes, cluster, _options.Secrets!).ToBytes());
        }
        return changes;
    }

    /// <summary>Notes who is connected, for a command that lists it.</summary>
    /// <param name="asking">The connection of that command. Its process does not count as a peer without a
    /// key.</param>
    private void UpdatePeersSeen(ControlSession? asking)
    {
        List<AuthPlainPeer> plain = [];
        int count = 0;
        Dictionary<Guid, string>? owners = null; // looked up only
        foreach (ControlSession session in _sessions)
        {
            ref readonly Hello peer = ref session.Connection.PeerHello;
            _facts.PeersSeen.Saw(in peer, _reactor.NowNanos);
            bool counts = session.IsUp && peer.Identity is null && session != asking
                && peer.Instance != asking?.Connection.PeerHello.Instance;
            if (!counts || count++ >= MonLimits.PlainPeersListed) { continue; }
            owners ??= Owners();
            plain.Add(new AuthPlainPeer
            {
                Node = peer.Role is PeerRole.Client ? "client" : NodeKeys.NameOf(peer.Role, peer.NodeId),
                Address = peer.From?.ToString() ?? "",
                Host = owners.GetValueOrDefault(peer.Instance, ""),
            });
        }
        (_facts.PeersSeen.Plain, _facts.PeersSeen.PlainCount) = (plain, count);
    }

    /// <summary>Returns the descriptions of the processes that own images.</summary>
    private Dictionary<Guid, string> Owners()
    {
        Dictionary<Guid, string> owners = [];
        foreach (ImageInfo image in _store.Map.Images)
        {
            foreach (WriterRecord one in image.ListWriters())
            {
                if (UuidBytes.TryRead(one.Instance, out Guid instance)) { owners[instance] = ImageUsers.NameOf(one); }
            }
        }
        return owners;
    }
}
