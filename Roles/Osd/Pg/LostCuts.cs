using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>The cuts that a salvaged replica may lack, of images that have grown again. A block beyond such a cut may
/// be from before it, or may have been written since. So neither its contents nor zeros are known to be right. The
/// salvage empties that range before it marks all holes as lost.</summary>
/// <param name="version">Raft index above that of all entries that were applied.</param>
internal sealed class LostCuts(PgReplica pg, PgShard shard, ulong version)
{
    private readonly List<(ImageSession Session, ImageInfo Image)> _emptied = [];

    public bool HasAny => _emptied.Count > 0;

    /// <returns>None; Canceled = the replica is gone; or the error of a move home.</returns>
    public async ReactorTask<Errno> EmptyAsync()
    {
        foreach (ImageSession session in pg.Sessions.Images.ToArray())
        {
            if (!shard.Map.TryGetImage(session.Image, out ImageInfo? image)
                || image is not { State: ImageState.Ready, SizeGeneration: > 0 }
                || image.SizeGeneration < session.SizeGeneration)
            {
                continue;
            }
            // The later steps of a known cut may be lost, too. They free whole objects.
            long known = (long)pg.Images.EndOf(pg.Images.FirstBeyond(session.SizeBytes), 0);
            long kept = Math.Min(session.SizeGeneration == 0 ? long.MaxValue : known,
                image.KeptSince(session.SizeGeneration));
            if (Math.Min(kept, known) >= image.SizeBytes) { continue; }
            _emptied.Add((session, image));
            Errno status = await EmptyAsync(image.Id, kept, StampOf(session, image));
            if (status != Errno.None) { return status; }
        }
        return Errno.None;
    }

    /// <summary>Gives the sessions the map's sizes, so that no leader repeats the cuts. The marks must be durable.
    /// </summary>
    public void Settle()
    {
        foreach ((ImageSession session, ImageInfo image) in _emptied)
        {
            _ = session.TryCut((ulong)image.SizeBytes, image.SizeGeneration);
            session.Grow((ulong)image.SizeBytes, image.SizeGeneration);
            session.Stamp = StampOf(session, image);
            session.IsFlat |= image.FlattenedAt != 0;
        }
    }

    private static ulong StampOf(ImageSession session, ImageInfo image) =>
        Math.Max(session.Stamp, image.Snapshots.Taken);

    private async ReactorTask<Errno> EmptyAsync(ImageId image, long keptBytes, ulong stamp)
    {
        ObjectStore objects = shard.Objects;
        uint first = pg.Images.FirstBeyond((ulong)keptBytes);
        (long index, long block) = Math.DivRem(keptBytes / Units.BlockBytes, pg.BlocksPerObject);
        ObjectId edge = new(image, (uint)index);
        if (edge.Index < first && pg.Range.Covers(edge))
        {
            objects.ApplyDiscard(
                new ObjectChange(pg.Id, edge, version, (int)block, pg.BlocksPerObject - (int)block, stamp));
        }
        objects.LostRanges.Cut(pg.Id, image, first, version, stamp);
        while (true)
        {
            uint from = objects.Images.BeginOfStep(pg.Id, image, first, PgImages.FreedAtOnce, withEmpty: false);
            objects.ShrinkImage(pg.Id, image, from, version, stamp);
            await shard.Reactor.Delay(1);
            Errno status =
                objects.History.Keeper.AreDiscardsAhead ? await shard.Mover.MoveHomeInTurnAsync(pg.Id) : Errno.None;
            if (pg.IsRemoved || shard.Host.Failure != Errno.None) { return Errno.Canceled; }
            if (status != Errno.None || from == first) { return status; }
        }
    }
}
