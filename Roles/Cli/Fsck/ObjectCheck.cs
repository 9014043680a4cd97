using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Cli.Fsck;

/// <summary>The part of <c>fastblock fsck</c> that checks objects: their records and place pages,
/// every block in the data region, and the space.</summary>
internal static class ObjectCheck
{
    /// <param name="kv">Store after a replay.</param>
    /// <param name="log">Log of the same replay. It knows the blocks that the next
    /// start writes over the objects.</param>
    /// <param name="print">Called with a row for each problem, and one with the sums.</param>
    /// <param name="badPayloads">Those of the log. The ones that no object needs are taken out.</param>
    public static async ReactorTask RunAsync(
        Reactor reactor, ShardLayout volume, KvStore kv, DiskLog log, ObjectStoreOptions options,
        Action<InspectRow> print, List<LogCorruption>? badPayloads = null, StoredSnapshots? snapshots = null)
    {
        using ObjectStore store = new(reactor, volume, kv, options);
        BadBlocks bad = new(reactor, store, print);
        ObjectLoadResult? loaded = await store.LoadWholeAsync(bad, newestFirst: false);
        if (loaded is null) { bad.OnDamage(default, default, ObjectDamage.Unreadable, -1); }
        for (int i = (badPayloads?.Count ?? 0) - 1; i >= 0; i--)
        {
            if (await SpentPayloads.ContainAsync(log, kv, store, badPayloads![i])) { badPayloads.RemoveAt(i); }
        }
        ObjectAudit audit = new(store) { LiveOf = (snapshots ?? new StoredSnapshots()).Of };
        ObjectAuditResult result = await audit.CheckAsync(bad);
        await bad.JudgeAsync(log, kv);
        long damages = (loaded?.Damaged ?? 1) + result.Damages - bad.Moving - bad.LeftOver
            + CountLostRanges(store, log, print) + RangeCheck.Run(kv, log, store, print)
            + await new PlacedPayloadCheck(reactor, volume, log, store).RunAsync(kv, print);
        print(new InspectRow("objects").With("shard", volume.Shard).With("objects", result.Objects)
            .With("blocks", result.Blocks)
            .With("damages", damages).With("moving", bad.Moving)
            .With("left_over", bad.LeftOver)
            .With("used_bytes", store.HeldBytes).With("total_bytes", store.TotalBytes)
            .With("write_once", volume.Has(ShardSuperblock.WriteOnce) ? "yes" : "no")
            .With("patches", store.Onodes.PatchCount)
            .With("scattered_pages", store.Scattered.Count).With("histories", store.History.Count)
            .With("snapshot_bytes", store.Budget.Kept * Units.BlockBytes));
    }

    /// <summary>Prints one problem for each image and PG with blocks in a lost range. It names the first.</summary>
    private static int CountLostRanges(ObjectStore store, DiskLog log, Action<InspectRow> print)
    {
        int count = 0;
        foreach (PgId group in log.Groups)
        {
            foreach (LostImage image in store.LostRanges.Of(group))
            {
                if (FirstLost(store, group, image) is not (uint index, int block)) { continue; }
                print(new InspectRow("problem").With("what", nameof(ObjectDamage.BadBlock))
                    .With("group", group.ToString()).With("image", image.Key.Image).With("object", index)
                    .With("block", block).With("cause", "lost_range"));
                count++;
            }
        }
        return count;
    }

    private static (uint Object, int Block)? FirstLost(ObjectStore store, PgId group, LostImage image)
    {
        BlockSet stored = default;
        uint end = image.EndIn(snapshot: 0);
        for (uint index = image.Next(0, end); index != LostImage.None; index = image.Next(index + 1, end))
        {
            ObjectId obj = new(new ImageId(image.Key.Image), index);
            _ = store.GetBlockMap(group, obj, stored);
            for (int block = 0, blocks = store.LostRanges.BlocksOf(group, obj); block < blocks; block++)
            {
                if (!stored.Has(block)) { return (index, block); }
            }
        }
        return null;
    }
}
