using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Splits;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>
/// The replicas that this shard holds. The map names a target and the configuration that the PG's leader last reported
/// (docs/design/replication.md, "Membership changes"):
/// <code>
///                          in reported               only in the target          in neither
/// no replica here          lost: only reported       made, to join               nothing
/// replica here             gets the target           gets the target             deleted
/// </code>
/// A record of the map counts only if it is not older than the newest one that this replica followed, even before a
/// restart. A monitor that lags must not revert anything. If no record of those epochs is left, replicas are made only
/// by a map newer than this process, which shows that the OSD has booted.
/// </summary>
internal sealed partial class OsdShard
{
    /// <summary>PGs that name this device as a member but have no replica here. They are never made again, because the
    /// replica may have voted. They are only reported until their group has removed the member.</summary>
    private readonly SortedSet<PgId> _lost = [];

    private readonly List<PgReplica> _toNote = [];

    /// <summary>Number that the monitors gave to this process's boot; 0 until they have let it in.</summary>
    private ulong _boots;
    private bool _hasHeardOfBoot;

    /// <inheritdoc/>
    public override bool IsLost(PgId id) =>
        _lost.Contains(id) && (!Map.TryGetPg(id, out PgInfo? info) || !info.IsCalledOff(OwnMember));

    private PgMember OwnMember => new(Identity.Id, Identity.Device);

    /// <summary>True if the map is newer than this process. The device may have forgotten replicas that had
    /// acknowledged data: they were deleted with the epochs that they followed, or the device came back empty. With an
    /// older map, from a monitor that lags, such a replica would be made again, and vote without the data of its
    /// predecessor.</summary>
    private bool HearsOfOwnBoot
    {
        get
        {
            _hasHeardOfBoot |= _boots > 0 && Map.TryGetOsd(Identity.Id, out OsdInfo? self) && self.Boots >= _boots;
            return _hasHeardOfBoot || Sabotage.Is(SabotageKind.StaleMapTaken);
        }
    }

    /// <summary>Called when the monitors have let this process in. The map that says so is newer than
    /// all that happened before.</summary>
    /// <param name="boots">Number of this OSD's boots, as the monitors answered.</param>
    public void OnBooted(ulong boots)
    {
        if (_boots > 0) { return; } // a repeated boot after a silence: the known map is still new enough
        _boots = boots;
        Copies.OnConfirmed(); // a copy has been told so before
        foreach (PgReplica pg in Replicas.Values)
        {
            if (pg.Aside.Reason is PgAside.Restored) { _ = _unsettled.Add(pg.Id); }
        }
        SettleAgain();
    }

    private void TakeOver(PgInfo info)
    {
        if (Replicas.TryGetValue(info.Id, out PgReplica? pg))
        {
            _ = _lost.Remove(info.Id);
            bool isOld = info.Changed.Value < pg.FollowedEpoch && !Sabotage.Is(SabotageKind.StaleMapTaken);
            if (isOld || info.Incarnation < pg.Group!.Config.Incarnation) { return; }
            pg.MayGo |= HearsOfOwnBoot && info.IsReported(OwnMember);
            Copies.Aside.TakeDiscard(pg, info);
            if (info.Incarnation > pg.Group.Config.Incarnation)
            {
                if (info.State is PgState.Forking) { return; } // recovered monitors have forgotten the split
                if (IsKeptSuspended(pg, info) || KeepsOlderIncarnation(pg, info) || MayBeLastCopy(pg, info)) { return; }
                Drop(pg, "its PG was made again");
                RetrySoon(info.Id);
                return;
            }
            if (IsReplaced(pg, info))
            {
                Drop(pg, "it is backfilled from the others");
                RetrySoon(info.Id);
                return;
            }
            // The map that knows of the boot may not change this PG.
            if (pg.Aside.Reason is PgAside.Restored && !HearsOfOwnBoot) { _ = _unsettled.Add(info.Id); }
            Follow(pg, info);
            return;
        }
        if (AwaitsFork(info)) { return; }
        if (TryRevive(info)) { return; }
        if (!HearsOfOwnBoot)
        {
            Reached.Mark("osd: no replica made before the map knows of the boot");
            _ = _unsettled.Add(info.Id);
            return;
        }
        if (info.State is PgState.Creating) { Create(info); }
        else if (!info.IsReported(OwnMember)) { Join(info); }
        else if (Sabotage.Is(SabotageKind.EmptiedDeviceVotes)) { Create(info); }
        else if (_lost.Add(info.Id) && !info.IsLearner(OwnMember))
        {
            Reached.Mark("osd: emptied device stays out");
            Log.Error(
                $"pg {info.Id}: this OSD should hold a replica, but its device has none that is usable; it stays "
                    + "out of the PG until the others replace it; without them, see 'fastblock pg recover'");
        }
    }

    /// <summary>True if a replica of this shard will fork the PG. Nothing else may make it, and it is not lost.
    /// </summary>
    private bool AwaitsFork(PgInfo info)
    {
        if (info.Depth == 0 || !PgSplits.TryFindAncestor(this, info.Id, out PgReplica? ancestor)) { return false; }
        ancestor.Splits.Tend();
        _ = _unsettled.Add(info.Id);
        return !Sabotage.Is(SabotageKind.JoinUnderParent);
    }

    /// <summary>Makes the replica follow a record of the map.</summary>
    private void Follow(PgReplica pg, PgInfo info)
    {
        pg.Info = info;
        // A recovered record may name a replica that its rival group has left already: see MayHaveGoneOn.
        bool awaitsLeader = info.IsUnconfirmed && pg.FollowedEpoch < Map.RecoveredAt;
        if (info.Changed.Value > pg.FollowedEpoch && !awaitsLeader)
        {
            pg.FollowedEpoch = info.Changed.Value;
            _toNote.Add(pg);
        }
        pg.Group!.IsLetGo = false;
        pg.Group.SetPreferredLeader(new NodeId(info.PreferredLeader.Value));
        if (info.State is not PgState.Active) { return; }
        pg.Group.SetKnownMembers(new LogIndex(info.Reported?.Index ?? 0));
        pg.Group.SetTarget(MembersOf(info.Members, []));
    }

    /// <summary>Stores the epochs that replicas followed, for the next start. Records that do not fit into one batch,
    /// or for which the log has no room now, are tried again soon.</summary>
    private void NoteEpochs()
    {
        if (_toNote.Count == 0) { return; }
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        Span<byte> meta = stackalloc byte[PgMeta.SizeBytes];
        _metaBatch.Clear();
        int taken = 0;
        for (; taken < _toNote.Count; taken++)
        {
            PgReplica pg = _toNote[taken];
            PgKeys.Meta(pg.Id, key);
            new PgMeta { BlocksPerObject = (uint)pg.BlocksPerObject, FollowedEpoch = pg.FollowedEpoch }.Write(meta);
            if (!_metaBatch.TryPut(key, meta)) { break; }
        }
        if (Kv.Commit(_metaBatch, null, out _) == Errno.None) { _toNote.RemoveRange(0, taken); }
        if (_toNote.Count > 0) { RetrySoon(); }
    }

    /// <summary>Adds a replica to those that exist. It is empty, and not a member until the group's leader has added
    /// it.</summary>
    private void Join(PgInfo info)
    {
        _ = _lost.Remove(info.Id);
        if (!info.IsTarget(OwnMember) || info.IsUnconfirmed) { return; }
        if (ListedAside(info) is not null && IncarnationOfRemains(info.Id) is not null) { return; }

        // The new replica would fork a child in which its predecessor may have voted.
        if (Map.TryGetPool(info.Id.Pool, out PoolInfo? pool)
            && Map.TryGetPg(new PgId(pool.Id, pool.RangeOf(info).Child.Number), out PgInfo? child)
            && child.State is PgState.Forking)
        {
            _ = _unsettled.Add(info.Id);
            return;
        }
        PgReplica? pg = TryClear(info.Id) ? TryBegin(info) : null;
        if (pg is null)
        {
            RetrySoon(info.Id);
            return;
        }
        PgMembership reported = info.Reported!;
        Errno status = Host.CreateJoining(info.Id, info.Incarnation, new NodeId(info.PreferredLeader.Value),
            new Term(reported.Term),
            new LogIndex(reported.Index), MembersOf([.. reported.Voters, .. reported.Outgoing], reported.Learners), pg,
            new CreationWaiter(pg), out RaftGroup? group);
        if (status != Errno.None)
        {
            RetrySoon(info.Id);
            return;
        }
        Reached.Mark("osd: replica made to join its group");
        Log.Info($"pg {info.Id}: a replica is made here");
        pg.Group = group;
        Replicas.Add(info.Id, pg);
        Follow(pg, info);
    }

    /// <summary>Handles a record of the map that no longer names this device. The replica is deleted only if the
    /// reported configuration is not older than the one in its own log. A later one may have added it again.</summary>
    private void Leave(PgInfo info)
    {
        _ = _lost.Remove(info.Id);
        bool takesAll = Sabotage.Is(SabotageKind.StaleMapTaken);
        if (!Replicas.TryGetValue(info.Id, out PgReplica? pg) || (info.Changed.Value <= pg.FollowedEpoch && !takesAll))
        {
            return;
        }
        bool isOther = info.Incarnation > pg.Group!.Config.Incarnation;
        if (isOther && IsKeptSuspended(pg, info)) { return; }
        Copies.Aside.TakeDiscard(pg, info);
        if (isOther && KeepsOlderIncarnation(pg, info)) { return; }
        bool isSame = info.Incarnation == pg.Group.Config.Incarnation;
        // The monitors would give up a restored replica as soon as its PG works.
        if (isSame && pg.Aside.Reason is PgAside.Restored && MayHaveGoneOn(pg)) { Copies.Aside.SetRival(pg); }
        if ((!isOther && pg.Aside.Reason is PgAside.Diverged) || MayBeLastCopy(pg, info)) { return; }
        bool isTold = isSame && HasPassed(info, pg);
        if (IsInRivalGroup(pg, info) || (isTold && MayHaveGoneOn(pg) && !IsSecondCopy(pg)))
        {
            Copies.Aside.SetRival(pg);
            return;
        }
        if (!isOther && !isTold && !takesAll)
        {
            _ = _unsettled.Add(info.Id); // the replica's log may still learn of a newer configuration
            return;
        }
        Reached.Mark("osd: replica deleted that its group has let go");
        const string Why = "it is held by other OSDs now";
        if (isOther) { Drop(pg, Why); } else { DropOnceVouchedFor(pg, Why); }
    }
}
