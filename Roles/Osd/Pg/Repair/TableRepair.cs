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
    /// <summary>Rewrites an object's damaged tables in place. Those that stay damaged join the list of
    /// <see cref="BlockRepair"/>.</summary>
    /// <param name="buffer">Two blocks of scratch memory.</param>
    public async ReactorTask CheckAsync(PgId pg, ObjectId obj, PooledBuffer buffer)
    {
        (int damaged, int rewritten) = await CompareAsync(pg, obj, buffer);
        shard.Counters.ReadErrors += rewritten;
        shard.Counters.RepairedBlocks += rewritten;
        DamagedBlock tables = new(pg, obj, DamagedBlock.Tables);
        if (rewritten < damaged) { shard.Repairs.Add(pg, obj, DamagedBlock.Tables); }
        else if (damaged > 0) { log.Error($"{tables}: damaged on the device, and repaired from memory"); }
    }

    /// <summary>Gives an object's tables other pages.</summary>
    /// <returns>None = the cache hides no damage any more; Canceled = the replica is gone; anything else = not
    /// now.</returns>
    public async ReactorTask<Errno> MoveAsync(DamagedBlock tables)
    {
        if (!shard.TryGetPg(tables.Pg, out PgReplica? pg) || pg.Group is null) { return Errno.Canceled; }
        if (pg.Group.IsRecovering) { return Errno.NotConnected; }
        // A fold may fail, or skip a busy object. Another move may have done its work. So only the device can tell.
        _ = await shard.TidyAsync(tables.Pg, tables.Object, MoveKind.Fold);
        PooledBuffer? buffer = shard.Reactor.Buffers.TryRent(2 * Units.BlockBytes, BufferUse.ReadBack);
        if (buffer is null) { return Errno.NoBuffers; }
        (int damaged, int rewritten) = await CompareAsync(tables.Pg, tables.Object, buffer);
        buffer.Release();
        if (rewritten < damaged) { return Errno.Again; }
        // A table that has left the cache meanwhile fails these reads, which note the damage.
        await pg.Scrub.ReadAsync(tables.Object);
        return Errno.None;
    }

    private ReactorTask<(int Damaged, int Rewritten)> CompareAsync(PgId pg, ObjectId obj, PooledBuffer buffer) =>
        new CachedTables(shard.Objects).CheckAsync(new ObjectKey(pg, obj), buffer);
}
