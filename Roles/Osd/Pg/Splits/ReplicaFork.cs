using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Objects.Move;

namespace Fastblock.Roles.Osd.Pg.Splits;

// The steps of a fork. They share one log, so they become durable in this order:
//
//   1. the child's blocks move home                        a crash up to here: the fork begins again
//   2. the child's sessions are stored
//   3. the parent's record gets the depth and the child    from here on: the start goes on with step 4
//   4. the child's objects are renamed
//   5. the child gets its other records, and its log
//   6. the parent's record loses the child

/// <summary>Makes the replica of a child out of half of its parent's. Neither is deleted meanwhile.</summary>
internal sealed class ReplicaFork(PgReplica parent, PgShard shard, ForkRecord record)
{
    /// <summary>Pause before a step is repeated that found the log full.</summary>
    private const long RetryNanos = 2 * Units.NanosPerMilli;

    /// <summary>Pause before blocks move again that found no room, or could not be read.</summary>
    private const long MoveRetryNanos = 100 * Units.NanosPerMilli;

    private readonly KvBatch _batch = new();
    private readonly long _beganNanos = shard.Reactor.NowNanos;
    private ForkChild _child = record.Child!;
    private bool _isStarted;
    private bool _waitsForRoom = true;

    /// <summary>The objects of the child.</summary>
    public PgRange Range => new PgRange(parent.Id.Number, record.Depth - 1).Child;

    /// <summary>True after step 3.</summary>
    public bool IsRecorded { get; set; }

    /// <inheritdoc cref="PgSplits.Storable"/>
    public ulong Storable { get => IsRecorded ? ulong.MaxValue : field; init; }

    private PgId Id => new(parent.Id.Pool, Range.Number);

    private RaftGroup Group => parent.Group!;

    /// <summary>True if a damaged parent repeats a split from before its OSD had any replica.</summary>
    private bool IsOfAnotherShard => Group.IsCorrupted && !IsRecorded && shard.Map.TryGetOsd(shard.Identity.Id, out _)
        && shard.Map.TryGetPg(Id, out PgInfo? info) && shard.Map.ShardOf(info, shard.Identity.Id) != shard.Layout.Shard;

    /// <summary>Returns the child of a PG's stored fork; null = none is unfinished.</summary>
    public static PgId? UnfinishedOf(KvStore kv, PgId pg) =>
        ForkRecord.TryLoad(kv, pg, out ForkRecord stored) && stored.Child is not null
            ? new PgId(pg.Pool, new PgRange(pg.Number, stored.Depth - 1).Child.Number) : null;

    /// <summary>Begins the steps, once the shard serves: they need the log's cleaner.</summary>
    public void Start()
    {
        if (_isStarted || !shard.Host.IsStarted) { return; }
        _isStarted = true;
        RunAsync().Start();
    }

    /// <summary>Lets the child become incomplete if its blocks cannot move home.</summary>
    public void StopWaitingForRoom() => _waitsForRoom = false;

    private async ReactorTask RunAsync()
    {
        await shard.Reactor.Delay(1); // the group is in the middle of its turn
        Errno place = shard.SharedLog.TryGetGroup(Id, out _) ? Errno.Exists : Errno.None;
        if (!IsRecorded && !await UntilAsync(() => (place = shard.ClearForFork(Id)) is not Errno.Again))
        {
            return;
        }
        bool makesChild = place is Errno.None && !IsOfAnotherShard
            && (_child.IsWhole || !Sabotage.Is(SabotageKind.TransferDropsChild));
        PgReplica? child = makesChild ? await MakeChildAsync() : null;
        if ((makesChild && child is null) || !await UntilAsync(() => TryRecord(null))) { return; }
        if (child is null) { await parent.Splits.RemoveStraysAsync(); }
        else if (!await TryLetInAsync(child)) { return; }
        TellFollowers();
        parent.Splits.OnForked();
        shard.OnForked(parent, Id, shard.Reactor.NowNanos - _beganNanos);
    }

    /// <returns>Null if the shard has stopped.</returns>
    private async ReactorTask<PgReplica?> MakeChildAsync()
    {
        ObjectFork objects = new(shard.Objects, shard.Mover, parent.Id, Range);
        if (!IsRecorded)
        {
            await MoveHomeAsync(objects);
            PgSessions sessions = Sabotage.Is(SabotageKind.ForkWithoutSessions) ? new PgSessions()
                : parent.Sessions.Copy(Group.Applied.Value, Range);
            if (!await UntilAsync(() => TryStore(sessions) && TryRecord(_child))) { return null; }
        }
        if (await objects.RenameAsync(dropsUnhomed: !_child.IsWhole) is not Errno.None) { return null; }
        PgReplica? child = null;
        _ = await UntilAsync(() => (child = TryOpen()) is not null);
        return child;
    }

    /// <summary>Moves the child's blocks home. If that fails, another replica has to supply them: the trim that makes
    /// room may lie behind the split.</summary>
    private async ReactorTask MoveHomeAsync(ObjectFork objects)
    {
        for (bool isFirst = true; shard.Host.IsStarted; isFirst = false)
        {
            Errno status = await objects.MoveHomeAsync();
            if (status is Errno.None) { return; }
            if (!_child.IsWhole || !_waitsForRoom || (!isFirst && IsWholeElsewhere())) { break; }
            if (isFirst && shard.Host.IsStarted)
            {
                shard.Log.Warn(
                    $"pg {parent.Id}: its split waits for blocks that cannot leave the log ({ErrnoText.Of(status)})");
            }
            await shard.Reactor.Delay(MoveRetryNanos);
        }
        _child = _child with { IsWhole = false };
    }

    /// <summary>True if another replica has forked. A leader announces only commits that it has applied.</summary>
    private bool IsWholeElsewhere() => !Group.IsSuspended && (Group.LeaderCommit > record.At.Index
        || (shard.Map.TryGetPg(Id, out PgInfo? info) && info.State is PgState.Active));

    /// <summary>Leader of an idle PG: logs the split once more, for <see cref="IsWholeElsewhere"/>. The entry has no
    /// effect.</summary>
    private void TellFollowers()
    {
        if (!parent.IsServing || Group.LastIndex != record.At.Index || Group.Members.Voters.Length == 1) { return; }
        PgOpHeader header = PgOpHeader.ForSplit(record.Depth, _child.Incarnation, new Epoch(_child.Epoch));
        _ = Group.TryPropose(header.Bytes, null, 0, default, null, out _);
    }

    private bool TryStore(PgSessions sessions)
    {
        for (bool isLast = false; !isLast; sessions.OnStored())
        {
            _batch.Clear();
            isLast = sessions.AddTo(_batch, Id);
            if (shard.Kv.CommitInParts(_batch, null, out _) is not Errno.None) { return false; }
        }
        return true;
    }

    private bool TryRecord(ForkChild? child)
    {
        _batch.Clear();
        (record with { Child = child }).AddTo(_batch, parent.Id);
        if (shard.Kv.Commit(_batch, null, out _) is not Errno.None) { return false; }
        IsRecorded = true;
        return true;
    }

    /// <summary>Stores and opens the child in one go, so that it has every mark of its parent.</summary>
    /// <returns>Null if the log has no room now.</returns>
    private PgReplica? TryOpen()
    {
        _batch.Clear();
        new ForkRecord(record.Depth).AddTo(_batch, Id);
        parent.Scrub.AddTo(_batch, Id);
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        Span<byte> value = stackalloc byte[AsideRecord.SizeBytes];
        PgKeys.Meta(Id, key);
        new PgMeta { BlocksPerObject = (uint)parent.BlocksPerObject, FollowedEpoch = _child.Epoch }.Write(value);
        _ = _batch.TryPut(key, value[..PgMeta.SizeBytes]);

        // A suspended parent may have applied entries that were never committed.
        AsideRecord aside = default;
        bool isAside = Group.IsSuspended || _child.IsAside;
        if (isAside)
        {
            PgAside reason = parent.Aside.Reason is PgAside.Diverged ? PgAside.Diverged : PgAside.Restored;
            aside = new AsideRecord(reason, _child.Incarnation, shard.Reactor.Prng.Next());
            PgKeys.Aside(Id, key);
            aside.Write(value);
            _ = _batch.TryPut(key, value);
        }
        bool isLost = Group.IsCorrupted || ForgottenForks.MayInclude(shard.Kv, parent.Id, record.Depth);
        StoredGroup stored = new(Id, new GroupConfig { Incarnation = _child.Incarnation }, _child.Members, default,
            Recovering: !_child.IsWhole || Group.IsRecovering || isLost, isLost, default)
        {
            IsSuspended = isAside,
        };
        if (!ForkedGroup.TryStore(shard.Host, stored, record.At, _batch)) { return null; }
        PgReplica child = shard.OpenFork(stored);
        shard.Census.OnForked(parent, Id);
        (child.Aside, child.IsDurable) = (aside, false);
        return child;
    }

    /// <summary>Lets the child take part when it is durable, and the device is known to be no old copy.</summary>
    /// <returns>False if the shard has stopped.</returns>
    private async ReactorTask<bool> TryLetInAsync(PgReplica child)
    {
        if (await shard.SharedLog.WaitDurableAsync(shard.SharedLog.LastSequence) is not Errno.None
            || !await UntilAsync(() => Group.TakesPart || Group.IsSuspended))
        {
            return false;
        }
        child.IsDurable = true;
        if (child.Group!.IsSuspended) { return true; }
        child.Group.BeginForked(campaigns: Group.IsLeader);
        if (Group.IsLeader) { child.Splits.PausedNanos = _beganNanos; }
        return true;
    }

    /// <summary>Repeats a step until it succeeds.</summary>
    /// <returns>False if the shard has stopped.</returns>
    private async ReactorTask<bool> UntilAsync(Func<bool> step)
    {
        while (shard.Host.IsStarted)
        {
            if (step()) { return true; }
            await shard.Reactor.Delay(RetryNanos);
        }
        return false;
    }
}
