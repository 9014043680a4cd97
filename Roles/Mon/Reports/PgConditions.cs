using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Judges the condition of single PGs, from the map and the reports of their members.</summary>
internal sealed class PgConditions(MonFacts facts, PgPlanner planner)
{
    private ClusterMap Map => facts.Map;

    public PgHealth HealthOf(PgInfo pg, long nowNanos)
    {
        if (pg.State is PgState.Creating) { return PgHealth.Creating; }
        pg = PgForks.StandIn(facts, pg) ?? pg;
        (int able, int whole) = CountAble(pg, pg.Voters, nowNanos);
        // as long as there are outgoing voters, nothing is decided without a majority of them
        IReadOnlyList<PgMember> outgoing = pg.Reported?.Outgoing ?? [];
        bool canDecide = able >= pg.Majority
            && (outgoing.Count == 0 || CountAble(pg, outgoing, nowNanos).Able > outgoing.Count / 2);
        if (!canDecide) { return PgHealth.NoQuorum; }
        if (IsReportMissing(pg, nowNanos)) { return PgHealth.Unknown; }
        if (facts.LeaderStat(pg) is not { } leader) { return PgHealth.Inactive; }
        if (whole < pg.Voters.Count || !SeesAll(leader, pg) || planner.MissesReplica(pg)) { return PgHealth.Degraded; }
        if (!pg.IsSettled) { return PgHealth.Recovering; }
        return planner.Goals.MoveOf(pg) is not null ? PgHealth.Misplaced : PgHealth.Clean;
    }

    /// <summary>Counts the voters that are up and have what they acknowledged, and those of them that have all
    /// data.</summary>
    private (int Able, int Whole) CountAble(PgInfo pg, IReadOnlyList<PgMember> voters, long nowNanos)
    {
        (int able, int whole) = (0, 0);
        for (int i = 0; i < voters.Count; i++)
        {
            PgRole? role = facts.RoleOf(pg, voters[i]);
            if (role is PgRole.Lost) { continue; }
            if (!facts.IsUp(voters[i]))
            {
                if (AnswersLeader(pg, voters[i].Osd, nowNanos)) { able++; }
                continue;
            }
            able++;
            // The PG's leader may not have noticed that the OSD was away.
            bool isBack = facts.TryGetReport(voters[i].Osd, out OsdReport? osd) && osd!.IsBack;
            if (role is not PgRole.CatchingUp && !isBack) { whole++; }
        }
        return (able, whole);
    }

    /// <summary>True for a voter that has only lost the monitors. The leader's report must be so much newer than the
    /// voter's last one that it would show the voter's end.</summary>
    private bool AnswersLeader(PgInfo pg, OsdId voter, long nowNanos) =>
        facts.LeaderStat(pg, out OsdId leader) is { } stat && stat.MembersSeen.Contains(voter.Value)
        && facts.TryGetReport(leader, out OsdReport? report) && report!.Hears(voter.Value)
        && facts.OsdReports.SilenceNanos(voter, nowNanos) - facts.OsdReports.SilenceNanos(leader, nowNanos)
            >= facts.Options.OsdDownAfterNanos / 2;

    /// <summary>True if this monitor has just begun to lead, and a member has not reported to it yet. That member may
    /// lead the PG, or lack data. The wait ends when silent OSDs no longer count as up.</summary>
    private bool IsReportMissing(PgInfo pg, long nowNanos)
    {
        if (nowNanos - facts.SinceNanos >= facts.Options.OsdDownAfterNanos) { return false; }
        foreach (PgMember member in pg.Holders)
        {
            if (facts.IsSilent(member)) { return true; }
        }
        return false;
    }

    private static bool SeesAll(PgStat leader, PgInfo pg)
    {
        foreach (PgMember member in pg.Voters)
        {
            if (!leader.MembersSeen.Contains(member.Osd.Value)) { return false; }
        }
        return true;
    }

    public static string WordFor(PgHealth health) => health switch
    {
        PgHealth.Creating => "creating",
        PgHealth.Clean => "clean",
        PgHealth.Misplaced => "misplaced",
        PgHealth.Recovering => "recovering",
        PgHealth.Degraded => "degraded",
        PgHealth.Inactive => "inactive",
        PgHealth.Unknown => "unknown",
        _ => "noquorum",
    };

    /// <summary>Sums the damage over all replicas that are up.</summary>
    public (ulong Damaged, ulong Unrepairable) DamageOf(PgInfo pg)
    {
        (ulong damaged, ulong unrepairable) = (0, 0);
        IReadOnlyList<PgMember> holders = pg.Holders;
        for (int i = 0; i < holders.Count; i++)
        {
            if (!Map.TryGetOsd(holders[i].Osd, out OsdInfo? osd) || !osd.Up) { continue; }
            if (facts.StatOf(pg, holders[i]) is not { } stat) { continue; }
            damaged = unchecked(damaged + stat.DamagedBlocks);
            unrepairable = unchecked(unrepairable + stat.Unrepairable);
        }
        return (damaged, unrepairable);
    }
}
