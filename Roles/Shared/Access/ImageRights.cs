using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Access;

/// <summary>What the client at the other end of one connection may do with images. Remembers the last answer, which
/// holds until anything about keys changes: most requests cost a few comparisons.</summary>
/// <param name="keys">Null = this process knows no keys, and lets everybody do everything.</param>
/// <param name="peer">What the client has proved; null = it came without a key.</param>
internal sealed class ImageRights(NodeKeys? keys, PeerIdentity? peer)
{
    private KnownKeys? _askedOf;
    private PoolId _pool;
    private ImageId _image;
    private AuthLevel _level;

    /// <summary>True if the client may do this. Everything that is logged needs the right to write, and
    /// so does an owner's sign of life.</summary>
    public bool Allow(in DataRequest request)
    {
        if (keys is null) { return true; }
        AuthLevel level = request.Op is DataOp.Read or DataOp.BlockMap or DataOp.ListObjects
            && (request.Flags & DataFlags.WithoutMonitors) == 0 ? AuthLevel.Read : AuthLevel.Write;
        return Allow(level, request.Pg.Pool, request.Image);
    }

    private bool Allow(AuthLevel level, PoolId pool, ImageId image)
    {
        KnownKeys known = keys!.Known;
        bool isCurrent = ReferenceEquals(known, _askedOf)
            || (Sabotage.Is(SabotageKind.RightsKept) && _askedOf is not null);
        if (isCurrent && level <= _level && image == _image && pool == _pool) { return true; }
        if (!Find(known, level, pool, image)) { return false; }
        (_askedOf, _level, _pool, _image) = (known, level, pool, image);
        return true;
    }

    private bool Find(KnownKeys known, AuthLevel level, PoolId pool, ImageId image)
    {
        if (known.Mode is AuthMode.AuthOff) { return true; }
        if (peer is null) { return known.Mode is AuthMode.AuthOptional; }
        return peer.Role is PeerRole.Client && known.Clients.TryFind(peer.Key, out ClientInfo? client)
            && client.Allows(level, pool, image);
    }
}
