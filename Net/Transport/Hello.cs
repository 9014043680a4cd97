using System;

namespace Fastblock.Net.Transport;

/// <summary>Identity of one end of a connection: the first message in both directions. See
/// docs/internals/wire-protocol.md §2.</summary>
internal readonly record struct Hello
{
    /// <summary>Protocol version of this build; a peer with another one is refused.</summary>
    public const ushort CurrentVersion = 1;

    public Hello() { }

    public ushort Version { get; init; } = CurrentVersion;

    /// <summary>Level of the sender's release; see <see cref="Levels"/>.</summary>
    public uint Level { get; init; } = Levels.Own;

    public PeerRole Role { get; init; }

    /// <summary>OSD or mon id; 0 for clients.</summary>
    public uint NodeId { get; init; }

    /// <summary>Shard that this connection is for.</summary>
    public ushort Shard { get; init; }

    /// <summary>Shard of the OSD that has made the connection; null = the same as <see cref="Shard"/>.</summary>
    public ushort? FromShard { get; init; }

    /// <summary>Purpose of the connection, and settings of the sender. Unknown bits are ignored.</summary>
    public HelloFeatures Features { get; init; }

    /// <summary>Uuid of the cluster; Guid.Empty = not known yet (a first client contact),
    /// which every side accepts.</summary>
    public Guid Cluster { get; init; }

    /// <summary>Uuid of this particular instance of the node: that of an OSD's device, a mon's store, or a client
    /// process.</summary>
    public Guid Instance { get; init; }

    /// <summary>The sender's setting; the transport adds it.</summary>
    public RdmaMode Rdma { get; init; }

    /// <summary>True if the connection carries no I/O, so that it stays on TCP.</summary>
    public bool IsControl { get; init; }

    /// <summary>True if the connecting side would follow a <see cref="TrunkOffer"/>; the transport adds it.</summary>
    public bool TakesTrunk { get; init; }

    /// <summary>Null = the connection stays on its socket. The accepting transport adds it.</summary>
    public TrunkOffer? Trunk { get; init; }

    /// <summary>Boot id of the sender's machine; the transport adds it. Guid.Empty = not known, as from a
    /// build that does not send it.</summary>
    public Guid Machine { get; init; }

    /// <summary>True if the transport has found that the sender runs on this same machine, so that both stand still
    /// together. Not sent.</summary>
    public bool IsOnThisMachine { get; init; }

    /// <summary>What the sender has proved with its key: role and number of a node are those of the hello. Null = it
    /// came without a key. Not sent; the transport adds it.</summary>
    public PeerIdentity? Identity { get; init; }

    /// <summary>True if the messages of the connection are encrypted. Not sent; the transport adds it.</summary>
    public bool IsEncrypted { get; init; }

    /// <summary>Address that an accepted connection comes from; null = not known. Not sent; the transport adds
    /// it.</summary>
    public NetAddress? From { get; init; }
}
