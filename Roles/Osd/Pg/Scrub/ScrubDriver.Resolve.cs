using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Repair;

namespace Fastblock.Roles.Osd.Pg.Scrub;

// Every copy of an object matches its own checksums, yet the copies differ: one of them missed a change, or has one
// that was never made.
//
//   - Most voters have the same version and contents: the blocks in which another one differs are logged once more
//     with the majority's contents (PgWrites.Rewrite.cs). The next mark shows whether all are the same now.
//   - The object belongs to no image: it is emptied in the same way, whichever replicas have it.
//   - There is no majority: a program cannot decide which copy is right. The difference is reported, and stays.
internal sealed partial class ScrubDriver
{
    /// <summary>An object of which two marks in a row showed the same difference.</summary>
    /// <param name="Key">Block 0 of the object.</param>
    /// <param name="Found">The copy of each voter.</param>
    /// <param name="CoversHoles">As in the marks.</param>
    private readonly record struct Difference(DamagedBlock Key, List<Found> Found, bool CoversHoles);

    /// <returns>True if the difference can be repaired, now or later: compare again.</returns>
    private async ReactorTask<bool> ResolveAsync(PgReplica pg, Plan plan, Difference difference)
    {
        (DamagedBlock key, List<Found> found, _) = difference;
        List<Found> most = MajorityOf(found);
        if (!plan.Different.Contains(key))
        {
            Reached.Mark("osd: scrub found a difference");
            _shard.Counters.ScrubDifferences++;
            _log.Error(
                $"{NameOf(key)}: the replicas differ{(most.Count > 0 ? "" : ", and no majority has the same")}: "
                    + $"{TextOf(found)}");
        }
        bool isClear = most.Count > 0 || pg.Images.IsUnreferenced(key.Object);
        int blocks = isClear ? await AlignAsync(pg, difference, most) : 0;
        if (blocks == 0)
        {
            _ = plan.Different.Add(key);
            return isClear;
        }
        _ = plan.Different.Remove(key);
        Reached.Mark("osd: replicas brought in line");
        _shard.OnRepaired(pg.Id, differences: 1);
        _log.Info($"{NameOf(key)}: the replicas are brought in line: {blocks} blocks as most have them");
        return true;
    }

    /// <summary>Returns the equal copies of more than half of the voters; empty = there is no majority.</summary>
    private static List<Found> MajorityOf(List<Found> found)
    {
        foreach (Found one in found)
        {
            List<Found> same = found.FindAll(one.IsSame);
            if (same.Count * 2 > found.Count) { return same; }
        }
        return [];
    }

    public static string NameOf(DamagedBlock key) =>
        $"pg {key.Pg} image {key.Object.Image.Value} object {key.Object.Index}";

    private static string TextOf(List<Found> found)
    {
        string text = "";
        foreach (Found one in found)
        {
            text +=
                $"{(text.Length > 0 ? ", " : "")}osd.{one.Osd.Value} has "
                + $"{(one.Version == 0 ? "no such object" : $"version {one.Version} {one.Digest:x16}")}";
        }
        return text;
    }

    /// <summary>Logs once more every block in which a replica differs from the majority.</summary>
    /// <returns>Number of blocks; 0 = some are left for later.</returns>
    private async ReactorTask<int> AlignAsync(PgReplica pg, Difference difference, List<Found> most)
    {
        (ObjectId obj, List<Found> found) = (difference.Key.Object, difference.Found);
        bool isUnreferenced = pg.Images.IsUnreferenced(obj);
        if (isUnreferenced)
        {
            Reached.Mark("osd: object of no image emptied");
            most = [new Found(default, 0, EmptyDigest(pg))];
        }
        uint[]? right = isUnreferenced ? NoData(pg) : await ChecksumsAsync(pg, difference, most[0].Osd);
        if (right is null || ScrubLine.DigestOf(right) != most[0].Digest) { return 0; } // changed since
        bool[] differs = new bool[right.Length];
        foreach (Found one in found)
        {
            if (one.IsSame(most[0])) { continue; }
            uint[]? its = await ChecksumsAsync(pg, difference, one.Osd);
            if (its is null) { return 0; }
            for (int block = 0; block < right.Length; block++) { differs[block] |= its[block] != right[block]; }
        }
        // Only the version differs: any block that is logged once more gives all replicas the same one.
        if (Array.IndexOf(differs, true) < 0)
        {
            int any = Array.FindIndex(right, crc => crc != _shard.Objects.ZeroBlockCrc);
            if (any < 0) { return 0; }
            differs[any] = true;
        }
        List<OsdId> holders = isUnreferenced ? [] : most.ConvertAll(one => one.Osd);
        if (holders.Remove(_shard.Identity.Id)) { holders.Insert(0, _shard.Identity.Id); }
        else if (!isUnreferenced) { Reached.Mark("osd: wrong copy is the leader's"); }
        (int blocks, bool areAllDone) = (0, true);
        for (int block = 0; block < right.Length; block++)
        {
            if (!differs[block]) { continue; }
            BlockRewrite rewrite = new(StoredZeros.Unmark(right[block], _shard.Objects), holders);
            DataStatus status = await pg.Writes.RewriteAsync(obj, block, rewrite);
            // A block that the majority cannot read must not keep the later ones from their repair.
            if (status is not (DataStatus.Ok or DataStatus.Again)) { return 0; }
            (blocks, areAllDone) = (blocks + 1, areAllDone && status is DataStatus.Ok);
            await PaceAsync(Units.BlockBytes);
        }
        return areAllDone ? blocks : 0;
    }

    /// <summary>Returns the checksums of all blocks of an object at one replica; null
    /// if the replica cannot say.</summary>
    private async ReactorTask<uint[]?> ChecksumsAsync(PgReplica pg, Difference difference, OsdId osd)
    {
        (ObjectId obj, bool marksZeros) = (difference.Key.Object, difference.CoversHoles);
        uint[] crcs = NoData(pg);
        PooledBuffer? buffer;
        Errno status;
        if (osd == _shard.Identity.Id)
        {
            buffer = _shard.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.ReadBack);
            if (buffer is null) { return null; }
            (status, _) = await _shard.Repairs.CopyChecksumsAsync(pg.Id, obj, buffer, marksZeros);
        }
        else
        {
            (status, RepairCall call) = await _shard.Repairs.AskAsync(pg, osd, new RepairMessage
            {
                Op = RepairOp.Checksums,
                Object = obj,
                Applied = pg.Group!.Applied.Value,
                Number = marksZeros ? 1U : 0,
            });
            buffer = call.Payload;
        }
        if (status is Errno.None)
        {
            MemoryMarshal.Cast<byte, uint>(buffer!.Span(0, crcs.Length * sizeof(uint))).CopyTo(crcs);
        }
        buffer?.Release();
        return status is Errno.None or Errno.Stale ? crcs : null; // Stale = no such object
    }
}
