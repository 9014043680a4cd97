using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Books the records that splits of one pool add to the logs of their members. A child gets a copy of its
/// parent's sessions, and a shard with too many records takes no writes.</summary>
internal sealed class SplitRoom
{
    private readonly MonFacts _facts;
    private readonly PoolInfo _pool;
    private readonly Dictionary<(OsdId Osd, int Shard), long> _booked = []; // looked up only
    private long _images;

    private SplitRoom(MonFacts facts, PoolInfo pool) => (_facts, _pool) = (facts, pool);

    public static async ReactorTask<SplitRoom> CountAsync(MonFacts facts, PoolInfo pool)
    {
        SplitRoom room = new(facts, pool);
        foreach (ImageInfo image in facts.Map.Images)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (image.Pool == pool.Id) { room._images++; }
        }
        return room;
    }

    public static string Describe(OsdId osd) => $"the log of osd.{osd.Value} has no room for the records of more PGs";

    /// <summary>Tries all splits up to a number of PGs, and forgets earlier bookings.</summary>
    /// <inheritdoc cref="Book"/>
    public async ReactorTask<OsdId?> FindCrampedAsync(int pgCount, Func<long, long> limitOf)
    {
        _booked.Clear();
        foreach (PgInfo pg in PlannerInput.PgsOf(_facts.Map, _pool))
        {
            if (_facts.Steps.IsDue()) { await _facts.Steps.RestAsync(); }
            int children = pg.State is PgState.Forking ? 0 : (pgCount >> _pool.RangeOf(pg).Depth) - 1;
            if (children > 0 && Book(pg, children, limitOf) is { } cramped) { return cramped; }
        }
        return null;
    }

    /// <summary>Books children of a PG, if they fit.</summary>
    /// <param name="limitOf">Returns the bytes of records that a log of a size may hold.</param>
    /// <returns>A member that lacks the room; null = none does.</returns>
    public OsdId? Book(PgInfo pg, int children, Func<long, long> limitOf)
    {
        List<((OsdId, int) Place, long Bytes)> sums = [];
        foreach (PgMember member in pg.Members)
        {
            int shard = _facts.Map.ShardOf(pg, member.Osd);
            if (!_facts.TryGetReport(member.Osd, out OsdReport? report) || shard >= report!.Records.Count) { continue; }
            ShardRecords records = report.Records[shard];
            long sessions = Math.Min(_images * RecordBudget.OpenSessionBytes, records.SessionBytes);
            long sum = _booked.GetValueOrDefault((member.Osd, shard))
                + (children * (RecordBudget.ReplicaBytes + sessions));
            if (sum > limitOf(records.LogBytes) - records.RecordBytes) { return member.Osd; }
            sums.Add(((member.Osd, shard), sum));
        }
        foreach (((OsdId, int) place, long bytes) in sums) { _booked[place] = bytes; }
        return null;
    }
}
