using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Move;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>Repairs checksum pages and place pages from the cache, which hides their damage from reads. That needs no
/// other replica. If the device does not keep a table where it is, a fold gives it another page. A checksum page
/// that the cache lacks comes from another replica.</summary>
internal sealed class TableRepair(PgShard shard, Log log)
{
    /// <summary>Maximum number of pauses of a millisecond while other objects are moving.</summary>
    private const int MostWaits = 1000;

    /// <summary>Time after which damage counts as lasting. A fold gives up entries for good, whereas a misread may
    /// pass, and the leader may get a whole page from a third replica.</summary>
    public const long LastingNanos = 30 * Units.NanosPerSecond;

    /// <summary>Rewrites an object's damaged tables in place. Those that stay damaged join the list of
    /// <see cref="BlockRepair"/>.</summary>
    /// <param name="buffer">Two blocks of scratch memory.</param>
    public async ReactorTask CheckAsync(PgId pg, ObjectId obj, PooledBuffer buffer)
    {
        DamagedBlock tables = new(pg, obj, DamagedBlock.Tables);
        (int damaged, int rewritten) = await CompareAsync(tables, buffer);
        shard.Counters.ReadErrors += rewritten;
        shard.OnRepaired(pg, blocks: rewritten);
        if (rewritten < damaged) { shard.Repairs.Add(pg, obj, DamagedBlock.Tables); }
        else if (damaged > 0) { log.Error($"{tables}: damaged on the device, and repaired from memory"); }
    }

    /// <summary>Gives an object's tables other pages.</summary>
    /// <returns>None = the cache hides no damage any more; Canceled = the replica is gone; Io = the fold has not
    /// helped; anything else = not now.</returns>
    public async ReactorTask<Errno> MoveAsync(DamagedBlock tables)
    {
        if (!shard.TryGetPg(tables.Pg, out PgReplica? pg) || pg.Group is null) { return Errno.Canceled; }
        if (pg.Group.IsRecovering) { return Errno.NotConnected; }
        // A fold may fail, or skip a busy object. Another move may have done its work. So only the device can tell.
        Errno folded = await shard.Mover.TidyAsync(tables.Pg, tables.Object, MoveKind.Fold);
        PooledBuffer? buffer = shard.Reactor.Buffers.TryRent(2 * Units.BlockBytes, BufferUse.ReadBack);
        if (buffer is null) { return Errno.NoBuffers; }
        (int damaged, int rewritten) = await CompareAsync(tables, buffer);
        buffer.Release();
        if (rewritten < damaged) { return folded is Errno.Busy ? folded : Errno.Io; }
        // A table that has left the cache meanwhile fails these reads, which note the damage.
        bool areSound = await pg.Scrub.ReadAsync(tables.Object);
        if (!shard.TryGetPg(tables.Pg, out PgReplica? now) || now != pg) { return Errno.Canceled; }
        if (areSound)
        {
            shard.OnRepaired(pg.Id, blocks: 1);
            log.Info($"{tables}: repaired");
        }
        return Errno.None;
    }

    /// <summary>Repairs a checksum page that was found damaged. A move may have copied the damage into a page that
    /// looks sound, so all blocks are read in any case.</summary>
    /// <inheritdoc cref="ReplaceChecksumsAsync"/>
    public async ReactorTask<Errno> RepairChecksumsAsync(PgReplica pg, ObjectId obj, PooledBuffer buffer)
    {
        if (shard.Objects.IsBusy(pg.Id, obj)) { return Errno.Busy; }
        Errno found = await ReadChecksumsAsync(pg.Id, obj, buffer);
        bool mayFold = found is Errno.BadMessage && !shard.Repairs.IsChecksumDamageNew(pg.Id, obj);
        if (found is not Errno.None) { return await ReplaceChecksumsAsync(pg, obj, mayFold: mayFold); }
        _ = await pg.Scrub.ReadAsync(obj);
        return Errno.None;
    }

    /// <summary>Folds an object whose checksum page is damaged but readable, which notes the blocks that match it.
    /// For callers that are about to give up its blocks.</summary>
    /// <returns>None = there is nothing to save; Again = it has folded; anything else = not now.</returns>
    public async ReactorTask<Errno> SaveChecksumsAsync(PgId pg, ObjectId obj)
    {
        PooledBuffer? buffer = shard.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.ReadBack);
        if (buffer is null) { return Errno.Busy; }
        Errno found = await ReadChecksumsAsync(pg, obj, buffer);
        buffer.Release();
        if (found is not Errno.BadMessage) { return Errno.None; }
        for (int waits = 0; waits < MostWaits; waits++)
        {
            // The mover would skip a busy object, and report success.
            Errno status =
                shard.Objects.IsBusy(pg, obj) ? Errno.Busy : await shard.Mover.TidyAsync(pg, obj, MoveKind.Fold);
            if (status is not Errno.Busy) { return status is Errno.None ? Errno.Again : status; }
            await shard.Reactor.Delay(Units.NanosPerMilli);
        }
        return Errno.Busy;
    }

    /// <summary>Gives an object the checksums of another replica.</summary>
    /// <returns>None; BadMessage = no replica has them; <see cref="BlockRepair.NotKept"/>; anything else = not now.
    /// </returns>
    /// <param name="known">A block's checksum that they must have.</param>
    /// <param name="mayFold">True if the damaged page is readable. If no replica has a whole one, a fold then lets the
    /// blocks be repaired one by one, or salvaged.</param>
    public async ReactorTask<Errno> ReplaceChecksumsAsync(PgReplica pg, ObjectId obj, (int Block, uint)? known = null,
        bool mayFold = false)
    {
        uint[] crcs = new uint[CrcPageFormat.MaxBlocks];
        bool isPatient = shard.Repairs.IsChecksumDamageNew(pg.Id, obj);
        (Errno status, ulong version) = await shard.Repairs.FetchPageAsync(pg.Id, obj, crcs, known, isPatient);
        // Entries that only the damaged page may have must be checked against their blocks, which a fold does.
        bool hasGaps = status is Errno.None && known is null
            && CrcPageFormat.HasUnknown(crcs.AsSpan(0, pg.BlocksPerObject));
        if (hasGaps && isPatient) { return Errno.NoData; }
        if (hasGaps && !await IsFoldUsefulAsync(pg.Id, obj)) { return Errno.BadMessage; }
        if (hasGaps || (mayFold && status is Errno.BadMessage or Errno.NoData))
        {
            status = await shard.Mover.TidyAsync(pg.Id, obj, MoveKind.Fold);
            return status is Errno.None ? Errno.Again : status;
        }
        if (status is not Errno.None) { return status; }
        status = await shard.Objects.Repair.ReplaceCrcPageAsync(pg.Id, obj, crcs, known?.Block, version);
        if (status is not Errno.None) { return status is Errno.Io ? BlockRepair.NotKept : status; }
        Reached.Mark("osd: checksum page repaired");
        shard.OnRepaired(pg.Id, blocks: 1);
        log.Info($"pg {pg.Id} image {obj.Image.Value} object {obj.Index}: its checksums are repaired");
        // Until now its blocks could not be checked: scrubs have skipped them.
        _ = await pg.Scrub.ReadAsync(obj);
        return Errno.None;
    }

    /// <summary>False for an unreadable page that only snapshots need. It may become readable again.</summary>
    private async ReactorTask<bool> IsFoldUsefulAsync(PgId pg, ObjectId obj)
    {
        PooledBuffer buffer = await shard.Objects.RentAsync(1);
        bool isUseful = (await shard.Repairs.CopyChecksumsAsync(pg, obj, buffer)).Status is not Errno.None
            || await ReadChecksumsAsync(pg, obj, buffer) is Errno.BadMessage;
        buffer.Release();
        return isUseful;
    }

    /// <summary>Reads an object's checksum page if live blocks or snapshots need it, and notes its damage.</summary>
    /// <returns>None; BadMessage; Io.</returns>
    private async ReactorTask<Errno> ReadChecksumsAsync(PgId pg, ObjectId obj, PooledBuffer buffer)
    {
        (Errno found, _) = await shard.Repairs.CopyChecksumsAsync(pg, obj, buffer);
        if (found is not Errno.None) { return found; }
        HistoryList list = new(shard.Objects, pg, obj);
        _ = await list.ReadAsync(from: ulong.MaxValue);
        if (list.CrcsStatus is not Errno.None) { shard.Repairs.Add(pg, obj, DamagedBlock.Checksums); }
        return list.CrcsStatus;
    }

    private async ReactorTask<(int Damaged, int Rewritten)> CompareAsync(DamagedBlock tables, PooledBuffer buffer)
    {
        CachedTables cached = new(shard.Objects);
        (int, int) found = await cached.CheckAsync(new ObjectKey(tables.Pg, tables.Object), buffer);
        if (cached.Dropped > 0) { log.Error($"{tables}: damaged in memory; they are read from the device again"); }
        if (cached.Compared > 0) { await shard.Scrubs.PaceAsync(cached.Compared * Units.BlockBytes); }
        return found;
    }
}
