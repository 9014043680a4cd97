using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Applies <see cref="PgCountRule"/> to the automatic pools, one doubling at a time.</summary>
internal sealed class AutoPgs(MonFacts facts)
{
    /// <summary>Time between two looks at all pools, and before the first look of a leader.</summary>
    public const long LookNanos = 2 * Units.NanosPerSecond;

    private long _lookedNanos;

    /// <summary>Pools that have too few PGs and get no more, each with the reason; as of the last look.</summary>
    public List<string> Notes { get; } = [];

    public async ReactorTask RaiseAsync(MonChanges changes, long nowNanos)
    {
        if (nowNanos - long.Max(_lookedNanos, facts.SinceNanos) < LookNanos) { return; }
        _lookedNanos = nowNanos;
        Notes.Clear();
        foreach (PoolInfo pool in facts.Map.Pools)
        {
            if (pool.IsSplitting || pool is { HasAutoPgs: false, WantedPgCount: > 0 }) { continue; }
            int wanted = await PgCountRule.WantedAsync(facts, pool);
            if (wanted == pool.PgCount) { continue; }
            if (await WhyNotAsync(pool, nowNanos) is { } why)
            {
                Notes.Add($"pool {pool.Name} has {pool.PgCount} PGs, and should have {wanted}: {why}");
            }
            else if (await IsWholeAsync(pool))
            {
                GrowthSwitch.TurnOn(facts.Map.Cluster!, changes, pool with { WantedPgCount = 2 * pool.PgCount });
                return; // the room in the logs was counted for this pool alone
            }
        }
    }

    private async ReactorTask<string?> WhyNotAsync(PoolInfo pool, long nowNanos)
    {
        if (GrowthSwitch.WhyNotServers(facts) is { } old) { return old.Text; }
        if (!pool.HasAutoPgs || pool.IsHeld || GrowthSwitch.WhyNotClients(facts, pool, nowNanos) is not null)
        {
            return $"upgrade all its clients, then: fastblock pool set {pool.Name} --pgs auto";
        }
        if (facts.Map.Cluster!.Has(ClusterFlag.Norebalance)) { return "norebalance is set"; }
        SplitRoom room = await SplitRoom.CountAsync(facts, pool);
        return await room.FindCrampedAsync(2 * pool.PgCount, RecordBudget.WarnFrom) is { } osd
            ? SplitRoom.Describe(osd) : null;
    }

    private async ReactorTask<bool> IsWholeAsync(PoolInfo pool)
    {
        foreach (PgInfo pg in PlannerInput.PgsOf(facts.Map, pool))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (pg.State is not PgState.Active || !PgSplitter.HasAllVoters(facts, pg)) { return false; }
        }
        return true;
    }
}
