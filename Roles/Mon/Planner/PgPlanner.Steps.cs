using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>
/// Decides when a PG gets its next target. PgPlanner.Targets.cs works that target out, and explains the words.
///
/// Urgent PGs come first: those that miss a replica, or wait for a copy that cannot end. All others only even out the
/// load, and so stay as they are while 'norebalance' is set. A PG finishes one change before it begins the next, unless
/// that change is stuck. Each OSD takes part in only a few copies at a time.
/// </summary>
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
            if (!pg.IsSettled) { AddRecoveries(load, pg, pg.Members, by: 1); }
            bool isUrgent = MissesReplica(pg) || WaitsForRoom(pg, room) || HasHopelessMember(pg, room);
            if (!isUrgent && Goals.MoveOf(pg) is null) { continue; }
            // A PG that is splitting keeps its members, since its child is founded with them.
            if (Map.ForkingChildOf(pg) is not null) { continue; }
            if (isUrgent) { urgent.Add(pg); }
            else { others.Add(pg); }
        }

        int left = MonLimits.PgsPerTransaction;
        foreach (PgInfo pg in urgent)
        {
            if (left <= 0) { return; }
            if (Steps.IsDue(room.TakeWork())) { await Steps.RestAsync(); }
            if (TryStep(changes, load, room, pg)) { left--; }
        }
        if (Map.Cluster!.Has(ClusterFlag.Norebalance)) { return; }
        foreach (PgInfo pg in others)
        {
            if (left <= 0) { return; }
            if (Steps.IsDue(room.TakeWork())) { await Steps.RestAsync(); }
            if (WaitsForPlace(load, pg)) { continue; }
            if (TryStep(changes, load, room, pg)) { left--; }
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

    /// <summary>Gives the PG its next target, if that is another one and may begin now.</summary>
    /// <returns>True if the PG's record was changed.</returns>
    private bool TryStep(MonChanges changes, RecoveryLoad load, CopyRoom room, PgInfo pg)
    {
        List<PgMember> next = OneAtATime(pg, room, NextTarget(pg, room, out _));
        if (PgMembership.IsSameSet(next, pg.Members)) { return false; }
        // Only a leader can carry a change out.
        if (facts.LeaderStat(pg) is null) { return false; }
        // This transaction already has a newer record of the PG, from its leader's report.
        if (changes.Has(MapKeys.Pg(pg.Id))) { return false; }
        // A change that has begun is finished first, unless it is stuck.
        if (!pg.IsSettled && !IsStuck(pg, room)) { return false; }
        if (WouldKeepWorse(pg, next)) { return false; }

        // The copies of the present target must not count against those that replace them.
        AddRecoveries(load, pg, pg.Members, by: -1);
        if (!MayStart(load, room, pg, next))
        {
            if (!FillsOneThatIsOut(pg))
            {
                AddRecoveries(load, pg, pg.Members, by: 1);
                return false;
            }
            // The next copy has to wait for its turn, but the useless one ends now.
            next = [.. pg.Voters];
        }
        AddRecoveries(load, pg, next, by: 1);
        Rebook(room, pg, next);
        changes.Put(pg with
        {
            Members = [.. next],
            // Without a report, the voters are taken from the target. So the old target is recorded in its place.
            Reported = pg.Reported ?? new PgMembership(0, 0) { Voters = pg.Members },
            PreferredLeader = PgMembership.Contains(next, Preferred(pg)) ? pg.PreferredLeader : FirstVoter(pg, next),
        });
        return true;
    }

    /// <summary>True if a PG that has all its replicas is being copied to an OSD that went out.</summary>
    private bool FillsOneThatIsOut(PgInfo pg)
    {
        if (pg.IsSettled) { return false; }
        bool hasAllReplicas = CountLasting(pg) >= Math.Max(pg.Members.Count, pg.Voters.Count);
        return hasAllReplicas && FindBeside(pg, [], pg.Members, IsNewcomerThatIsOut) is not null;

        bool IsNewcomerThatIsOut(PgMember member, OsdInfo osd) => !osd.In && !PgMembership.Contains(pg.Voters, member);
    }

    /// <summary>True if a PG with too many replicas would keep one that is down or damaged, and give up those that can
    /// repair it.</summary>
    private bool WouldKeepWorse(PgInfo pg, List<PgMember> next)
    {
        bool hasTooMany = Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) && pg.Voters.Count > pool.Replicas;
        return hasTooMany && next.Exists(member => PgMembership.Contains(pg.Voters, member) && NeedsOthers(pg, member));
    }

    /// <summary>True if the voter is down, takes no part, or has damage that other replicas can repair.</summary>
    private bool NeedsOthers(PgInfo pg, PgMember voter)
    {
        if (!facts.IsUp(voter)) { return true; }
        if (facts.StatOf(pg, voter) is not { Role: PgRole.Leader or PgRole.Follower } stat) { return true; }
        return stat.DamagedBlocks > stat.Unrepairable;
    }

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

    /// <summary>True if a member needs a copy that does not fit there, or cannot get there.</summary>
    private bool HasHopelessMember(PgInfo pg, CopyRoom room)
    {
        for (int i = 0; i < pg.Members.Count; i++)
        {
            if (IsOutgrown(pg, pg.Members[i], room) || IsBlocked(pg, pg.Members[i])) { return true; }
        }
        return false;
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
            bool mayHoldPgs = Map.TryGetOsd(member.Osd, out OsdInfo? osd) && osd.In && osd.Weight > 0;
            if (!mayHoldPgs || HasLost(pg, member) || Progress.IsStalled(pg, member)) { return true; }
            if (pg.IsLeftBehind(member) && IsOutgrown(pg, member, room)) { return true; }
        }
        return false;
    }

    /// <summary>True if a PG that should have more has one voter, and all its other members are down. The replica that
    /// a pair has left behind is such a member.</summary>
    private bool WaitsOnOneCopy(PgInfo pg)
    {
        if (Sabotage.Is(SabotageKind.SingleCopyHeldBack)) { return false; }
        if (pg.Voters is not [PgMember only]) { return false; }
        bool shouldHaveMore = Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) && pool.Replicas > 1;
        return shouldHaveMore && !pg.Members.Any(member => member != only && facts.IsUp(member));
    }

    /// <summary>True if replicas are missing, and a newcomer that is down keeps a complete one from voting. As long as
    /// no newcomer is complete, the one that is down may return and continue.</summary>
    private bool WaitsForOneThatIsDown(PgInfo pg)
    {
        if (pg.Reported is not { } reported || CountLasting(pg) >= pg.Members.Count) { return false; }
        bool isOneDown = false;
        bool isOneComplete = false;
        foreach (PgMember member in pg.Members)
        {
            if (PgMembership.Contains(reported.Voters, member)) { continue; }
            if (!facts.IsUp(member)) { isOneDown = true; }
            else if (IsCompleteLearner(pg, member, reported)) { isOneComplete = true; }
        }
        return isOneDown && isOneComplete;
    }

    private bool IsCompleteLearner(PgInfo pg, PgMember member, PgMembership reported)
    {
        if (!PgMembership.Contains(reported.Learners, member)) { return false; }
        // A learner that has the log entry naming it also has everything committed before that entry.
        return facts.StatOf(pg, member) is { Role: PgRole.Follower, Durable: true } stat
            && stat.ConfigIndex >= reported.Index;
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
}
