using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Cli;

/// <summary>The part of <c>fastblock fsck</c> that checks objects: their records and place pages,
/// every block in the data region, and the space.</summary>
internal static class ObjectCheck
{
    /// <param name="kv">Store after a replay.</param>
    /// <param name="log">Log of the same replay. It knows the blocks that the next
    /// start writes over the objects.</param>
    /// <param name="print">Called with a row for each problem, and one with the sums.</param>
    public static async ReactorTask RunAsync(
        Reactor reactor, ShardLayout volume, KvStore kv, DiskLog log, ObjectStoreOptions options,
        Action<InspectRow> print)
    {
        using ObjectStore store = new(reactor, volume, kv, options);
        BadBlocks bad = new(reactor, store, print);
        ObjectLoadResult? loaded = await store.LoadWholeAsync(bad, newestFirst: false);
        if (loaded is null) { bad.OnDamage(default, default, ObjectDamage.Unreadable, -1); }
        ObjectAuditResult result = await new ObjectAudit(store).CheckAsync(bad);
        await bad.JudgeAsync(log, kv);
        long damages = (loaded?.Damaged ?? 1) + result.Damages - bad.Moving - bad.LeftOver
            + await new PlacedPayloadCheck(reactor, volume, log, store).RunAsync(print);
        print(new InspectRow("objects").With("shard", volume.Shard).With("objects", result.Objects)
            .With("blocks", result.Blocks)
            .With("damages", damages).With("moving", bad.Moving)
            .With("left_over", bad.LeftOver)
            .With("used_bytes", store.HeldBytes).With("total_bytes", store.TotalBytes)
            .With("write_once", volume.WritesOnce ? "yes" : "no").With("patches", store.Onodes.PatchCount)
            .With("scattered_pages", store.Scattered.Count).With("histories", store.History.Count)
            .With("snapshot_bytes", store.Budget.Kept * Units.BlockBytes));
    }
}
