using System;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Osd.Pg.Clones;
using Fastblock.Roles.Osd.Pg.Idle;
using Fastblock.Roles.Osd.Pg.Scrub;
using Fastblock.Roles.Osd.Pg.Splits;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Osd.Space;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>
/// One replica of a PG: the state machine behind its Raft group. On every replica it applies committed entries to the
/// sessions (<see cref="PgSessions"/>) and to the objects (<see cref="ObjectStore"/>). Work that only a leader does has
/// its own classes: <see cref="Writes"/>, <see cref="Reads"/>, <see cref="Images"/> and <see cref="Followers"/>.
/// </summary>
internal sealed partial class PgReplica : IStateMachine
{
    private readonly PgShard _shard;
    private readonly PgSessions _sessions;

    /// <summary>The newest entry that has removed an image here.</summary>
    private LogIndex _lastPurge;

    public PgReplica(PgShard shard, PgId id, int blocksPerObject)
    {
        _shard = shard;
        Id = id;
        BlocksPerObject = blocksPerObject;
        _sessions = new PgSessions(blocksPerObject);
        Scrub = new PgScrub(shard, this);
        Room = new EntryRoom(id, shard.Objects, shard.Space, shard.Host);
        Admission = new WriteAdmission(this, shard);
        Writes = new PgWrites(this, shard);
        Reads = new PgReads(this, shard);
        Images = new PgImages(this, shard);
        Stamps = new PgStamps(this, shard);
        Clones = new PgClones(this, shard);
        Followers = new PgFollowers(this, shard);
        Splits = new PgSplits(this, shard);
    }

    public EntryRoom Room { get; }
    public WriteAdmission Admission { get; }
    public PgWrites Writes { get; }
    public PgReads Reads { get; }
    public PgAges Ages => field ??= new PgAges(this, _shard);
    public PgImages Images { get; }

    public PgStamps Stamps { get; }
    public PgClones Clones { get; }
    public PgFollowers Followers { get; }

    public PgSplits Splits { get; }

    /// <inheritdoc cref="PgSplits.Range"/>
    public PgRange Range => Splits.Range;

    public bool IsRemoved => _isRemoved;

    /// <summary>This replica's part in scrubs.</summary>
    public PgScrub Scrub { get; }

    public PgId Id { get; }

    /// <summary>Number of blocks in an object, fixed when the pool was made.</summary>
    public int BlocksPerObject { get; }

    /// <summary>Null until the group is created or opened.</summary>
    public RaftGroup? Group { get; set; }

    /// <summary>End of the log when the replica was opened. Entries up to it may have been applied before.</summary>
    public LogIndex LastIndexAtStart { get; set; }

    /// <summary>Time until which state transfers do not expect borrowed pages to come back.</summary>
    public long ExpectsNoPagesUntilNanos { get; set; }

    /// <summary>The map's record; null when the map does not (yet) name this PG. Replaced on every change.</summary>
    public PgInfo? Info { get; set; }

    /// <summary>Mark of a replica that is kept, but takes no part in its group; default = it has none.</summary>
    public AsideRecord Aside { get; set; }

    /// <summary>True if the replica may be deleted once it is a member no more: it is given up, or it has been a
    /// member since the boot, so that only a leader or the operator can have removed it.</summary>
    public bool MayGo { get; set; }

    /// <summary>True if the replica exists on this OSD's disk.</summary>
    public bool IsDurable { get; set; }

    public PgSessions Sessions => _sessions;

    /// <summary>True if this replica leads and may answer.</summary>
    public bool IsServing => Group is { IsLeader: true, IsReady: true };

    public Errno Reserve(in EntryView entry)
    {
        if (!PgOpHeader.TryRead(entry.Header, BlocksPerObject, out PgOpHeader op)
            || entry.PayloadBytes != op.PayloadBlocks * Units.BlockBytes)
        {
            return Errno.Invalid;
        }
        if (op.Kind == PgOpKind.Split && Group is not null)
        {
            return Splits.IsSound(in op) ? Errno.None : Errno.Invalid;
        }
        if (op.Kind == PgOpKind.Withdrawal && Group is not null && !_shard.Format.TryKeepWithdrawals())
        {
            return Errno.Again;
        }
        if (op.Stamp != 0 && op.Kind != PgOpKind.Write && op.HasRange && Group is not null
            && _shard.Objects.History.Keeper.AreDiscardsAhead)
        {
            _shard.Objects.OnRoomWanted?.Invoke();
            return Errno.Again;
        }
        if (!op.HasRange || op.Blocks == 0) { return Errno.None; }
        return Room.Reserve(entry.Index.Value, in op, Group is null ? EntryStanding.Logged
            : Group.IsLeader ? EntryStanding.Proposed : entry.IsSpare ? EntryStanding.Spare : EntryStanding.Needed);
    }

    /// <inheritdoc/>
    public bool TryAllocateDirect(in EntryView entry, out LogLocation at)
    {
        at = default;
        return !_shard.Space.IsHostFull
            && PgOpHeader.TryRead(entry.Header, BlocksPerObject, out PgOpHeader op) &&
            op.Kind == PgOpKind.Write && _shard.Objects.TryAllocateDirect(op.FirstBlock, op.Blocks, out at);
    }

    /// <inheritdoc/>
    public void ReturnDirect(LogLocation at, int blocks) => _shard.Objects.ReturnDirect(at, blocks);

    public void OnDropped(in EntryView entry)
    {
        if (PgOpHeader.TryRead(entry.Header, BlocksPerObject, out PgOpHeader op))
        {
            Room.OnDropped(entry.Index.Value, in op);
        }
    }

    public bool HasRemovedSince(LogIndex index) => _lastPurge > index || Images.Removed().Count > 0;

    public bool ReadsWithoutCommit => true;

    public bool WaitsForLog => _shard.Objects.Early.IsFarAheadOfLog;

    public bool IsPaused => Splits.IsForking;

    public void Apply(in AppliedEntry entry)
    {
        Room.OnApplying(entry.Index.Value);
        if (entry.Index.Value <= _sessions.Applied)
        {
            // A state transfer delivered the state, but was cut off before the log restarted: the state already covers
            // this entry.
            Replay(in entry);
            return;
        }
        // Reserve has checked the header when the entry was appended. The log's checksums have protected it since.
        bool sound = PgOpHeader.TryRead(entry.Header, BlocksPerObject, out PgOpHeader op);
        Invariant.Require(sound);
        AdvanceOverOthers(entry.Index.Value);
        if (op.Kind == PgOpKind.Split)
        {
            // The sessions count the entry later: see PgSplits.Storable.
            if (!_isSalvaged) { Splits.Apply(in op, new LogEnd(entry.Term, entry.Index)); }
            return;
        }
        if (op.Kind == PgOpKind.ScrubMark)
        {
            _sessions.Advance(entry.Index.Value);
            if (!_isSalvaged) { Scrub.OnMark(entry.Index.Value, in op); }
            return;
        }
        SessionVerdict verdict = _sessions.Apply(entry.Index.Value, in op, PgOpHeader.FellowsOf(entry.Header));
        if (Splits.HasGiven(op.ImageId)) { _sessions.Remove(op.ImageId); } // the entry may have made a session
        Stamps.OnApplied(in op);
        // The entry that opened the session is lost.
        if (_isSalvaged && verdict == SessionVerdict.UnknownSession) { verdict = SessionVerdict.Fresh; }
        if (entry.Waiter is WriteTicket { Op: { } write }) { write.Verdict = verdict; }
        if (op.Kind == PgOpKind.PurgeImage)
        {
            _lastPurge = entry.Index;
            _shard.Objects.DeleteImage(Id, op.ImageId, entry.Index.Value, op.FirstFreed);
            if (op.FirstFreed == 0) { Images.OnImagePurged(op.ImageId); }
            return;
        }
        if (op.Kind == PgOpKind.CutImage && verdict == SessionVerdict.Fresh)
        {
            Images.OnCut();
            CutObjects(in op, entry.Index.Value);
        }
        if (op.Blocks > 0)
        {
            // The session counts an entry outside the range, since a replica may get its depth early.
            if (verdict == SessionVerdict.Fresh && !Splits.HasGiven(op.ObjectId)) { ApplyToObject(in op, in entry); }
            else
            {
                Reached.Mark("osd: entry refused at apply");
                Room.ReleaseSlots(in op);
            }
        }
    }

    /// <summary>Applies only the data of an entry that the stored state already covers: its blocks may not be home
    /// yet.</summary>
    public void Replay(in AppliedEntry entry)
    {
        Reached.Mark("osd: entry laid over the objects again");
        bool sound = PgOpHeader.TryRead(entry.Header, BlocksPerObject, out PgOpHeader op);
        Invariant.Require(sound);
        if (op.Kind == PgOpKind.PurgeImage)
        {
            _lastPurge = entry.Index;
            _shard.Objects.DeleteImage(Id, op.ImageId, entry.Index.Value, op.FirstFreed);
            return;
        }
        if ((op.Blocks == 0 && op.Kind != PgOpKind.CutImage) || _sessions.Refused.Contains(entry.Index.Value))
        {
            return;
        }
        if (op.Kind == PgOpKind.CutImage) { CutObjects(in op, entry.Index.Value); }
        bool isOurs = !Splits.HasGiven(op.ObjectId) || Sabotage.Is(SabotageKind.ReplayOutsideRange);
        if (op.Blocks > 0 && isOurs) { ApplyToObject(in op, in entry); }
    }

    /// <summary>Frees the objects that lie entirely beyond the new size, up to the limit of this step. The object that
    /// contains the new end is in the entry's range, if it belongs to this PG and loses any block.</summary>
    private void CutObjects(in PgOpHeader op, ulong version)
    {
        uint first = Images.FirstBeyond(op.ImageBytes);
        _shard.Objects.LostRanges.Cut(Id, op.ImageId, first, version, op.Stamp);
        _shard.Objects.ShrinkImage(Id, op.ImageId, Math.Max(first, op.FirstFreed), version, op.Stamp);
    }

    private void ApplyToObject(in PgOpHeader op, in AppliedEntry entry)
    {
        ObjectStore objects = _shard.Objects;
        ObjectChange change = new(Id, op.ObjectId, entry.Index.Value, op.FirstBlock, op.Blocks, op.Stamp);
        Followers.NoteChange(in op, change.Version);
        switch (op.Kind)
        {
            case PgOpKind.Write when _isPayloadLost:
                Reached.Mark("osd: large write lost to another object");
                objects.ApplyLostWrite(in change);
                break;
            case PgOpKind.Write:
                objects.ApplyWrite(in change, entry.PayloadAt, entry.Crcs, entry.DurableWith);
                break;
            case PgOpKind.Discard:
                objects.ApplyDiscard(in change);
                break;
            case PgOpKind.WriteZeroes or PgOpKind.CutImage or PgOpKind.Rewrite:
                ApplyZeroes(in change, in op, in entry);
                break;
        }
    }

    private void ApplyZeroes(in ObjectChange change, in PgOpHeader op, in AppliedEntry entry)
    {
        ObjectStore objects = _shard.Objects;
        int first = change.FirstBlock, end = change.EndBlock, taken = 0;
        if ((op.Flags & PgOpHeader.FirstBlockInPayload) != 0)
        {
            objects.ApplyWrite(change with { FirstBlock = first++, Blocks = 1 }, entry.PayloadAt, entry.Crcs[..1],
                entry.DurableWith);
            taken = 1;
        }
        if ((op.Flags & PgOpHeader.LastBlockInPayload) != 0)
        {
            LogLocation last = new(entry.PayloadAt.DeviceOffset + (taken * Units.BlockBytes));
            objects.ApplyWrite(change with { FirstBlock = --end, Blocks = 1 }, last, entry.Crcs.Slice(taken, 1),
                entry.DurableWith);
        }
        if (end > first) { objects.ApplyDiscard(change with { FirstBlock = first, Blocks = end - first }); }
    }

    /// <summary>Counts entries that are not passed to Apply (no-ops, configurations).</summary>
    private void AdvanceOverOthers(ulong index)
    {
        while (_sessions.Applied + 1 < index) { _sessions.Advance(_sessions.Applied + 1); }
    }

    public void OnLeadership(bool leader, Term term)
    {
        if (!leader)
        {
            Writes.RefuseWaiting();
            Followers.ForgetChanges();
        }
    }

    public void OnLeaderReady(Term term)
    {
        Stamps.OnLeaderReady();
        Splits.OnLeaderReady();
        _shard.Gates.LookSoon();
        Images.ForgetPurged();
        Images.ProposePurges();
        Writes.PumpWaiting();
    }

    public void OnNeedsStateTransfer(NodeId peer, LogIndex peerLast) =>
        Followers.OnNeedsStateTransfer(peer, peerLast);

    public void OnIteration()
    {
        Images.OnIteration();
        Writes.PumpWaiting();
        StoreState();
        ReportMembers();
    }

    /// <summary>Called when the replica is being deleted. Refuses all waiting requests.</summary>
    public void OnRemoved()
    {
        _isRemoved = true;
        Splits.OnRemoved();
        Writes.RefuseWaiting();
    }

    public void OnCorrupted()
    {
        Reached.Mark("osd: replica with a damaged log stays out");
        _shard.Log.Error($"pg {Id}: the log lost records of it; this replica takes no part until it has a new copy");
    }

    public void OnDiverged() => _shard.OnPgDiverged(this);
}
