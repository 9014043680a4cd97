using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Limits on copying: the number of PGs per OSD, and the space that their data need.</summary>
internal sealed partial class PgPlanner
{
    /// <summary>True if the PG waits for its turn to move.</summary>
    public bool IsWaiting(PgInfo pg)
    {
        if (!pg.IsSettled) { return false; }
        int lost = 0;
        foreach (PgMember member in pg.Members)
        {
            if (HasLost(pg, member)) { lost++; }
        }
        // A lost replica is copied again, as long as another one is left.
        return Goals.MoveOf(pg) is not null || (lost > 0 && lost < pg.Members.Count);
    }

    /// <summary>Returns the PGs that stay as they are because a member of their goal has no room, each with that member
    /// and its own size.</summary>
    public async ReactorTask<List<(PgInfo Pg, OsdId Osd, long Bytes)>> FindWaitingForRoomAsync()
    {
        await Goals.UpdateAsync();
        List<(PgInfo Pg, OsdId Osd, long Bytes)> waiting = [];
        CopyRoom room = await CopyRoom.CountAsync(facts, LacksReplica);
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue(room.TakeWork())) { await Steps.RestAsync(); }
            bool mayWait = pg.IsSettled ? Goals.MoveOf(pg) is not null : pg.HasLeftBehind;
            if (pg.State is not PgState.Active || !mayWait) { continue; }
            if (Map.Cluster!.Has(ClusterFlag.Norebalance) && !MissesReplica(pg)) { continue; }
            List<PgMember> next = NextTarget(pg, room, out OsdId? cramped);
            if (PgMembership.IsSameSet(next, pg.Members) && cramped is { } osd)
            {
                waiting.Add((pg, osd, facts.BytesOf(pg)));
            }
        }
        return waiting;
    }

    /// <summary>Returns the bytes to copy to members of the goal that do not vote yet,
    /// or were away for too long.</summary>
    public long BytesLeft(PgInfo pg)
    {
        long left = 0;
        PgStat? leader = facts.LeaderStat(pg);
        foreach (PgMember member in Goals.GoalOf(pg))
        {
            bool votes = (PgMembership.Contains(pg.Voters, member) || pg.IsLeftBehind(member)) && !HasLost(pg, member);
            long? lacking = votes ? Progress.LackOf(leader, member) : facts.BytesTo(pg, member);
            left = Units.SaturatingAdd(left, lacking ?? 0);
        }
        return left;
    }

    /// <summary>True if all newcomers of the target can be filled now, and the leader is free to fill them.</summary>
    private bool MayStart(RecoveryLoad load, CopyRoom room, PgInfo pg, List<PgMember> next)
    {
        _ = facts.LeaderStat(pg, out OsdId leader);
        bool copies = false;
        foreach (PgMember member in next)
        {
            if (PgMembership.Contains(pg.Voters, member)) { continue; }
            copies = true;
            if (!Map.TryGetOsd(member.Osd, out OsdInfo? osd) || !osd.Up || IsClosed(osd, pg)) { return false; }
            if (load.IsBusy(member.Osd)) { return false; }
            // A member that is already being filled continues.
            if (!pg.IsTarget(member) && (Progress.HasStalled(osd.Id) || !room.Knows(osd.Id))) { return false; }
        }
        return !copies || !load.IsBusy(leader);
    }

    /// <summary>Books the copies that a new target begins, and releases the room of those that it gives up.</summary>
    private void Rebook(CopyRoom room, PgInfo pg, List<PgMember> next)
    {
        foreach (PgMember member in next)
        {
            if (!pg.IsTarget(member)) { room.Book(pg, member.Osd, facts.BytesTo(pg, member)); }
        }
        foreach (PgMember member in pg.Members)
        {
            if (PgMembership.Contains(next, member) || PgMembership.Contains(pg.Voters, member)) { continue; }
            room.Book(pg, member.Osd, -facts.BytesOf(pg));
        }
    }

    /// <summary>Counts a PG's recoveries under the given target: for each OSD that must be filled, and for the leader
    /// that fills them.</summary>
    /// <param name="by">1 = they are added to the load; -1 = they are taken out.</param>
    private void AddRecoveries(RecoveryLoad load, PgInfo pg, IReadOnlyList<PgMember> target, int by)
    {
        // Without a report, all members of the present target count as voters.
        if (pg.Reported is null && ReferenceEquals(target, pg.Members)) { return; }
        bool copies = false;
        foreach (PgMember member in target)
        {
            if (PgMembership.Contains(pg.Voters, member) || !TakesIn(pg, member)) { continue; }
            copies = true;
            load.AddPg(member.Osd, facts.BytesOf(pg), by);
        }
        if (!copies || facts.LeaderStat(pg, out OsdId leader) is null) { return; }
        load.AddPg(leader, facts.BytesOf(pg), by);
    }

    /// <summary>True if the member can receive data now. One that is down, full, or stalled cannot, and must not keep
    /// others from receiving theirs.</summary>
    private bool TakesIn(PgInfo pg, PgMember member) =>
        Map.TryGetOsd(member.Osd, out OsdInfo? osd) && osd.Up
            && !IsClosed(osd, pg) && !Progress.IsStalled(pg, member);

    /// <summary>True if the OSD is full, unless the PG lacks a replica and has a voter that is full, too.</summary>
    private bool IsClosed(OsdInfo osd, PgInfo pg)
    {
        if (!osd.Full) { return false; }
        // A missing replica may fill an OSD as far as its peers. The new OSD is then no worse off than they are.
        return !LacksReplica(pg) || !pg.Voters.Any(IsFullPeer);

        bool IsFullPeer(PgMember voter) =>
            voter.Osd != osd.Id && Map.TryGetOsd(voter.Osd, out OsdInfo? peer) && peer is { Up: true, Full: true };
    }
}
