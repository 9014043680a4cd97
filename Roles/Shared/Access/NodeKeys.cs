using System;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Raft.Host;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Access;

/// <summary>
/// The keys of an OSD or a monitor: its own one, and what the cluster map says about those of nodes and clients. One
/// thread changes it; transports ask it on every thread.
/// <para>A node is believed with the key that the map has for it, whoever has signed its certificate: until the
/// authority has, the node signs it itself, so an answer of the monitors that is lost locks no node out. The
/// authority's signature counts only for a node that has no map yet, or one from a backup.</para>
/// </summary>
internal sealed class NodeKeys(PeerRole role, uint nodeId) : IKeyRing, IPeerKeys
{
    /// <summary>Part of each refusal of a node that the map does not know.</summary>
    public const string NotInCluster = "is not in this cluster";

    private volatile OwnKey? _own;
    private volatile KnownKeys _known = KnownKeys.None;

    /// <summary>Name of this node in certificates.</summary>
    public string Name { get; } = NameOf(role, nodeId);

    public OwnKey? Own => _own;

    /// <summary>True if the authority has signed the certificate of this node.</summary>
    public bool IsCertified => _own is { } own && own.Certificate.Issuer != Name;

    /// <summary>Treatment of peers without a key.</summary>
    public AuthMode Mode => _known.Mode;

    public bool AdmitsPlain => _known.Mode is not AuthMode.AuthRequired;

    /// <summary>True only if a map says that the cluster requires no keys.</summary>
    public bool IsKnownToBeOpen => _known is { HasMap: true, Mode: not AuthMode.AuthRequired };

    /// <summary>True for every connection of a monitor, and for those of OSDs if the cluster says so.</summary>
    public bool Encrypts => role is PeerRole.Mon || _known.Encrypts;

    /// <summary>What the newest map says. Another object as soon as anything about keys has changed.</summary>
    public KnownKeys Known => _known;

    (object Known, object? Own) IPeerKeys.Version => (_known, _own);

    public static string NameOf(PeerRole role, uint nodeId) =>
        string.Create(CultureInfo.InvariantCulture, $"{(role is PeerRole.Mon ? "mon" : "osd")}.{nodeId}");

    /// <summary>Returns the refusal of a monitor that was certainly removed. That monitor compares it.</summary>
    public static string Dismissal(uint mon) => $"{NameOf(PeerRole.Mon, mon)} {NotInCluster}: it was removed";

    /// <summary>Reads the name of a node, as in osd.3. Clients have no such names.</summary>
    public static bool TryParseName(string name, out PeerRole role, out uint nodeId)
    {
        role = name.StartsWith("mon.", StringComparison.Ordinal) ? PeerRole.Mon : PeerRole.Osd;
        nodeId = 0;
        return (role is PeerRole.Mon || name.StartsWith("osd.", StringComparison.Ordinal))
            && uint.TryParse(name.AsSpan(4), NumberStyles.None, CultureInfo.InvariantCulture, out nodeId)
            && name == NameOf(role, nodeId);
    }

    /// <summary>Uses this key from the next connection on.</summary>
    /// <param name="certificate">Signed by the authority; null = there is none yet.</param>
    public void Use(SigningKey key, Certificate? certificate) =>
        _own = new OwnKey(key, certificate ?? Certificate.Sign(key, Name, key.Public, Name, 1));

    /// <summary>Follows the cluster map. Cheap if the change concerns no keys.</summary>
    /// <param name="delta">Null = anything may have changed.</param>
    public void Follow(ClusterMap map, MapDelta? delta = null) => _known = _known.Follow(map, delta);

    /// <summary>Follows what a monitor's store says about nodes that its map lacks.</summary>
    public void FollowStore(ulong monsRemovedBelow, ulong? firstLaterOsd, PublicKey formerAuthority = default)
    {
        bool isSame = _known.MonsRemovedBelow == monsRemovedBelow && _known.FirstLaterOsd == firstLaterOsd
            && _known.FormerAuthority == formerAuthority;
        if (isSame) { return; }
        _known = _known with
        {
            MonsRemovedBelow = monsRemovedBelow,
            FirstLaterOsd = firstLaterOsd,
            FormerAuthority = formerAuthority,
        };
    }

    /// <summary>Recalls the map's copy on this node's device. The certificate is durable at once, the copy a little
    /// later. So a copy from before the cluster had keys counts for nothing once this node has a certificate: it would
    /// come to the monitors without its key, and be refused.</summary>
    public void Recall(ClusterMap map)
    {
        if (!IsCertified || map.Cluster is not { Auth: AuthMode.AuthOff }) { Follow(map); }
    }

    /// <summary>Trusts an authority before the first map has come: that of a device that was just prepared.</summary>
    public void Trust(PublicKey authority)
    {
        if (_known.Authority.IsNone) { _known = _known with { Authority = authority, Mode = AuthMode.AuthOptional }; }
    }

    /// <summary>Believes whoever runs as a monitor until one of them has sent a newer map. An operator asks for that on
    /// the OSD's machine, when all monitors were lost.</summary>
    public void TakeNewMonitors() => _known = _known with { TakesNewMonitors = true };

    /// <summary>True unless the map knows the node at this address as one without a key. An address that it does not
    /// know is one of a new node.</summary>
    public bool Protects(NetAddress address)
    {
        KnownKeys known = _known;
        return known.Mode switch
        {
            AuthMode.AuthOff => false,
            AuthMode.AuthOptional => !known.Authority.IsNone && !known.PlainAddresses.Contains(address),
            _ => true,
        };
    }

    public bool IsRetired(PeerIdentity osd) => _known is { HasMap: true } known
        && known.KeyOf(osd.Role, osd.NodeId) != osd.Key && !Sabotage.Is(SabotageKind.NodeKeyNotCompared);

    /// <returns>Null, or the reason for the refusal. Null without an identity = the peer is let in like one that has no
    /// key: a node whose key is not in the map yet.</returns>
    public string? Judge(Certificate certificate, out PeerIdentity? identity)
    {
        KnownKeys known = _known;
        string? refusal = TryParseName(certificate.Name, out PeerRole peer, out uint id)
            ? JudgeNode(known, role, certificate, peer, id, out identity)
            : JudgeClient(known, certificate.Key, out identity);
        return known.Mode is AuthMode.AuthOff ? null : refusal;
    }

    /// <summary>Judges a peer by its hello and by what it has proved, when it greets and again when the map has
    /// changed. A node that has a key is not believed without it. But while this node has none in the map, others
    /// rightly come without theirs.</summary>
    /// <returns>Null, or the reason for the refusal.</returns>
    public string? Judge(in Hello peer)
    {
        KnownKeys known = _known;
        if (known.Mode is AuthMode.AuthOff) { return null; }
        bool isRequired = known.Mode is AuthMode.AuthRequired;
        if (peer.Role is PeerRole.Client)
        {
            return peer.Identity is null ? isRequired ? "a key is needed" : null
                : known.Clients.TryFind(peer.Identity.Key, out _) ? null : Unknown(peer.Identity.Key);
        }
        if (peer is { Role: PeerRole.Mon, Identity: not null } && known.TakesNewMonitors) { return null; }
        PublicKey expected = ExpectedOf(known, peer.Role, peer.NodeId);
        if (peer.Identity is { } identity)
        {
            if (!known.HasMap || Sabotage.Is(SabotageKind.NodeKeyNotCompared)) { return null; }
            if (known.IsLaterOsd(peer.Role, peer.NodeId)) { return null; }
            Guid device = known.DeviceOf(peer.Role, peer.NodeId);
            return expected.IsNone ? $"{identity.Name} {NotInCluster} any more"
                : expected != identity.Key ? Wrong(identity.Name, expected, identity.Key)
                : device == Guid.Empty || device == peer.Instance ? null
                : $"{identity.Name} has device {device} in this cluster, not {peer.Instance}";
        }
        if (!isRequired && (expected.IsNone || known.KeyOf(role, nodeId).IsNone)) { return null; }
        string name = NameOf(peer.Role, peer.NodeId);
        return expected.IsNone ? $"{name} came without a key, and this cluster requires one"
            : $"{name} has the key {expected} in this cluster, and came without it";
    }

    private static string? JudgeNode(KnownKeys known, PeerRole self, Certificate certificate, PeerRole role, uint id,
        out PeerIdentity? identity)
    {
        identity = null;
        PublicKey key = certificate.Key;
        if (role is PeerRole.Mon && known.TakesNewMonitors)
        {
            identity = new PeerIdentity(role, id, certificate.Name, key);
            return null;
        }
        PublicKey expected = ExpectedOf(known, role, id);
        // The issuer is the name that the authority goes by: the uuid of its cluster.
        bool isForeign = known.Cluster != Guid.Empty && Guid.TryParse(certificate.Issuer, out Guid its)
            && its != known.Cluster;
        if (isForeign && expected != key)
        {
            return $"this is a {(self is PeerRole.Mon ? "monitor" : "OSD")} of cluster {known.Cluster}, not of "
                + certificate.Issuer;
        }
        if (!expected.IsNone && expected != key)
        {
            return Wrong(certificate.Name, expected, key);
        }
        bool isSignatureEnough = !known.HasMap || known.IsLaterOsd(role, id)
            || Sabotage.Is(SabotageKind.NodeKeyNotCompared);
        PublicKey signer = known.FormerAuthority.IsNone ? known.Authority : known.FormerAuthority;
        if (expected.IsNone && (!isSignatureEnough || signer.IsNone || !certificate.IsSignedBy(signer)))
        {
            // A node that was removed still has its certificate. One that is newer than this map comes again.
            return known.Mode is not AuthMode.AuthRequired ? null
                : known.IsRemovedMon(role, id) ? Dismissal(id)
                : $"{certificate.Name} with the key {key} {NotInCluster}";
        }
        identity = new PeerIdentity(role, id, certificate.Name, key);
        return null;
    }

    private static string? JudgeClient(KnownKeys known, PublicKey key, out PeerIdentity? identity)
    {
        bool isKnown = known.Clients.TryFind(key, out ClientInfo? client);
        identity = isKnown ? new PeerIdentity(PeerRole.Client, 0, client!.Name, key) : null;
        return isKnown ? null : Unknown(key);
    }

    private static PublicKey ExpectedOf(KnownKeys known, PeerRole role, uint id) =>
        Sabotage.Is(SabotageKind.NodeKeyNotCompared) ? default : known.KeyOf(role, id);

    private static string Wrong(string name, PublicKey expected, PublicKey key) =>
        $"{name} has the key {expected} in this cluster, not {key}";

    private static string Unknown(PublicKey key) => $"this cluster does not know the key {key}";
}
