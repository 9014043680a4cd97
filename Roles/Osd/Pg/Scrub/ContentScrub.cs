using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Pg.Scrub;

/// <summary>Compares the contents of blocks that were written before the switch to <see cref="BlockSum"/>. They have a
/// plain CRC, which an older version of the block may match, too. So equal checksums do not show that a device has
/// kept the last write (docs/design/object-store.md, "Checksums").</summary>
internal sealed class ContentScrub(PgShard shard, PgReplica pg, Log log)
{
    /// <summary>One replica's copy of a block.</summary>
    private readonly record struct Copy(OsdId Osd, uint Stored, uint Sum);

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

    /// <summary>Leader: takes the lines of contents out of the results of a mark. Where they differ, it finds the
    /// blocks, and logs those once more as the majority has them.</summary>
    /// <param name="undecided">Gets the objects that still differ.</param>
    /// <returns>False if a replica could not be read: the range has to be scrubbed again.</returns>
    public async ReactorTask<bool> TryCompareAsync(SortedDictionary<uint, List<ScrubLine>> results,
        List<DamagedBlock> undecided)
    {
        SortedDictionary<DamagedBlock, List<ScrubLine>> objects = [];
        foreach (List<ScrubLine> lines in results.Values)
        {
            foreach (ScrubLine line in lines.Where(line => line.IsOfContents))
            {
                DamagedBlock key = new(pg.Id, line.Object, 0);
                if (!objects.TryGetValue(key, out List<ScrubLine>? all)) { objects[key] = all = []; }
                all.Add(line);
            }
            _ = lines.RemoveAll(line => line.IsOfContents);
        }
        List<OsdId> voters = [.. results.Keys.Select(osd => new OsdId(osd))];
        foreach ((DamagedBlock key, List<ScrubLine> lines) in objects)
        {
            if (lines.Count < voters.Count || lines.Exists(one => one.Version != lines[0].Version)) { continue; }
            if (lines.Exists(one => one.Digest != lines[0].Digest) && !await TryAlignAsync(key, voters, undecided))
            {
                return false;
            }
        }
        return true;
    }

    /// <inheritdoc cref="TryCompareAsync"/>
    private async ReactorTask<bool> TryAlignAsync(DamagedBlock key, List<OsdId> voters, List<DamagedBlock> undecided)
    {
        (int differing, int aligned) = (0, 0);
        string name = ScrubDriver.NameOf(key);
        for (int block = 0; block < pg.BlocksPerObject; block++)
        {
            if (await ReadAsync(key.Object, block, voters) is not { } copies) { return false; }
            // Other checksums show a write since the mark, or a difference that the object's own line finds.
            if (copies.Exists(one => one.Stored != copies[0].Stored)) { continue; }
            if (copies.TrueForAll(one => one.Sum == copies[0].Sum)) { continue; }
            List<OsdId> most = [.. copies.Where(one => 2 * copies.Count(other => other.Sum == one.Sum) > copies.Count)
                .Select(one => one.Osd)];
            if (differing++ == 0)
            {
                shard.Counters.ScrubDifferences++;
                log.Error($"{name}: the replicas differ{(most.Count > 0 ? "" : ", and no majority has the same")}: "
                    + $"in block {block}, "
                    + string.Join(", ", copies.Select(one => $"osd.{one.Osd.Value} has {one.Sum:x8}")));
            }
            if (most.Count > 0 && await pg.Writes.RewriteAsync(key.Object, block,
                new BlockRewrite(copies[0].Stored, most)) == DataStatus.Ok)
            {
                aligned++;
            }
        }
        if (aligned < differing) { undecided.Add(key); }
        else if (aligned > 0)
        {
            shard.OnRepaired(pg.Id, differences: 1);
            log.Info($"{name}: the replicas are brought in line: {aligned} blocks as most have them");
        }
        return true;
    }

    /// <returns>Null if a replica cannot say.</returns>
    private async ReactorTask<List<Copy>?> ReadAsync(ObjectId obj, int block, List<OsdId> voters)
    {
        await shard.Scrubs.PaceAsync(Units.BlockBytes);
        List<Copy> copies = [];
        PooledBuffer buffer = await shard.Objects.RentAsync(1);
        foreach (OsdId osd in voters)
        {
            if (!shard.Scrubs.IsLed(pg)) { break; }
            (Errno status, uint stored, _) = await shard.Repairs.ReadFromAsync(pg, osd, obj, block, buffer);
            if (status != Errno.None) { break; }
            copies.Add(new Copy(osd, stored, BlockSum.Of(buffer.Span(0, Units.BlockBytes))));
        }
        buffer.Release();
        return copies.Count == voters.Count && shard.Scrubs.IsLed(pg) ? copies : null;
    }
}
