using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Choice of the leader of each PG. Leaders are spread when no change of a pool is running. They are spread
/// over the present members of its PGs, even if some PGs wait to be moved.</summary>
internal sealed partial class PgPlanner
{
    private async ReactorTask SpreadLeadersAsync(MonChanges changes)
    {
        int left = MonLimits.PgsPerTransaction;
        foreach (PoolInfo pool in Map.Pools)
        {
            if (Goals.PlanOf(pool) is not { AreLeadersSpread: false } plan) { continue; }
            List<PgInfo> pgs = PlannerInput.PgsOf(Map, pool);
            if (pgs.Count < pool.PgCount || await IsUnderWayAsync(pgs)) { continue; }
            int before = left;
            left = await SpreadLeadersAsync(changes, pool, pgs, left);
            // Only a pass that changes nothing shows that the pool is done.
            plan.AreLeadersSpread = left == before;
            if (left <= 0) { return; }
        }
    }

    /// <summary>True if the PG's members are being changed, and new members are receiving data. A change that waits for
    /// an OSD that is down or full does not count: it may wait for a long time.</summary>
    private bool IsUnderWay(PgInfo pg)
    {
        if (pg.IsSettled) { return false; }
        bool waits = false;
        foreach (PgMember member in pg.Members)
        {
            if (PgMembership.Contains(pg.Voters, member)) { continue; }
            if (TakesIn(pg, member)) { return true; }
            waits = true;
        }
        return !waits;
    }

    private async ReactorTask<bool> IsUnderWayAsync(List<PgInfo> pgs)
    {
        foreach (PgInfo pg in pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (pg.State is PgState.Forking || IsUnderWay(pg)) { return true; }
        }
        return false;
    }

    /// <param name="left">Number of records that the transaction may still change.</param>
    /// <returns>That number afterwards.</returns>
    private async ReactorTask<int> SpreadLeadersAsync(MonChanges changes, PoolInfo pool, List<PgInfo> pgs, int left)
    {
        Dictionary<OsdId, int> index = []; // looked up only
        List<OsdId> osds = [];
        int[][] members = new int[pgs.Count][];
        int[] present = new int[pgs.Count];
        for (int i = 0; i < members.Length; i++)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            members[i] = new int[pgs[i].IsSettled ? pgs[i].Members.Count : 1];
            for (int r = 0; r < members[i].Length; r++)
            {
                // A PG that waits in the middle of a change keeps its leader.
                OsdId osd = pgs[i].IsSettled ? pgs[i].Members[r].Osd : pgs[i].PreferredLeader;
                if (index.TryAdd(osd, osds.Count)) { osds.Add(osd); }
                members[i][r] = index[osd];
            }
            present[i] = index.GetValueOrDefault(pgs[i].PreferredLeader, -1);
        }
        int[] leaders = await LeaderSpread.ChooseAsync(members, PoolShards.Of(Map, pool, pgs, osds), osds.Count,
            present, Steps);
        for (int i = 0; i < leaders.Length && left > 0; i++)
        {
            if (leaders[i] == present[i]) { continue; }
            changes.Put(pgs[i] with { PreferredLeader = osds[leaders[i]] });
            left--;
        }
        return left;
    }
}
