using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Makes and places the PGs of a new pool, and PGs that begin again empty. It never moves a PG that has
/// data.</summary>
internal sealed class PgMaker(MonFacts facts)
{
    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <summary>Puts the PGs of a new pool on the given OSDs. A random plan is evened out afterwards.</summary>
    /// <param name="prng">Source of the random plan.</param>
    public async ReactorTask PutPgsAsync(MonChanges changes, PoolInfo pool, List<PlacementOsd> osds, Prng prng)
    {
        int shards = Map.Cluster!.Shards;
        osds = await WithHeldAsync(osds);
        PlacementPlan? plan = await PoolPlacer.TryPlaceAsync(osds, pool.PgCount, pool.Replicas, shards,
            (int)(pool.Id.Value % (uint)shards), prng.Fork(), Steps);
        Invariant.Require(plan is not null); // the number of failure domains was checked
        List<PgInfo> pgs =
            [.. plan.Shards.Select((shard, n) => new PgInfo { Id = new PgId(pool.Id, (uint)n), Shard = shard })];
        plan = await EvenAsync(plan, osds, pool.Replicas, ShardsOf(pool, pgs, osds));
        ulong incarnation = changes.Take(StoreKeys.NextIncarnation, first: 1, (ulong)pool.PgCount);
        for (int n = 0; n < pool.PgCount; n++)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            PgMember[] members = new PgMember[pool.Replicas];
            for (int r = 0; r < members.Length; r++)
            {
                OsdId osd = osds[plan.Members[n][r]].Id;
                Invariant.Require(Map.TryGetOsd(osd, out OsdInfo? info));
                members[r] = new PgMember(osd, info.Device);
            }
            changes.Put(pgs[n] with
            {
                Members = members,
                Incarnation = incarnation + (ulong)n,
                State = PgState.Creating,
                PreferredLeader = osds[plan.Leaders[n]].Id,
                Permit = pool.HasPairs ? new PgPermit() : null,
            });
        }
    }

    /// <summary>Recreates PGs whose last replica was given up. They begin empty, as new incarnations, where the planner
    /// wants them.</summary>
    /// <returns>False if there is no OSD that could hold them.</returns>
    public async ReactorTask<bool> TryMakeAnewAsync(MonChanges changes, IReadOnlyList<PgInfo> gone, OsdInfo? without,
        long wallMillis)
    {
        SortedDictionary<PgId, OsdId[]> places = []; // of all PGs of the pools seen so far
        foreach (PgInfo pg in gone)
        {
            if (!Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool)) { continue; }
            if (!places.ContainsKey(pg.Id))
            {
                List<PlacementOsd> osds = PlannerInput.PlaceableOsds(Map, pool);
                osds.RemoveAll(osd => osd.Id == without?.Id);
                if (osds.Count == 0) { return false; }
                List<PgInfo> pgs = PlannerInput.PgsOf(Map, pool);
                OsdId[][] plan = await Rebalancer.PlanAsync(osds, PlannerInput.Convert(pgs), pool.Replicas,
                    ShardsOf(pool, pgs, osds), _ => null, Steps);
                for (int i = 0; i < plan.Length; i++) { places.Add(pgs[i].Id, plan[i]); }
            }
            MakeAnew(changes, pg, places[pg.Id], wallMillis);
        }
        return true;
    }

    private PoolShards ShardsOf(PoolInfo pool, List<PgInfo> pgs, List<PlacementOsd> osds) =>
        PoolShards.Of(Map, pool, pgs, osds.ConvertAll(osd => osd.Id));

    /// <summary>Adds the number of PG replicas that each OSD holds. Each pool is spread as evenly as possible, and the
    /// remainder goes to the OSDs with the fewest replicas of other pools. Otherwise many small pools would all use the
    /// same places.</summary>
    private async ReactorTask<List<PlacementOsd>> WithHeldAsync(List<PlacementOsd> osds)
    {
        Dictionary<OsdId, int> held = []; // looked up only
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            foreach (PgMember member in pg.Members) { held[member.Osd] = held.GetValueOrDefault(member.Osd) + 1; }
        }
        return osds.ConvertAll(osd => osd with { Held = held.GetValueOrDefault(osd.Id) });
    }

    /// <summary>Evens out the random plan, so that nothing is left to rebalance.</summary>
    private async ReactorTask<PlacementPlan> EvenAsync(PlacementPlan plan, List<PlacementOsd> osds,
        int replicas, PoolShards shards)
    {
        List<RebalancePg> pgs = [];
        Dictionary<OsdId, int> index = []; // looked up only
        for (int o = 0; o < osds.Count; o++) { index.Add(osds[o].Id, o); }
        for (int n = 0; n < plan.Members.Length; n++)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            pgs.Add(new RebalancePg(plan.Shards[n], Array.ConvertAll(plan.Members[n], o => osds[o].Id), []));
        }
        OsdId[][] even = await Rebalancer.PlanAsync(osds, pgs, replicas, shards, osd => osds[index[osd]].Domain, Steps);
        int[][] members = Array.ConvertAll(even, ids => Array.ConvertAll(ids, id => index[id]));
        return new PlacementPlan
        {
            Members = members,
            Shards = plan.Shards,
            Leaders = await LeaderSpread.ChooseAsync(members, shards, osds.Count, plan.Leaders, Steps),
        };
    }

    private void MakeAnew(MonChanges changes, PgInfo pg, OsdId[] place, long wallMillis)
    {
        PgMember[] members = new PgMember[place.Length];
        for (int i = 0; i < members.Length; i++)
        {
            Invariant.Require(Map.TryGetOsd(place[i], out OsdInfo? osd));
            members[i] = new PgMember(osd.Id, osd.Device);
        }
        changes.Put(new PgInfo
        {
            Id = pg.Id,
            Members = members,
            Incarnation = changes.Take(StoreKeys.NextIncarnation, first: 1),
            Shard = pg.Shard,
            Depth = PgForks.Complete(changes, Map, pg),
            State = PgState.Creating,
            PreferredLeader = members[0].Osd,
            Recovery = pg.State is PgState.Creating ? null : new PgRecovery(wallMillis, FromIncarnation: 0),
        });
        if (pg.State is PgState.Creating) { return; }
        changes.DoubtSnapshots(pg.Id.Pool);
    }
}
