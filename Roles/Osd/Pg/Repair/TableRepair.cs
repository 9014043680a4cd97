using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>Repairs checksum pages and place pages from the cache, which hides their damage from reads. It needs no
/// other replica. If the device does not keep a table where it is, a fold gives it another page.</summary>
internal sealed class TableRepair(PgShard shard, Log log)
{
    private const int MaxFolds = 3;

    /// <summary>Maximum time that a repair waits for other moves.</summary>
    private const long WaitNanos = 60 * Units.NanosPerSecond;

    /// <param name="buffer">Two blocks of scratch memory.</param>
    public async ReactorTask CheckAsync(PgId pg, ObjectId obj, PooledBuffer buffer)
    {
        CachedTables tables = new(shard.Objects);
        (int damaged, int rewritten) = await tables.CheckAsync(new ObjectKey(pg, obj), buffer);
        int found = damaged;
        if (found == 0) { return; }
        shard.Counters.ReadErrors += found;
        long untilNanos = shard.Reactor.NowNanos + WaitNanos;
        for (int folds = 0; rewritten < damaged && folds < MaxFolds; folds++)
        {
            if (await FoldAsync(pg, obj, untilNanos) is not Errno.None) { break; }
            (damaged, rewritten) = await tables.CheckAsync(new ObjectKey(pg, obj), buffer);
        }
        string where = $"pg {pg} image {obj.Image.Value} object {obj.Index}";
        if (rewritten < damaged)
        {
            log.Error($"{where}: the device does not keep its checksums or places");
            return;
        }
        shard.Counters.RepairedBlocks += found;
        log.Error($"{where}: its checksums or places were damaged on the device; they are repaired from memory");
    }

    private async ReactorTask<Errno> FoldAsync(PgId pg, ObjectId obj, long untilNanos)
    {
        Errno status;
        while ((status = await shard.TidyAsync(pg, obj, MoveKind.Fold)) is Errno.Busy
            && shard.Reactor.NowNanos < untilNanos)
        {
            await shard.Reactor.Delay(Units.NanosPerMilli);
        }
        return status;
    }
}
