using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Scrub;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>Leader: logs blocks of which no replica has a good copy, but one has a copy that is
/// <see cref="CrcPageFormat.Unproven"/>. They may be outdated, so only the operator asks for this
/// (docs/design/failures.md, "A damaged replica").</summary>
internal sealed class BlockSalvage(PgShard shard, PgReplica pg, Log log)
{
    /// <summary>Reads the copy of a block here.</summary>
    /// <returns>False if it is not one to salvage.</returns>
    public static async ReactorTask<bool> TryReadAsync(PgShard shard, PgId pg, ObjectId obj, int block,
        PooledBuffer into)
    {
        AwaitedRead read = new(shard.Objects);
        Errno status = await read.RunAsync(pg, obj, block, 1, into);
        if (status is not Errno.BadMessage || !read.KnowsCrcs || !read.KnowsPlaces) { return false; }
        // Zeros and the mark stand in for blocks that were lost since.
        return read.Crcs[0] == CrcPageFormat.Unproven && !LostBlock.Is(into.Span(0, Units.BlockBytes))
            && into.Span(0, Units.BlockBytes).ContainsAnyExcept((byte)0);
    }

    /// <summary>Reads the copy of a block at a replica, which has applied at least as much as this one.</summary>
    /// <returns>None; BadMessage = it is not one to salvage; anything else = not now.</returns>
    public static async ReactorTask<Errno> ReadFromAsync(PgShard shard, PgReplica pg, OsdId osd, ObjectId obj,
        int block, PooledBuffer into)
    {
        if (osd == shard.Identity.Id)
        {
            return await TryReadAsync(shard, pg.Id, obj, block, into) ? Errno.None : Errno.BadMessage;
        }
        (Errno status, RepairCall call) = await shard.Repairs.AskAsync(pg, osd, new RepairMessage
        {
            Op = RepairOp.Block,
            Object = obj,
            Block = block,
            Applied = pg.Group!.Applied.Value,
            Number = RepairMessage.ForSalvage,
        });
        if (status is Errno.None)
        {
            call.Payload!.Span(0, Units.BlockBytes).CopyTo(into.Span(0, Units.BlockBytes));
            if (!BlockSum.Matches(into.Span(0, Units.BlockBytes), call.Crc)) { status = Errno.Again; }
        }
        call.Release();
        return status;
    }

    /// <returns>False = not now: a replica that may have a good copy cannot say, or the log takes no entry.</returns>
    public async ReactorTask<bool> TryAsync(ObjectId obj)
    {
        PooledBuffer buffer = await shard.Objects.RentAsync(1);
        SortedDictionary<int, List<OsdId>> holders = [];
        bool isDone = await TryListAsync(obj, holders, buffer);
        int salvaged = 0;
        foreach ((int block, List<OsdId> osds) in holders)
        {
            if (!isDone) { break; }
            Errno outcome = await SalvageAsync(obj, block, osds, buffer);
            if (outcome is Errno.None) { salvaged++; }
            isDone = outcome is not Errno.Again;
        }
        buffer.Release();
        if (salvaged > 0)
        {
            string name = ScrubDriver.NameOf(new DamagedBlock(pg.Id, obj, 0));
            log.Warn($"{name}: {salvaged} blocks are salvaged without a checksum; they may show older data");
        }
        return isDone;
    }

    /// <summary>Finds for each block the replicas whose copy is unproven, beginning with this one.</summary>
    /// <inheritdoc cref="TryAsync"/>
    private async ReactorTask<bool> TryListAsync(ObjectId obj, SortedDictionary<int, List<OsdId>> holders,
        PooledBuffer buffer)
    {
        (Errno status, ulong version) = await shard.Repairs.CopyChecksumsAsync(pg.Id, obj, buffer);
        // A damaged page has its marks only after a fold, which its repair makes soon.
        if (status is not Errno.None && shard.Repairs.ExpectsChecksums(pg.Id, obj)) { return false; }
        if (status is Errno.None && version != 0) { Note(shard.Identity.Id, buffer); }
        foreach (OsdId peer in shard.Repairs.PeersOf(pg))
        {
            if (!shard.Scrubs.IsLed(pg)) { return false; }
            (Errno answer, RepairCall call) = await shard.Repairs.AskAsync(pg, peer, RepairOp.Checksums, obj, 0);
            if (answer is Errno.None) { Note(peer, call.Payload!); }
            call.Release();
            if (answer is not (Errno.None or Errno.Stale or Errno.BadMessage or Errno.Io)) { return false; }
        }
        return true;

        void Note(OsdId osd, PooledBuffer page)
        {
            Span<uint> crcs = MemoryMarshal.Cast<byte, uint>(page.Span(0, pg.BlocksPerObject * sizeof(uint)));
            for (int block = 0; block < crcs.Length; block++)
            {
                if (crcs[block] != CrcPageFormat.Unproven) { continue; }
                _ = holders.TryAdd(block, []);
                holders[block].Add(osd);
            }
        }
    }

    /// <returns>None; NotFound = the block needs or allows no salvage; Again.</returns>
    private async ReactorTask<Errno> SalvageAsync(ObjectId obj, int block, List<OsdId> holders, PooledBuffer buffer)
    {
        await shard.Scrubs.PaceAsync(Units.BlockBytes);
        if (!shard.Scrubs.IsLed(pg)) { return Errno.Again; }
        BlockSource place = shard.Objects.Locator.Locate(pg.Id, obj, block);
        AwaitedRead own = new(shard.Objects);
        if (await own.RunAsync(pg.Id, obj, block, 1, buffer) is Errno.None) { return Errno.NotFound; }
        if (!shard.Scrubs.IsLed(pg)) { return Errno.Again; }
        // Without a checksum to compare with, any replica's good copy counts.
        (Errno elsewhere, _, _) = await shard.Repairs.FetchBlockAsync(
            pg, obj, block, place, CrcPageFormat.Unproven, Errno.Io, buffer, 0);
        if (elsewhere is Errno.None) { return Errno.NotFound; } // the ordinary repair takes that copy
        if (elsewhere is not Errno.BadMessage) { return Errno.Again; }
        foreach (OsdId holder in holders)
        {
            if (!shard.Scrubs.IsLed(pg)) { return Errno.Again; }
            Errno found = await ReadFromAsync(shard, pg, holder, obj, block, buffer);
            if (found is Errno.BadMessage) { continue; }
            if (found is not Errno.None || !shard.Scrubs.IsLed(pg)) { return Errno.Again; }
            BlockRewrite rewrite = new(CrcPageFormat.Unproven, [holder]) { IsSalvage = true };
            return await pg.Writes.RewriteAsync(obj, block, rewrite) is DataStatus.Ok ? Errno.None : Errno.Again;
        }
        return Errno.NotFound;
    }
}
