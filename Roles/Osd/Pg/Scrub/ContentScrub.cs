using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Pg.Scrub;

/// <summary>Compares the contents of blocks of releases that knew no <see cref="BlockSum"/>. They have a
/// plain CRC, which former contents of the block may match, too. So equal checksums do not show that a device has
/// kept the last write (docs/design/object-store.md, "Checksums").</summary>
/// <param name="checksOldBlocks">As in the mark.</param>
internal sealed class ContentScrub(PgShard shard, PgReplica pg, Log log, bool checksOldBlocks)
{
    /// <summary>Adds the blocks with a plain CRC of a successful read to a digest, which begins at 0.</summary>
    public static ulong Fold(ulong digest, ObjectRead read, int firstBlock, PooledBuffer blocks, uint zeroCrc)
    {
        for (int i = 0; i < read.Crcs.Length; i++)
        {
            // The sum of zeros is their CRC, in every version.
            if (read.Crcs[i] != read.PlainCrcs[i] || read.Crcs[i] == zeroCrc) { continue; }
            uint sum = BlockSum.Of(blocks.Span(i * Units.BlockBytes, Units.BlockBytes), read.Crcs[i]);
            digest = Mix.Fold(digest, ((ulong)(firstBlock + i) << 32) | sum);
        }
        return digest;
    }

    /// <summary>Leader: takes the lines of contents out of the results of a mark. Unless they prove an object's
    /// replicas equal, it compares the blocks themselves, and repairs them as the majority has them.</summary>
    /// <param name="undecided">Gets the objects that still differ.</param>
    /// <returns>False if a replica could not be asked: the range has to be scrubbed again.</returns>
    public async ReactorTask<bool> TryCompareAsync(SortedDictionary<uint, List<ScrubLine>> results,
        List<DamagedBlock> undecided)
    {
        List<OsdId> voters = [.. results.Keys.Select(osd => new OsdId(osd))];
        SortedDictionary<DamagedBlock, List<ScrubLine>> live = Take(results, static line => line.IsOfContents);
        SortedDictionary<DamagedBlock, List<ScrubLine>> kept = Take(results, static line => line.IsOfKeptContents);
        SortedSet<DamagedBlock> histories = [.. kept.Keys.Where(key => !AreEqual(kept[key], voters))];
        foreach ((DamagedBlock key, List<ScrubLine> lines) in live)
        {
            bool areComparable = lines.Count == voters.Count
                && lines.TrueForAll(one => one.Version != 0 && one.Version == lines[0].Version);
            if (!areComparable && (!checksOldBlocks || Sabotage.Is(SabotageKind.ScrubSkipsBusyContents))) { continue; }
            bool isProven = areComparable && AreEqual(lines, voters);
            List<int> blocks = isProven ? await ListSelfCheckedAsync(key.Object)
                : [.. Enumerable.Range(0, pg.BlocksPerObject)];
            if (!await TryAlignAsync(key, blocks, voters, undecided)) { return false; }
            // A write since the mark may have left the differing block to a snapshot.
            if (!isProven && checksOldBlocks) { _ = histories.Add(key); }
        }
        foreach (DamagedBlock key in histories)
        {
            if (!await new KeptContentScrub(shard, pg, key.Object, voters).TryAlignAsync(undecided, log))
            {
                return false;
            }
        }
        return true;
    }

    private static bool AreEqual(List<ScrubLine> lines, List<OsdId> voters) =>
        lines.Count == voters.Count && lines.TrueForAll(one => one.Digest == lines[0].Digest);

    /// <summary>Takes the lines of one kind out of the results, by object.</summary>
    private SortedDictionary<DamagedBlock, List<ScrubLine>> Take(SortedDictionary<uint, List<ScrubLine>> results,
        Predicate<ScrubLine> isOfKind)
    {
        SortedDictionary<DamagedBlock, List<ScrubLine>> objects = [];
        foreach (List<ScrubLine> lines in results.Values)
        {
            foreach (ScrubLine line in lines.FindAll(isOfKind))
            {
                DamagedBlock key = new(pg.Id, line.Object, 0);
                if (!objects.TryGetValue(key, out List<ScrubLine>? all)) { objects[key] = all = []; }
                all.Add(line);
            }
            _ = lines.RemoveAll(isOfKind);
        }
        return objects;
    }

    /// <summary>Lists the blocks that need a sum although their replicas agree.</summary>
    private async ReactorTask<List<int>> ListSelfCheckedAsync(ObjectId obj)
    {
        PooledBuffer buffer = await shard.Objects.RentAsync(1);
        (Errno status, ulong version) = await shard.Repairs.CopyChecksumsAsync(pg.Id, obj, buffer);
        uint[] crcs = [.. MemoryMarshal.Cast<byte, uint>(buffer.Span(0, pg.BlocksPerObject * sizeof(uint)))];
        buffer.Release();
        if (status is not Errno.None || version == 0) { return []; }
        return [.. Enumerable.Range(0, crcs.Length).Where(block => NeedsSum(crcs[block]))];
    }

    private bool NeedsSum(uint stored) =>
        checksOldBlocks && SelfCheckedCrcs.Contains(stored) && !Sabotage.Is(SabotageKind.SelfCheckedCrcKept);

    /// <inheritdoc cref="TryCompareAsync"/>
    private async ReactorTask<bool> TryAlignAsync(DamagedBlock key, List<int> blocks, List<OsdId> voters,
        List<DamagedBlock> undecided)
    {
        (int differing, int aligned) = (0, 0);
        string name = ScrubDriver.NameOf(key);
        foreach (int block in blocks)
        {
            if (await ReadAsync(key.Object, block, voters) is not { } copies) { return false; }
            if (!copies.HaveOneChecksum) { continue; }
            List<OsdId> most = copies.MajorityAmong(voters.Count);
            if (!copies.Differ)
            {
                // If that fails, as on a full shard, the next scrub tries again.
                if (most.Count > 0 && NeedsSum(copies.Stored)) { _ = await RewriteAsync(key, block, copies, most); }
                continue;
            }
            if (differing++ == 0)
            {
                shard.Counters.ScrubDifferences++;
                log.Error($"{name}: the replicas differ{(most.Count > 0 ? "" : ", and no majority has the same")}: "
                    + $"in block {block}, {copies}");
            }
            if (most.Count > 0 && await RewriteAsync(key, block, copies, most) == DataStatus.Ok) { aligned++; }
        }
        if (aligned < differing) { undecided.Add(key); }
        else if (aligned > 0)
        {
            shard.OnRepaired(pg.Id, differences: 1);
            log.Info($"{name}: the replicas are brought in line: {aligned} blocks as most have them");
        }
        return true;
    }

    private ReactorTask<DataStatus> RewriteAsync(DamagedBlock key, int block, BlockCopies copies, List<OsdId> most) =>
        pg.Writes.RewriteAsync(key.Object, block,
            new BlockRewrite(copies.Stored, most) { GivesSum = !Sabotage.Is(SabotageKind.SelfCheckedCrcKept) });

    /// <returns>The readable copies, as far as they have to be compared; null if a replica cannot say.</returns>
    private async ReactorTask<BlockCopies?> ReadAsync(ObjectId obj, int block, List<OsdId> voters)
    {
        await shard.Scrubs.PaceAsync(Units.BlockBytes);
        BlockCopies copies = new();
        bool haveAllAnswered = true;
        PooledBuffer buffer = await shard.Objects.RentAsync(1);
        // The own copy comes first. If it has a sum, no other replica needs to be asked.
        foreach (OsdId osd in voters.OrderBy(osd => osd != shard.Identity.Id).ToList())
        {
            if (!shard.Scrubs.IsLed(pg)) { break; }
            (Errno status, uint stored, _) = await shard.Repairs.ReadFromAsync(pg, osd, obj, block, buffer);
            if (status is Errno.BadMessage or Errno.Io) { continue; } // that replica repairs it from the others
            haveAllAnswered = status is Errno.None;
            if (!haveAllAnswered || !copies.TryAdd(osd, stored, buffer.Span(0, Units.BlockBytes))) { break; }
        }
        buffer.Release();
        return haveAllAnswered && shard.Scrubs.IsLed(pg) ? copies : null;
    }
}
