using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Applies <see cref="PgCountRule"/> to the automatic pools, one doubling at a time. Notes for health
/// where only the operator can help.</summary>
internal sealed class AutoPgs(MonFacts facts)
{
    /// <summary>Time between two looks at all pools, and before the first look of a leader.</summary>
    public const long LookNanos = 2 * Units.NanosPerSecond;

    /// <summary>Data from which a pool's fixed number, or its uneven deal, wastes enough room for a note.</summary>
    public const long NotableBytes = 16 * Units.GiB;

    /// <summary>A fixed number gets a note once the rule asks for this multiple.</summary>
    private const int NotableFactor = 4;

    private long _lookedNanos;

    /// <summary>Pools that have too few PGs and get no more, each with the reason; as of the last look.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>OSDs whose shards a pool would fill more evenly if they were made again; as of the last look.</summary>
    public List<string> Uneven { get; } = [];

    public async ReactorTask RaiseAsync(MonChanges changes, long nowNanos)
    {
        if (nowNanos - long.Max(_lookedNanos, facts.SinceNanos) < LookNanos) { return; }
        _lookedNanos = nowNanos;
        Notes.Clear();
        List<PoolInfo> large = [];
        foreach (PoolInfo pool in facts.Map.Pools)
        {
            long bytes = await PgCountRule.BytesAsync(facts, pool);
            if (bytes >= NotableBytes) { large.Add(pool); }
            if (pool.IsSplitting || (!pool.HasAutoPgs && bytes < NotableBytes)) { continue; }
            if (facts.Steps.IsDue(facts.Map.OsdCount / 16)) { await facts.Steps.RestAsync(); }
            int wanted = PgCountRule.Wanted(facts.Map, pool, bytes);
            if (wanted < pool.PgCount * (pool.HasAutoPgs ? 2 : NotableFactor)) { continue; }
            if (await WhyNotAsync(pool) is { } why)
            {
                Notes.Add($"pool {pool.Name} has {pool.PgCount} PGs, and should have {wanted}: {why}");
            }
            else if (changes.IsEmpty && await IsWholeAsync(pool))
            {
                // Only one pool is raised in a transaction, since the room was counted for that one alone.
                changes.Put(pool with { WantedPgCount = 2 * pool.PgCount });
            }
        }
        await NoteUnevenAsync(large);
    }

    private async ReactorTask NoteUnevenAsync(List<PoolInfo> pools)
    {
        Uneven.Clear();
        foreach (OsdInfo osd in facts.Map.Osds)
        {
            if (facts.Steps.IsDue(pools.Count)) { await facts.Steps.RestAsync(); }
            if (osd.Shards <= 1 || !PlannerInput.IsPlaceable(osd)) { continue; }
            foreach (PoolInfo pool in pools)
            {
                int dealt = pool.Deals?.PgCountOf(osd.Id) ?? pool.FirstPgCount;
                if (!pool.Admits(osd) || ShardDeals.IsEven(dealt, osd.Shards)) { continue; }
                // A remade OSD would deal out the present number of PGs.
                if (ShardDeals.IsEven(pool.PgCount, osd.Shards))
                {
                    Uneven.Add($"osd.{osd.Id.Value}: pool {pool.Name} had {dealt} PGs for its {osd.Shards} shards");
                    break;
                }
            }
        }
    }

    private async ReactorTask<string?> WhyNotAsync(PoolInfo pool)
    {
        if (!pool.HasAutoPgs) { return $"its number is fixed; see 'fastblock pool set {pool.Name} --pgs auto'"; }
        if (facts.Map.Cluster!.Has(ClusterFlag.Norebalance)) { return "norebalance is set"; }
        return await SplitRoom.WhyNotAsync(facts, pool, 2 * pool.PgCount, isAutomatic: true);
    }

    private async ReactorTask<bool> IsWholeAsync(PoolInfo pool)
    {
        foreach (PgInfo pg in PlannerInput.PgsOf(facts.Map, pool))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (pg.State is not PgState.Active || pg.Voters.Count < pool.Replicas) { return false; }
            if (!PgSplitter.HasAllVoters(facts, pg)) { return false; }
        }
        return true;
    }
}
