using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Upkeep;

/// <summary>Brings the splits that replicas have made into the map.</summary>
internal sealed class ForkActivation(MonFacts facts)
{
    /// <summary>Time for which a child with a majority waits for its leader and its other members. Otherwise health
    /// would warn of each new PG.</summary>
    public const long PatienceNanos = 3 * Units.NanosPerSecond;

    /// <summary>Time since which each forking PG has had a majority.</summary>
    private Dictionary<PgId, long> _since = []; // looked up only

    private ClusterMap Map => facts.Map;

    /// <summary>Makes children active, and raises the depths of their parents.</summary>
    public async ReactorTask ActivateAsync(MonChanges changes, long nowNanos)
    {
        Dictionary<PgId, long> before = _since;
        _since = [];
        int left = MonLimits.PgsPerTransaction / 2;
        foreach (PgInfo pg in Map.Pools.Where(pool => pool.IsSplitting)
            .SelectMany(pool => PlannerInput.PgsOf(Map, pool)))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (Map.ParentOfForking(pg) is not { } parent || !HasMajority(pg)) { continue; }
            long since = _since[pg.Id] = before.GetValueOrDefault(pg.Id, nowNanos);
            if ((nowNanos - since >= PatienceNanos || PgSplitter.HasAllVoters(facts, pg)) && left-- > 0)
            {
                changes.Put(parent with { Depth = PgForks.Complete(changes, Map, parent) });
            }
        }
    }

    /// <summary>Gives records to the children that only OSDs know. The map of 'mon recover' may lack the last
    /// splits, and a new incarnation would replace the child's data.</summary>
    public void Adopt(MonChanges changes)
    {
        foreach (OsdReport report in facts.OsdReports.All)
        {
            foreach ((PgId id, ulong incarnation) in report.Unlisted)
            {
                if (Map.TryGetPg(id, out _) || !Map.TryGetPool(id.Pool, out PoolInfo? pool)
                    || id.Number / pool.PgCount != 1
                    || !Map.TryGetPg(new PgId(id.Pool, PgRange.ParentOf(id.Number)), out PgInfo? parent)
                    || parent is not { State: PgState.Active, Recovery: not { IsPending: true } }
                    || !parent.Voters.Any(voter => voter.Osd == report.Id) || MayHaveMoved(parent))
                {
                    continue;
                }
                PgForks.Begin(changes, pool, parent, incarnation, isNew: false);
                changes.Put(pool with { WantedPgCount = Math.Max(pool.WantedPgCount, 2 * pool.PgCount) });
                if (changes.Entries.Count >= MonLimits.PgsPerTransaction) { return; }
            }
        }
    }

    /// <summary>Only a complete replica gets a permit, and then is a majority.</summary>
    private bool HasMajority(PgInfo child) => child.Permit?.Holder is not null
        || child.Members.Count(member => PgSplitter.IsComplete(facts.StatOf(child, member))) >= child.Majority;

    /// <summary>True if the map may lack the end of a move. The split came after that, so its voters differ.</summary>
    private bool MayHaveMoved(PgInfo parent) => !parent.IsSettled
        && (facts.LeaderStat(parent) is not { } leader || leader.Membership?.Index > parent.Reported!.Index);
}
