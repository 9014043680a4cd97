using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>
/// Decides which OSDs hold and lead each PG, from the map and the reports of OSDs. The final place
/// (<see cref="PgGoals"/>) follows from the map alone. A PG's target changes only while few recoveries run on each OSD,
/// and the PG itself moves to its target. No state is kept between steps. Each starts from the map and the reports, so
/// any monitor can continue where another one stopped.
/// <para>This class changes records of PGs, never those of OSDs or images. Files: Targets (the next target of a PG),
/// Steps (when it gets that), Room (space and number of copies), Leaders.</para>
/// </summary>
internal sealed partial class PgPlanner(MonFacts facts)
{
    /// <summary>The final place of each PG.</summary>
    public PgGoals Goals { get; } = new(facts);

    /// <summary>Progress of the running copies.</summary>
    public RecoveryProgress Progress { get; } = new(facts);

    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <summary>Runs one step of everything that moves data: applies the reports of leaders, changes targets, spreads
    /// leaders.</summary>
    public async ReactorTask RebalanceAsync(MonChanges changes)
    {
        await TakeReportsAsync(changes);
        if (changes.IsEmpty) { FindMoved(changes); }
        if (changes.IsEmpty) { SettleStrangers(changes); }
        await EndGrowthAsync(changes);
        await Goals.UpdateAsync();
        await StepTargetsAsync(changes);
        if (changes.IsEmpty) { await SpreadLeadersAsync(changes); }
    }

    /// <summary>Ends the recoveries whose chosen replica has durably become the new incarnation. The replicas of the
    /// old one are no longer needed.</summary>
    public async ReactorTask FinishRecoveriesAsync(MonChanges changes)
    {
        int left = MonLimits.PgsPerTransaction;
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (pg.Recovery is not { IsPending: true, From: { } from } recovery) { continue; }
            if (facts.StatOf(pg, from) is not { Durable: true }) { continue; }
            changes.Put(pg with { Recovery = recovery with { IsPending = false, Left = [] } });
            if (--left == 0) { return; }
        }
    }

    /// <summary>Copies each PG's newest committed configuration, as reported by its leader, into the map.</summary>
    private async ReactorTask TakeReportsAsync(MonChanges changes)
    {
        int left = MonLimits.PgsPerTransaction;
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (pg.State is not PgState.Active || ReportedMembership(pg) is not { } record) { continue; }
            if (!PgMembership.TryRead(record, out PgMembership reported)) { continue; }
            // An unconfirmed configuration may be a move that the group never made, so any report replaces it.
            if (!IsNewer(reported, pg) && !pg.IsUnconfirmed) { continue; }
            changes.Put(pg with { Reported = reported with { IsUnconfirmed = false } });
            if (--left == 0) { return; }
        }
    }

    /// <summary>Returns the configuration that the PG's leader reports. If the map does not name the leader, its
    /// followers report in its place.</summary>
    private PgMembershipRecord? ReportedMembership(PgInfo pg)
    {
        if (facts.LeaderStat(pg) is { } leader) { return leader.Membership; }
        PgMembershipRecord? newest = null;
        foreach (PgMember member in pg.Holders)
        {
            if (facts.StatOf(pg, member) is not { Role: PgRole.Follower, Membership: { } record }) { continue; }
            // After 'mon recover', only a follower that is up confirms the members.
            if (pg.IsUnconfirmed && !facts.IsUp(member)) { continue; }
            if (newest is null || record.Index > newest.Index) { newest = record; }
        }
        return newest;
    }

    /// <summary>Finds PGs that have left all the OSDs that the map names: 'mon recover' has gone back to a map from
    /// before their move. Any of their replicas tells the committed configuration, also one without a leader.</summary>
    private void FindMoved(MonChanges changes)
    {
        if (Sabotage.Is(SabotageKind.MovesForgotten)) { return; }
        foreach (OsdReport report in facts.OsdReports.All)
        {
            foreach ((ulong id, PgStat stat) in report.Moved)
            {
                if (!Map.TryGetPg(new PgId(id), out PgInfo? pg) || pg.State is not PgState.Active) { continue; }
                if (stat.Incarnation != pg.Incarnation) { continue; }
                if (facts.LeaderStat(pg) is not null) { continue; } // a leader reports the members itself
                if (!PgMembership.TryRead(stat.Membership, out PgMembership reported)) { continue; }
                if (!IsNewer(reported, pg)) { continue; }
                Reached.Mark("mon: a PG is found on OSDs that the map does not name");
                changes.Put(pg with { Reported = reported with { IsUnconfirmed = true } });
                if (changes.Entries.Count >= MonLimits.PgsPerTransaction) { return; }
            }
        }
    }

    /// <summary>True if the reported configuration is newer than the map's. Configurations of one PG are ordered by
    /// their index in its log. The term only distinguishes late reports of the same index.</summary>
    private static bool IsNewer(PgMembership reported, PgInfo pg) => reported.Index > (pg.Reported?.Index ?? 0);

    /// <summary>Settles replicas that the map does not name, but that may not be deleted yet
    /// (<see cref="OsdReport.Strangers"/>). Usually a deposed leader appended their configuration, and no majority ever
    /// had it. No newer configuration is then reported until the members change again. The present leader knows that
    /// the replica's configuration failed: it has committed beyond that index or in a later term, and its newest
    /// configuration is the one in the map. So the reported configuration gets the leader's term and settled commit.
    /// The OSD then sees that its own configuration is void, and deletes the replica.</summary>
    private void SettleStrangers(MonChanges changes)
    {
        SortedSet<ulong> settled = [];
        foreach (OsdReport report in facts.OsdReports.All)
        {
            foreach ((ulong id, ulong index) in report.Strangers)
            {
                if (!Map.TryGetPg(new PgId(id), out PgInfo? pg) || pg.State is not PgState.Active) { continue; }
                if (settled.Contains(id) || index <= (pg.Reported?.Index ?? 0)) { continue; }
                if (facts.LeaderStat(pg) is not { } leader || !ProvesVoid(leader, pg, index)) { continue; }
                Reached.Mark("mon: a configuration that came to nothing is told");
                _ = settled.Add(id);
                PgMembership reported = pg.Reported ?? new PgMembership(0, 0) { Voters = pg.Members };
                changes.Put(pg with { Reported = reported with { Term = leader.Term, Index = leader.SettledCommit } });
                if (settled.Count == MonLimits.PgsPerTransaction) { return; }
            }
        }
    }

    /// <summary>True if the leader's report shows that the configuration at this index was never committed.</summary>
    private static bool ProvesVoid(PgStat leader, PgInfo pg, ulong index)
    {
        // These numbers will go into the map.
        if (leader.SettledCommit > RaftLimits.MaxNumber || leader.Term > RaftLimits.MaxNumber) { return false; }
        ulong known = pg.Reported?.Index ?? 0;
        bool hasNewerConfiguration = leader.ConfigIndex > known;
        if (hasNewerConfiguration) { return false; }
        // An idle PG never reaches the index, but a commit in a later term proves as much.
        bool hasCommittedInLaterTerm = leader.SettledCommit > known && leader.Term > (pg.Reported?.Term ?? 0);
        return hasCommittedInLaterTerm || leader.SettledCommit >= index;
    }
}
