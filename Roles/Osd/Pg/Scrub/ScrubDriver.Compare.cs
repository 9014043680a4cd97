using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Pg.Snapshots;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Scrub;

// One range of a PG: mark, results, verdicts. A difference counts only if a second mark finds the same one. A replica
// that has just received its state may hold blocks that are newer than it says, until it has caught up.
internal sealed partial class ScrubDriver
{
    /// <summary>Pauses between two questions for a result. A result that is ready takes a moment, one that has to be
    /// read takes seconds.</summary>
    private const long FirstPauseNanos = 10 * Units.NanosPerMilli;
    private const long LastPauseNanos = 320 * Units.NanosPerMilli;

    /// <summary>A voter's copy of an object; version 0 = no such object, or nothing in it.</summary>
    private readonly record struct Found(OsdId Osd, ulong Version, ulong Digest)
    {
        public bool IsSame(Found other) => Version == other.Version && Digest == other.Digest;
    }

    /// <summary>Scrubs the next range of the PG, or ends the pass.</summary>
    /// <returns>False = not now: a replica is away, or the leadership was lost.</returns>
    private async ReactorTask<bool> ScrubSomeAsync(PgReplica pg, Plan plan)
    {
        if (pg.Info is null || !AreAllThere(pg)) { return false; }
        int depth = pg.Splits.Depth;
        bool isAnew = plan.IsAnew, goesOn = pg.Scrub.IsUnderWay && !isAnew;
        ObjectId? after = goesOn ? pg.Scrub.Position : null;
        ObjectVersion[] page = new ObjectVersion[RangeObjects];
        int count = _shard.Objects.List(pg.Id, after, page);
        ObjectId? upTo = count == page.Length ? page[count - 1].Object : null;
        ulong before = goesOn ? pg.Scrub.Objects : 0;
        for (int i = 0; i < count && plan.SalvagesIn == pg.Group!.Term; i++)
        {
            if (!await new BlockSalvage(_shard, pg, _log).TryAsync(page[i].Object) || !IsLed(pg)) { return false; }
        }
        SortedDictionary<DamagedBlock, ulong> suspects = [];
        HistoryScrub histories = new(_shard, pg);
        LostRangeScrub ranges = new(_shard, pg);
        bool coversHoles = CoversHoles;
        bool checksOldBlocks = ChecksOldBlocks;
        List<DamagedBlock> undecided = [];
        for (int round = 0; round < MaxRounds; round++)
        {
            ScrubMark mark = new()
            {
                After = after,
                UpTo = upTo,
                Objects = before,
                IsRepetition = round > 0,
                CoversHoles = coversHoles,
                ChecksOldBlocks = checksOldBlocks,
                WallMillis = _shard.Reactor.Clock.WallMillis,
            };
            ulong index = await ProposeAsync(pg, mark);
            if (index == 0) { return false; }
            SortedDictionary<uint, List<ScrubLine>>? results = await CollectAsync(pg, index);
            if (results is null || pg.Splits.Depth != depth) { return false; }
            ContentScrub contents = new(_shard, pg, _log, checksOldBlocks);
            if (!await contents.TryCompareAsync(results, undecided) || !IsLed(pg)) { return false; }
            List<Difference> confirmed = [];
            bool again = ranges.Compare(results, undecided, _log);
            again |= await histories.CompareAsync(results, undecided, _log);
            again |= Compare(pg, plan, mark, results, suspects, confirmed);
            plan.Different.UnionWith(undecided);
            foreach (Difference difference in confirmed) { again |= await ResolveAsync(pg, plan, difference); }
            if (!again) { break; }
            await _shard.Reactor.Delay(100 * Units.NanosPerMilli);
        }
        if (_shard.Reactor.NowNanos >= plan.NextTransferNanos && IsLed(pg) && AreAllThere(pg)
            && await ranges.TryAlignAsync(_log))
        {
            plan.NextTransferNanos = _shard.Reactor.NowNanos + TransferPauseNanos;
            return false; // the range is compared again
        }
        _shard.Counters.ScrubbedObjects += count;
        if (plan.IsAnew && !isAnew) { return true; } // a new pass was requested meanwhile, so this one does not end
        // Marks record all progress of a pass. This one ends the pass, or is empty and only moves the position.
        ScrubMark next = new()
        {
            After = upTo,
            UpTo = upTo,
            IsEnd = upTo is null,
            ChecksOldBlocks = checksOldBlocks,
            Objects = before + (ulong)count,
            WallMillis = _shard.Reactor.Clock.WallMillis,
        };
        if (await ProposeAsync(pg, next) == 0) { return false; }
        plan.IsAnew = false;
        if (next.IsEnd)
        {
            Reached.Mark("osd: scrub complete");
            _log.Debug($"pg {pg.Id}: scrubbed, {next.Objects} objects");
        }
        return true;
    }

    /// <summary>True if all replicas are there: a pass over a PG that misses one would
    /// say nothing about that one.</summary>
    private static bool AreAllThere(PgReplica pg)
    {
        Span<NodeId> seen = stackalloc NodeId[ReplicationLimits.MaxMembers];
        int count = pg.Group!.CopyMembersSeen(seen);
        foreach (PgMember member in pg.Info!.Voters)
        {
            if (!seen[..count].Contains(new NodeId(member.Osd.Value))) { return false; }
        }
        return !pg.Info.HasLeftBehind;
    }

    /// <returns>Index of the mark when it is applied here; 0 = it was dropped, or its fate is not known.</returns>
    private async ReactorTask<ulong> ProposeAsync(PgReplica pg, ScrubMark mark)
    {
        MarkWaiter waiter = new();
        for (int tries = 0; tries < 100; tries++)
        {
            Errno status = TryPropose(pg, mark, waiter);
            if (status is Errno.None) { return await waiter.Applied; }
            if (status is not Errno.Again) { return 0; }
            await _shard.Reactor.Delay(FirstPauseNanos);
        }
        return 0;
    }

    private static Errno TryPropose(PgReplica pg, ScrubMark mark, MarkWaiter waiter)
    {
        if (pg.Group is not { IsLeader: true, IsReady: true }) { return Errno.Stale; }
        PgOpHeader header = mark.ToHeader();
        return pg.Group.TryPropose(header.Bytes,
            null, 0, default, waiter, out _);
    }

    /// <summary>Returns what every replica found at the mark; null if not all could say.</summary>
    private async ReactorTask<SortedDictionary<uint, List<ScrubLine>>?> CollectAsync(PgReplica pg, ulong mark)
    {
        SortedDictionary<uint, List<ScrubLine>> results = [];
        long deadline = _shard.Reactor.NowNanos + ResultNanos;
        foreach (PgMember member in new List<PgMember>(pg.Info!.Voters))
        {
            Errno status;
            long pause = FirstPauseNanos;
            while ((status = await TakeResultAsync(pg, member.Osd, mark, results)) is Errno.Busy or Errno.Again)
            {
                if (_shard.Reactor.NowNanos > deadline) { return null; }
                await _shard.Reactor.Delay(pause);
                pause = Math.Min(2 * pause, LastPauseNanos);
                if (!IsLed(pg)) { return null; }
            }
            if (status is not Errno.None) { return null; }
        }
        return results;
    }

    /// <summary>True if this shard still leads the PG. Otherwise its results are no longer needed.</summary>
    public bool IsLed(PgReplica pg) =>
        !_stopping && _shard.TryGetPg(pg.Id, out PgReplica? now) && now == pg && pg.Group is { IsLeader: true };

    private async ReactorTask<Errno> TakeResultAsync(PgReplica pg, OsdId osd, ulong mark,
        SortedDictionary<uint, List<ScrubLine>> results)
    {
        List<ScrubLine> lines = [];
        Errno status;
        if (osd == _shard.Identity.Id)
        {
            status = pg.Scrub.TryGetResult(mark, out byte[] items);
            ScrubLine.ReadAll(items, lines);
        }
        else
        {
            (status, RepairCall call) = await _shard.Repairs.AskAsync(pg, osd, RepairOp.ScrubResult, default, 0, mark);
            ScrubLine.ReadAll(call.Items, lines);
        }
        results[osd.Value] = lines;
        return status;
    }

    /// <param name="suspects">Objects that differed at the mark before, with a number
    /// for the kind of difference.</param>
    /// <param name="confirmed">Gets the objects that still differ in the same way.</param>
    /// <returns>True if another mark is needed: objects were changed meanwhile, or a
    /// difference has to be confirmed.</returns>
    private bool Compare(PgReplica pg, Plan plan, ScrubMark mark, SortedDictionary<uint, List<ScrubLine>> results,
        SortedDictionary<DamagedBlock, ulong> suspects, List<Difference> confirmed)
    {
        SortedDictionary<DamagedBlock, List<Found>> objects = [];
        SortedSet<DamagedBlock> unclear = [];
        foreach ((uint osd, List<ScrubLine> lines) in results)
        {
            foreach (ScrubLine line in lines)
            {
                DamagedBlock key = new(pg.Id, line.Object, 0);
                if (line.Version == 0) { _ = unclear.Add(key); }
                // Each replica repairs its own damage. The next pass looks at the object again.
                if (line.Version == 0 || line.Digest == 0 || line.Digest == EmptyDigest(pg)) { continue; }
                if (!objects.TryGetValue(key, out List<Found>? found)) { objects[key] = found = []; }
                found.Add(new Found(new OsdId(osd), line.Version, line.Digest));
            }
        }
        // gone everywhere
        _ = plan.Different.RemoveWhere(
            one => mark.Covers(one.Object) && !objects.ContainsKey(one) && !unclear.Contains(one));
        bool again = unclear.Count > 0;
        foreach ((DamagedBlock key, List<Found> found) in objects)
        {
            if (unclear.Contains(key) || IsDamagedAnywhere(results, key.Object)) { continue; }
            foreach (uint osd in results.Keys)
            {
                if (!found.Exists(one => one.Osd.Value == osd))
                {
                    found.Add(new Found(new OsdId(osd), 0, EmptyDigest(pg)));
                }
            }
            if (found.TrueForAll(found[0].IsSame))
            {
                _ = plan.Different.Remove(key);
                continue;
            }
            ulong how = Fingerprint(found);
            bool isConfirmed = (suspects.TryGetValue(key, out ulong known) && known == how)
                || Sabotage.Is(SabotageKind.ScrubAtDifferentIndexes);
            suspects[key] = how;
            if (isConfirmed) { confirmed.Add(new Difference(key, found, mark.CoversHoles)); }
            else { again = true; }
        }
        return again;
    }

    private static bool IsDamagedAnywhere(SortedDictionary<uint, List<ScrubLine>> results, ObjectId obj)
    {
        foreach (List<ScrubLine> lines in results.Values)
        {
            foreach (ScrubLine line in lines)
            {
                if (line.Object == obj && line.Digest == 0) { return true; }
            }
        }
        return false;
    }

    private static ulong Fingerprint(List<Found> found)
    {
        ulong how = 1;
        foreach (Found one in found)
        {
            how = unchecked((((((how * 31) + one.Osd.Value) * 31) + one.Version) * 31) + one.Digest);
        }
        return how;
    }

    private ulong EmptyDigest(PgReplica pg)
    {
        if (_emptyBlocks != pg.BlocksPerObject)
        {
            (_emptyBlocks, _emptyDigest) = (pg.BlocksPerObject, ScrubLine.DigestOf(NoData(pg)));
        }
        return _emptyDigest;
    }

    /// <summary>Checksums of an object that is all holes.</summary>
    private uint[] NoData(PgReplica pg)
    {
        uint[] crcs = new uint[pg.BlocksPerObject];
        Array.Fill(crcs, _shard.Objects.ZeroBlockCrc);
        return crcs;
    }

    private int _emptyBlocks;
    private ulong _emptyDigest;

    private sealed class MarkWaiter : IProposalWaiter
    {
        /// <summary>Index of the applied mark; 0 = dropped.</summary>
        public ReactorSignal<ulong> Applied { get; } = new();

        public void OnCommitted(LogIndex index) => Applied.Set(index.Value);

        public void OnDropped(LogIndex index) => Applied.Set(0);
    }
}
