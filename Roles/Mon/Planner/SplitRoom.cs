using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Books the records that splits add to the logs and the memory of their members. A child gets a copy of
/// its parent's sessions, and a shard with too many records takes no writes.</summary>
internal sealed class SplitRoom
{
    private readonly MonFacts _facts;
    private readonly Dictionary<(OsdId Osd, int Shard), long> _booked = []; // looked up only
    private readonly Dictionary<OsdId, long> _memory = []; // looked up only

    /// <summary>Numbers of images, by the bits of their bands.</summary>
    private readonly Dictionary<PoolId, long[]> _images = []; // looked up only

    private SplitRoom(MonFacts facts) => _facts = facts;

    public static async ReactorTask<SplitRoom> CountAsync(MonFacts facts)
    {
        SplitRoom room = new(facts);
        foreach (ImageInfo image in facts.Map.Images)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!room._images.TryGetValue(image.Pool, out long[]? counts))
            {
                counts = new long[Band.Wide.Bits + 1];
                room._images[image.Pool] = counts;
            }
            counts[Band.Of(image.Id).Bits]++;
        }
        return room;
    }

    public static string Describe(OsdId osd) =>
        $"the log of osd.{osd.Value} has no free space for the records of more PGs";

    /// <returns>Null if all monitors have room for the records of further PGs, otherwise the reason.</returns>
    public static string? WhyNotStore(MonFacts facts)
    {
        (long records, long log, string monitor) = facts.SmallestStore();
        return records > RecordBudget.FullFrom(log)
            ? $"{monitor} has no free space for more PGs (see MON_STORE)" : null;
    }

    /// <summary>Tries all splits of a pool up to a number of PGs, after those that other pools have yet to
    /// make.</summary>
    /// <param name="isAutomatic">True if the splits must not even raise a warning.</param>
    /// <returns>Null if they fit, otherwise the reason.</returns>
    public static async ReactorTask<string?> WhyNotAsync(MonFacts facts, PoolInfo pool, int pgCount, bool isAutomatic)
    {
        if (WhyNotStore(facts) is { } full) { return full; }
        SplitRoom room = await CountAsync(facts);
        foreach (PoolInfo other in facts.Map.Pools)
        {
            if (!other.IsSplitting || other.Id == pool.Id) { continue; }
            _ = await room.BookAllAsync(other, other.WantedPgCount, static _ => long.MaxValue);
        }
        Func<long, long> limitOf = isAutomatic ? RecordBudget.WarnFrom : RecordBudget.ForImages;
        if (await room.BookAllAsync(pool, pgCount, limitOf) is { } cramped) { return Describe(cramped); }
        return room.WhyNoMemory(isAutomatic);
    }

    /// <summary>Books children of a PG, if they fit.</summary>
    /// <param name="limitOf">Returns the bytes of records that a log of a size may hold.</param>
    /// <returns>A member that lacks the room; null = none does.</returns>
    public OsdId? Book(PgInfo pg, int children, Func<long, long> limitOf)
    {
        List<(OsdId Osd, int Shard, long Bytes, long Memory)> sums = [];
        long images = SessionsPerChild(pg, children);
        foreach (PgMember member in pg.Members)
        {
            int shard = _facts.Map.ShardOf(pg, member.Osd);
            if (!_facts.TryGetReport(member.Osd, out OsdReport? report) || shard >= report!.Records.Count) { continue; }
            ShardRecords records = report.Records[shard];
            long sessions = Math.Min(images * RecordBudget.OpenSessionBytes, records.SessionBytes);
            long sum = _booked.GetValueOrDefault((member.Osd, shard))
                + (children * (RecordBudget.ReplicaBytes + sessions));
            if (sum > limitOf(records.LogBytes) - records.RecordBytes) { return member.Osd; }
            long memory = RecordBudget.ReplicaMemoryBytes + sessions
                + (Math.Min(images, records.Sessions) * RecordBudget.SessionMemoryBytes);
            sums.Add((member.Osd, shard, sum, children * memory));
        }
        // Nothing is booked unless all members have the room.
        foreach ((OsdId osd, int shard, long bytes, long memory) in sums)
        {
            _booked[(osd, shard)] = bytes;
            _memory[osd] = _memory.GetValueOrDefault(osd) + memory;
        }
        return null;
    }

    /// <summary>Returns the mean number of sessions that a child adds. A split beyond the band of an image only moves
    /// its session.</summary>
    private long SessionsPerChild(PgInfo pg, int children)
    {
        if (!_images.TryGetValue(pg.Id.Pool, out long[]? counts)) { return 0; }
        int depth = _facts.Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) ? pool.RangeOf(pg).Depth : 0;
        long added = 0;
        for (int bits = depth; bits < counts.Length; bits++)
        {
            added += counts[bits] * Math.Min(children, (1 << (bits - depth)) - 1);
        }
        return (added + children - 1) / children;
    }

    private async ReactorTask<OsdId?> BookAllAsync(PoolInfo pool, int pgCount, Func<long, long> limitOf)
    {
        foreach (PgInfo pg in PlannerInput.PgsOf(_facts.Map, pool))
        {
            if (_facts.Steps.IsDue()) { await _facts.Steps.RestAsync(); }
            int children = pg.State is PgState.Forking ? 0 : (pgCount >> pool.RangeOf(pg).Depth) - 1;
            if (children > 0 && Book(pg, children, limitOf) is { } cramped) { return cramped; }
        }
        return null;
    }

    private string? WhyNoMemory(bool isAutomatic)
    {
        SortedDictionary<string, RecordMemory> users = RecordMemory.Count(_facts);
        foreach (OsdInfo osd in _facts.Map.Osds)
        {
            if (!_memory.TryGetValue(osd.Id, out long more)) { continue; }
            if (RecordMemory.UserOf(_facts, osd) is not { } user) { continue; }
            RecordMemory used = users[user] with { Bytes = users[user].Bytes + more };
            users[user] = used; // several OSDs may share this memory
            long allowed = isAutomatic ? used.WarnFrom : used.LimitBytes / 3 * 2;
            if (used.Bytes > allowed) { return $"{user} lacks the memory for the records of more PGs"; }
        }
        return null;
    }
}
