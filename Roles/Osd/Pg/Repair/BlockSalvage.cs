using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Scrub;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>Leader: logs its own copies of blocks that are <see cref="CrcPageFormat.Unproven"/>, and of which no
/// replica has a good copy. They may be outdated, so only the operator asks for this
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

    /// <returns>False = not now: a replica that may have a good copy cannot say, or the log takes no entry.</returns>
    public async ReactorTask<bool> TryAsync(ObjectId obj)
    {
        PooledBuffer buffer = await shard.Objects.RentAsync(1);
        (Errno status, ulong version) = await shard.Repairs.CopyChecksumsAsync(pg.Id, obj, buffer);
        uint[] crcs = status is not Errno.None || version == 0 ? []
            : [.. MemoryMarshal.Cast<byte, uint>(buffer.Span(0, pg.BlocksPerObject * sizeof(uint)))];
        // A damaged page has its marks only after a fold, which its repair makes soon.
        bool isDone = status is Errno.None || !shard.Repairs.ExpectsChecksums(pg.Id, obj);
        int salvaged = 0;
        for (int block = 0; block < crcs.Length && isDone; block++)
        {
            if (crcs[block] != CrcPageFormat.Unproven) { continue; }
            Errno outcome = shard.Scrubs.IsLed(pg) ? await SalvageAsync(obj, block, buffer) : Errno.Again;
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

    /// <returns>None; NotFound = the block needs or allows no salvage; Again.</returns>
    private async ReactorTask<Errno> SalvageAsync(ObjectId obj, int block, PooledBuffer buffer)
    {
        await shard.Scrubs.PaceAsync(Units.BlockBytes);
        BlockSource place = shard.Objects.Locator.Locate(pg.Id, obj, block);
        if (!await TryReadAsync(shard, pg.Id, obj, block, buffer) || !shard.Scrubs.IsLed(pg)) { return Errno.NotFound; }
        (Errno elsewhere, _, _) = await shard.Repairs.FetchBlockAsync(
            pg, obj, block, place, CrcPageFormat.Unproven, Errno.BadMessage, buffer, 0);
        if (elsewhere is Errno.None) { return Errno.NotFound; } // the ordinary repair takes that copy
        if (elsewhere is not Errno.BadMessage || !shard.Scrubs.IsLed(pg)) { return Errno.Again; }
        BlockRewrite rewrite = new(CrcPageFormat.Unproven, [shard.Identity.Id]) { IsSalvage = true };
        return await pg.Writes.RewriteAsync(obj, block, rewrite) is DataStatus.Ok ? Errno.None : Errno.Again;
    }
}
