using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Pg.Snapshots;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Serves reads. Followers serve only reads that allow any replica.</summary>
internal sealed partial class PgReads(PgReplica replica, PgShard shard)
{
    private readonly PgReplica _pg = replica;
    private readonly PgShard _shard = shard;
    private readonly SnapshotReads _snapshots = new(replica, shard);

    /// <summary>Number of reads that were given up in a stall, and that the group has not decided yet.</summary>
    private int _givenUp;

    /// <summary>Takes a Read, BlockMap or ListObjects request. Of a change it only judges the session.</summary>
    public void OnReadRequest(ClientLink link, in DataRequest request)
    {
        if (_givenUp > 0 && _pg.Group is { IsLeader: true })
        {
            _pg.RefuseStalled(link, request.Tag);
            return;
        }
        if (!_shard.MayReadsWait) { _shard.Stalls.OnShortage(); }
        ReadOp? op = IsReadable((request.Flags & DataFlags.AnyReplica) != 0) ? _shard.ReadOps.TryRent() : null;
        if (op is null)
        {
            _pg.RefuseNotServing(link, request.Tag);
            return;
        }
        op.Begin(this, link, in request);
        if (Sabotage.Is(SabotageKind.RoomTakenUnconfirmed)) { _ = link.TryReserve(op); }
        Confirm(op);
    }

    private bool IsReadable(bool byAnyReplica) =>
        _pg.Group is { IsLeader: true } || (byAnyReplica && !_shard.Host.IsShunned && _pg.Group is not null);

    /// <summary>Asks the group whether this replica is current.</summary>
    private void Confirm(ReadOp op)
    {
        bool isLeader = _pg.Group is { IsLeader: true };
        op.IsByFollower = !isLeader;
        if (op.From + op.Count > _pg.BlocksPerObject && op.Op != DataOp.ListObjects)
        {
            FinishRead(op, DataStatus.OutOfRange);
            return;
        }
        switch (isLeader ? _pg.Group!.TryBeginRead(op.Ticket) : _pg.Group!.TryBeginReplicaRead(op.Ticket))
        {
            case ReadStatus.Ready:
                OnConfirmed(op);
                break;
            case ReadStatus.Pending:
                op.IsUnconfirmed = true;
                break;
            case ReadStatus.NotLeader:
                OnReadRefused(op);
                break;
            default:
                FinishRead(op, DataStatus.Again);
                break;
        }
    }

    /// <summary>Reads the data, now or when there is room for the answer.</summary>
    public void OnConfirmed(ReadOp op)
    {
        op.IsUnconfirmed = false;
        if (op.Link!.TryReserve(op)) { ReadNow(op); }
        else if (_pg.Group is { } group && op.Link.TryQueue(op)) { op.Confirmed = (group.Term, group.Applied); }
        else { FinishRead(op, DataStatus.Again); }
    }

    /// <summary>Goes on with a confirmed read of a leader that cannot commit, unless its result is open.</summary>
    public void OnUncommitted(ReadOp op)
    {
        if (!UncommittedReads.MayServe(_pg, op, out bool isOpening))
        {
            FinishRead(op, DataStatus.Again);
            return;
        }
        Reached.Mark("osd: read without a commit");
        op.IsOpening = isOpening;
        OnConfirmed(op);
    }

    /// <summary>Goes on with a confirmed read that has waited for room, if the state is still whole and no older.
    /// Asking the group again would hold the room while the PG stalls.</summary>
    public void OnRoom(ReadOp op)
    {
        op.ArrivedNanos = _shard.Reactor.NowNanos;
        if (Sabotage.Is(SabotageKind.WaitingReadConfirmedAgain))
        {
            Confirm(op);
            return;
        }
        bool isCurrent = _pg.Group is { IsRecovering: false, IsCorrupted: false } group
            && group.IsLeader != op.IsByFollower
            && group.Term == op.Confirmed.Term && group.Applied >= op.Confirmed.Applied;
        if (isCurrent) { ReadNow(op); } else { FinishRead(op, DataStatus.NotLeader); }
    }

    /// <summary>Refuses a read for now that has waited too long for its confirmation.</summary>
    public void GiveUpStalled(ReadOp op)
    {
        Reached.Mark("osd: read of a stalled PG given up");
        op.LeaveTicket();
        _givenUp++;
        if (op.IsByFollower)
        {
            FinishRead(op, DataStatus.NotLeader);
            return;
        }
        _pg.RefuseStalled(op.Link!, op.Tag);
        op.End();
    }

    /// <summary>Called when the group has confirmed or refused a read that was given up.</summary>
    public void OnGivenUpEnded() => _givenUp--;

    /// <summary>Reads the data. Leadership, of this replica or of the one it follows, is confirmed for a moment after
    /// the request arrived. Every write acknowledged before that moment is applied here.</summary>
    private void ReadNow(ReadOp op)
    {
        op.ConfirmedNanos = _shard.Reactor.NowNanos;
        if (TryRefuseGiven(op)) { return; }
        // Checked only now: until a new leader is ready, its sessions may be behind and admit an owner that is already
        // fenced.
        if (op.OwnerGeneration != 0)
        {
            ImageSession? session = _pg.Sessions.Find(op.Target.Image);
            SessionVerdict verdict = op.IsOpening && op.OwnerGeneration > (session?.OwnerGeneration ?? 0)
                ? SessionVerdict.Fresh : session?.JudgeOwner(op.OwnerGeneration) ?? SessionVerdict.UnknownSession;
            if (verdict != SessionVerdict.Fresh)
            {
                FinishRead(op, PgReplica.StatusOf(verdict));
                return;
            }
        }
        DataStatus refusal =
            _pg.Images.FindImage(op.Target.Image, op.Epoch, out ulong sizeBytes, out ulong sizeGeneration);
        if (op.Op is not (DataOp.Read or DataOp.BlockMap or DataOp.ListObjects)) { refusal = DataStatus.Again; }
        if (refusal == DataStatus.Ok) { refusal = OutdatedReaders.Judge(_shard.Map, _pg.Sessions, op); }
        if (refusal == DataStatus.Ok && op.NamesSnapshot) { refusal = _snapshots.Admit(op); }
        // A snapshot may be larger than its image is now.
        if (refusal == DataStatus.Ok && op.Op != DataOp.ListObjects && op.Stamp == 0)
        {
            refusal = _pg.Images.CheckEnd(op.Target.Image, _pg.Images.EndOf(op.Target.Index, op.EndBytes),
                sizeBytes, sizeGeneration, op.Epoch);
        }
        if (refusal != DataStatus.Ok)
        {
            FinishRead(op, refusal);
            return;
        }
        op.Inherits = Inherits(op);
        if (op.Op == DataOp.BlockMap)
        {
            if (op.NamesSnapshot) { AnswerSnapshotMapAsync(op).Start(); } else { AnswerBlockMap(op); }
            return;
        }
        if (op.Op == DataOp.ListObjects)
        {
            AnswerObjectList(op);
            return;
        }
        if (_shard.Objects.VersionOf(_pg.Id, op.Target) == 0
            && _shard.Objects.LostRanges.BlocksOf(_pg.Id, op.Target, op.Stamp) == 0)
        {
            if (op.Inherits) { AnswerClone(op, own: default, crcs: default); }
            else { AnswerRead(op, DataReplyFlags.Zeroes, default); }
            return;
        }
        PooledBuffer? buffer = _shard.Reactor.Buffers.TryRent(op.Count * Units.BlockBytes, BufferUse.Client);
        if (buffer is null)
        {
            FinishRead(op, DataStatus.Again);
            return;
        }
        op.Data = buffer;
        op.Prepare(_pg.Id, op.Target, op.From, op.Count, buffer, snapshot: op.Stamp);
        _shard.Objects.Read(op);
    }

    /// <summary>Sends the client of a read that waits for the device to the leader, if that is another
    /// replica.</summary>
    public void GiveUp(ReadOp op)
    {
        if (op.IsGivenUp || _pg.Group is { IsLeader: true } || Sabotage.Is(SabotageKind.StuckReadsKept)) { return; }
        Reached.Mark("osd: read given up on a slow device");
        _pg.Answer(op.Link!, op.Tag, DataStatus.NotLeader, op.Target.Image);
        op.GiveUp();
    }

    public void OnReadDone(ReadOp op, Errno status)
    {
        if (op.IsGivenUp)
        {
            op.End();
            return;
        }
        if (MayBeReplaced(op))
        {
            FinishRead(op, DataStatus.NotLeader);
            return;
        }
        if (op.NamesSnapshot && TryRefuseSnapshot(op)) { return; }
        if (status == Errno.None)
        {
            if (op.Inherits) { AnswerClone(op, OwnBlocksOf(op), op.PlainCrcs); }
            else { AnswerRead(op, DataReplyFlags.None, op.PlainCrcs); }
            return;
        }
        ReadDamagedAsync(op).Start();
    }

    /// <summary>True if a state transfer may have replaced a follower's blocks during the read.</summary>
    private bool MayBeReplaced(ReadOp op) => op.IsByFollower && _pg.Group is not { IsRecovering: false };

    public void OnReadRefused(ReadOp op) => FinishRead(op, DataStatus.NotLeader);

    /// <summary>Asked in the step that locates the blocks: a clone may become flat while they are read.</summary>
    private bool Inherits(ReadOp op) => op.Inherits && (op.NamesSnapshot || !_pg.Clones.IsFlat(op.Target.Image));

    private static BlockSet OwnBlocksOf(ReadOp op)
    {
        BlockSet own = default;
        for (int i = 0; i < op.Count; i++)
        {
            if (op.IsStored(i)) { own.Add(op.From + i); }
        }
        return own;
    }

    /// <summary>Answers a read or a map of a clone. Only holes need the mask.</summary>
    private void AnswerClone(ReadOp op, in BlockSet own, ReadOnlySpan<uint> crcs)
    {
        BlockSet mask = default;
        int firstHole = op.From;
        while (firstHole < op.From + op.Count && own.Has(firstHole)) { firstHole++; }
        if (firstHole == op.From + op.Count || _pg.Clones.TryFindMask(op.Target, op.Stamp, out mask))
        {
            AnswerMasked(op, own, mask, crcs);
        }
        else { AnswerCloneAsync(op, own, crcs.ToArray()).Start(); }
    }

    private async ReactorTask AnswerCloneAsync(ReadOp op, BlockSet own, uint[] crcs)
    {
        (DataStatus status, BlockSet mask) = await _pg.Clones.ReadMaskAsync(op.Target, op.Stamp);
        if (op.IsGivenUp) { op.End(); }
        else if (op.NamesSnapshot && TryRefuseSnapshot(op)) { return; }
        else if (status != DataStatus.Ok) { FinishRead(op, status); }
        else { AnswerMasked(op, own, mask, crcs); }
    }

    private void AnswerMasked(ReadOp op, in BlockSet own, in BlockSet mask, ReadOnlySpan<uint> crcs)
    {
        Span<byte> inherited = stackalloc byte[(op.Count + 7) / 8];
        inherited.Clear();
        for (int i = 0; i < op.Count; i++)
        {
            if (!own.Has(op.From + i) && !mask.Has(op.From + i)) { inherited[i / 8] |= (byte)(1 << (i % 8)); }
        }
        if (!inherited.ContainsAnyExcept((byte)0)) { inherited = default; }
        if (op.Op == DataOp.BlockMap) { AnswerBlockMap(op, own, inherited); }
        else { AnswerRead(op, own.IsEmpty ? DataReplyFlags.Zeroes : DataReplyFlags.None, crcs, inherited); }
    }

    private void AnswerRead(ReadOp op, DataReplyFlags flags, ReadOnlySpan<uint> crcs,
        ReadOnlySpan<byte> inherited = default)
    {
        if (TryRefuseGiven(op)) { return; }
        _shard.Counters.Reads++;
        if (op.IsByFollower) { _shard.Counters.ReadsByFollower++; }
        _shard.Counters.ReadBytes += (long)op.Count * Units.BlockBytes;
        long now = _shard.Reactor.NowNanos;
        ServerTimes times = new()
        {
            WaitNanos = op.ConfirmedNanos - op.ArrivedNanos,
            StorageNanos = now - op.ConfirmedNanos,
            TotalNanos = now - op.ArrivedNanos,
        };
        _shard.Counters.ReadLatency.Record(times.TotalNanos);
        _shard.OnClientOp(_pg.Id, "read", op.Target, in times);
        DataReply reply = _pg.ReplyTo(op.Tag, DataStatus.Ok);
        reply.Times = times;
        reply.Flags = flags;
        reply.Map = inherited;
        if (flags == DataReplyFlags.Zeroes) { op.Link!.Answer(in reply); }
        else
        {
            reply.BlockCrcs = crcs;
            op.Link!.Answer(in reply, op.Data!, op.Count * Units.BlockBytes);
        }
        op.End();
    }

    /// <summary>Ends a read whose snapshot this replica can no longer vouch for.</summary>
    private bool TryRefuseSnapshot(ReadOp op)
    {
        bool isHere = _shard.TryGetPg(_pg.Id, out PgReplica? now) && now == _pg;
        DataStatus status = isHere ? _snapshots.Admit(op) : DataStatus.NotLeader;
        if (status != DataStatus.Ok) { FinishRead(op, status); }
        return status != DataStatus.Ok;
    }

    private async ReactorTask AnswerSnapshotMapAsync(ReadOp op)
    {
        (DataStatus status, BlockSet blocks) = op.Inherits && op.Since != 0 ? await _snapshots.MapCloneChangesAsync(op)
            : (DataStatus.Ok, await _snapshots.MapAsync(op));
        if (TryRefuseSnapshot(op)) { return; }
        if (status != DataStatus.Ok) { FinishRead(op, status); }
        else if (op.Inherits && op.Since == 0) { AnswerClone(op, blocks, crcs: default); }
        else { AnswerBlockMap(op, blocks); }
    }

    private void AnswerBlockMap(ReadOp op)
    {
        BlockSet own = _pg.Clones.OwnBlocks(op.Target);
        if (op.Inherits) { AnswerClone(op, own, crcs: default); } else { AnswerBlockMap(op, own); }
    }

    private void AnswerBlockMap(ReadOp op, ReadOnlySpan<ulong> words, ReadOnlySpan<byte> inherited = default)
    {
        if (TryRefuseGiven(op)) { return; }
        Span<byte> map = stackalloc byte[((op.Count + 7) / 8) + inherited.Length];
        map.Clear();
        inherited.CopyTo(map[^inherited.Length..]);
        for (int i = 0; i < op.Count; i++)
        {
            int block = op.From + i;
            if ((words[block / 64] >> (block % 64) & 1) != 0) { map[i / 8] |= (byte)(1 << (i % 8)); }
        }
        DataReply reply = _pg.ReplyTo(op.Tag, DataStatus.Ok) with { Map = map };
        if (!op.NamesSnapshot && _pg.Clones.IsFlat(op.Target.Image)) { reply.Flags = DataReplyFlags.Flat; }
        reply.OwnerGeneration = _pg.Sessions.Find(op.Target.Image)?.OwnerGeneration ?? 0;
        op.Link!.Answer(in reply);
        op.End();
    }

    /// <summary>Ends a read of an object that a split has given away, before or during the read.</summary>
    private bool TryRefuseGiven(ReadOp op)
    {
        if (!IsGivenAway(op)) { return false; }
        FinishRead(op, DataStatus.WrongPg);
        return true;
    }

    private bool IsGivenAway(ReadOp op) =>
        _pg.Splits.HasGiven(op.Target) && op.Op != DataOp.ListObjects && !Sabotage.Is(SabotageKind.SplitServesOldRange);

    /// <summary>Ends a read without data. A follower leaves every refusal to its leader: its
    /// map may be the older one.</summary>
    private void FinishRead(ReadOp op, DataStatus status)
    {
        if (IsGivenAway(op)) { status = DataStatus.WrongPg; }
        _pg.Answer(op.Link!, op.Tag, op.IsByFollower ? DataStatus.NotLeader : status, op.Target.Image);
        op.End();
    }
}
