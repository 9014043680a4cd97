using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>
/// Places the PGs of a new pool. PG n lives on shard (first shard + n) mod shards. Every OSD gets its share
/// (<see cref="PlacementTargets"/>) of the PGs on each shard, rounded down or up. Replicas of one PG are in different
/// failure domains. The domains of a PG are drawn at random, weighted by what they still have to take. So the PGs of a
/// lost OSD have their other replicas on many OSDs.
/// <para>The placement never gets stuck. With r PGs left, a choice can be completed if and only if no domain still has
/// to take more than r (Gale and Ryser). So domains that have to take exactly r are chosen first, and the choice of the
/// others is free.</para>
/// </summary>
internal static class PoolPlacer
{
    /// <param name="osds">OSDs that are in, with weights above zero, in order of id.</param>
    /// <param name="firstShard">Shard of PG 0: spreads pools with few PGs.</param>
    /// <returns>Null if there are fewer failure domains than replicas.</returns>
    public static async ReactorTask<PlacementPlan?> TryPlaceAsync(IReadOnlyList<PlacementOsd> osds, int pgCount,
        int replicas, int shards, int firstShard, Prng prng, WorkSteps steps)
    {
        PlacementTargets targets = new(osds);
        if (targets.DomainCount < replicas) { return null; }
        int[][] members = new int[pgCount][];
        int[] shardOf = new int[pgCount];
        for (int n = 0; n < pgCount; n++) { shardOf[n] = (firstShard + n) % shards; }
        for (int shard = 0; shard < shards; shard++)
        {
            List<int> pgs = [];
            for (int n = 0; n < pgCount; n++)
            {
                if (shardOf[n] == shard) { pgs.Add(n); }
            }
            await PlaceGroupAsync(pgs, targets, replicas, members, prng, steps);
        }
        return new PlacementPlan
        {
            Members = members,
            Shards = shardOf,
            Leaders = await LeaderSpread.ChooseAsync(members, PoolShards.Equal(shardOf, osds.Count, shards), osds.Count,
                present: null, steps),
        };
    }

    /// <summary>Runs <see cref="TryPlaceAsync"/> in one step.</summary>
    public static PlacementPlan? TryPlace(IReadOnlyList<PlacementOsd> osds, int pgCount, int replicas,
        int shards, int firstShard, Prng prng) =>
        TryPlaceAsync(osds, pgCount, replicas, shards, firstShard, prng, WorkSteps.None).TakeResult();

    private static async ReactorTask PlaceGroupAsync(List<int> pgs, PlacementTargets targets, int replicas,
        int[][] members, Prng prng, WorkSteps steps)
    {
        int[] osdLeft = targets.Take(pgs.Count, replicas);
        int[] domainLeft = new int[targets.DomainCount];
        for (int o = 0; o < osdLeft.Length; o++) { domainLeft[targets.DomainOf[o]] += osdLeft[o]; }
        bool[] taken = new bool[domainLeft.Length];
        for (int i = 0; i < pgs.Count; i++)
        {
            if (steps.IsDue()) { await steps.RestAsync(); }
            int pgsLeft = pgs.Count - i;
            int[] chosen = new int[replicas];
            Array.Clear(taken);
            for (int r = 0; r < replicas; r++)
            {
                int domain = ChooseDomain(domainLeft, taken, pgsLeft, prng);
                taken[domain] = true;
                chosen[r] = ChooseOsd(osdLeft, targets.DomainOf, domain, domainLeft[domain], prng);
                osdLeft[chosen[r]]--;
            }
            for (int d = 0; d < taken.Length; d++)
            {
                if (taken[d]) { domainLeft[d]--; }
            }
            Array.Sort(chosen);
            members[pgs[i]] = chosen;
        }
    }

    private static int ChooseDomain(int[] left, bool[] taken, int pgsLeft, Prng prng)
    {
        int total = 0;
        for (int d = 0; d < left.Length; d++)
        {
            if (taken[d]) { continue; }
            if (left[d] == pgsLeft) { return d; } // it needs a replica of each PG that is left
            total += left[d];
        }
        int at = prng.Below(total);
        for (int d = 0; ; d++)
        {
            if (taken[d]) { continue; }
            if (at < left[d]) { return d; }
            at -= left[d];
        }
    }

    private static int ChooseOsd(int[] left, ReadOnlySpan<int> domainOf, int domain, int domainLeft, Prng prng)
    {
        int at = prng.Below(domainLeft);
        for (int o = 0; ; o++)
        {
            if (domainOf[o] != domain) { continue; }
            if (at < left[o]) { return o; }
            at -= left[o];
        }
    }
}
