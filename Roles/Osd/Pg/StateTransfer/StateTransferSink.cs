using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Osd.Pg.Splits;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Osd.Space;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>
/// Follower: takes over the state that the leader hands over (<see cref="StateTransferSource"/>). Messages are handled
/// one at a time, except for parts of objects (<see cref="StateTransferObjects"/>). A message is answered when its
/// contents are durable. Everything that arrived before a crash is kept: the next attempt finds it at the right version
/// and does not request it again. Until the end the replica is marked as incomplete and does not lead. </summary>
internal sealed class StateTransferSink(PgShard shard, IConnection connection) : IConnectionHandler
{
    private PgReplica? _pg;
    private ulong _index;
    private ulong _term;
    private ulong _purgeEpoch;
    private RaftSnapshotMetadata? _base;
    private ObjectId? _listedUpTo;
    private StateTransferObjects? _objects;
    private bool _isBusy;
    private bool _isComparing;
    private bool _isClosed;

    /// <summary>Number of objects that may still be deleted before the loop has to serve others.</summary>
    private int _deletable;

    public void OnUp(IConnection connection) { }

    public void OnFrame(IConnection connection, in Frame frame)
    {
        if (frame.Type != FrameType.RecoveryRequest || _isBusy
            || !StateTransferMessage.TryRead(frame.Body, frame.PayloadBytes, out StateTransferMessage message)
            || (_isComparing && message.Op != StateTransferOp.Data) // of objects that were listed before
            || (_pg is not null
                && (message.Pg != _pg.Id || message.Index != _index || message.Term != _term || IsGone(_pg))))
        {
            connection.Close(Errno.Protocol);
            return;
        }
        if (_pg is not null && message.TrimEpoch != 0
            && shard.Objects.History.Catalog.TryRaiseEpoch(message.TrimEpoch) != Errno.None)
        {
            connection.Close(Errno.Again);
            return;
        }
        switch (message.Op)
        {
            case StateTransferOp.Begin:
                Begin(in message);
                break;
            case StateTransferOp.Sessions when _pg is not null:
                TakeSessions(in message);
                break;
            case StateTransferOp.Objects when _pg is not null:
                TakeListAsync(message.Items.ToArray(), message.HasMore,
                    message.HasChanges ? message.Version : 0,
                    sheds: (message.Flags & StateTransferMessage.Sheds) != 0).Start();
                break;
            case StateTransferOp.Data when _pg is not null:
                if (!_objects!.TryTake(in message, frame.Payload)) { connection.Close(Errno.Protocol); }
                break;
            case StateTransferOp.LostRanges when _pg is not null:
                Answer(message.Op, _pg.Id, LostRangePages.Unpack(message.Items, _pg, shard.Objects.LostRanges));
                break;
            case StateTransferOp.End when _pg is not null && _objects!.IsIdle:
                RunBusy(EndAsync());
                break;
            default:
                connection.Close(Errno.Protocol);
                break;
        }
    }

    /// <summary>True if the replica was deleted meanwhile: nothing may be installed under its name any more.</summary>
    private bool IsGone(PgReplica pg) => !shard.TryGetPg(pg.Id, out PgReplica? present) || present != pg;

    public void OnClosed(IConnection connection, Errno reason, string detail)
    {
        _isClosed = true;
        EndAttemptAsync().Start();
    }

    /// <summary>Ends this attempt. The next state transfer may begin when no object changes any more: it compares
    /// them with the leader's list.</summary>
    private async ReactorTask EndAttemptAsync()
    {
        if (_objects is not null) { await _objects.StopAsync(); }
        LeavePg();
    }

    private void Begin(in StateTransferMessage message)
    {
        if (_pg is not null || !shard.TryGetPg(message.Pg, out PgReplica? pg) || pg.Group is null)
        {
            Answer(StateTransferOp.Begin, message.Pg, Errno.NotFound);
            return;
        }
        RaftGroup group = pg.Group;
        // A replica with incomplete state needs the state. What it has applied, and what its log holds, does not count.
        bool isWanted = group.IsRecovering ? message.Index >= group.BaseIndex.Value
            : message.Index > group.Applied.Value;
        bool isThere = !group.IsRecovering && group.TryGetTerm(new LogIndex(message.Index), out Term known)
            && known.Value == message.Term;
        if (group.Config.Incarnation != message.Incarnation || group.IsLeader || pg.IsTakingOver)
        {
            Answer(StateTransferOp.Begin, message.Pg, pg.IsTakingOver ? Errno.Busy : Errno.Stale);
            return;
        }
        // Only the leader knows what a replica with a damaged log had acknowledged, so no other
        // replica may hand anything over.
        if (message.Term > group.Term.Value || group.LeaderHint != new NodeId(connection.PeerHello.NodeId))
        {
            // this replica has not heard of the leader's term, or of the leader, yet
            Answer(StateTransferOp.Begin, message.Pg, Errno.Again);
            return;
        }
        if (isThere)
        {
            // Raft §7: what follows a matching entry is kept. It may have been acknowledged, and so be part of a
            // commit. Applied entries get the same answer. If the answer to a state transfer's end was lost and nothing
            // is being written, the leader offers the same state again.
            Answer(StateTransferOp.Begin, message.Pg, Errno.Exists);
            return;
        }
        if (group.RefusesState(new LogIndex(message.Index), new Term(message.Term)) || !isWanted)
        {
            Answer(StateTransferOp.Begin, message.Pg, Errno.Stale);
            return;
        }
        _base = RaftSnapshotMetadata.Decode(message.Items[message.Count..], new LogIndex(message.Index),
            new Term(message.Term), new LogIndex(message.Version));
        if (_base is null)
        {
            Answer(StateTransferOp.Begin, message.Pg, Errno.BadMessage);
            return;
        }
        // By an older map, a later entry that opens a session would bring such an image back without its data.
        bool lacksRemoved = (message.Flags & StateTransferMessage.LacksRemoved) != 0;
        if ((lacksRemoved && shard.Map.Epoch.Value < message.PurgeEpoch)
            || !pg.Splits.TryReach(message.Split) || !ForgottenForks.TryNote(shard.Kv, pg, message.Tag))
        {
            Answer(StateTransferOp.Begin, message.Pg, Errno.Again);
            return;
        }
        if (!shard.Recovery.TryBeginIn(message.IsUrgent))
        {
            Answer(StateTransferOp.Begin, message.Pg, Errno.Busy);
            return;
        }
        (_pg, _index, _term, _purgeEpoch) = (pg, message.Index, message.Term, message.PurgeEpoch);
        _objects = new StateTransferObjects(shard, pg, _index, message.IsUrgent,
            (tag, status) => Answer(StateTransferOp.Data, pg.Id, status, tag: tag))
        {
            Purpose = (message.Flags & StateTransferMessage.Spare) != 0 ? RoomPurpose.CatchUp : RoomPurpose.Needed,
        };
        pg.IsTakingOver = true;
        RunBusy(BeginAsync(pg));
    }

    private async ReactorTask<Errno> BeginAsync(PgReplica pg)
    {
        bool isFirst = !pg.Group!.IsRecovering;
        MarkWaiter marked = new();
        Errno begun = pg.Group.BeginRecovery(marked);
        if (begun != Errno.None)
        {
            Refuse(pg, begun);
            return begun;
        }
        // Lost ranges are dropped below, and their holes would then read as zeros.
        if (isFirst) { pg.WasWhole = shard.Objects.LostRanges.Of(pg.Id).Count == 0; }
        bool durable = await marked.Done;
        if (_isClosed || !durable) { return Errno.Canceled; }
        // An object with a reservation would keep all its room when it is removed to make way for its new contents.
        if (!IsGone(pg)) { pg.Room.ReleaseAll(); }
        // Blocks that are only in the log would be lost when the log restarts. At home they can be compared with the
        // list.
        Errno status = await shard.Mover.MoveHomeInTurnAsync(pg.Id);
        if (_isClosed) { return Errno.Canceled; }
        if (status == Errno.NoSpace && !IsGone(pg))
        {
            // Blocks without room at home arrive again with the state, if they are still part of it.
            Reached.Mark("osd: state transfer to a replica without room");
            RemoveUnhomed(pg.Id);
            status = Errno.None;
        }
        // The arriving sessions replace those of earlier attempts. What is stored stays until the end.
        pg.Received.Clear();
        if (!IsGone(pg)) { shard.Objects.LostRanges.RemoveAll(pg.Id); }
        pg.Received.LoadPurgeEpoch(new Epoch(_purgeEpoch));
        Answer(StateTransferOp.Begin, pg.Id, status);
        return status;
    }

    /// <summary>Refuses for now: the leader asks again later, on another connection.</summary>
    private void Refuse(PgReplica pg, Errno status)
    {
        LeavePg();
        Answer(StateTransferOp.Begin, pg.Id, status);
    }

    private void LeavePg()
    {
        if (_pg is null) { return; }
        _pg.IsTakingOver = false;
        _pg = null;
        shard.Recovery.EndIn();
    }

    private void TakeSessions(in StateTransferMessage message)
    {
        ReadOnlySpan<byte> items = message.Items;
        while (items.Length >= sizeof(ushort))
        {
            int length = BinaryPrimitives.ReadUInt16LittleEndian(items);
            items = items[sizeof(ushort)..];
            if (length > items.Length || !ImageSession.TryLoad(items[..length], out ImageSession session))
            {
                Answer(StateTransferOp.Sessions, _pg!.Id, Errno.BadMessage);
                return;
            }
            _pg!.Received.LoadImage(session);
            items = items[length..];
        }
        Answer(StateTransferOp.Sessions, _pg!.Id, items.Length == 0 ? Errno.None : Errno.BadMessage);
    }

    /// <summary>Compares the list with the objects here, in order. An object that lies between two lines was deleted.
    /// There may be 100,000s of those, and clients of the shard's other PGs wait while the loop removes them.</summary>
    /// <param name="unitBlocks">Size in blocks of a single unit that the leader can send; 0 = it
    /// sends only whole objects.</param>
    /// <param name="sheds">True if objects that are out of date go, too, until others can arrive.</param>
    private async ReactorTask TakeListAsync(byte[] lines, bool hasMore, ulong unitBlocks, bool sheds)
    {
        PgReplica pg = _pg!;
        int count = lines.Length / StateTransferMessage.ListItemBytes;
        byte[] wanted = new byte[(count + 7) / 8];
        ulong[] versions = new ulong[unitBlocks == (ulong)shard.Objects.Options.BlocksPerAu ? count : 0];
        _isComparing = true;
        _deletable = ObjectStore.DeletedAtOnce;
        for (int i = 0; i < (hasMore ? count : count + 1); i++)
        {
            ObjectVersion? line = i < count ? ReadLine(lines, i) : null;
            while (!TryDeleteUpTo(pg.Id, line?.Object))
            {
                await shard.Reactor.Delay(Units.NanosPerMilli);
                if (_isClosed || IsGone(pg)) { return; }
                _deletable = ObjectStore.DeletedAtOnce;
            }
            if (line is not { } listed) { break; }
            if (pg.Splits.HasGiven(listed.Object)) { continue; } // a restarted leader may not have forked yet
            if (shard.Objects.HomeVersionOf(pg.Id, listed.Object) != listed.Version)
            {
                if (sheds && LacksRoom(pg)) { shard.Objects.RemoveObject(pg.Id, listed.Object); }
                wanted[i / 8] |= (byte)(1 << (i % 8));
                if (versions.Length > 0) { versions[i] = shard.Objects.SettledVersionOf(pg.Id, listed.Object); }
            }
            _listedUpTo = listed.Object;
        }
        _isComparing = false;
        if (!hasMore) { _listedUpTo = null; }
        Answer(StateTransferOp.Objects, pg.Id, Errno.None, wanted, versions);
    }

    /// <summary>True unless two whole objects can arrive.</summary>
    private bool LacksRoom(PgReplica pg) => shard.Objects.Budget.AvailableBytes
        < shard.Space.FloorOf(_objects!.Purpose) + (2L * pg.BlocksPerObject * Units.BlockBytes);

    private static ObjectVersion ReadLine(byte[] lines, int line)
    {
        WireReader reader = new(lines.AsSpan(line * StateTransferMessage.ListItemBytes));
        _ = reader.TryU64(out ulong image);
        _ = reader.TryU32(out uint index);
        _ = reader.TryU64(out ulong version);
        return new ObjectVersion(new ObjectId(new ImageId(image), index), version);
    }

    private void RemoveUnhomed(PgId id)
    {
        Span<ObjectVersion> page = stackalloc ObjectVersion[64];
        ObjectId? after = null;
        int count;
        do
        {
            count = shard.Objects.List(id, after, page);
            for (int i = 0; i < count; i++)
            {
                after = page[i].Object;
                if (shard.Objects.HomeVersionOf(id, page[i].Object) != page[i].Version)
                {
                    shard.Objects.RemoveObject(id, page[i].Object);
                }
            }
        }
        while (count == page.Length);
    }

    /// <summary>Deletes the objects between the last line and this one; null = all that are left.</summary>
    /// <returns>False if there are more than may be deleted at once.</returns>
    private bool TryDeleteUpTo(PgId id, ObjectId? line)
    {
        Span<ObjectVersion> next = stackalloc ObjectVersion[1];
        while (shard.Objects.List(id, _listedUpTo, next) > 0
            && (line is not { } end || StateTransferChanges.Compare(next[0].Object, end) < 0))
        {
            if (_deletable == 0) { return false; }
            _deletable--;
            shard.Objects.RemoveObject(id, next[0].Object);
            _listedUpTo = next[0].Object;
        }
        return true;
    }

    private async ReactorTask<Errno> EndAsync()
    {
        PgReplica pg = _pg!;
        // Deleted objects must be gone for good before the log restarts: the old log could bring them back.
        Errno status = await shard.Objects.Writer.FlushAsync();
        if (_isClosed || IsGone(pg)) { return Errno.Canceled; }
        if (status == Errno.None) { status = pg.FinishStateTransfer(_base!); }
        Answer(StateTransferOp.End, pg.Id, status);
        return status;
    }

    private void RunBusy(ReactorTask<Errno> work)
    {
        if (work.IsCompleted)
        {
            work.Forget();
            return;
        }
        _isBusy = true;
        ClearWhenDoneAsync(work).Start();
    }

    private async ReactorTask ClearWhenDoneAsync(ReactorTask<Errno> work)
    {
        _ = await work;
        _isBusy = false;
    }

    private void Answer(StateTransferOp op, PgId pg, Errno status, ReadOnlySpan<byte> wanted = default,
        ReadOnlySpan<ulong> versions = default, uint tag = 0)
    {
        if (_isClosed) { return; }
        // both have at most MaxListItems lines
        Span<byte> body = stackalloc byte[StateTransferAnswer.HeaderBytes + wanted.Length
            + (versions.Length * sizeof(ulong))];
        StateTransferAnswer answer = new()
        {
            Op = op,
            Pg = pg,
            Status = status,
            Wanted = wanted,
            Versions = versions,
            Tag = tag,
        };
        if (connection.TrySend(FrameType.RecoveryReply, body[..answer.Write(body)]) != Errno.None)
        {
            connection.Close(Errno.NoBuffers);
        }
    }

    private sealed class MarkWaiter : IProposalWaiter
    {
        public ReactorSignal<bool> Done { get; } = new();

        public void OnCommitted(LogIndex index) => Done.Set(true);

        public void OnDropped(LogIndex index) => Done.Set(false);
    }
}
