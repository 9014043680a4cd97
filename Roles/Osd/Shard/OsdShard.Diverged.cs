using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Restores;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>Replicas that cannot be reconciled with their group, because devices hold states of different times
/// (docs/design/failures.md, "Restored devices"). They are set aside.</summary>
internal sealed partial class OsdShard
{
    /// <summary>True if a replica waits for <see cref="CopyWatch.IsVouchedFor"/> before it is deleted.</summary>
    private bool _awaitsVoters;

    /// <summary>Tells whether the device is an old copy.</summary>
    public CopyWatch Copies => field ??= new CopyWatch(this, Log, OnDeviceFailed);

    public override void OnPgDiverged(PgReplica pg)
    {
        if (!Sabotage.Is(SabotageKind.DivergedReplicaKept)) { SetAsideAsync(pg).Start(); }
    }

    private async ReactorTask SetAsideAsync(PgReplica pg)
    {
        await Reactor.Delay(Units.NanosPerMilli); // the replica's group is still processing an event
        if (!IsGone(pg)) { Copies.Aside.SetDiverged(pg); }
    }

    /// <summary>Deletes a replica that the map has no place for, unless the map and the PG may come from old
    /// copies, or the PG has moved while this OSD was away and may have lost its data since.</summary>
    private void DropOnceVouchedFor(PgReplica pg, string why)
    {
        RaftGroup group = pg.Group!;
        bool takesPart = pg.Aside.Reason is PgAside.None;
        if (takesPart && IsSecondCopy(pg)) { pg.MayGo = false; }

        // A child that this replica has yet to fork may need its vote, just because another voter is down.
        if (takesPart && Copies.HasSoundVoter(group) && !pg.Splits.TryLetGo()) { RetrySoon(); }
        else if (takesPart && !Copies.IsVouchedFor(group))
        {
            Reached.Mark("osd: replica kept until its voters have heard the word");
            (_awaitsVoters, group.IsLetGo) = (true, true);
        }
        else if (takesPart && !pg.MayGo && Copies.IsInDoubt(group)) { Copies.Aside.SetStale(pg); }
        else if (takesPart && IsSecondCopy(pg)) { group.IsLetGo = true; }
        else
        {
            Drop(pg, why);
            return;
        }
        _ = _unsettled.Add(pg.Id);
    }

    /// <summary>See <see cref="PgInfo.SecondCopy"/>. One in the middle of a backfill can still supply bad blocks, and
    /// stays while a fifth of the shard is free.</summary>
    private bool IsSecondCopy(PgReplica pg) =>
        Map.TryGetPg(pg.Id, out PgInfo? info) && info.SecondCopy?.Osd == Identity.Id
        && (pg.IsWhole || (pg.Group!.IsRecovering && Space.FreeBytes > Space.SizeBytes / 5));

    /// <summary>True if the replica stays although the map may have no place for it. It is on an old copy, or the
    /// monitors have not told yet. An old copy is restored because newer data are lost.</summary>
    private bool MayBeLastCopy(PgReplica pg, PgInfo info)
    {
        bool isKept = _boots == 0 && !Copies.IsRemoved && !Sabotage.Is(SabotageKind.StaleMapTaken);
        if (pg.Aside.Reason is PgAside.Restored && info.State is not PgState.Creating)
        {
            isKept = !Copies.IsRemoved && (info.IsReported(OwnMember) || !pg.MayGo);
        }
        if (!isKept || Sabotage.Is(SabotageKind.PassedCopyDeleted)) { return false; }
        _ = _unsettled.Add(pg.Id);
        return true;
    }

    /// <summary>True if a restored replica is in the way of a new one: its group has removed it, and the map wants
    /// this OSD to join again.</summary>
    private bool IsReplaced(PgReplica pg, PgInfo info) =>
        pg.Aside.Reason is PgAside.Restored && !MayBeLastCopy(pg, info) && HearsOfOwnBoot
        && info.Reported is { } reported && !reported.Has(OwnMember) && HasPassed(info, pg);

    /// <summary>True if the record is newer than the replica's own configuration, or gives the replica up. A log that
    /// is set aside may have terms and indexes that an idle PG never reaches.</summary>
    private static bool HasPassed(PgInfo info, PgReplica pg) =>
        (!info.IsUnconfirmed && IsAhead(info, pg.Group!))
        || (pg.Aside.Reason is PgAside.Restored && info.Diverged.Any(one => one.IsDiscarded && one.Id == pg.Aside.Id));

    private static bool IsAhead(PgInfo info, RaftGroup group) =>
        group.MayBeDeleted(new Term(info.Reported?.Term ?? 0), new LogIndex(info.Reported?.Index ?? 0));

    /// <summary>True if the replica's group has gone on from copies, and cannot correct a recovered map by which the PG
    /// has left it and its leader. Either the other group has confirmed that map, or it names no member of this one.
    /// </summary>
    private bool IsInRivalGroup(PgReplica pg, PgInfo info) =>
        pg is { Aside.Reason: PgAside.None, Group: { } group } && pg.FollowedEpoch < Map.RecoveredAt
        && info.Incarnation == group.Config.Incarnation && IsAhead(info, group)
        && group.Members.IsVoter(group.LeaderHint) && !info.Has(new OsdId(group.LeaderHint.Value))
        && !(info.IsUnconfirmed && info.Voters.Any(voter => group.Members.IsMember(new NodeId(voter.Osd.Value))))
        && !Sabotage.Is(SabotageKind.RivalGroupDeleted);

    /// <summary>True for a complete replica that no confirmed record has named since 'mon recover'. Its group may
    /// have gone on from copies, under restored monitors. Nothing tells it from one that has merely missed a move. It
    /// counts also if its device has been exposed as a copy since, unless it is given up.</summary>
    private bool MayHaveGoneOn(PgReplica pg) =>
        pg is { Aside.Reason: PgAside.None } or { Aside.Reason: PgAside.Restored, MayGo: false }
        && pg.IsWhole && pg.FollowedEpoch < Map.RecoveredAt && !Sabotage.Is(SabotageKind.RivalGroupDeleted);

    /// <summary>Sets a replica aside if its PG's newer incarnation has come with a recovered map. Whoever began that
    /// incarnation knew nothing of the writes since the restore.</summary>
    /// <returns>True if the replica stays until the operator decides.</returns>
    private bool KeepsOlderIncarnation(PgReplica pg, PgInfo info)
    {
        if (info.Incarnation > Map.RecoveredIncarnation) { return false; }
        if (MayHaveGoneOn(pg)) { Copies.Aside.SetRival(pg); }
        return pg.Aside.Reason is PgAside.Diverged;
    }
}
