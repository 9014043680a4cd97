using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>The PG's part of the report to the monitors.</summary>
internal sealed partial class PgReplica
{
    private (PgRole Role, ulong Term, bool Durable, ulong Members, int Freed, ulong Config, long Used, bool Repeats,
        long Lacking, bool Stalled, bool InDoubt) _reported;

    /// <summary>End of the last scrub, objects of the present one, damaged blocks,
    /// those that cannot be repaired, and repairs.</summary>
    private (long Scrubbed, ulong Objects, ulong Damaged, ulong Unrepairable, ulong Repairs) _reportedHealth;

    /// <summary>Blocks, tables and differences that this replica has repaired since the start.</summary>
    public ulong Repairs { get; set; }

    /// <summary>Of a replica that is set aside: the reason, and the index of the map's configuration.</summary>
    private (PgAside Reason, ulong Index) _reportedAside;

    /// <summary>Epoch of the newest map record that this replica has followed. Older records have no effect on
    /// it.</summary>
    public ulong FollowedEpoch { get; set; }

    /// <summary>True if the PG is in the shard's list of PGs to pump.</summary>
    public bool IsPumpQueued { get; set; }

    /// <summary>Commit index about one report interval ago, and the time of that. Reports may follow each other
    /// closely, and a replica that lacks only the newest commits is not behind.</summary>
    private LogIndex _committedBefore;
    private long _committedBeforeAt;

    private const long MarkNanos = 300 * Units.NanosPerMilli;

    /// <summary>Time for which writes may wait without any progress before the PG counts as stalled.</summary>
    private const long StalledNanos = 5 * Units.NanosPerSecond;

    /// <summary>Last applied index, and the time since which writes have waited behind it.</summary>
    private (LogIndex Applied, long Since) _progress;

    /// <summary>Depth of the newest split whose end was reported.</summary>
    private int _reportedDepth;

    /// <summary>Index of the newest configuration that was reported urgently.</summary>
    private ulong _hastened;

    /// <summary>Reports a new configuration soon: a PG's move continues only after the monitors have heard of each
    /// step.</summary>
    private void ReportMembers()
    {
        ulong index = Group!.CommittedMembersIndex.Value;
        if (index <= _hastened || !IsServing || Info is null || index <= (Info.Reported?.Index ?? 0)) { return; }
        _hastened = index;
        Ages.FollowMembers(_shard.Census.Now);
        _shard.ReportSoon(Id);
    }

    /// <param name="always">True to report even if only indexes and space have changed since the last report.</param>
    /// <returns>Null if there is nothing to report.</returns>
    public PgStat? MakeStat(bool always)
    {
        if (Group is null) { return null; }
        Span<NodeId> seen = stackalloc NodeId[ReplicationLimits.MaxMembers];
        // A replica that came back and lacks what was committed a report ago cannot be counted on yet.
        int count = Group.CopyMembersSeen(seen, _committedBefore);
        if (_shard.Reactor.NowNanos - _committedBeforeAt >= MarkNanos)
        {
            (_committedBefore, _committedBeforeAt) = (Group.Commit, _shard.Reactor.NowNanos);
        }
        ulong members = 0;
        for (int i = 0; i < count; i++) { members = unchecked((members * 31) + seen[i].Value + 1); }
        // While members change, progress figures for people are reported, too. A quota needs them at once.
        bool hasQuota = Group.IsLeader && _shard.Map.TryGetPool(Id.Pool, out PoolInfo? pool) && pool.MaxUsedBytes > 0;
        long used = IsMoving || hasQuota ? _shard.Objects.UsedBytesOf(Id) : 0;
        bool repeats = Group.IsLeader && (Known is null || (IsFromOneReplica && (Images.IsRepeating || !IsServing)));
        bool isStalled = IsStalled();
        (PgRole, ulong, bool, ulong, int, ulong, long, bool, long, bool, bool) now =
            (Role, Group.Term.Value, IsDurable, members, Images.Freed, Group.CommittedMembersIndex.Value, used,
                repeats, Followers.TendLacking(), isStalled, Group.IsInDoubt);
        (ulong damaged, ulong hopeless) = _shard.Repairs.CountOf(Id);
        (long Scrubbed, ulong Objects, ulong Damaged, ulong Unrepairable, ulong Repairs) health = (Scrub.FinishedMillis,
            Scrub.Objects, damaged, hopeless + _shard.Scrubs.DifferentIn(Id), Repairs);
        PgInfo? record = Aside.Reason is PgAside.Restored && _shard.Map.TryGetPg(Id, out PgInfo? map) ? map : Known;
        ulong lostAt = record?.Reported?.Index ?? 0;
        // A restored replica that the map has passed waits for the monitors' word.
        PgMember self = new(_shard.Identity.Id, _shard.Identity.Device);
        always |= Aside.Reason is PgAside.Restored && record is not null
            && (record.Incarnation > Group.Config.Incarnation || !record.IsReported(self));
        ulong? rival = RivalIncarnation();
        always |= FollowsStranger || Confirms || rival is not null;
        // A split gives bytes away. With the old figure the monitors would count them twice, and see no room.
        always |= Splits.Depth != _reportedDepth;
        if (!Splits.IsForking) { _reportedDepth = Splits.Depth; }
        (PgAside, ulong) aside = Aside.Reason is PgAside.None ? default : (Aside.Reason, lostAt);
        if (!always && now == _reported && health == _reportedHealth && aside == _reportedAside) { return null; }
        _reportedAside = aside;
        _reported = now;
        _reportedHealth = health;
        PgStat stat = new()
        {
            Pg = Id.Value,
            Incarnation = Group.Config.Incarnation,
            Role = Role,
            Durable = IsDurable,
            Term = Group.Term.Value,
            Commit = Group.Commit.Value,
            Applied = Group.Applied.Value,
            UsedBytes = _shard.Objects.UsedBytesOf(Id, out long keptBytes),
            SnapshotBytes = keptBytes,
            Objects = TenantPart.OfPool(_shard.Map, Id.Pool).IsTenant ? _shard.Objects.CountObjects(Id) : 0,
            ScrubbedMs = health.Scrubbed,
            OldBlocksChecked = Scrub.HasCheckedOldBlocks,
            ScrubObjects = Group.IsLeader ? health.Objects : 0,
            DamagedBlocks = health.Damaged,
            Unrepairable = health.Unrepairable,
            Repairs = health.Repairs,
            Whole = IsWhole,
            ConfigIndex = IsServing ? Group.CommittedMembersIndex.Value : Group.MembersIndex.Value,
            SettledCommit = IsServing ? Group.Commit.Value : 0,
            Joining = !Group.Members.IsMember(_shard.Self),
            Membership = NewMembership(),
            RepeatsFreeing = repeats,
            Aside = Aside.Reason,
            AsideId = Aside.Id,
            Stalled = isStalled,
            InDoubt = Group.IsInDoubt,
        };
        if (Aside.Reason is PgAside.Restored) { DescribeAsLost(stat, record); }
        if (rival is not null)
        {
            stat.Incarnation = rival.Value; // the monitors ignore any other
            stat.ConfigIndex = 0;
        }
        for (int i = 0; i < count; i++) { stat.MembersSeen.Add(seen[i].Value); }
        if (Group.IsLeader) { Followers.AddPutOff(stat); }
        Followers.AddLacking(stat);
        Ages.AddTo(stat);
        if (IsServing) { Images.AddFreed(stat); }
        return stat;
    }

    /// <summary>Makes a restored replica look like that of an emptied device, so that the PG replaces it. The copy may
    /// be older than the PG's incarnation, and still be all that is left.</summary>
    private static void DescribeAsLost(PgStat stat, PgInfo? record)
    {
        (stat.Durable, stat.Remains, stat.Commit) = (false, true, record?.Reported?.Index ?? 0);
        ulong present = record?.Recovery is { IsPending: true } pending ? pending.FromIncarnation
            : record?.Incarnation ?? 0;
        if (present > stat.Incarnation) { (stat.Incarnation, stat.ConfigIndex) = (present, 0); }
    }

    /// <summary>Returns the newer incarnation of a recovered map from which this replica has diverged, if there is one.
    /// </summary>
    private ulong? RivalIncarnation()
    {
        if (Aside.Reason is not PgAside.Diverged || !_shard.Map.TryGetPg(Id, out PgInfo? info)) { return null; }
        ulong present = info.Recovery is { IsPending: true } pending ? pending.FromIncarnation : info.Incarnation;
        return present > Group!.Config.Incarnation && present <= _shard.Map.RecoveredIncarnation ? present : null;
    }

    /// <summary>Notes the progress since the last report.</summary>
    /// <returns>True if this replica leads, and has long applied nothing although writes wait.</returns>
    private bool IsStalled()
    {
        long now = _shard.Reactor.NowNanos;
        bool waits = Group!.IsLeader && (Writes.HasPending || !Group.IsReady);
        if (!waits || Group.Applied != _progress.Applied || _progress.Since == 0) { _progress = (Group.Applied, now); }
        return now - _progress.Since >= StalledNanos;
    }

    private bool IsMoving => Group!.IsRecovering || Info is { IsSettled: false };

    /// <summary>True if this replica follows an OSD that the map does not name for the PG. The monitors take no report
    /// from that leader. This happens when 'mon recover' has gone back to a map from before a move.</summary>
    private bool FollowsStranger =>
        Role is PgRole.Follower && Info is { } info && !info.Has(new OsdId(Group!.LeaderHint.Value));

    /// <summary>True if the map waits for this replica to tell its configuration, however old that is. A follower
    /// must have committed an entry of its leader, or it might tell one that the group has left.</summary>
    private bool Confirms => Info is { IsUnconfirmed: true } && (IsServing || (FollowsStranger
        && _shard.SharedLog.TryGetTerm(Id, Group!.Commit.Value, out ulong term) && term == Group.Term.Value));

    /// <summary>Returns the PG's record if that does not name this replica, which still takes part.</summary>
    private PgInfo? RecordWithoutThis => Aside.Reason is PgAside.None && _shard.Map.TryGetPg(Id, out PgInfo? info)
        && info.Incarnation == Group!.Config.Incarnation && !info.Has(_shard.Identity.Id) ? info : null;

    /// <summary>Returns the newest committed configuration if the map does not have it yet, and this replica is the
    /// one to report it.</summary>
    private PgMembershipRecord? NewMembership()
    {
        (ulong index, ulong term) = (Group!.CommittedMembersIndex.Value, Group.Term.Value);
        PgInfo? known = RecordWithoutThis ?? (IsServing || FollowsStranger ? Info : null);
        if (known is null || (index <= (known.Reported?.Index ?? 0) && !Confirms)) { return null; }
        // The reported term voids later configurations of lower terms. Only a leader can say that of its own term.
        if (!IsServing && !_shard.SharedLog.TryGetTerm(Id, Group.Commit.Value, out term)) { return null; }
        RaftMembers members = Group.CommittedMembers;
        PgMembership membership = new(term, index)
        {
            Voters = MembersOf(members, members.Voters),
            Outgoing = MembersOf(members, members.Outgoing),
            Learners = MembersOf(members, members.Learners),
        };
        return membership.ToRecord();
    }

    private static PgMember[] MembersOf(RaftMembers members, NodeId[] ids) =>
        Array.ConvertAll(ids, id => new PgMember(new OsdId(id.Value), members.InstanceOf(id)));

    private PgRole Role
    {
        get
        {
            if (Group!.IsCorrupted || Aside.Reason is not PgAside.None) { return PgRole.Lost; }
            if (Group.IsRecovering) { return PgRole.CatchingUp; }
            if (Group.IsLeader) { return PgRole.Leader; }
            return Group.LeaderHint.IsNone ? PgRole.Candidate : PgRole.Follower;
        }
    }
}
