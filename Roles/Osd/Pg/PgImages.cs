using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Osd.Pg;

// Both the map and the PG's own state say whether an image exists and where it ends, and either may be the older one. A
// size with a higher generation is newer. Within one generation the larger size is newer, because an image only grows
// until it is cut again. So a leader whose map predates a cut goes by the state. A map that predates the newest purge
// says nothing about an image without a session: that image may have been purged.

/// <summary>Leader: determines where the images of a PG end, and frees the data beyond. That includes all data of
/// removed images.</summary>
internal sealed partial class PgImages(PgReplica replica, PgShard shard)
{
    private readonly PgReplica _pg = replica;
    private readonly PgShard _shard = shard;

    /// <summary>True if the map may list a purged image as live. No entry may then make a session.</summary>
    private bool IsMapBeforePurge =>
        _shard.Map.Epoch < _pg.Sessions.PurgeEpoch && !Sabotage.Is(SabotageKind.PurgesForgotten);

    /// <summary>True if the image may have objects in this PG.</summary>
    public bool Meets(ImageInfo image) => image.Pool == _pg.Id.Pool && _pg.Range.Meets(image.Id);

    /// <summary>Looks up an image.</summary>
    /// <param name="asked">Epoch of the map that the client used.</param>
    /// <returns>Ok, or the status to answer.</returns>
    public DataStatus FindImage(ImageId id, Epoch asked, out ulong sizeBytes, out ulong sizeGeneration)
    {
        ImageSession? session = _pg.Sessions.Find(id);
        (sizeBytes, sizeGeneration) = session is null ? (0, 0) : (session.SizeBytes, session.SizeGeneration);
        if (session is null && IsMapBeforePurge)
        {
            if (_shard.Map.TryGetImage(id, out _)) { Reached.Mark("osd: a map from before a purge is not believed"); }
            return DataStatus.Again;
        }
        if (!_shard.Map.TryGetImage(id, out ImageInfo? image))
        {
            return session is not null ? DataStatus.Ok
                : asked > _shard.Map.Epoch ? DataStatus.Again : DataStatus.NoSuchImage;
        }
        if (image.State == ImageState.Purging) { return DataStatus.NoSuchImage; }
        if (image.Pool != _pg.Id.Pool) { return DataStatus.Invalid; }
        if (session is not null && IsCutRepeated(image, session)) { return DataStatus.Again; }
        if (session is null || image.SizeGeneration > sizeGeneration || Sabotage.Is(SabotageKind.CutsForgotten))
        {
            (sizeBytes, sizeGeneration) = ((ulong)image.SizeBytes, image.SizeGeneration);
        }
        else if (image.SizeGeneration < sizeGeneration)
        {
            Reached.Mark("osd: a map from before a cut is not believed");
        }
        else { sizeBytes = Math.Max(sizeBytes, (ulong)image.SizeBytes); }
        return DataStatus.Ok;
    }

    /// <summary>Checks that the range ends inside the image. If the client has a newer map than this OSD, or the image
    /// was cut since this OSD's map, the image may also have grown. The client then retries until a newer map is
    /// here.</summary>
    public DataStatus CheckEnd(ImageId id, ulong endBytes, ulong sizeBytes, ulong sizeGeneration, Epoch asked)
    {
        if (endBytes <= sizeBytes) { return DataStatus.Ok; }
        bool isMapOld = asked > _shard.Map.Epoch
            || !_shard.Map.TryGetImage(id, out ImageInfo? image) || image.SizeGeneration < sizeGeneration;
        return isMapOld ? DataStatus.Again : DataStatus.OutOfRange;
    }

    /// <summary>Returns the end of a request's range, in bytes of the image.</summary>
    public ulong EndOf(uint objectIndex, ulong endInObject) =>
        ((ulong)objectIndex * (ulong)_pg.BlocksPerObject * Units.BlockBytes) + endInObject;

    /// <summary>True if the object should hold no data: the PG knows no such image, or the image ends before the
    /// object. Any replica with data there is wrong, even if most have some: a replica copies the mistakes of the one
    /// that supplied it. Snapshots may still need what a cut has not reached.</summary>
    public bool IsUnreferenced(ObjectId obj) =>
        _pg.Sessions.Find(obj.Image) is not { } session
        || (EndOf(obj.Index, 0) >= session.SizeBytes && session.Stamp == 0 && !obj.IsMask);
}
