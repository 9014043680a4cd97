using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Move;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Splits;

/// <summary>The range of one replica, and the moments at which it forks (docs/design/splits.md, "The path of a split"):
/// <code>
///   the replica                                     its child
///   applies the Split entry                         is whole
///   will never apply it, and goes by the map        needs a state transfer, and votes meanwhile
///   is suspended                                    is set aside, for pg recover
/// </code></summary>
internal sealed class PgSplits(PgReplica pg, PgShard shard)
{
    private ReplicaFork? _fork;

    /// <summary>The move that shortens a coming fork; null = none is running.</summary>
    private ObjectFork? _early;

    /// <summary>Depth of the newest split for which that move has ended.</summary>
    private int _prepared;

    private (int Depth, Term Term) _proposed;

    /// <summary>The deepest split that a leader has named in a state transfer.</summary>
    private ForkRecord _offered;

    /// <summary>Depth of a new PG of the pool; -1 until the map has told it.</summary>
    private int _firstDepth = -1;

    /// <summary>Depth for which the replica is known to keep nothing of images that it does not meet.</summary>
    private int _tidyDepth;

    /// <summary>The newest split, from the start of its fork on. It has no child.</summary>
    public ForkRecord Newest { get; private set; }

    /// <summary>0 = the PG has never split.</summary>
    public int Depth { get; private set; }

    /// <summary>The objects of this replica. All, if it has never split and has no map yet.</summary>
    public PgRange Range
    {
        get
        {
            if (Depth > 0) { return new PgRange(pg.Id.Number, Depth); }
            if (_firstDepth < 0 && shard.Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool))
            {
                _firstDepth = PgRange.DepthOf(pool.FirstPgCount);
            }
            return _firstDepth < 0 ? default : new PgRange(pg.Id.Number, _firstDepth);
        }
    }

    /// <summary>True while objects go to a child. The replica applies nothing meanwhile.</summary>
    public bool IsForking => _fork is not null;

    /// <summary>Highest index that the stored state may cover. A start must meet a Split entry again, unless its
    /// fork is recorded.</summary>
    public ulong Storable => _fork?.Storable ?? ulong.MaxValue;

    /// <summary>Time at which the parent's leader stopped serving this replica's objects; 0 = it is not measured.
    /// </summary>
    public long PausedNanos { get; set; }

    /// <summary>Finds the replica of the shard that has yet to fork a PG, or one of its ancestors.</summary>
    public static bool TryFindAncestor(PgShard shard, PgId id, [NotNullWhen(true)] out PgReplica? ancestor)
    {
        for (uint number = id.Number; number > 0;)
        {
            number = PgRange.ParentOf(number);
            if (shard.TryGetPg(new PgId(id.Pool, number), out ancestor)
                && (ancestor.Range.Covers(id.Number) || ancestor.Splits._fork?.Range.Covers(id.Number) is true))
            {
                return true;
            }
        }
        ancestor = null;
        return false;
    }

    /// <summary>True if a split has given the object away. The store then shows holes in its place.</summary>
    public bool HasGiven(ObjectId obj) => Depth > 0 && !Range.Covers(obj);

    /// <summary>True if a split has given the image's strand away, or the PG has never had one.</summary>
    public bool HasGiven(ImageId image) => Depth > 0 && !Range.Meets(image);

    /// <summary>Called after a state transfer. Its leader may not have split yet.</summary>
    public void OnSessionsReplaced() => _tidyDepth = 0;

    /// <summary>Takes the replica's record. An unfinished fork goes on with <see cref="Tend"/>.</summary>
    public void Load(ForkRecord record)
    {
        Narrow(record);
        if (record.Child is not null) { _fork = new ReplicaFork(pg, shard, record) { IsRecorded = true }; }
    }

    /// <summary>True if a Split entry has a depth that this PG can get.</summary>
    public bool IsSound(in PgOpHeader op) => pg.Id.Number >> (op.SplitDepth - 1) == 0;

    /// <summary>Applies a Split entry. It has no effect if the replica has that depth already.</summary>
    public void Apply(in PgOpHeader op, LogEnd at)
    {
        if (op.SplitDepth <= Depth) { return; }
        pg.Group!.TellCommit();
        ForkChild child = new(op.OwnerGeneration, op.Sequence, AsVoters(pg.Group.AppliedMembers), IsWhole: true,
            IsAside: (op.Flags & PgOpHeader.SetsAside) != 0);
        Begin(new ForkRecord(op.SplitDepth, at, child), storable: at.Index.Value - 1);
    }

    /// <summary>Takes the next step that the map asks for. Called with its changes, and with each report.</summary>
    public void Tend()
    {
        _fork?.Start();
        if (IsForking || pg.IsRemoved) { return; }
        if (HasLostDepth) { RestoreDepth(); }
        if (_tidyDepth < Depth && shard.Host.IsStarted) { DropForeign(); }
        if (!TryFindChild(out PgInfo? child)) { return; }
        bool appliesNothing = pg.Group!.IsSuspended || pg.Group.IsRecovering;
        bool isPassed = _offered.Depth > Depth && !pg.Group.IsLeader; // a leader has the entry
        if (isPassed || (appliesNothing && child.State is not PgState.Forking)) { ForkByMap(child); }
        else if (appliesNothing || !IsAskedFor(child) || _early is not null) { return; }
        else if (_prepared <= Range.Depth) { PrepareAsync(Range.Depth + 1).Start(); }
        else { Propose(child); }
    }

    public void OnLeaderReady()
    {
        if (PausedNanos != 0)
        {
            long pauseNanos = shard.Reactor.NowNanos - PausedNanos;
            shard.Counters.SplitPause.Record(pauseNanos);
            shard.Log.Info($"pg {pg.Id}: serves after a pause of {pauseNanos / Units.NanosPerMilli} ms for its split");
            shard.ReportSoon();
        }
        PausedNanos = 0;
        Tend();
    }

    /// <summary>Follower: makes up for the splits that the state of a leader has passed.</summary>
    /// <returns>False until the replica is as deep as the leader.</returns>
    public bool TryReach(ForkRecord leader)
    {
        if (leader.Depth > int.Max(Depth, _offered.Depth)) { _offered = leader; }
        Tend();
        return !IsForking && Depth >= leader.Depth;
    }

    /// <summary>Prepares the deletion of the replica. PGs in its range may still count on this OSD.</summary>
    /// <returns>False until they have their replicas.</returns>
    public bool TryLetGo()
    {
        if (!IsForking && IsCountedOn() && TryFindChild(out PgInfo? child)) { ForkByMap(child); }
        _fork?.StopWaitingForRoom();
        bool isHalfMade = TryFindAncestor(shard, pg.Id, out PgReplica? parent) && parent.Splits.IsForking;
        return !IsForking && !isHalfMade && !IsCountedOn();
    }

    public void OnRemoved() => _early?.Cancel();

    public void OnForked()
    {
        _fork = null;
        pg.Group!.ResumeApplying();
        shard.Repairs.RetryHopeless(pg.Id);
        Tend();
    }

    /// <summary>Removes objects outside the range. Only damage to the log leaves any.</summary>
    public async ReactorTask RemoveStraysAsync()
    {
        ObjectVersion[] page = new ObjectVersion[ObjectStore.DeletedAtOnce];
        for (ObjectId? after = null; Depth > 0 && !pg.IsRemoved; after = page[^1].Object)
        {
            int count = shard.Objects.List(pg.Id, after, page);
            for (int i = 0; i < count; i++)
            {
                if (HasGiven(page[i].Object)) { shard.Objects.RemoveObject(pg.Id, page[i].Object); }
            }
            if (count < page.Length) { return; }
            await shard.Reactor.Delay(1);
        }
    }

    private PgMember Self => new(shard.Identity.Id, shard.Identity.Device);

    /// <summary>True if damage has taken the record of a PG that a split has made.</summary>
    private bool HasLostDepth => !Range.Covers(pg.Id.Number);

    /// <summary>Forgets the images whose strands have left: their removal will never be logged here. That must wait for
    /// the end of the fork, which copies these records.</summary>
    private void DropForeign()
    {
        if (Sabotage.Is(SabotageKind.ForeignSessionsKept)) { return; }
        foreach (LostImage lost in shard.Objects.LostRanges.Of(pg.Id))
        {
            ImageId image = new(lost.Key.Image);
            if (HasGiven(image)) { shard.Objects.LostRanges.Remove(pg.Id, image); }
        }
        if (pg.Sessions.TryDropForeign(Range, pg.Id, shard.Kv)) { _tidyDepth = Depth; }
    }

    /// <summary>Goes back to the depth at which the PG was made. The later splits then count as missed.</summary>
    private void RestoreDepth()
    {
        if (pg.Known is not { Depth: > 0 }) { return; }
        ForkRecord record = new(BitOperations.Log2(pg.Id.Number) + 1);
        KvBatch batch = new();
        record.AddTo(batch, pg.Id);
        if (shard.Kv.Commit(batch, null, out _) is Errno.None) { Narrow(record); }
    }

    /// <summary>Finds the record of the PG that the replica's next split makes.</summary>
    private bool TryFindChild([NotNullWhen(true)] out PgInfo? child) =>
        shard.Map.TryGetPg(new PgId(pg.Id.Pool, Range.Child.Number), out child) && child.Depth > Range.Depth
        && !HasLostDepth && shard.Map.TryGetPool(pg.Id.Pool, out _) && shard.Map.TryGetOsd(shard.Identity.Id, out _);

    /// <summary>True if the split has yet to be logged. A leader meets an active child if its PG has gone on from old
    /// copies, and 'mon recover' has brought the newer map back.</summary>
    private bool IsAskedFor(PgInfo child) => child.State is PgState.Forking || pg.IsServing;

    /// <summary>True if this OSD is a member of an active PG in the replica's range.</summary>
    private bool IsCountedOn()
    {
        if (!TryFindChild(out _) || !shard.Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool)) { return false; }
        for (uint number = Range.Child.Number; number < 2 * pool.PgCount; number += 1U << Range.Depth)
        {
            if (shard.Map.TryGetPg(new PgId(pool.Id, number), out PgInfo? info) && info.State is PgState.Active
                && info.IsReported(Self))
            {
                return true;
            }
        }
        return false;
    }

    /// <summary>Does the slow part of a fork while clients are still served.</summary>
    private async ReactorTask PrepareAsync(int depth)
    {
        _early = new ObjectFork(shard.Objects, shard.Mover, pg.Id, Range.Child);
        Errno moved = await _early.MoveHomeAsync();
        _early = null;

        // A leader that cannot fork would stop its PG, and the trims that make room. The next report tries again.
        if (moved is not Errno.None) { return; }
        _prepared = depth;
        if (shard.Host.IsStarted) { Tend(); }
    }

    /// <summary>Leader: logs the split. A child that has gone on elsewhere must not get a second group, so its
    /// replicas here are set aside.</summary>
    private void Propose(PgInfo child)
    {
        RaftGroup group = pg.Group!;
        int depth = Range.Depth + 1;
        if (!pg.IsServing || _proposed == (depth, group.Term) || group.IsChanging) { return; }
        PgOpHeader header = PgOpHeader.ForSplit(depth, child.Incarnation, child.Changed);
        if (!HasVoters(child.Voters) || (child.State is not PgState.Forking && IsMadeAgain(child)))
        {
            // The group may still be on its way to the child's members.
            if (child.State is PgState.Forking || pg.Info is not { } own || !HasVoters(own.Members)) { return; }
            header = PgOpHeader.ForSplit(depth, IncarnationFor(child, isAside: true), EpochBefore(child));
            header.Flags = PgOpHeader.SetsAside;
        }
        if (group.TryPropose(header.Bytes, null, 0, default, null, out _) is Errno.None)
        {
            _proposed = (depth, group.Term);
        }
    }

    private bool HasVoters(IReadOnlyList<PgMember> voters) => PgShard.MembersOf(voters, [])
        .IsSame(pg.Group!.Pair is null ? pg.Group.Members : AsVoters(pg.Group.Members));

    /// <summary>Only a pair splits with a learner. Its child begins with both replicas as voters, as the map says, and
    /// gets a permit of its own.</summary>
    private static RaftMembers AsVoters(RaftMembers members) =>
        members is { Voters.Length: 1, Learners.Length: 1, IsJoint: false }
            ? members.With(members.All, default, default, members) : members;

    /// <summary>Returns the epoch of a child that has yet to follow its record.</summary>
    private static Epoch EpochBefore(PgInfo child) => new(ulong.Max(child.Changed.Value, 1) - 1);

    /// <summary>Forks without the Split entry, once the log has nothing more to give.</summary>
    private void ForkByMap(PgInfo info)
    {
        RaftGroup group = pg.Group!;
        if (pg.IsTakingOver || !pg.IsDurable || HasMoreToApply(group)) { return; }
        int depth = Range.Depth + 1;
        bool isWhole = group.IsSuspended && pg.IsWhole;
        _ = group.TryGetTerm(group.Applied, out Term term);
        LogEnd at = isWhole ? new LogEnd(term, group.Applied) : depth == _offered.Depth ? _offered.At : default;
        ForkChild child = new(IncarnationFor(info, group.IsSuspended), EpochBefore(info).Value,
            PgShard.MembersOf(info.Voters, []), isWhole);
        Begin(new ForkRecord(depth, at, child), storable: ulong.MaxValue);
    }

    /// <summary>Commits what may be committed. A replica that has the Split entry may be one of the two that have
    /// the last writes before it.</summary>
    private bool HasMoreToApply(RaftGroup group) => !group.IsRecovering
        && (!(group.IsSuspended ? group.TryCommitAll() : group.TryCommit(_offered.At)) || group.Applied < group.Commit);

    /// <summary>Returns the incarnation of a child. If its PG has gone on without this replica, that is an older one.
    /// The child then only passes objects on to its own children, and is deleted.</summary>
    private ulong IncarnationFor(PgInfo child, bool isAside)
    {
        if (child.Recovery is { IsPending: true, From: not null } pending) { return pending.FromIncarnation; }
        bool belongs = !IsMadeAgain(child) && (child.IsReported(Self) || isAside);
        return belongs ? child.Incarnation : ulong.Max(child.Incarnation, 1) - 1;
    }

    /// <summary>True if a child has had a recovery of its own. It may also have inherited the mark of one.</summary>
    private bool IsMadeAgain(PgInfo child) => child.State is PgState.Creating || (child.Recovery is { } mark
        && (mark.FromIncarnation > pg.Group!.Config.Incarnation
            || (mark.From is null && mark.AtMillis != pg.Info?.Recovery?.AtMillis)));

    private void Begin(ForkRecord record, ulong storable)
    {
        Narrow(record);
        if (Sabotage.Is(SabotageKind.SessionsDroppedBeforeFork)) { DropForeign(); }
        _early?.Cancel();
        _fork = new ReplicaFork(pg, shard, record) { Storable = storable };
        _fork.Start();
    }

    private void Narrow(ForkRecord record) => (Newest, Depth) = (record with { Child = null }, record.Depth);
}
