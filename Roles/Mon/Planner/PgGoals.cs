using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>The final place of every PG. It is derived from the map, and kept only for speed. A plan of a large pool
/// takes up to a second, in many steps. It is made again when an OSD is added, removed, moved to another place or
/// reweighted, but not after a step of the plan or the opening of an image.</summary>
internal sealed class PgGoals(MonFacts facts)
{
    private readonly SortedDictionary<uint, PoolPlan> _plans = [];
    private List<PlannedOsd> _plannedOsds = [];
    private ulong _plannedRevision = ulong.MaxValue;

    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <summary>Number of pools that were planned so far: for tests.</summary>
    public int PlansMade { get; private set; }

    /// <summary>Pools that have fewer failure domains than replicas.</summary>
    public List<string> CrampedPools { get; } = [];

    /// <summary>Updates the goals to the current map.</summary>
    public async ReactorTask UpdateAsync()
    {
        if (_plannedRevision == facts.Store.Revision) { return; }
        ulong revision = facts.Store.Revision;
        List<PlannedOsd> osds = OsdsToPlanFor();
        if (!CollectionsMarshal.AsSpan(osds).SequenceEqual(CollectionsMarshal.AsSpan(_plannedOsds)))
        {
            _plannedOsds = osds;
            _plans.Clear();
        }
        DropRemovedPools();
        CrampedPools.Clear();
        foreach (PoolInfo pool in Map.Pools)
        {
            bool follows = _plans.TryGetValue(pool.Id.Value, out PoolPlan? plan)
                && plan.TryFollow(pool, Map.PgsOf(pool.Id));
            if (!follows)
            {
                _ = _plans.Remove(pool.Id.Value); // the new plan takes many steps, and the old one is void meanwhile
                plan = await PlanPoolAsync(pool);
                _plans[pool.Id.Value] = plan;
            }
            if (plan!.IsCramped) { CrampedPools.Add(pool.Name); }
        }
        _plannedRevision = revision;
    }

    /// <summary>Returns the members to which a PG should move in the end; null if its target is right.</summary>
    public PgMember[]? MoveOf(PgInfo pg) =>
        _plans.TryGetValue(pg.Id.Pool.Value, out PoolPlan? plan) ? plan.MoveOf(pg.Id.Number) : null;

    /// <summary>Returns the members that should hold the PG in the end.</summary>
    public IReadOnlyList<PgMember> GoalOf(PgInfo pg) => MoveOf(pg) ?? pg.Members;

    /// <summary>Returns the plan of a pool; null if there is none yet.</summary>
    public PoolPlan? PlanOf(PoolInfo pool) => _plans.GetValueOrDefault(pool.Id.Value);

    private List<PlannedOsd> OsdsToPlanFor()
    {
        List<PlannedOsd> osds = [];
        foreach (OsdInfo osd in Map.Osds)
        {
            ulong weight = osd.In && osd.Boots > 0 ? osd.Weight : 0;
            osds.Add(new PlannedOsd(osd.Id, osd.Device, weight, osd.Host, osd.Rack, osd.DeviceClass));
        }
        return osds;
    }

    private void DropRemovedPools()
    {
        List<uint>? removed = null;
        foreach (uint id in _plans.Keys)
        {
            if (Map.TryGetPool(new PoolId(id), out _)) { continue; }
            removed ??= [];
            removed.Add(id);
        }
        foreach (uint id in removed ?? []) { _ = _plans.Remove(id); }
    }

    /// <summary>Makes a plan for a pool, which may differ from that in the map.</summary>
    public async ReactorTask<PoolPlan> PlanPoolAsync(PoolInfo pool)
    {
        List<PlacementOsd> osds = PlannerInput.PlaceableOsds(Map, pool);
        bool isCramped = PlannerInput.CountDomains(osds) < pool.Replicas;
        List<PgInfo> pgs = PlannerInput.PgsOf(Map, pool);
        if (pgs.Count < pool.PgCount) { return new PoolPlan(pool, isCramped, [], []); }
        bool isHalfSplit = pgs.Count > pool.PgCount;
        if (isHalfSplit && Sabotage.Is(SabotageKind.HalfSplitUnplanned))
        {
            return new PoolPlan(pool, isCramped, [], []);
        }
        PgMember[][] goals = new PgMember[pgs.Count][];
        if (osds.Count == 0)
        {
            Array.Fill(goals, []);
            return new PoolPlan(pool, isCramped, pgs, goals);
        }
        PlansMade++;
        PoolShards shards = PoolShards.Of(Map, pool, pgs, osds.ConvertAll(osd => osd.Id));
        OsdId[][] plan = await Rebalancer.PlanAsync(osds, PlannerInput.Convert(pgs), pool.Replicas, shards,
            id => Map.TryGetOsd(id, out OsdInfo? osd) ? PlannerInput.DomainOf(osd, pool.FailureDomain) : null, Steps);
        for (int i = 0; i < goals.Length; i++)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            goals[i] = new PgMember[plan[i].Length];
            for (int r = 0; r < goals[i].Length; r++)
            {
                Invariant.Require(Map.TryGetOsd(plan[i][r], out OsdInfo? osd));
                goals[i][r] = new PgMember(osd.Id, osd.Device);
            }
        }
        return new PoolPlan(pool, isCramped, pgs, goals);
    }
}
