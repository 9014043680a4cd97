using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Upkeep;

/// <summary>Notes the sound PGs that move, split or get another leader. Their members report such a step at different
/// times, so a leader or a replica seems to be missing for a moment. In a long rebalancing some PG always does, and
/// health would warn throughout.</summary>
internal sealed class PlannedChanges(MonFacts facts, PgPlanner planner)
{
    /// <summary>Time in which all members report a step.</summary>
    public const long ReportNanos = 5 * Units.NanosPerSecond;

    /// <summary>Last time at which each changing PG had a leader and all its replicas. The order has no
    /// effect.</summary>
    private readonly Dictionary<PgId, long> _soundAt = [];

    /// <summary>True if a change explains why the PG seems inactive or degraded.</summary>
    public bool Explains(PgInfo pg, long nowNanos) =>
        _soundAt.TryGetValue(pg.Id, out long at) && nowNanos - at < ReportNanos && !HasFault(pg);

    /// <param name="changes">Those of this tick.</param>
    public async ReactorTask NoteAsync(MonChanges changes, long nowNanos)
    {
        foreach ((PgId id, long at) in _soundAt)
        {
            if (nowNanos - at >= ReportNanos) { _ = _soundAt.Remove(id); }
        }
        HashSet<PgId> changed = []; // looked up only
        foreach (string key in changes.Entries.Keys)
        {
            if (MapKeys.TryParsePg(key, out PgId id)) { _ = changed.Add(id); }
        }
        foreach (PgInfo pg in facts.Map.Pgs)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            bool isChanging = pg.State is not PgState.Creating && (!pg.IsSettled || changed.Contains(pg.Id));
            if (isChanging && PgSplitter.HasAllVoters(facts, pg)) { _soundAt[pg.Id] = nowNanos; }
            if (_soundAt.ContainsKey(pg.Id) && HasFault(pg)) { _ = _soundAt.Remove(pg.Id); }
        }
    }

    private bool HasFault(PgInfo pg) => planner.MissesReplica(pg) || pg.Voters.Any(voter => !facts.IsUp(voter)
        || facts.StatOf(pg, voter) is { Role: PgRole.Lost }
        || (facts.TryGetReport(voter.Osd, out OsdReport? report) && report!.IsBack));
}
