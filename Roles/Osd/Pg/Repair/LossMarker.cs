using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>Marks the holes of a salvaged replica as lost, in every image that was ever opened for writing. Small
/// images get marks of single objects while the log has room, and the others a lost range.</summary>
/// <param name="version">Raft index, at least that of all entries that were applied.</param>
internal sealed class LossMarker(PgReplica pg, PgShard shard, ulong version)
{
    /// <summary>Objects of the largest image that gets single marks.</summary>
    private const int MostObjects = 4096;

    /// <summary>Single marks end when all records take the log's size divided by this.</summary>
    private const int MarksShare = 8;

    /// <summary>Number of objects or images that are marked before other work has its turn.</summary>
    private const int MarkedAtOnce = 16;

    private int _marked;

    private bool IsGone =>
        !shard.TryGetPg(pg.Id, out PgReplica? now) || now != pg || shard.Host.Failure != Errno.None;

    /// <returns>None; Again = the map lacks the pool; Canceled = the replica is gone; Io.</returns>
    public async ReactorTask<Errno> MarkAsync()
    {
        if (Sabotage.Is(SabotageKind.LostBlocksUnmarked)) { return Errno.None; }
        if (!shard.Map.TryGetPool(pg.Id.Pool, out _)) { return Errno.Again; }
        foreach (ImageInfo image in new List<ImageInfo>(shard.Map.Images))
        {
            if (!pg.Images.Meets(image) || image.State != ImageState.Ready || !image.MayHaveData) { continue; }
            long blocks = Units.BlocksRoundedUp(image.SizeBytes);
            LostImage lost = new(new ImageKey(pg.Id, image.Id), pg.Range.Depth, version, blocks, pg.BlocksPerObject);
            Errno status = await MarkAsync(image.Id, lost, isSmall: blocks <= MostObjects * pg.BlocksPerObject);
            if (status != Errno.None) { return status; }
        }
        return await shard.Objects.Writer.FlushAsync();
    }

    private async ReactorTask<Errno> MarkAsync(ImageId image, LostImage lost, bool isSmall)
    {
        for (uint index = lost.Next(0); ; index = lost.Next(index + 1))
        {
            if (++_marked % MarkedAtOnce == 0) { await shard.Reactor.Delay(1); }
            if (IsGone) { return Errno.Canceled; }
            if (index == LostImage.None) { return Errno.None; }
            if (!isSmall || shard.Kv.LogBytes > shard.SharedLog.TotalBytes / MarksShare) { break; }
            if (shard.Objects.MarkHoles(pg.Id, new ObjectId(image, index), version, lost.BlocksOf(index)) > 0)
            {
                Reached.Mark("osd: blocks that may be lost marked");
            }
        }
        shard.Objects.LostRanges.Put(lost);
        return Errno.None;
    }
}
