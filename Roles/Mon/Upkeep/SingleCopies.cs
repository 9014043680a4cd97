using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Upkeep;

/// <summary>Finds the OSDs that keep PGs on one copy: they are down, and the plan still counts on them although
/// another OSD could take the data. The share of OSDs that must stay in does not protect them.</summary>
internal sealed class SingleCopies(MonFacts facts, PgGoals goals)
{
    private ClusterMap Map => facts.Map;

    public async ReactorTask<HashSet<OsdId>> FindAwaitedAsync()
    {
        HashSet<OsdId> awaited = []; // looked up only
        if (Sabotage.Is(SabotageKind.SingleCopyHeldBack)) { return awaited; }
        foreach (PoolInfo pool in Map.Pools.Where(MayHaveSingleCopies))
        {
            List<PlacementOsd> places = PlannerInput.PlaceableOsds(Map, pool).FindAll(TakesData);
            if (places.Count == 0) { continue; }
            await goals.UpdateAsync();
            foreach (PgInfo pg in PlannerInput.PgsOf(Map, pool))
            {
                if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
                if (pg.Voters is not [PgMember only] || !Map.TryGetOsd(only.Osd, out OsdInfo? keeper) || !keeper.Up)
                {
                    continue;
                }
                IReadOnlyList<PgMember> goal = goals.GoalOf(pg);
                if (goal.Any(member => member != only && facts.IsUp(member))) { continue; }
                string domain = PlannerInput.DomainOf(keeper, pool.FailureDomain);
                if (!places.Exists(place => place.Domain != domain)) { continue; }
                awaited.UnionWith(goal.Where(member => member != only).Select(member => member.Osd));
            }
        }
        return awaited;
    }

    /// <summary>A PG gets down to one voter only by a pair's failover or by 'pg recover', or it has not grown
    /// yet.</summary>
    private static bool MayHaveSingleCopies(PoolInfo pool) =>
        pool.Replicas > 1 && (pool.HasPairs || pool.GrowsFrom == 1 || pool.RecoveredAt != 0);

    private bool TakesData(PlacementOsd place) =>
        Map.TryGetOsd(place.Id, out OsdInfo? osd) && osd is { Up: true, Full: false };
}
