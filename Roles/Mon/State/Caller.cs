using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>The peer for which a command is decided.</summary>
/// <param name="Name">Name that goes with its key: that of a client, osd.3, or mon.0. Empty = it came without a
/// key.</param>
/// <param name="Key">None = it came without a key.</param>
/// <param name="Instance">Uuid of a client's process, an OSD's device or a monitor's store.</param>
/// <param name="IsProved">False without a key, and if a monitor without a key has passed the command on.</param>
internal sealed record Caller(PeerRole Role, uint NodeId, string Name, PublicKey Key, Guid Instance, bool IsProved)
{
    public bool HasKey => !Key.IsNone;

    /// <summary>Rights that were looked up when the command arrived. Only a deliberate defect sets them.</summary>
    public KeyRights? EarlyRights { get; init; }

    /// <summary>Returns the peer at the other end of a connection, or the one that a monitor asks for.</summary>
    public static Caller Of(in Hello peer, AskerRecord? named)
    {
        PeerIdentity? identity = peer.Identity;
        if (named is null || peer.Role is not PeerRole.Mon)
        {
            return new Caller(peer.Role, peer.NodeId, identity?.Name ?? "", identity?.Key ?? default, peer.Instance,
                identity is not null);
        }
        _ = UuidBytes.TryRead(named.Instance, out Guid instance);
        bool hasKey = PublicKey.TryRead(named.PublicKey.Span, out PublicKey key);
        return new Caller((PeerRole)Math.Min(named.Role, byte.MaxValue), named.Node, hasKey ? named.Name : "", key,
            instance, hasKey && identity is not null);
    }

    /// <summary>Returns the record by which a monitor names this peer to the leading one.</summary>
    public AskerRecord ToRecord() => new()
    {
        Role = (uint)Role,
        Node = NodeId,
        Name = Name,
        PublicKey = KeyBytes.Of(Key),
        Instance = UuidBytes.ToBytes(Instance),
    };
}
