using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Raft;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>
/// PGs whose majority was given up (docs/design/failures.md, "A lost majority"). The map names a newer incarnation, the
/// replica that it continues from, and whether that has happened:
/// <code>
///   replica of the old incarnation     pending                                  done
///   the one that counts                suspended; becomes the new incarnation   (is the new incarnation)
///   any other                          suspended, and kept                      deleted
/// </code>
/// </summary>
internal sealed partial class OsdShard
{
    /// <summary>Delay before a retry after a temporary failure: the device or the log has no room.</summary>
    private const long RefoundRetryNanos = 100 * Units.NanosPerMilli;

    /// <summary>The same for a damaged replica, whose data are all read again.</summary>
    private const long SalvageRetryNanos = 5 * Units.NanosPerSecond;

    /// <summary>Suspends all replicas if this OSD was permanently removed from the cluster. Their PGs may have been
    /// told to continue without it. Only a map newer than the records that a replica followed proves the removal: each
    /// of those records named this OSD.</summary>
    private void SuspendWhenRemoved()
    {
        if (Map.Cluster is null || Map.TryGetOsd(Identity.Id, out _) || Sabotage.Is(SabotageKind.RemovedTakesPart))
        {
            return;
        }
        foreach (PgReplica pg in Replicas.Values)
        {
            if (Map.Epoch.Value <= pg.FollowedEpoch || pg.Group!.IsSuspended) { continue; }
            Reached.Mark("osd: replica of an OSD that was removed");
            Log.Error(
                $"pg {pg.Id}: osd.{Identity.Id.Value} was removed from the cluster; its replica takes no part any "
                    + $"more");
            pg.Group.Suspend();
        }
    }

    /// <summary>True if a member's OSD was removed, or has another device. The PG's record must name the member: a map
    /// may also be too old to know it.</summary>
    private bool IsGivenUp(PgId pg, GroupMember member)
    {
        OsdId id = new(member.Id.Value);
        bool isNamed = Map.TryGetPg(pg, out PgInfo? info) && info.Has(id, member.Instance);
        return isNamed && !(Map.TryGetOsd(id, out OsdInfo? osd) && osd.Device == member.Instance);
    }

    /// <summary>Handles a newer incarnation that was decided on. Until it exists, a replica of the old
    /// one only stops taking part.</summary>
    /// <returns>True if the replica stays for now.</returns>
    private bool IsKeptSuspended(PgReplica pg, PgInfo info)
    {
        if (info.Recovery is not { IsPending: true } recovery) { return false; }
        if (pg.Refounds is not null && pg.Refounds.Incarnation >= info.Incarnation) { return true; }
        if (!pg.Group!.IsSuspended)
        {
            Reached.Mark("osd: replica of an incarnation that was given up");
            Log.Warn($"pg {pg.Id}: its majority was given up; this replica takes no part in the old group any more");
            pg.Group.Suspend();
        }
        bool isMeant = recovery.FromIncarnation == pg.Group.Config.Incarnation || pg.Aside.Reason is not PgAside.None;
        if (recovery.From != OwnMember || !isMeant)
        {
            pg.Refounds = null; // a later decision chose another replica
            return true;
        }
        pg.Refounds = info;
        if (!pg.IsRefounding) { RefoundAsync(pg).Start(); }
        return true;
    }

    /// <summary>Makes this replica the one that the PG continues from. Every step may
    /// be repeated after a crash.</summary>
    private async ReactorTask RefoundAsync(PgReplica pg)
    {
        pg.IsRefounding = true;
        Log.Warn(
            $"pg {pg.Id}: continues from this replica, which ends at index {pg.Group!.LastIndex} of term "
                + $"{pg.Group.LastTerm}");
        while (!IsGone(pg) && pg.Refounds is not null)
        {
            if (!pg.Splits.TryReach(new ForkRecord(pg.Refounds.Depth)))
            {
                await Reactor.Delay(Units.NanosPerMilli);
                continue;
            }
            bool isDamaged = pg.Group!.IsRecovering || pg.Group.IsCorrupted;
            if (isDamaged && pg.Refounds.Recovery is not { IsDamaged: true })
            {
                Log.Error($"pg {pg.Id}: this replica's state is not complete, the PG cannot continue from it");
                break;
            }
            bool isApplied = isDamaged || (pg.Group.TryCommitAll() && pg.Group.Applied == pg.Group.LastIndex);
            // Blocks that are only in the log would be lost when the log restarts.
            Errno status = !isApplied ? Errno.Again : isDamaged ? await pg.SalvageAsync()
                : Sabotage.Is(SabotageKind.RefoundedWithoutLog) ? Errno.None : await Mover.MoveHomeInTurnAsync(pg.Id);
            if (IsGone(pg) || pg.Refounds is null) { break; }
            if (status == Errno.None) { status = pg.Refound(); }
            if (status == Errno.None)
            {
                (pg.Refounds, pg.IsRefounding) = (null, false);
                _ = _toSettle.Add(pg.Id);
                SettlePgs();
                return;
            }
            if (isApplied) { Log.Warn($"pg {pg.Id}: cannot continue from this replica yet ({status})"); }
            await Reactor.Delay(isDamaged ? SalvageRetryNanos : isApplied ? RefoundRetryNanos : Units.NanosPerMilli);
        }
        pg.IsRefounding = false;
    }

    private bool IsGone(PgReplica pg) =>
        !Replicas.TryGetValue(pg.Id, out PgReplica? other) || other != pg || Host.Failure != Errno.None;

    private ControlReply DescribeRemains(PgId id, ulong incarnation)
    {
        bool hasLog = SharedLog.TryGetGroup(id, out Storage.Log.LogGroupInfo left);
        return new ControlReply
        {
            PgReplicaResult = new PgReplicaResult
            {
                Incarnation = incarnation,
                LastIndex = hasLog ? left.LastIndex : Objects.LastVersionOf(id),
                Objects = (ulong)Objects.CountObjects(id),
                UsedBytes = Objects.UsedBytesOf(id),
                Damaged = true,
                LostEntries = SharedLog.CountLost(id),
            },
        };
    }

    /// <summary>Describes a PG's replica on this shard, for people.</summary>
    private ControlReply DescribeReplica(PgId id)
    {
        if (!Replicas.TryGetValue(id, out PgReplica? pg) || pg.Group is not { } group)
        {
            if (IncarnationOfRemains(id) is { } incarnation) { return DescribeRemains(id, incarnation); }
            return ControlCodec.Reply(ControlStatus.StatusNotFound,
                $"osd.{Identity.Id.Value} holds no replica of pg {id}");
        }
        LogEnd floor = group.VotesAs;
        bool hasFloor = floor > new LogEnd(group.LastTerm, group.LastIndex);
        bool hasLeader = group.IsLeader || !group.LeaderHint.IsNone;
        return new ControlReply
        {
            PgReplicaResult = new PgReplicaResult
            {
                Incarnation = group.Config.Incarnation,
                LastIndex = group.LastIndex.Value,
                LastTerm = group.LastTerm.Value,
                Commit = group.Commit.Value,
                Applied = group.Applied.Value,
                FloorIndex = hasFloor ? floor.Index.Value : 0,
                FloorTerm = hasFloor ? floor.Term.Value : 0,
                Objects = (ulong)Objects.CountObjects(id),
                UsedBytes = Objects.UsedBytesOf(id),
                Whole = pg.IsWhole,
                Damaged = pg.IsSalvageable,
                LostEntries = SharedLog.CountLost(id),
                HasLeader = hasLeader,
                LeaderlessMs = hasLeader || group.LeaderlessSince > Reactor.NowNanos ? 0
                    : (Reactor.NowNanos - group.LeaderlessSince) / Units.NanosPerMilli,
            },
        };
    }
}
