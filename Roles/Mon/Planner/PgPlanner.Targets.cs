using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>
/// Works out the next target of a PG.
///
/// The goal is the set of members that should hold the PG in the end. It follows from weights and failure domains
/// alone. The target (<see cref="PgInfo.Members"/>) is the set to which the PG's leader is moving it now. The voters
/// are the members that the leader has last reported. A newcomer is a member without a vote: it needs a copy of the
/// data first. A pair is a PG with two replicas. When one fails, the other goes on alone, and leaves it behind.
///
/// A target changes for these reasons, which <see cref="NextTarget"/> applies in this order:
///
/// 1. The goal is another one: an OSD came, went out, or has another weight or place, or the pool's rules changed.
/// 2. A member has lost its replica. It leaves, and can then join again as a newcomer.
/// 3. A member of the goal lacks the space for its copy. Another OSD stands in for it, if one can.
/// 4. A member needs a copy, but takes no connection for it. Another OSD stands in for it, too.
/// 5. Replicas are missing, and only some newcomers can receive data. The others are left out for now.
/// 6. A member without space has no stand-in. The PG goes back to its voters.
/// 7. A pair would have one member. It keeps its older copy, or takes that back.
///
/// <see cref="OneAtATime"/> then puts off all replacements but one. PgPlanner.Steps.cs decides when the PG gets the new
/// target.
/// </summary>
internal sealed partial class PgPlanner
{
    /// <summary>Returns the members that should hold the PG next. The numbers are those of the list above.</summary>
    /// <param name="cramped">A member of the goal that has no room; null = none.</param>
    private List<PgMember> NextTarget(PgInfo pg, CopyRoom room, out OsdId? cramped)
    {
        List<PgMember> next = [];
        int openPlaces = 0;
        cramped = null;
        // 1. The goal, as far as its members can hold the PG.
        foreach (PgMember member in Goals.GoalOf(pg))
        {
            // 2. Its place stays empty. The goal brings it back once the PG's log no longer names the lost replica.
            if (HasLost(pg, member)) { continue; }
            bool lacksRoom = room.Lacks(pg, member, next) || IsOutgrown(pg, member, room);
            if (lacksRoom)
            {
                cramped = member.Osd;
                openPlaces++;
            }
            else { next.Add(member); }
        }

        // 3. and 4. Stand-ins for the members without room, and for those that no copy reaches.
        while (openPlaces > 0 && FindStandIn(pg, room, next) is { } standIn)
        {
            next.Add(standIn);
            openPlaces--;
        }
        ReplaceBlocked(pg, room, next);

        // 5. The newcomers of a target get their votes together. So one that is down, full or stalled would keep the
        // others from voting. It is left out if the rest gives the PG more voters than it has.
        List<PgMember> able = next.FindAll(member => PgMembership.Contains(pg.Voters, member) || TakesIn(pg, member));
        if (able.Count > CountLasting(pg)) { return able; }

        // 6. Lack of room removes no voter, not even one that is gone: its OSD may come back.
        bool hasOpenPlace = openPlaces > 0;
        if (hasOpenPlace) { next = [.. pg.Voters.Where(voter => !HasLost(pg, voter))]; }

        // 7. An old copy is better than none. One that has left already comes back only if no OSD has room.
        if (next is [PgMember only] && ReplicasNeeded(pg) == 2)
        {
            PgMember? second = FindSecondCopy(pg, only);
            if (second is null && hasOpenPlace) { second = FindFormerCopy(pg, room, only); }
            if (second is { } copy) { next.Add(copy); }
        }

        // A target is never empty. If no member is left, the present one stays.
        return next.Count > 0 ? next : [.. pg.Members];
    }

    /// <summary>Finds the replica that a pair has left behind, or its other voter. It stays a member while no OSD can
    /// replace it, and so gets only the changes when it returns.</summary>
    private PgMember? FindSecondCopy(PgInfo pg, PgMember only) => FindBeside(pg, [only], pg.Members,
        (member, _) => pg.IsLeftBehind(member) || PgMembership.Contains(pg.Voters, member));

    /// <summary>Finds a pair's older copy that is a member no more, but is still there and can catch up.</summary>
    private PgMember? FindFormerCopy(PgInfo pg, CopyRoom room, PgMember only)
    {
        return pg.SecondCopy is { } former ? FindBeside(pg, [only], [former], CanCatchUp) : null;

        bool CanCatchUp(PgMember member, OsdInfo osd)
        {
            // A deleted copy would be a newcomer that escapes the limits of space.
            if (facts.StatOf(pg, member) is not { Role: not PgRole.Lost }) { return false; }
            if (!TakesIn(pg, member) || Progress.HasStalled(osd.Id)) { return false; }
            // A backfill that cannot finish would fill the OSD, and leave the PG without its complete older copy.
            return pg.IsTarget(member) || room.CanCatchUp(pg, member);
        }
    }

    /// <summary>Puts off all replacements but one. Newcomers that are a majority of a target would stop the PG if they
    /// were lost during the change. Those that fill empty places stay together.</summary>
    private List<PgMember> OneAtATime(PgInfo pg, CopyRoom room, List<PgMember> next)
    {
        while (next.FindAll(member => !PgMembership.Contains(pg.Voters, member)) is { Count: > 1 } newcomers)
        {
            if (ChooseToPutOff(pg, room, next, newcomers) is not { } putOff) { break; }
            next[next.IndexOf(putOff.Newcomer)] = putOff.Voter;
        }
        return next;
    }

    /// <summary>Chooses a newcomer that waits, and a leaving voter that keeps its place meanwhile.</summary>
    /// <returns>Null if no leaving voter could stay.</returns>
    private (PgMember Newcomer, PgMember Voter)? ChooseToPutOff(PgInfo pg, CopyRoom room, List<PgMember> next,
        List<PgMember> newcomers)
    {
        (PgMember Newcomer, PgMember Voter)? best = null;
        (bool, bool, bool, bool) bestRank = default;
        foreach (PgMember voter in pg.Voters)
        {
            if (PgMembership.Contains(next, voter) || IsGone(pg, voter)) { continue; }
            foreach (PgMember newcomer in newcomers)
            {
                List<PgMember> others = next.FindAll(member => member != newcomer);
                bool keepsDomainsApart = FindBeside(pg, others, [voter], static (_, _) => true) is not null;
                bool newcomerCannotReceive = !TakesIn(pg, newcomer);
                bool voterIsHealthy = facts.IsUp(voter) && !IsOutgrown(pg, voter, room);
                bool backfillHasNotBegun = !pg.IsTarget(newcomer);
                // Tuples compare from the left, so the first reason counts most.
                var rank = (keepsDomainsApart, newcomerCannotReceive, voterIsHealthy, backfillHasNotBegun);
                if (best is null || rank.CompareTo(bestRank) > 0)
                {
                    best = (newcomer, voter);
                    bestRank = rank;
                }
            }
        }
        return best;
    }

    /// <summary>Puts other OSDs in the places of members that no copy reaches.</summary>
    private void ReplaceBlocked(PgInfo pg, CopyRoom room, List<PgMember> next)
    {
        for (int i = 0; i < next.Count; i++)
        {
            PgMember member = next[i];
            if (!IsBlocked(pg, member)) { continue; }
            if (FindStandIn(pg, room, next.FindAll(one => one != member)) is not { } standIn) { continue; }
            // A move that only balances the load is not called off. It goes on waiting, and so finds out when the OSD
            // is reached again.
            bool wouldCallMoveOff = !LacksReplica(pg) && PgMembership.Contains(pg.Voters, standIn);
            if (!wouldCallMoveOff) { next[i] = standIn; }
        }
    }

    /// <summary>True if the member needs a copy, and its OSD takes no connection for one.</summary>
    private bool IsBlocked(PgInfo pg, PgMember member) => Progress.IsBlocked(member.Osd)
        && (!PgMembership.Contains(pg.Voters, member) || WaitsForConnection(pg, member));

    /// <summary>True if the voter needs a copy, and its own leader does not reach it. Any other voter stays, even on a
    /// blocked OSD: its copy may be nearly done.</summary>
    private bool WaitsForConnection(PgInfo pg, PgMember voter)
    {
        if (Progress.LackOf(facts.LeaderStat(pg, out OsdId leader), voter) is null) { return false; }
        return facts.TryGetReport(leader, out OsdReport? report) && report!.SilentPeers.Contains(voter.Osd.Value);
    }

    /// <summary>True if a voter that was away needs a state transfer, and the PG no longer fits there. The replica that
    /// a pair has left behind counts as such a voter.</summary>
    private bool IsOutgrown(PgInfo pg, PgMember member, CopyRoom room)
    {
        if (!Progress.HasLackingVoters) { return false; } // the usual case, which needs no look at a report
        if (Progress.LackOf(facts.LeaderStat(pg), member) is null) { return false; }
        if (!PgMembership.Contains(pg.Voters, member) && !pg.IsLeftBehind(member)) { return false; }
        if (facts.BytesTo(pg, member) <= 0) { return false; }
        return Map.TryGetOsd(member.Osd, out OsdInfo? osd) && room.CannotGoOn(pg, member, osd);
    }

    /// <summary>Finds a member for an open place beside <paramref name="next"/>.</summary>
    private PgMember? FindStandIn(PgInfo pg, CopyRoom room, List<PgMember> next)
    {
        // A voter that may stay costs no copy.
        if (FindBeside(pg, next, pg.Voters, MayStay) is { } voter) { return voter; }
        // A newcomer of the present target has a part of its copy already.
        if (FindBeside(pg, next, pg.Members, MayGoOn) is { } newcomer) { return newcomer; }
        if (room.Choose(pg, next, MayBegin, out _) is { } other) { return other; }
        // A voter that should leave is better than none.
        return FindBeside(pg, next, pg.Voters, static (_, osd) => osd.Up);

        bool MayStay(PgMember member, OsdInfo osd) =>
            PlannerInput.IsPlaceable(osd) && !IsOutgrown(pg, member, room) && !IsBlocked(pg, member);

        bool MayGoOn(PgMember member, OsdInfo osd)
        {
            if (!PlannerInput.IsPlaceable(osd) || !TakesIn(pg, member)) { return false; }
            bool hasRoom = !room.Lacks(pg, member, next) && !IsOutgrown(pg, member, room);
            return hasRoom && !IsBlocked(pg, member);
        }

        bool MayBegin(OsdInfo osd)
        {
            if (!osd.Up || !room.Knows(osd.Id) || pg.Has(osd.Id)) { return false; }
            return !Progress.HasStalled(osd.Id) && !Progress.IsBlocked(osd.Id);
        }
    }

    /// <summary>Finds a suitable one of <paramref name="members"/> that has its replica, in a failure domain without a
    /// member of <paramref name="next"/>.</summary>
    private PgMember? FindBeside(PgInfo pg, List<PgMember> next, IReadOnlyList<PgMember> members,
        Func<PgMember, OsdInfo, bool> suits)
    {
        if (!Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool)) { return null; }
        SortedSet<string> domains = new(StringComparer.Ordinal);
        foreach (PgMember member in next)
        {
            if (Map.TryGetOsd(member.Osd, out OsdInfo? osd))
            {
                _ = domains.Add(PlannerInput.DomainOf(osd, pool.FailureDomain));
            }
        }
        foreach (PgMember member in members)
        {
            if (!Map.TryGetOsd(member.Osd, out OsdInfo? osd)) { continue; }
            bool hasReplica = osd.Device == member.Device && !HasLost(pg, member);
            if (!hasReplica || domains.Contains(PlannerInput.DomainOf(osd, pool.FailureDomain))) { continue; }
            if (suits(member, osd)) { return member; }
        }
        return null;
    }

    /// <summary>True until a missing replica has been copied, and votes.</summary>
    private bool LacksReplica(PgInfo pg) => CountLasting(pg) < ReplicasNeeded(pg);

    /// <summary>Returns the number of replicas below which the PG is degraded. While a pool gets more replicas, that is
    /// still the old number.</summary>
    private int ReplicasNeeded(PgInfo pg)
    {
        if (!Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool)) { return 0; }
        return pool.GrowsFrom > 0 ? pool.GrowsFrom : pool.Replicas;
    }

    /// <summary>Counts the voters that are up or may come back.</summary>
    private int CountLasting(PgInfo pg)
    {
        int lasting = 0;
        for (int i = 0; i < pg.Voters.Count; i++)
        {
            if (!IsGone(pg, pg.Voters[i])) { lasting++; }
        }
        return lasting;
    }

    /// <summary>True if the PG no longer waits for the member: its OSD was removed, is both down and out, has another
    /// device, or has lost the replica.</summary>
    private bool IsGone(PgInfo pg, PgMember member)
    {
        if (!Map.TryGetOsd(member.Osd, out OsdInfo? osd) || osd.Device != member.Device) { return true; }
        bool isDownAndOut = !osd.Up && !osd.In;
        return isDownAndOut || HasLost(pg, member);
    }

    /// <summary>True if the PG's log names the member, but its OSD reports that its device has no replica. (A damaged
    /// log is another case: the leader supplies the replica again, and it stays in the group.)</summary>
    private bool HasLost(PgInfo pg, PgMember member)
    {
        if (facts.RoleOf(pg, member) is not PgRole.Lost || !pg.IsReported(member)) { return false; }
        // In such a report, Commit is the index of the configuration that the OSD has judged by. A report about another
        // configuration says nothing of the present one.
        return facts.StatOf(pg, member) is { Durable: false } stat && stat.Commit == (pg.Reported?.Index ?? 0);
    }
}
