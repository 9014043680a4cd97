using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Moves each PG to its goal, one target at a time.</summary>
internal sealed partial class PgPlanner
{
    private async ReactorTask StepTargetsAsync(MonChanges changes)
    {
        List<PgInfo> urgent = [];
        List<PgInfo> others = [];
        RecoveryLoad load = new(facts.Options);
        CopyRoom room = await CopyRoom.CountAsync(facts, LacksReplica);
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (pg.State is not PgState.Active || pg.Recovery is { IsPending: true }) { continue; }
            if (!pg.IsSettled) { AddRecoveries(load, pg, pg.Members, 1); }
            bool isUrgent = MissesReplica(pg) || WaitsForRoom(pg, room) || HasHopelessMember(pg, room);
            if (!isUrgent && Goals.MoveOf(pg) is null) { continue; }
            if (Map.ForkingChildOf(pg) is not null) { continue; } // the child is founded with these members
            (isUrgent ? urgent : others).Add(pg);
        }
        int left = MonLimits.PgsPerTransaction;
        foreach (PgInfo pg in urgent)
        {
            if (left <= 0) { return; }
            if (Steps.IsDue(room.TakeWork())) { await Steps.RestAsync(); }
            left -= Step(changes, load, room, pg);
        }
        if (Map.Cluster!.Has(ClusterFlag.Norebalance)) { return; }
        foreach (PgInfo pg in others)
        {
            if (left <= 0) { return; }
            if (Steps.IsDue(room.TakeWork())) { await Steps.RestAsync(); }
            if (!WaitsForPlace(load, pg)) { left -= Step(changes, load, room, pg); }
        }
    }

    /// <summary>True if all newcomers of the PG's goal are busy, or its leader is. Thousands of PGs may wait like this
    /// in each tick, so their next targets are not worked out.</summary>
    private bool WaitsForPlace(RecoveryLoad load, PgInfo pg)
    {
        if (!pg.IsSettled) { return false; }
        bool hasNewcomer = false;
        foreach (PgMember member in Goals.MoveOf(pg) ?? [])
        {
            if (pg.IsTarget(member)) { continue; }
            if (!load.IsBusy(member.Osd))
            {
                return facts.LeaderStat(pg, out OsdId leader) is null || load.IsBusy(leader);
            }
            hasNewcomer = true;
        }
        return hasNewcomer;
    }

    /// <returns>Number of changed records: 1 or 0.</returns>
    private int Step(MonChanges changes, RecoveryLoad load, CopyRoom room, PgInfo pg)
    {
        List<PgMember> next = OneAtATime(pg, room, NextTarget(pg, room, out _));
        if (PgMembership.IsSameSet(next, pg.Members) || facts.LeaderStat(pg) is null) { return 0; }
        // This transaction already has a newer record of the PG, from its leader's report.
        if (changes.Has(MapKeys.Pg(pg.Id))) { return 0; }
        // A change that has begun is finished first, unless it is stuck.
        if (!pg.IsSettled && !IsStuck(pg, room)) { return 0; }
        if (WouldKeepWorse(pg, next)) { return 0; }
        AddRecoveries(load, pg, pg.Members, -1);
        bool starts = MayStart(load, room, pg, next);
        if (!starts && FillsOneThatIsOut(pg)) { (next, starts) = ([.. pg.Voters], true); }
        AddRecoveries(load, pg, starts ? next : pg.Members, 1);
        if (!starts) { return 0; }
        Rebook(room, pg, next);
        changes.Put(pg with
        {
            Members = [.. next],
            Reported = pg.Reported ?? new PgMembership(0, 0) { Voters = pg.Members },
            PreferredLeader = PgMembership.Contains(next, Preferred(pg)) ? pg.PreferredLeader : FirstVoter(pg, next),
        });
        return 1;
    }

    /// <summary>True if a sound PG is being copied to an OSD that went out. That ends before the next copy has its
    /// turn.</summary>
    private bool FillsOneThatIsOut(PgInfo pg) =>
        !pg.IsSettled && CountLasting(pg) >= Math.Max(pg.Members.Count, pg.Voters.Count)
        && FindBeside(pg, [], pg.Members, (member, osd) => !osd.In && !PgMembership.Contains(pg.Voters, member))
            is not null;

    /// <summary>True if a PG with too many replicas would keep one that is down or damaged, and give up those that can
    /// repair it.</summary>
    private bool WouldKeepWorse(PgInfo pg, List<PgMember> next) =>
        Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) && pg.Voters.Count > pool.Replicas
        && next.Exists(member => PgMembership.Contains(pg.Voters, member) && (!facts.IsUp(member)
            || facts.StatOf(pg, member) is not { Role: PgRole.Leader or PgRole.Follower } stat
            || stat.DamagedBlocks > stat.Unrepairable));

    /// <summary>Ends the growth of the pools whose PGs all have their new replicas.</summary>
    private async ReactorTask EndGrowthAsync(MonChanges changes)
    {
        foreach (PoolInfo pool in Map.Pools)
        {
            if (pool.GrowsFrom == 0) { continue; }
            if (Steps.IsDue(pool.PgCount)) { await Steps.RestAsync(); }
            if (PlannerInput.PgsOf(Map, pool).TrueForAll(pg => pg.Voters.Count >= pool.Replicas))
            {
                changes.Put(pool with { GrowsFrom = 0 });
            }
        }
    }

    /// <summary>Returns the members that should hold the PG next: the goal, except for two kinds of members. A member
    /// that lost its replica rejoins as a new one, once the PG's log no longer names the old one. A member without
    /// room is left out, and another OSD takes its place if one can.</summary>
    /// <param name="cramped">A member of the goal that has no room; null = none.</param>
    private List<PgMember> NextTarget(PgInfo pg, CopyRoom room, out OsdId? cramped)
    {
        List<PgMember> next = [];
        int open = 0;
        cramped = null;
        foreach (PgMember member in Goals.GoalOf(pg))
        {
            if (HasLost(pg, member)) { continue; }
            bool lacks = room.Lacks(pg, member, next) || IsOutgrown(pg, member, room);
            if (lacks) { (cramped, open) = (member.Osd, open + 1); }
            else { next.Add(member); }
        }
        for (; open > 0 && FindStandIn(pg, room, next) is { } other; open--) { next.Add(other); }
        ReplaceBlocked(pg, room, next);
        // Newcomers become voters together. While replicas are missing, a newcomer that cannot receive data must not
        // keep the others from voting.
        List<PgMember> there = next.FindAll(member => PgMembership.Contains(pg.Voters, member) || TakesIn(pg, member));
        if (there.Count > CountLasting(pg)) { return there; }
        // Lack of room removes no voter, not even one that is gone: its OSD may come back.
        if (open > 0) { next = new List<PgMember>(pg.Voters).FindAll(voter => !HasLost(pg, voter)); }
        if (next is [PgMember only] && FindSecondCopy(pg, only) is { } second) { next.Add(second); }
        if (open > 0 && next is [PgMember keeper] && FindFormerCopy(pg, room, keeper) is { } old) { next.Add(old); }
        return next.Count > 0 ? next : [.. pg.Members];
    }

    /// <summary>Finds the replica that a pair has left behind. It stays a member while no OSD can replace it, and so
    /// gets only the changes when it returns.</summary>
    private PgMember? FindSecondCopy(PgInfo pg, PgMember only) => ReplicasNeeded(pg) != 2 ? null
        : FindBeside(pg, [only], pg.Members,
            (member, _) => pg.IsLeftBehind(member) || PgMembership.Contains(pg.Voters, member));

    /// <summary>Finds a pair's older copy that is a member no more, but is still there and can catch up.</summary>
    private PgMember? FindFormerCopy(PgInfo pg, CopyRoom room, PgMember only) => ReplicasNeeded(pg) != 2 ? null
        : FindBeside(pg, [only], pg.SecondCopy is { } left ? [left] : [],
            (member, osd) => facts.StatOf(pg, member) is { Role: not PgRole.Lost } && TakesIn(pg, member)
                && !Progress.HasStalled(osd.Id) && (pg.IsTarget(member) || room.CanCatchUp(pg, member)));

    /// <summary>Puts off all replacements but one. Newcomers that are a majority of a target would stop the PG if they
    /// were lost during the change. Those that fill empty places stay together.</summary>
    private List<PgMember> OneAtATime(PgInfo pg, CopyRoom room, List<PgMember> next)
    {
        while (next.FindAll(member => !PgMembership.Contains(pg.Voters, member)) is { Count: > 1 } newcomers)
        {
            (int Rank, PgMember Newcomer, PgMember Voter) best = (-1, default, default);
            foreach (PgMember voter in pg.Voters)
            {
                if (PgMembership.Contains(next, voter) || IsGone(pg, voter)) { continue; }
                foreach (PgMember newcomer in newcomers)
                {
                    // Failure domains stay apart, sound voters stay longest, and a copy that runs goes on.
                    List<PgMember> others = next.FindAll(member => member != newcomer);
                    int rank = (FindBeside(pg, others, [voter], static (_, _) => true) is null ? 0 : 8)
                        + (TakesIn(pg, newcomer) ? 0 : 4)
                        + (facts.IsUp(voter) && !IsOutgrown(pg, voter, room) ? 2 : 0)
                        + (pg.IsTarget(newcomer) ? 0 : 1);
                    if (rank > best.Rank) { best = (rank, newcomer, voter); }
                }
            }
            if (best.Rank < 0) { break; }
            next[next.IndexOf(best.Newcomer)] = best.Voter;
        }
        return next;
    }

    /// <summary>Puts other OSDs in the places of members that no copy reaches. A move that only balances the load
    /// goes on waiting, and so finds out when the OSD is reached again.</summary>
    private void ReplaceBlocked(PgInfo pg, CopyRoom room, List<PgMember> next)
    {
        for (int i = 0; i < next.Count; i++)
        {
            PgMember member = next[i];
            if (IsBlocked(pg, member) && FindStandIn(pg, room, next.FindAll(one => one != member)) is { } other
                && (LacksReplica(pg) || !PgMembership.Contains(pg.Voters, other)))
            {
                next[i] = other;
            }
        }
    }

    /// <summary>True if the member needs a copy, and its OSD takes no connection for one.</summary>
    private bool IsBlocked(PgInfo pg, PgMember member) => Progress.IsBlocked(member.Osd)
        && (!PgMembership.Contains(pg.Voters, member) || WaitsForConnection(pg, member));

    /// <summary>A voter stays if its own leader reaches it: its copy may be nearly done.</summary>
    private bool WaitsForConnection(PgInfo pg, PgMember voter) =>
        Progress.LackOf(facts.LeaderStat(pg, out OsdId leader), voter) is not null
        && facts.TryGetReport(leader, out OsdReport? report) && report!.SilentPeers.Contains(voter.Osd.Value);

    private bool HasHopelessMember(PgInfo pg, CopyRoom room)
    {
        for (int i = 0; i < pg.Members.Count; i++)
        {
            if (IsOutgrown(pg, pg.Members[i], room) || IsBlocked(pg, pg.Members[i])) { return true; }
        }
        return false;
    }

    /// <summary>True if a voter needs a state transfer, and the PG no longer fits there.</summary>
    private bool IsOutgrown(PgInfo pg, PgMember member, CopyRoom room) =>
        Progress.HasLackingVoters && Progress.LackOf(facts.LeaderStat(pg), member) is not null
        && (PgMembership.Contains(pg.Voters, member) || pg.IsLeftBehind(member)) && facts.BytesTo(pg, member) > 0
        && Map.TryGetOsd(member.Osd, out OsdInfo? osd) && room.CannotGoOn(pg, member, osd);

    /// <summary>Finds a member for the place of a newcomer without room. A voter that may stay costs no copy. Then
    /// comes an OSD that is being filled already, then any with room, and last a voter that should leave.</summary>
    private PgMember? FindStandIn(PgInfo pg, CopyRoom room, List<PgMember> next)
    {
        return FindBeside(pg, next, pg.Voters,
                (voter, osd) => PlannerInput.IsPlaceable(osd) && !IsOutgrown(pg, voter, room) && !IsBlocked(pg, voter))
            ?? FindBeside(pg, next, pg.Members,
                (member, osd) => PlannerInput.IsPlaceable(osd) && TakesIn(pg, member) && !room.Lacks(pg, member, next)
                    && !IsOutgrown(pg, member, room) && !IsBlocked(pg, member))
            ?? room.Choose(pg, next, CanBegin, out _)
            ?? FindBeside(pg, next, pg.Voters, (_, osd) => osd.Up);

        bool CanBegin(OsdInfo osd) => osd.Up && room.Knows(osd.Id) && !pg.Has(osd.Id) && !Progress.HasStalled(osd.Id)
            && !Progress.IsBlocked(osd.Id);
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
            if (Map.TryGetOsd(member.Osd, out OsdInfo? osd) && osd.Device == member.Device && !HasLost(pg, member)
                && !domains.Contains(PlannerInput.DomainOf(osd, pool.FailureDomain)) && suits(member, osd))
            {
                return member;
            }
        }
        return null;
    }

    private PgMember Preferred(PgInfo pg) =>
        Map.TryGetOsd(pg.PreferredLeader, out OsdInfo? osd) ? new PgMember(osd.Id, osd.Device)
            : new PgMember(pg.PreferredLeader, Guid.Empty);

    /// <summary>Returns a member that has the data already. It leads until leaders are spread again.</summary>
    private static OsdId FirstVoter(PgInfo pg, List<PgMember> next)
    {
        foreach (PgMember member in next)
        {
            if (PgMembership.Contains(pg.Voters, member)) { return member.Osd; }
        }
        return next[0].Osd;
    }

    /// <summary>True if a change should be abandoned for another one. Such a change waits for an OSD that is out, lacks
    /// room, makes no progress, lost its replica, or keeps others from voting.</summary>
    private bool IsStuck(PgInfo pg, CopyRoom room)
    {
        if (WaitsForRoom(pg, room) || WaitsForOneThatIsDown(pg) || WaitsOnOneCopy(pg)) { return true; }
        foreach (PgMember member in pg.Members)
        {
            if (!Map.TryGetOsd(member.Osd, out OsdInfo? osd) || !osd.In || osd.Weight == 0 || HasLost(pg, member))
            {
                return true;
            }
            if (Progress.IsStalled(pg, member)) { return true; }
            if (pg.IsLeftBehind(member) && IsOutgrown(pg, member, room)) { return true; }
        }
        return false;
    }

    /// <summary>True if a PG that should have more has one voter, and all its other members are down. The replica that
    /// a pair has left behind is such a member.</summary>
    private bool WaitsOnOneCopy(PgInfo pg) =>
        pg.Voters is [PgMember only] && Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) && pool.Replicas > 1
        && !pg.Members.Any(member => member != only && facts.IsUp(member))
        && !Sabotage.Is(SabotageKind.SingleCopyHeldBack);

    /// <summary>True if replicas are missing, and a newcomer that is down keeps a complete one from voting. As long as
    /// no newcomer is complete, the one that is down may return and continue.</summary>
    private bool WaitsForOneThatIsDown(PgInfo pg)
    {
        if (pg.Reported is not { } reported || CountLasting(pg) >= pg.Members.Count) { return false; }
        (bool isOneDown, bool isOneReady) = (false, false);
        foreach (PgMember member in pg.Members)
        {
            if (PgMembership.Contains(reported.Voters, member)) { continue; }
            isOneDown |= !facts.IsUp(member);
            // A learner that has the log entry naming it also has everything committed before that entry.
            isOneReady |= facts.IsUp(member) && PgMembership.Contains(reported.Learners, member)
                && facts.StatOf(pg, member) is { Role: PgRole.Follower, Durable: true } stat
                && stat.ConfigIndex >= reported.Index;
        }
        return isOneDown && isOneReady;
    }

    /// <summary>True if the PG is moving to an OSD that no longer has the room.</summary>
    private static bool WaitsForRoom(PgInfo pg, CopyRoom room)
    {
        if (pg.IsSettled) { return false; }
        foreach (PgMember member in pg.Members)
        {
            if (room.Lacks(pg, member, [])) { return true; }
        }
        return false;
    }

    /// <summary>True if the PG has fewer replicas than it should, or one that will never answer. Such a PG is moved
    /// before all others.</summary>
    public bool MissesReplica(PgInfo pg)
    {
        int needed = ReplicasNeeded(pg);
        if (pg.Members.Count < needed) { return true; }
        for (int i = 0; i < pg.Members.Count; i++)
        {
            if (IsGone(pg, pg.Members[i])) { return true; }
        }
        return pg.Voters.Count < needed; // a member without a vote has acknowledged nothing
    }

    /// <summary>True until a missing replica has been copied, and votes.</summary>
    private bool LacksReplica(PgInfo pg) => CountLasting(pg) < ReplicasNeeded(pg);

    private int ReplicasNeeded(PgInfo pg) => !Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) ? 0
        : pool.GrowsFrom > 0 ? pool.GrowsFrom : pool.Replicas;

    /// <summary>Counts the voters that are up or may come back.</summary>
    private int CountLasting(PgInfo pg)
    {
        int lasting = 0;
        for (int i = 0; i < pg.Voters.Count; i++) { lasting += IsGone(pg, pg.Voters[i]) ? 0 : 1; }
        return lasting;
    }

    /// <summary>True if the PG no longer waits for the member: its OSD was removed, is both down and out, has another
    /// device, or has lost the replica.</summary>
    private bool IsGone(PgInfo pg, PgMember member) =>
        !Map.TryGetOsd(member.Osd, out OsdInfo? osd) || osd.Device != member.Device
        || (!osd.Up && !osd.In) || HasLost(pg, member);

    /// <summary>True if the PG's log names the member, but its OSD reports that its device has no replica. (A damaged
    /// log is another case: the leader supplies the replica again, and it stays in the group.)</summary>
    private bool HasLost(PgInfo pg, PgMember member) => facts.RoleOf(pg, member) is PgRole.Lost
        && pg.IsReported(member) && facts.StatOf(pg, member) is { Durable: false } stat
        && stat.Commit == (pg.Reported?.Index ?? 0);
}
