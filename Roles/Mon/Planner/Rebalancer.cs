using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>
/// Plans the places of one pool's PGs after OSDs were added, removed or reweighted, so that:
///
/// 1. The replicas of a PG are in different failure domains.
/// 2. Every OSD holds its share by weight (<see cref="PlacementTargets"/>) rounded down or up, on each shard and over
///    the whole pool. So does every failure domain over the whole pool.
/// 3. As few replicas as possible move.
///
/// <para>The plan is a minimum-cost flow. Each PG is the source of one unit per replica, at most one into each failure
/// domain. The units continue to a place (OSD, shard), its OSD and its domain, with the shares as bounds. A replica
/// that stays costs 0, one that moves to an OSD with some of the data 1, any other 2. The fractional shares meet all
/// bounds, so an integer flow that does so exists, too. The flow begins with the present replicas, which cost nothing.
/// It repairs one bound after the other along the cheapest path (see <see cref="RebalanceFlow"/>). So nothing moves
/// needlessly, and a second run on the result changes nothing.</para>
/// <para>Pure and deterministic: the same input gives the same plan.</para>
/// </summary>
internal static class Rebalancer
{
    /// <summary>Plans the targets of a pool's PGs.</summary>
    /// <param name="osds">OSDs that may hold replicas: in, with weights above zero, in order of id.</param>
    /// <param name="pgs">All PGs of the pool.</param>
    /// <param name="replicas">Number of replicas of each PG.</param>
    /// <param name="shards">Shard of each PG on each OSD.</param>
    /// <param name="domainOf">Returns the failure domain of any OSD. One that is not among <paramref name="osds"/> may
    /// keep what it has when there is no other place for it; null = it may not.</param>
    /// <param name="steps">Steps of the work: a plan for thousands of PGs takes longer
    /// than a heartbeat may wait.</param>
    /// <returns>By PG: the OSDs that should hold it, in order of id.</returns>
    public static async ReactorTask<OsdId[][]> PlanAsync(IReadOnlyList<PlacementOsd> osds,
        IReadOnlyList<RebalancePg> pgs, int replicas, PoolShards shards, Func<OsdId, string?> domainOf, WorkSteps steps)
    {
        PlacementTargets targets = new(osds);
        int placed = Math.Min(replicas, targets.DomainCount);
        RebalanceFlow flow = new(osds, targets, pgs, placed, shards, steps);
        await flow.RunAsync();
        OsdId[][] plan = new OsdId[pgs.Count][];
        for (int p = 0; p < plan.Length; p++)
        {
            if (steps.IsDue()) { await steps.RestAsync(); }
            List<OsdId> members = flow.MembersOf(p);
            KeepOthers(members, pgs[p], replicas, domainOf);
            members.Sort((a, b) => a.Value.CompareTo(b.Value));
            plan[p] = [.. members];
        }
        return plan;
    }

    /// <summary>Runs <see cref="PlanAsync"/> in one step, for OSDs with equal shards.</summary>
    public static OsdId[][] Plan(IReadOnlyList<PlacementOsd> osds, IReadOnlyList<RebalancePg> pgs,
        int replicas, int shards, Func<OsdId, string?> domainOf)
    {
        PoolShards equal = PoolShards.Equal([.. pgs.Select(pg => pg.Shard)], osds.Count, shards);
        return PlanAsync(osds, pgs, replicas, equal, domainOf, WorkSteps.None).TakeResult();
    }

    /// <summary>Keeps replicas where they are if there are too few failure domains: that is better than one replica
    /// less. OSDs in a domain without another replica come first. No domain gets more than it had. A replica that moves
    /// within its domain leaves nothing behind. Otherwise one host could hold two of three replicas, and its failure
    /// would take the majority with it.</summary>
    private static void KeepOthers(List<OsdId> members, RebalancePg pg, int replicas, Func<OsdId, string?> domainOf)
    {
        foreach (bool isAlone in (ReadOnlySpan<bool>)[true, false])
        {
            foreach (OsdId osd in pg.Target)
            {
                if (members.Count >= replicas) { return; }
                if (members.Contains(osd) || domainOf(osd) is not { } domain) { continue; }
                int there = members.Count(other => domainOf(other) == domain);
                int allowed = isAlone ? 1 : pg.Target.Count(other => domainOf(other) == domain);
                if (there < allowed) { members.Add(osd); }
            }
        }
    }
}
