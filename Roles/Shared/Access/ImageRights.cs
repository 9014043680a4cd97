using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Access;

/// <summary>What the client at the other end of one connection may do with images. Remembers its answers, which
/// hold until anything about keys changes: most requests cost a few comparisons.</summary>
/// <param name="keys">Null = this process knows no keys, and lets everybody do everything.</param>
/// <param name="peer">What the client has proved; null = it came without a key.</param>
internal sealed class ImageRights(NodeKeys? keys, PeerIdentity? peer)
{
    /// <summary>Ids of images are consecutive, so the images of one client seldom meet in a place.</summary>
    private const int Places = 256;

    /// <summary>Rights that were found, each in the place of its image.</summary>
    private readonly (ImageId Image, PoolId Pool, AuthLevel Level)[] _granted =
        new (ImageId, PoolId, AuthLevel)[Places];

    private KnownKeys? _askedOf;
    private (Epoch AsOf, PoolId Pool) _tenant;

    /// <summary>The client's record in <see cref="_askedOf"/>; null = it has none.</summary>
    private ClientInfo? _client;

    /// <summary>True if the client may do this. Everything that is logged needs the right to write, and
    /// so does an owner's sign of life.</summary>
    public bool Allow(in DataRequest request)
    {
        if (keys is null) { return true; }
        AuthLevel level =
            request.IsRead && (request.Flags & DataFlags.WithoutMonitors) == 0 ? AuthLevel.Read : AuthLevel.Write;
        return Allow(level, request.Pg.Pool, request.Image);
    }

    /// <summary>True if the client may read a snapshot for a clone: the right to the clone covers its
    /// ancestors.</summary>
    public bool AllowInherited(in DataRequest request, ClusterMap map)
    {
        if (keys is null) { return true; }
        // The read counts against the clone's share of the OSD, so it must be the client's own.
        if (map.TryGetImage(request.Heir, out ImageInfo? heir) && !Allow(AuthLevel.Read, heir.Pool, heir.Id))
        {
            return false;
        }
        if ((request.Flags & DataFlags.WithoutMonitors) == 0 && heir is not null)
        {
            foreach (AncestorRecord one in heir.Ancestors)
            {
                if (one.Image == request.Image.Value && one.Snapshot == request.Stamp) { return true; }
            }
        }
        return Allow(in request);
    }

    /// <summary>True if the client is a worker. Valid after a check of its rights.</summary>
    public bool IsWorker => _client?.Has(AuthRight.Work) is true;

    /// <summary>True if a worker uses a standby. Asked after a refusal, and not remembered: a promotion ends this right
    /// without a change of keys.</summary>
    public bool AllowStandby(in DataRequest request, ClusterMap map) => IsWorker && request.Heir == default
        && map.TryGetImage(request.Image, out ImageInfo? image) && image.IsStandby && image.Pool == request.Pg.Pool;

    /// <summary>Returns the tenant whose key the client has; 0 = none. Valid after a check of its rights.</summary>
    public PoolId TenantIn(ClusterMap map)
    {
        if (_tenant.AsOf != map.Epoch) { _tenant = (map.Epoch, TenantPart.OfKey(map, _client).Pool); }
        return _tenant.Pool;
    }

    /// <summary>Returns the part of the common tables against which the client counts.</summary>
    public TenantPart PartIn(ClusterMap map)
    {
        if (keys is not null && _askedOf is null) { Follow(keys.Known); }
        return TenantPart.OfKey(map, _client);
    }

    private bool Allow(AuthLevel level, PoolId pool, ImageId image)
    {
        KnownKeys known = keys!.Known;
        if (!ReferenceEquals(known, _askedOf) && !(Sabotage.Is(SabotageKind.RightsKept) && _askedOf is not null))
        {
            Follow(known);
        }
        ref (ImageId Image, PoolId Pool, AuthLevel Level) granted = ref _granted[Band.SerialOf(image) % Places];
        if (level <= granted.Level && image == granted.Image && pool == granted.Pool) { return true; }
        if (!Find(level, pool, image)) { return false; }
        granted = (image, pool, level);
        return true;
    }

    private void Follow(KnownKeys known)
    {
        Array.Clear(_granted);
        (_askedOf, _tenant) = (known, default);
        _client = peer is { Role: PeerRole.Client } && known.Clients.TryFind(peer.Key, out ClientInfo? client) ? client
            : null;
    }

    private bool Find(AuthLevel level, PoolId pool, ImageId image)
    {
        if (_askedOf!.Mode is AuthMode.AuthOff) { return true; }
        if (peer is null) { return _askedOf.Mode is AuthMode.AuthOptional; }
        return _client is not null && _client.Allows(level, pool, image);
    }
}
