using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Osds;

/// <summary>Decides the permanent removal of OSDs, and its effect on their PGs.</summary>
internal sealed class OsdRemoval(MonFacts facts, LeaderlessPgs leaderless, PgMaker pgMaker)
{
    private const int MaxDetails = MonLimits.DetailsListed;

    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <summary>Removes an OSD's record. Without force the OSD may hold nothing. With force all its PGs
    /// must keep a majority without it. Anything that would be lost even then is lost only if the
    /// request allows that, too.</summary>
    public async ReactorTask<MonVerdict> RemoveAsync(OsdRemoveRequest request, long nowNanos, long wallMillis)
    {
        if (!Map.TryGetOsd(new OsdId(request.Id), out OsdInfo? osd)) { return NoSuchOsd(request.Id); }
        if (osd.Up && (!request.Running || osd.In))
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"osd.{request.Id} is running: stop it first. If you cannot, put it out and give --running");
        }
        List<PgInfo> held = [];
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (DataHolders.Contain(pg, osd.Id)) { held.Add(pg); }
        }
        if (held.Count > 0 && osd.Up)
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"{held.Count} PGs have replicas on osd.{request.Id}, which runs: wait until they are elsewhere");
        }
        if (held.Count > 0 && !request.Force)
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"{held.Count} PGs have replicas on osd.{request.Id}: put it out with 'fastblock osd out "
                + $"{request.Id}' and wait until they are elsewhere; --force removes it although they are not");
        }
        List<string> lost = [];
        List<PgInfo> gone = [];
        foreach (PgInfo pg in held)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (Silent(pg) is { } silent)
            {
                return Refuse(ControlStatus.StatusAgain, $"osd.{silent.Value} has not reported its replicas yet");
            }
            // The removal gives up the vote that the PG waits for, and the others then elect a leader.
            if (AwaitedVoters.IsOnlyAwaited(facts, pg, osd.Id) && pg.Undecided(Map).Count == 0) { continue; }
            if (HasVotes(pg) && facts.LeaderStat(pg) is null && !leaderless.Contains(pg, nowNanos))
            {
                return Refuse(ControlStatus.StatusAgain,
                    $"pg {pg.Id} has no leader yet, and what it would lose is not known");
            }
            WeighLoss(pg, osd, lost, gone);
        }
        if (lost.Count > 0 && !request.AllowDataLoss)
        {
            return Refuse(ControlStatus.StatusWrongState, LossText(osd, lost));
        }
        MonChanges changes = new(facts.Store);
        changes.Delete(MapKeys.Osd(osd.Id));
        changes.Delete(OsdWitness.KeyOf(osd.Id));
        if (!await pgMaker.TryMakeAnewAsync(changes, gone, osd, wallMillis))
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"{gone.Count} PGs would begin again, but no OSD is in that could hold them");
        }
        ControlReply reply = new() { OsdRemoveResult = new OsdRemoveResult() };
        for (int i = 0; i < Math.Min(lost.Count, MaxDetails); i++) { reply.OsdRemoveResult.Lost.Add(lost[i]); }
        if (lost.Count > MaxDetails) { reply.OsdRemoveResult.Lost.Add($"and {lost.Count - MaxDetails} more"); }
        return Do(changes, reply);
    }

    private static string LossText(OsdInfo osd, List<string> lost)
    {
        string first = string.Join("; ", lost.GetRange(0, Math.Min(lost.Count, MaxDetails)));
        string more = lost.Count > MaxDetails ? $"; and {lost.Count - MaxDetails} more" : "";
        return $"without osd.{osd.Id.Value} data would be lost: {first}{more}. Bring it or the others back, or give "
            + $"it up with --force --allow-data-loss";
    }

    /// <summary>Returns an OSD that is up, but has not reported yet what data of the PG it has. A new leading monitor
    /// knows nothing at first.</summary>
    private OsdId? Silent(PgInfo pg)
    {
        foreach (PgMember member in DataHolders.Of(pg))
        {
            if (facts.IsSilent(member)) { return member.Osd; }
        }
        return null;
    }

    /// <summary>Finds out what a PG loses without the OSD.</summary>
    /// <param name="pg">A PG that has, or had, a replica there.</param>
    /// <param name="osd">The OSD to remove; it is down.</param>
    /// <param name="lost">Gets a sentence if the PG loses data, or its majority for good.</param>
    /// <param name="gone">Gets the PG if no other OSD has anything of it.</param>
    private void WeighLoss(PgInfo pg, OsdInfo osd, List<string> lost, List<PgInfo> gone)
    {
        bool isPending = pg.Recovery is { IsPending: true };
        if (pg.Undecided(Map).Exists(member => member.Osd == osd.Id))
        {
            lost.Add($"pg {pg.Id}: its diverged replica has writes that the others lack");
        }
        if (!isPending && CanDecide(PgForks.StandIn(facts, pg) ?? pg)) { return; }
        List<string> others = [];
        foreach (PgMember member in DataHolders.Of(pg))
        {
            if (member.Osd == osd.Id || facts.IsGivenUp(pg, member)) { continue; }
            // An OSD that is down may have anything. A replica of the previous incarnation is no longer reported.
            if (!facts.IsUp(member) || isPending || facts.StatOf(pg, member) is { Durable: true } or { Remains: true }
                || PgForks.FindUnsplit(facts, pg, member) is not null)
            {
                others.Add($"osd.{member.Osd.Value}");
            }
        }
        if (others.Count > 0 && pg.Keeper == osd.Id && pg.AloneSinceMillis > 0)
        {
            lost.Add($"pg {pg.Id}: all writes since {WallTime.Format(pg.AloneSinceMillis)}, and no I/O until "
                + "'fastblock pg recover'");
            return;
        }
        if (others.Count > 0 && pg.State is not PgState.Creating)
        {
            lost.Add($"pg {pg.Id}: no majority without it, no I/O until {string.Join(" and ", others)} "
                + $"{(others.Count == 1 ? "is" : "are")} part of a majority, or until 'fastblock pg recover'");
            return;
        }
        if (Map.ParentOfForking(pg) is { } parent && !gone.Contains(parent)) { return; } // it has the objects
        gone.Add(pg);
        lost.Add(pg.State is PgState.Creating ? $"pg {pg.Id}: it was still being made, and begins again"
            : $"pg {pg.Id}: no OSD has anything of it, it begins again, empty");
    }

    /// <summary>True if the PG can decide. Votes alone are not enough for a leader: one member must have everything
    /// that was committed. Such a member soon leads.</summary>
    private bool CanDecide(PgInfo pg) => pg.State is PgState.Creating
        ? IsMajority(pg, pg.Members, member => facts.IsUp(member)) : HasVotes(pg) && facts.LeaderStat(pg) is not null;

    /// <summary>True if the members that are up are enough to elect a leader, in every configuration that may be
    /// in force. One is the reported configuration. The other is the target, while there is no leader that would
    /// have reported the change.</summary>
    private bool HasVotes(PgInfo pg)
    {
        IReadOnlyList<PgMember> outgoing = pg.Reported?.Outgoing ?? [];
        bool mayTargetCount = !pg.IsSettled && facts.LeaderStat(pg) is null;
        if (mayTargetCount && !IsMajority(pg, pg.Members, Votes)) { return false; }
        return IsMajority(pg, pg.Voters, Votes) && (outgoing.Count == 0 || IsMajority(pg, outgoing, Votes));

        bool Votes(PgMember member) =>
            facts.IsUp(member) && facts.StatOf(pg, member) is { Durable: true, Role: not PgRole.Lost };
    }

    private static bool IsMajority(PgInfo pg, IReadOnlyList<PgMember> voters, Func<PgMember, bool> counts)
    {
        int able = 0;
        for (int i = 0; i < voters.Count; i++) { able += counts(voters[i]) ? 1 : 0; }
        return able > voters.Count / 2;
    }
}
