using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Access;

/// <summary>The key of a client process, from its file. With a key it connects to nodes only if the cluster's
/// authority has signed their certificates. The file is read again every few seconds: a client whose key is replaced,
/// or that gets its first one, needs no restart. Safe on every thread.</summary>
internal sealed class ClientKeys : IKeyRing, IDisposable
{
    /// <summary>Reason for refusing a node that has made its key a moment ago.</summary>
    public const string NotSigned = "the cluster's authority has not signed its certificate yet";

    private const int ReadAgainSeconds = 5;

    private readonly TimeSpan _readAgain;
    private readonly KeyPlaces _places;
    private readonly Timer _timer;
    private readonly Lock _lock = new();
    private bool _isReading;
    private volatile State _state;
    private volatile Nodes _nodes = new([], [], false, null);

    /// <param name="readAgainSeconds">Pause between two reads of the files.</param>
    /// <exception cref="OperatorException">The user has named a key that cannot be used.</exception>
    public ClientKeys(KeyPlaces places, int readAgainSeconds = ReadAgainSeconds)
    {
        (_places, _readAgain) = (places, TimeSpan.FromSeconds(readAgainSeconds));
        _state = StateOf(places.Keys, 0);
        if (_state.Missing is { } missing && places.Named is not null)
        {
            throw new OperatorException(ExitCode.Failed,
                $"key file '{places.Keys[0].Place}' cannot be used: {missing}");
        }
        _timer = new Timer(_ => Refresh(), null, _readAgain, _readAgain);
    }

    public OwnKey? Own => _state.Own;

    /// <summary>Nobody connects to a client.</summary>
    public bool AdmitsPlain => true;

    /// <summary>True if the map says so. Nodes insist on it, too.</summary>
    public bool Encrypts => _nodes.Encrypts;

    /// <summary>True if the cluster requires keys. Until a map says so, a client with a key assumes it.</summary>
    public bool AreRequired => _nodes.RequireKeys ?? Own is not null;

    /// <summary>The key in use; null = none.</summary>
    public FoundKey? Key => _state.Key;

    /// <summary>Text for the end of an error, which names the key file; empty = there is none to blame.</summary>
    public string Blame => _state is { Key: { } key } ? $" (key file {key.Place}, of {key.File.Name})"
        : _state is { Missing: { } why } state ? $" (key file {state.Keys[0].Place} cannot be used: {why})" : "";

    /// <summary>Advice for the end of the error that no monitor answers. Those of a key file may be years old. A host
    /// knows the present ones.</summary>
    public string NoMonitorAdvice => _places.Mons is null && _state.Key is { File.Mons.Count: > 0 } key
        ? $"; if {key.Place} names former monitors, give a present one with --mon, and see 'fastblock auth refresh'"
        : _state.Key is { } own && HostClients.HostOf(own.File.Name) is not null
            ? "; 'fastblock join' on a monitor's host starts it, and 'fastblock mon restore' replaces lost ones"
        : "";

    /// <summary>Is called on a thread of its own when the key has changed.</summary>
    public Action<string>? Changed { get; set; }

    /// <summary>Nodes without a key are reached without one. Only a map that came from a proven monitor names
    /// such.</summary>
    public bool Protects(NetAddress address) => !_nodes.Plain.Contains(address);

    /// <summary>Takes over what a map says about the keys of nodes.</summary>
    public void Follow(ClusterMap map)
    {
        HashSet<NetAddress> plain = [];
        Dictionary<string, PublicKey> keys = [];
        foreach (OsdInfo osd in map.Osds)
        {
            keys[NodeKeys.NameOf(PeerRole.Osd, osd.Id.Value)] = osd.Key;
            if (osd.Key.IsNone && osd.PublicAddress is { } address) { _ = plain.Add(address); }
        }
        foreach (MonInfo mon in map.Cluster?.Mons ?? [])
        {
            keys[NodeKeys.NameOf(PeerRole.Mon, mon.Id.Value)] = mon.Key;
        }
        _nodes = new Nodes(plain, keys, map.Cluster?.Has(ClusterFlag.Encrypt) ?? false,
            map.Cluster is { Auth: AuthMode.AuthRequired });
    }

    public string? Judge(Certificate certificate, out PeerIdentity? identity)
    {
        identity = null;
        if (_state.Key is not { } key) { return "this client has no key"; }
        bool isSigned = certificate.IsSignedBy(key.File.Authority);
        // After all monitors were lost, OSDs go on with certificates of the authority before.
        bool isOfMap = _nodes.Keys.TryGetValue(certificate.Name, out PublicKey mapped) && mapped == certificate.Key;
        if (!isSigned && !isOfMap && certificate.Issuer != certificate.Name) { return JudgeStranger(certificate, key); }
        if (!NodeKeys.TryParseName(certificate.Name, out PeerRole role, out uint id))
        {
            return $"{certificate.Name} is no node of the cluster";
        }
        if (!isSigned && !isOfMap) { return NotSigned; }
        PeerIdentity node = new(role, id, certificate.Name, certificate.Key);
        // A new monitor, or one with a new key, may be the one that has the newer map.
        if (role is PeerRole.Osd && IsRetired(node)) { return $"the cluster does not know this key of {node.Name}"; }
        identity = node;
        return null;
    }

    public bool IsRetired(PeerIdentity osd) => _nodes.Keys is { Count: > 0 } known
        && !(known.TryGetValue(osd.Name, out PublicKey listed) && (listed.IsNone || listed == osd.Key));

    /// <summary>Gives up a key that was only found, since the monitors have none themselves.</summary>
    public void OnNoKeyThere()
    {
        lock (_lock)
        {
            if (MayGoPlain(_state)) { _state = new State(null, null, null, _state.Keys); }
        }
    }

    /// <summary>Has the files read at once, on another thread: the next key may be there already.</summary>
    public void OnRefused() => _ = _timer.Change(TimeSpan.Zero, _readAgain);

    public void Dispose() => _timer.Dispose();

    /// <summary>Reads the files again.</summary>
    internal void Refresh()
    {
        if (Interlocked.Exchange(ref _isReading, true)) { return; } // a file system does not answer
        string news;
        try
        {
            IReadOnlyList<FoundKey> keys = _places.Find(); // not in the lock, for which handshakes may wait
            lock (_lock)
            {
                if (AreSame(keys, _state.Keys)) { return; }
                // A key that is gone stays in use: the monitors decide whether it is still good.
                if (keys.Count == 0) { return; }
                _state = StateOf(keys, 0);
            }
            news = $"the key of {keys[0].File.Name} in {keys[0].Place} is used from now on";
        }
        catch (Exception failure) when (failure is OperatorException or IOException)
        {
            return; // half written, or away for a moment: the known key stays
        }
        finally { Volatile.Write(ref _isReading, false); }
        Changed?.Invoke(news);
    }

    /// <summary>Judges a node of another cluster. A key that was only found gives way to one that fits. Without any, a
    /// cluster on this machine is reached without a key, as before the file was there. A key beside the configuration
    /// forbids that.</summary>
    private string JudgeStranger(Certificate certificate, FoundKey key)
    {
        bool isSameCluster = certificate.Issuer == key.File.Cluster.ToString();
        lock (_lock)
        {
            State state = _state;
            for (int i = 0; i < state.Keys.Count && !key.IsNamed; i++)
            {
                if (!certificate.IsSignedBy(state.Keys[i].File.Authority) || !IsWhole(state.Keys[i].File)) { continue; }
                _state = StateOf(state.Keys, i);
                return $"{state.Keys[i].Place} is the key of this cluster";
            }
            bool isWrongCluster = !isSameCluster && state.Keys.Any(_places.IsOfConfig);
            if (MayGoPlain(state) && !isWrongCluster) { _state = new State(null, null, null, state.Keys); }
        }
        return isSameCluster
            ? $"{certificate.Name} does not prove that it belongs to cluster {certificate.Issuer}: either it is an "
                + $"impostor, or key file {key.Place} is damaged. If the monitors were made anew, it needs 'fastblock "
                + "auth refresh'"
            : $"{certificate.Name} belongs to cluster {certificate.Issuer}, but key file {key.Place} is for cluster "
                + $"{key.File.Cluster}";
    }

    private bool MayGoPlain(State state) => state.Key is { IsNamed: false } && _places.AreMonsLocal;

    private static State StateOf(IReadOnlyList<FoundKey> keys, int index)
    {
        if (keys.Count == 0) { return new State(null, null, null, keys); }
        if (OpenSslLibrary.WhyMissing is { } missing) { return new State(null, null, missing, keys); }
        KeyFile file = keys[index].File;
        SigningKey pair = new(file.Secret);
        if (!IsWhole(file))
        {
            throw new OperatorException(ExitCode.Usage,
                $"key file '{keys[index].Place}' is damaged: its private key and its "
                    + "certificate do not belong together");
        }
        return new State(keys[index], new OwnKey(pair, CertificateOf(pair, file.Name)), null, keys);
    }

    /// <summary>True if the private key and the certificate of a file belong together.</summary>
    private static bool IsWhole(KeyFile file) => file.Certificate.Length == 0
        || Certificate.TryRead(file.Certificate)?.Key == new SigningKey(file.Secret).Public;

    /// <summary>Returns the certificate that a client signs for itself.</summary>
    public static Certificate CertificateOf(SigningKey pair, string name) =>
        Certificate.Sign(pair, name, pair.Public, name, 1);

    private static bool AreSame(IReadOnlyList<FoundKey> one, IReadOnlyList<FoundKey> other)
    {
        if (one.Count != other.Count) { return false; }
        for (int i = 0; i < one.Count; i++)
        {
            if (one[i].Place != other[i].Place || one[i].File.Cluster != other[i].File.Cluster
                || one[i].File.Authority != other[i].File.Authority
                || !one[i].File.Secret.AsSpan().SequenceEqual(other[i].File.Secret))
            {
                return false;
            }
        }
        return true;
    }

    /// <param name="Missing">Why OpenSSL, and so the key, cannot be used.</param>
    private sealed record State(FoundKey? Key, OwnKey? Own, string? Missing, IReadOnlyList<FoundKey> Keys);

    private sealed record Nodes(HashSet<NetAddress> Plain, Dictionary<string, PublicKey> Keys, bool Encrypts,
        bool? RequireKeys);
}
