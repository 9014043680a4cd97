using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Leader: logged operations, from the request to the answer.
/// <see cref="WriteOp"/> shows the stages.</summary>
internal sealed partial class PgWrites(PgReplica replica, PgShard shard)
{
    private readonly PgReplica _pg = replica;
    private readonly PgShard _shard = shard;

    private WriteOp? _first;
    private WriteOp? _last;

    /// <summary>Number of pending operations that have not been proposed yet. While it is 0, a
    /// whole-block write goes straight on.</summary>
    private int _unproposed;

    /// <summary>Number of entries whose operations were given up in a stall, and whose fate is open.</summary>
    private int _givenUp;

    /// <summary>True if this leader has given up writes, and no entry has been decided since.</summary>
    private bool _hasStalled;

    /// <summary>True if any operation, or its entry, has not ended.</summary>
    public bool HasPending => _first is not null || _givenUp > 0;

    /// <summary>True while no write may be taken or merged. The list lacks the entries that were given up, so neither
    /// a repetition nor an overlap would be seen.</summary>
    private bool IsStalled => _givenUp > 0 && !Sabotage.Is(SabotageKind.GivenUpWritesOvertaken);

    /// <summary>True while the first entry after a stall shows whether the PG commits again. Writes behind it could use
    /// up the shard's buffers once more.</summary>
    private bool IsOnTrial => _hasStalled && Awaited is { Stage: WriteOp.OpStage.Proposed }
        && !Sabotage.Is(SabotageKind.StalledPgTrustedAgain);

    /// <summary>Takes a session, write, discard or write-zeroes request. Retains the
    /// payload if it is needed later.</summary>
    public void OnWriteRequest(ClientLink link, in DataRequest request, PooledBuffer? payload)
    {
        if (!_pg.IsServing)
        {
            _pg.RefuseNotServing(link, request.Tag);
            return;
        }
        PgOpHeader header = HeaderOf(in request);
        // The size goes into the log.
        DataStatus refusal =
            _pg.Images.FindImage(header.ImageId, request.Epoch, out header.ImageBytes, out header.SizeGeneration);
        // A first session takes the size and the number of cuts from the map, which must be at least as new as the
        // client's.
        if (request.Op is DataOp.OpenSession or DataOp.Fill or DataOp.Withdraw && request.Epoch > _shard.Map.Epoch
            && _pg.Sessions.Find(header.ImageId) is null)
        {
            refusal = DataStatus.Again;
        }
        if (request.FirstBlock + request.Blocks > _pg.BlocksPerObject)
        {
            refusal = DataStatus.OutOfRange;
        }
        if (request.Op == DataOp.Withdraw && refusal == DataStatus.Ok)
        {
            refusal = OutdatedReaders.JudgeWithdrawal(_shard, in request);
        }
        if (refusal != DataStatus.Ok)
        {
            _pg.Answer(link, request.Tag, refusal, header.ImageId);
            return;
        }
        if (!header.IsFill && JoinSameRequest(in header, link, request.Tag)) { return; }
        SessionVerdict verdict = _pg.Sessions.Judge(in header);
        if (verdict != SessionVerdict.Fresh)
        {
            AnswerBySession(link, in request, verdict);
            return;
        }
        // No refusal may be final now: this may be the repetition of an entry that will still commit.
        if (IsStalled || IsOnTrial)
        {
            _pg.RefuseStalled(link, request.Tag);
            return;
        }
        if (request.Op == DataOp.CompareAndWrite && RefusalOfComparison(in header) is { } refused)
        {
            _pg.Answer(link, request.Tag, refused, header.ImageId);
            return;
        }
        // Checked only now: a repeated write that was done while the image was larger is answered as done.
        DataStatus outside = request.LengthBytes > 0 ? CheckEnd(in request, in header) : DataStatus.Ok;
        if (outside != DataStatus.Ok)
        {
            _pg.Answer(link, request.Tag, outside, header.ImageId);
            return;
        }
        if (request.PayloadBlocks > 0 && !ChecksumsMatch(in request, payload!))
        {
            _shard.Counters.ChecksumMismatches++;
            _pg.Answer(link, request.Tag, DataStatus.BadChecksum, header.ImageId);
            return;
        }
        if (_pg.Admission.JudgeSession(request.Op, header.ImageId) is var session and not DataStatus.Ok)
        {
            _pg.Answer(link, request.Tag, session, header.ImageId);
            return;
        }
        if (!_pg.Stamps.TryAccept(in request, ref header))
        {
            _pg.Answer(link, request.Tag, DataStatus.Again, header.ImageId);
            return;
        }
        if (_pg.Admission.Judge(in header) is var room and not DataStatus.Ok)
        {
            _pg.Answer(link, request.Tag, room, header.ImageId);
            return;
        }
        WriteOp? op = _shard.WriteOps.TryRent();
        if (op is null)
        {
            _shard.Stalls.OnShortage();
            _pg.Answer(link, request.Tag, DataStatus.Again, header.ImageId);
            return;
        }
        op.Begin(this, in header, link, request.Tag, (int)request.OffsetBytes,
            (int)(request.OffsetBytes + request.LengthBytes));
        op.Term = _pg.Group!.Term;
        if (request.PayloadBlocks > 0)
        {
            payload!.Retain();
            op.Payload = payload;
            request.BlockCrcs.CopyTo(op.CrcSlots);
        }
        op.IsComparison = request.Op == DataOp.CompareAndWrite;
        op.Inherits = (request.Flags & DataFlags.Inherits) != 0;
        if (!request.Fellows.IsEmpty) { op.Fellows = request.Fellows.ToArray(); }
        Append(op);
        TryStart(op);
    }

    /// <summary>Answers a request that is not new, or has no session. A deposed leader may have missed the opening, and
    /// must not end that writer: it first has its leadership confirmed, as for a read.</summary>
    private void AnswerBySession(ClientLink link, in DataRequest request, SessionVerdict verdict)
    {
        if (request.IsMutation && request.OwnerGeneration > (_pg.Sessions.Find(request.Image)?.OwnerGeneration ?? 0))
        {
            _pg.Reads.OnReadRequest(link, request with { LengthBytes = 0 });
            return;
        }
        Reached.Mark(verdict == SessionVerdict.StaleOwner ? "osd: stale owner refused"
            : "osd: repeated request recognised");
        _pg.Answer(link, request.Tag, PgReplica.StatusOf(verdict), request.Image);
    }

    private DataStatus CheckEnd(in DataRequest request, in PgOpHeader header)
    {
        ulong end = (ulong)request.OffsetBytes + request.LengthBytes;
        if (header.IsFill) { end -= Units.BlockBytes - Units.SectorBytes; } // an image may end inside a block
        return _pg.Images.CheckEnd(header.ImageId, _pg.Images.EndOf(request.ObjectIndex, end), header.ImageBytes,
            header.SizeGeneration, request.Epoch);
    }

    /// <summary>Begins an operation that no client has asked for.</summary>
    /// <returns>False if no operation is free.</returns>
    public bool TryBegin(in PgOpHeader header, int startBytes, int endBytes, BlockRewrite? rewrite = null)
    {
        WriteOp? op = _shard.WriteOps.TryRent();
        if (op is null) { return false; }
        op.Begin(this, in header, link: null, tag: 0, startBytes, endBytes);
        op.Term = _pg.Group!.Term;
        op.Rewrite = rewrite;
        Append(op);
        TryStart(op);
        return true;
    }

    private static PgOpHeader HeaderOf(in DataRequest request) => new()
    {
        Kind = request.Op switch
        {
            DataOp.OpenSession => PgOpKind.OpenSession,
            DataOp.CloseSession => PgOpKind.CloseSession,
            DataOp.Cancel => PgOpKind.Cancel,
            DataOp.Withdraw => PgOpKind.Withdrawal,
            DataOp.Write or DataOp.CompareAndWrite or DataOp.Fill or DataOp.Mask => PgOpKind.Write,
            _ => (request.OffsetBytes | request.LengthBytes) % Units.BlockBytes == 0 ? PgOpKind.Discard
                : PgOpKind.WriteZeroes,
        },
        Flags = request.Op switch
        {
            DataOp.Fill when (request.Flags & DataFlags.ForTrim) != 0 && request.Blocks == 1 =>
                PgOpHeader.Fills | PgOpHeader.ForTrim,
            DataOp.Fill => PgOpHeader.Fills,
            _ => (request.Flags & DataFlags.Flat) != 0 ? PgOpHeader.Flat : (byte)0,
        },
        ObjectIndex = request.Op == DataOp.Mask ? request.Object.ToMask().Index : request.ObjectIndex,
        Image = request.Image.Value,
        OwnerGeneration = request.OwnerGeneration,
        Sequence = request.Op == DataOp.Withdraw ? request.Since : request.Sequence,
        LowestUnfinished = request.LowestUnfinished,
        FirstBlock = request.Op == DataOp.Mask ? 0 : request.FirstBlock,
        Blocks = request.Op == DataOp.Mask ? 1 : request.Blocks,
    };

    /// <summary>Lets a repeated request wait for the outcome of the first attempt, if that is still pending.
    /// The copy that waited so far is refused for now. Copies overtake each other, so it may be the client's newest,
    /// and the other one may have come over a dead link.</summary>
    private bool JoinSameRequest(in PgOpHeader header, ClientLink link, ulong tag)
    {
        for (WriteOp? op = _first; op is not null; op = op.Next)
        {
            if (op.Header.Image == header.Image && op.Sequence == header.Sequence
                && op.Header.OwnerGeneration == header.OwnerGeneration
                && (header.Sequence != 0 || op.Header.Kind == header.Kind) && op.Link is not null)
            {
                if (op.Link != link || op.Tag != tag) { _pg.Answer(op.Link, op.Tag, DataStatus.Again, header.ImageId); }
                (op.Link, op.Tag) = (link, tag);
                return true;
            }
        }
        return false;
    }

    /// <summary>Checks the payload. The CRCs of the first and last block cover only the
    /// fragment that is written.</summary>
    private static bool ChecksumsMatch(in DataRequest request, PooledBuffer payload)
    {
        int at = (int)(request.OffsetBytes % Units.BlockBytes);
        int end = at + (int)request.LengthBytes;
        if (request.Op == DataOp.CompareAndWrite)
        {
            return Crc32C.Compute(payload.Span(at, end - at)) == request.BlockCrcs[0]
                && Crc32C.Compute(payload.Span(Units.BlockBytes + at, end - at)) == request.BlockCrcs[1];
        }
        for (int block = 0; block < request.BlockCrcs.Length; block++)
        {
            int to = Math.Min(end, (block + 1) * Units.BlockBytes);
            if (Crc32C.Compute(payload.Span(at, to - at)) != request.BlockCrcs[block]) { return false; }
            at = to;
        }
        return true;
    }

    private void Append(WriteOp op)
    {
        op.Previous = _last;
        op.Next = null;
        if (_last is null) { _first = op; } else { _last.Next = op; }
        _last = op;
        _unproposed++;
    }

    /// <summary>Takes an operation out of the list and returns it to the pool.</summary>
    private void Remove(WriteOp op)
    {
        if (op.Stage != WriteOp.OpStage.Proposed) { _unproposed--; }
        if (op.Previous is null) { _first = op.Next; } else { op.Previous.Next = op.Next; }
        if (op.Next is null) { _last = op.Previous; } else { op.Next.Previous = op.Previous; }
        (op.Next, op.Previous) = (null, null);
        if (op.Header.Kind is PgOpKind.PurgeImage or PgOpKind.CutImage)
        {
            _pg.Images.OnFreed(op.Header.ImageId, goesOn: op.Stage == WriteOp.OpStage.Proposed);
        }
        op.End();
        if (_unproposed > 0) { _shard.PumpLater(_pg); } // others may have waited for this operation
    }

    private void TryStart(WriteOp op)
    {
        if (op.Stage == WriteOp.OpStage.Waiting && !MustWait(op))
        {
            if (op.NeedsMerge) { BeginMerge(op); } else { op.Stage = WriteOp.OpStage.Ready; }
        }
        if (op.Stage == WriteOp.OpStage.Ready) { Propose(op); }
    }

    /// <summary>True if earlier operations must go first. A merge waits until every earlier write of its blocks is
    /// applied. A whole-block write waits only until they are proposed, since log order does the rest.</summary>
    private bool MustWait(WriteOp op)
    {
        if (_unproposed <= 1 && !op.NeedsMerge) { return false; }
        if (op.NeedsMerge && IsStalled) { return true; }
        if (Sabotage.Is(SabotageKind.MergeWithoutWaiting) && op.NeedsMerge) { return false; }
        if (Sabotage.Is(SabotageKind.ComparisonWithoutWaiting) && op.IsComparison) { return false; }
        if (Sabotage.Is(SabotageKind.RewriteWithoutWaiting) && op.Rewrite is not null) { return false; }
        for (WriteOp? earlier = op.Previous; earlier is not null; earlier = earlier.Previous)
        {
            if (!earlier.Overlaps(op)) { continue; }
            if (op.NeedsMerge || earlier.Stage != WriteOp.OpStage.Proposed) { return true; }
        }
        return false;
    }

    /// <summary>True if a whole-block write of the same blocks waits only for this merge to be proposed.</summary>
    private static bool IsFollowed(WriteOp merge)
    {
        for (WriteOp? op = merge.Next; op is not null; op = op.Next)
        {
            if (op.Stage is WriteOp.OpStage.Waiting && !op.NeedsMerge && op.Overlaps(merge)) { return true; }
        }
        return false;
    }

    private void Propose(WriteOp op)
    {
        if (!_pg.IsServing || _pg.Group!.Term != op.Term)
        {
            // Leadership changed since the merge. The merged data may be stale.
            Finish(op, DataStatus.NotLeader);
            return;
        }
        if (IsGivenAway(op))
        {
            Finish(op, DataStatus.WrongPg);
            return;
        }
        if (IsMergeOld(op))
        {
            Reached.Mark("osd: image cut behind the back of a merge");
            Finish(op, DataStatus.Again);
            return;
        }
        // These make a session, and so would bring back an image whose purge has overtaken them.
        if ((op.Header.IsFill || op.Header.Kind is PgOpKind.OpenSession or PgOpKind.Withdrawal)
            && _pg.Images.FindImage(op.Header.ImageId, default, out _, out _) != DataStatus.Ok)
        {
            Finish(op, DataStatus.Again);
            return;
        }
        if (op.Link is not null && op.Header.Blocks > 0 && !TryAdmit(op)) { return; }
        long freeBytes = _shard.Objects.FreeBytes;
        _pg.Stamps.Choose(ref op.Header);
        op.Seal();
        ReadOnlySpan<byte> header = op.Fellows is null ? op.Header.Bytes : op.Header.WithFellows(op.Fellows);
        Errno status = _pg.Group.TryPropose(header, op.Payload, op.Header.PayloadBlocks * Units.BlockBytes,
            op.PayloadCrcs, op.Ticket, out _);
        switch (status)
        {
            case Errno.None:
                op.Stage = WriteOp.OpStage.Proposed;
                _pg.Stamps.OnProposed(in op.Header);
                _pg.Followers.Pace?.Spend(op.Header.FirstBlock, op.Header.Blocks);
                _pg.Admission.OnProposed(freeBytes);
                op.ProposedNanos = _shard.Reactor.NowNanos;
                _unproposed--;
                if (op.NeedsMerge && _unproposed > 0 && IsFollowed(op)) { _shard.PumpLater(_pg); }
                break;
            case Errno.Again:
                _shard.PumpLater(_pg); // window or log full: stays Ready
                break;
            case Errno.NoSpace:
                Finish(op, _pg.Admission.OnStoreRefused(hasClient: op.Link is not null));
                break;
            case Errno.Stale:
                Finish(op, DataStatus.NotLeader);
                break;
            default:
                Finish(op, DataStatus.Again);
                break;
        }
    }

    /// <summary>Asks whether the followers can take a client's change now.</summary>
    /// <returns>False if the operation waits, or has ended for lack of room.</returns>
    private bool TryAdmit(WriteOp op)
    {
        DataStatus? status = _pg.Admission.JudgeGrants(in op.Header);
        if (status is DataStatus.Ok && !_pg.Followers.HoldsWritesBack) { return true; }
        if (status is null or DataStatus.Ok) { _shard.PumpLater(_pg); } else { Finish(op, status.Value); }
        return false;
    }

    /// <summary>Continues the waiting operations, in order of arrival.</summary>
    public void PumpWaiting()
    {
        WriteOp? op = _unproposed == 0 ? null : _first;
        while (op is not null)
        {
            WriteOp? next = op.Next;
            if (op.Stage is WriteOp.OpStage.Waiting or WriteOp.OpStage.Ready) { TryStart(op); }
            op = next;
        }
    }

    /// <summary>Answers a write that is committed and applied here: durable on a majority,
    /// visible to every later read.</summary>
    public void OnWriteApplied(WriteOp op)
    {
        _hasStalled = false;
        ServerTimes times = default;
        if (op.Link is not null && !op.IsMask)
        {
            _shard.Counters.Writes++;
            _shard.Counters.WriteBytes += op.EndBytes - op.StartBytes;
            if (op.Header.Kind != PgOpKind.Write) { _shard.Counters.ZeroedBytes += op.EndBytes - op.StartBytes; }
            if (op.NeedsMerge && !op.Header.IsFill) { _shard.Counters.PartialWrites++; }
            times = op.TimesAt(_shard.Reactor.NowNanos);
            _shard.Counters.WriteLatency.Record(times.TotalNanos);
            _shard.Counters.WriteWait.Record(times.WaitNanos);
            _shard.Counters.WriteStorage.Record(times.StorageNanos);
            _shard.Counters.WriteMajority.Record(times.MajorityNanos);
            _shard.Stalls.OnCommitted(times.MajorityNanos);
            _shard.OnClientOp(_pg.Id, "write", op.Header.ObjectId, in times);
        }
        DataStatus status = PgReplica.StatusOf(op.Verdict);
        Finish(op, op.HasDiffered && status == DataStatus.Ok ? DataStatus.Differs : status, in times);
    }

    /// <summary>Ends a write after the leadership was lost. The entry may still be committed. The client asks again,
    /// and the session window keeps it from being applied twice.</summary>
    public void OnWriteDropped(WriteOp op)
    {
        if (Sabotage.Is(SabotageKind.OperationKept)) { return; }
        Finish(op, DataStatus.NotLeader);
    }

    /// <summary>The oldest proposed operation, or else the oldest that the log has not taken; null = neither
    /// exists.</summary>
    public WriteOp? Awaited
    {
        get
        {
            WriteOp? ready = null;
            for (WriteOp? op = _first; op is not null; op = op.Next)
            {
                if (op.Stage is WriteOp.OpStage.Proposed) { return op; }
                if (op.Stage is WriteOp.OpStage.Ready) { ready ??= op; }
            }
            return ready;
        }
    }

    /// <summary>Refuses the writes of all clients for now, since the PG stalls. Proposed entries stay in the log, and
    /// may be committed.</summary>
    public void GiveUp()
    {
        for (WriteOp? op = _first, next; op is not null; op = next)
        {
            next = op.Next;
            if (op.Link is not { } link || op.Stage is WriteOp.OpStage.Merging) { continue; }
            Reached.Mark("osd: write of a stalled PG given up");
            _hasStalled = true;
            if (op.Stage is WriteOp.OpStage.Proposed)
            {
                op.LeaveTicket();
                _givenUp++;
            }
            _pg.RefuseStalled(link, op.Tag);
            Remove(op);
        }
    }

    /// <summary>Called when an entry whose operation was given up is applied or dropped.</summary>
    /// <param name="durableNanos">Time from which it has waited for its commit; 0 = unknown.</param>
    public void OnGivenUpEnded(long durableNanos)
    {
        if (durableNanos > 0) { _shard.Stalls.OnCommitted(_shard.Reactor.NowNanos - durableNanos); }
        _hasStalled = false;
        if (--_givenUp == 0 && _unproposed > 0) { _shard.PumpLater(_pg); }
    }

    /// <summary>True if a split has come first. The operation may have read holes, and its entry changes no data.
    /// </summary>
    private bool IsGivenAway(WriteOp op) => op.Header is { Blocks: 0, Kind: not PgOpKind.Cancel }
        ? _pg.Splits.HasGiven(op.Header.ImageId)
        : _pg.Splits.HasGiven(op.Header.ObjectId) && !Sabotage.Is(SabotageKind.WriteBehindSplit);

    private void Finish(WriteOp op, DataStatus status, in ServerTimes times = default)
    {
        if (IsGivenAway(op)) { status = DataStatus.WrongPg; }
        if (op.Link is not null) { _pg.Answer(op.Link, op.Tag, status, op.Header.ImageId, in times); }
        BlockRewrite? rewrite = op.Rewrite;
        Remove(op);
        rewrite?.Ended.Set(status);
    }

    /// <summary>Refuses operations that have not been proposed yet, when this replica no longer leads. Their
    /// clients ask the new leader.</summary>
    public void RefuseWaiting()
    {
        _hasStalled = false;
        WriteOp? op = _first;
        while (op is not null)
        {
            WriteOp? next = op.Next;
            if (op.Stage is WriteOp.OpStage.Waiting or WriteOp.OpStage.Ready) { Finish(op, DataStatus.NotLeader); }
            else if (op.Stage is WriteOp.OpStage.Merging && op.Link is { } link)
            {
                // The merge ends when the device has answered, which may take a while.
                _pg.Answer(link, op.Tag, DataStatus.NotLeader, op.Header.ImageId);
                op.Link = null;
            }
            op = next;
        }
    }
}
