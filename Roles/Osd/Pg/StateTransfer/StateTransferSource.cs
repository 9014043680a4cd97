using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Osd.Pg.Splits;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Osd.Space;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>
/// Leader: hands the PG's state over to a follower that needs entries no longer in the log.
/// <para>The state is fixed at index S, the leader's applied index when the state transfer begins. The log is pinned
/// from S on. The leader sends the sessions at S, and the list of all objects with their versions, so that deletions
/// need no tombstones. Then it sends the objects that the follower lacks, as they are when they are read. Newer changes
/// are in the log after S. The follower meets them again there, and skips those that an object already contains. The
/// leader serves and applies meanwhile. Several parts of objects travel at a time (<see cref="StateTransferStream"/>),
/// as fast as clients allow (<see cref="RecoveryThrottle"/>).</para> <para>A state transfer may be cut off at any
/// point: what the follower has received stays, and the next attempt sends only the rest. The leader itself cuts it off
/// when the log has to keep too many entries for it: writers must not wait for a slow follower. The next attempt then
/// does not wait for clients.</para> </summary>
internal sealed class StateTransferSource : IConnectionHandler, IStateTransferPath
{
    private const long AnswerNanos = 10 * Units.NanosPerSecond;
    private const long TickNanos = 100 * Units.NanosPerMilli;
    private const long ClosedLogNanos = 2 * Units.NanosPerSecond;

    /// <summary>Entries kept for all state transfers of a shard may take the log's size divided by this.</summary>
    private const int PinnedParts = 4;

    private readonly PgShard _shard;
    private readonly PgReplica _pg;
    private readonly NodeId _peer;
    private readonly Term _leaderTerm;
    private readonly int _depth;
    private readonly bool _isUrgent;
    private readonly StateTransferChanges _changes;
    private readonly ReactorSignal<bool> _up = new();
    private readonly ReactorSignal<Errno> _answered = new();
    private readonly StateTransferStream _stream;
    private readonly TickTimer _timer;
    private readonly byte[] _body = new byte[StateTransferMessage.HeaderBytes
        + (StateTransferMessage.MaxListItems * StateTransferMessage.ListItemBytes)];
    private readonly byte[] _wanted = new byte[StateTransferMessage.MaxListItems / 8];
    private readonly ulong[] _versions = new ulong[StateTransferMessage.MaxListItems];
    private IConnection? _connection;
    private bool _isClosed;
    private Errno _whyClosed;
    private bool _isAsking;

    /// <summary>The last tick at which the log took entries.</summary>
    private (long Entries, long Nanos) _open;

    private long _progressNanos;
    private ulong _index;
    private ulong _term;
    private ulong _lastIndex;
    private ulong _purgeEpoch;
    private byte[] _base = [];
    private bool _isPeerShort;
    private List<ulong> _leftOut = []; // images, ascending
    private bool? _hadHistory; // only with a deliberate defect

    public NodeId Peer => _peer;

    /// <param name="isUrgent">True if the state transfer does not wait for clients, on both sides.</param>
    /// <param name="changes">Changes since earlier attempts; records everything that is applied.</param>
    public StateTransferSource(PgShard shard, PgReplica pg, NodeId peer, bool isUrgent, StateTransferChanges changes)
    {
        (_shard, _pg, _peer, _isUrgent, _changes) = (shard, pg, peer, isUrgent, changes);
        _leaderTerm = pg.Group!.Term;
        _depth = pg.Splits.Depth;
        _timer = new TickTimer(this);
        _stream = new StateTransferStream(shard, pg, this);
    }

    /// <summary>True if the state transfer was cut off because the log could keep no more for it.</summary>
    public bool HasLetLogGo { get; private set; }

    /// <summary>True if the follower was busy with other state transfers, so that this one has not begun.</summary>
    public bool WasRefused { get; private set; }

    /// <summary>True if the state transfer has stopped at an object that could not be copied yet.</summary>
    public bool WasHeldUp { get; private set; }

    /// <summary>Bytes of the log that the entries kept for this state transfer may take.</summary>
    public long PinLimit => _shard.SharedLog.TotalBytes / PinnedParts / Math.Max(1, _shard.Recovery.Out);

    /// <summary>Runs the whole state transfer.</summary>
    /// <returns>None = the follower holds everything up to the returned index.</returns>
    public async ReactorTask<(Errno Status, LogIndex Index)> RunAsync()
    {
        Errno status = await ConnectAsync();
        if (status == Errno.None)
        {
            // Fixed now, in one go: index, term and sessions belong together.
            _index = _pg.Group!.Applied.Value;
            _changes.Begin();
            _lastIndex = _pg.Group.LastCountedFor(_peer).Value;
            _purgeEpoch = _pg.Sessions.PurgeEpoch.Value;
            LeaveOutRemoved();
            _term = _pg.Group.TryGetTerm(new LogIndex(_index), out Term term) ? term.Value : 0;
            bool isKnown = _pg.Group.TryDescribeBase(new LogIndex(_index), out RaftSnapshotMetadata? description);
            status = isKnown && _term != 0 && _pg.Group.PinLog(new LogIndex(_index)) ? Errno.None : Errno.Busy;
            if (status == Errno.None)
            {
                LogEnd end = new(description!.LeaderEnd.Term, new LogIndex(_lastIndex));
                _base = (description with { LeaderEnd = end }).EncodeForPeer(_pg.Group.MembersIndex);
                List<byte[]> sessions = PackSessions();
                _shard.Reactor.Arm(_timer, _shard.Reactor.NowNanos + TickNanos);
                status = await SendStateAsync(sessions);
                _shard.Reactor.Disarm(_timer);
                _pg.Group.UnpinLog();
            }
        }
        _connection?.Close(Errno.ShutDown);
        await _stream.EndAsync();
        _changes.LackedRoom |= status == Errno.NoSpace && !HasLetLogGo;
        return (status, new LogIndex(_index));
    }

    /// <summary>Spares a full follower the images that the map lists as removed. The entry that removes them may need
    /// this follower to be committed. The epoch keeps an older map from showing them as zeros there.</summary>
    private void LeaveOutRemoved()
    {
        _isPeerShort = _changes.LackedRoom || _pg.Followers.IsFull(_peer);
        if (!_isPeerShort) { return; }
        _leftOut = _pg.Images.Removed();
        if (_leftOut.Count == 0 || Sabotage.Is(SabotageKind.TransferForgetsPurgeEpoch)) { return; }
        Reached.Mark("osd: state transfer leaves out a removed image");
        // Not the present epoch: without monitors the follower may never get that.
        foreach (ulong id in _leftOut)
        {
            Epoch removed = _shard.Map.TryGetImage(new ImageId(id), out ImageInfo? it) ? it.Changed : _shard.Map.Epoch;
            _purgeEpoch = Math.Max(_purgeEpoch, removed.Value);
        }
    }

    private bool IsLeftOut(ImageId image) => _leftOut.BinarySearch(image.Value) >= 0;

    private async ReactorTask<Errno> ConnectAsync()
    {
        if (!_shard.Map.TryGetOsd(new OsdId(_peer.Value), out OsdInfo? osd) || osd.ClusterAddress is null)
        {
            return Errno.NotFound;
        }
        int shard = _shard.Host.Directory.ShardOf(_pg.Id, _peer);
        _connection = _shard.Transport.Connect(osd.ClusterAddress,
            _shard.Host.HelloTo(shard) with { Features = HelloFeatures.StateTransferLink }, this);
        bool isConnected = await _up;
        _shard.OnPeerDialed(_peer, isConnected);
        return isConnected ? Errno.None : Errno.NotConnected;
    }

    private async ReactorTask<Errno> SendStateAsync(List<byte[]> sessions)
    {
        // A follower may always become as full as its leader.
        bool isSpare = _pg.Group!.CanSpare(_peer)
            && _shard.Objects.FreeBytes >= _shard.Space.FloorOf(RoomPurpose.CatchUp);
        int flags = (_isUrgent ? StateTransferMessage.Urgent : 0) | (isSpare ? StateTransferMessage.Spare : 0)
            | (_leftOut.Count > 0 ? StateTransferMessage.LacksRemoved : 0);
        Errno status = await AskAsync(StateTransferOp.Begin, (byte)flags, 0, _base);
        if (status == Errno.Exists) { return Errno.None; } // the follower's log reaches the index after all
        WasRefused = status == Errno.Busy;
        if (status == Errno.None)
        {
            _shard.Log.Info($"pg {_pg.Id}: hands its state over to osd.{_peer.Value}, which the log no longer reaches");
        }
        foreach (byte[] page in sessions)
        {
            if (status == Errno.None) { status = await AskAsync(StateTransferOp.Sessions, 0, 0, page); }
        }
        // The first objects of the list may need the room that the last ones free.
        if (status == Errno.None && _isPeerShort && !Sabotage.Is(SabotageKind.OutdatedObjectsKept))
        {
            status = await SendObjectsAsync(onlyList: true);
        }
        if (status != Errno.None) { return status; }
        status = await SendObjectsAsync(onlyList: false);
        if (status == Errno.None) { status = await _stream.DrainAsync(); }
        WasHeldUp = status is Errno.Again or Errno.NotConnected && IsAlive;
        int pageBytes = _body.Length - StateTransferMessage.HeaderBytes;
        foreach (byte[] page in LostRangePages.Pack(_shard.Objects.LostRanges.Of(_pg.Id), pageBytes))
        {
            if (status == Errno.None) { status = await AskAsync(StateTransferOp.LostRanges, 0, 0, page); }
        }
        return status == Errno.None ? await AskAsync(StateTransferOp.End, 0, 0, []) : status;
    }

    /// <summary>Packs the sessions into pages of one message each: two bytes for the
    /// length, then the stored form.</summary>
    private List<byte[]> PackSessions()
    {
        List<byte[]> pages = [];
        byte[] page = new byte[_body.Length - StateTransferMessage.HeaderBytes];
        int used = 0;
        foreach (ImageSession session in _pg.Sessions.Images)
        {
            if (IsLeftOut(session.Image)) { continue; }
            if (page.Length - used < session.StoredBytes + sizeof(ushort))
            {
                pages.Add(page[..used]);
                used = 0;
            }
            int length = session.Store(page.AsSpan(used + sizeof(ushort)), _index);
            BitConverter.TryWriteBytes(page.AsSpan(used), (ushort)length);
            used += sizeof(ushort) + length;
        }
        if (used > 0) { pages.Add(page[..used]); }
        return pages;
    }

    private async ReactorTask<Errno> SendObjectsAsync(bool onlyList)
    {
        ObjectVersion[] page = new ObjectVersion[StateTransferMessage.MaxListItems];
        ObjectId? after = null;
        while (true)
        {
            int count = _shard.Objects.List(_pg.Id, after, page);
            bool more = count == page.Length;
            after = more ? page[^1].Object : null;
            count = DropLeftOut(page.AsSpan(0, count));
            byte[] items = new byte[count * StateTransferMessage.ListItemBytes];
            PackList(page.AsSpan(0, count), items);
            int flags = (more ? StateTransferMessage.More : 0) | (TellsChanges ? StateTransferMessage.Changes : 0)
                | (onlyList ? StateTransferMessage.Sheds : 0);
            Errno status = await AskAsync(StateTransferOp.Objects, (byte)flags, (ushort)count, items);
            (byte[] wanted, ulong[] versions) = ([.. _wanted], [.. _versions]); // the next answer overwrites them
            for (int i = 0; status == Errno.None && !onlyList && i < count; i++)
            {
                if ((wanted[i / 8] & (1 << (i % 8))) != 0) { status = await SendObjectAsync(page[i], versions[i]); }
                _pg.Followers.OnPassed(_peer, in page[i]);
            }
            if (status != Errno.None || !more) { return status; }
        }
    }

    /// <returns>Number of lines that stay, at the start of the page.</returns>
    private int DropLeftOut(Span<ObjectVersion> page)
    {
        int count = 0;
        foreach (ObjectVersion line in page)
        {
            if (!IsLeftOut(line.Object.Image)) { page[count++] = line; }
        }
        return count;
    }

    /// <param name="theirs">The version that the follower has, or 0.</param>
    private ReactorTask<Errno> SendObjectAsync(ObjectVersion listed, ulong theirs)
    {
        // Asked now, to include what has changed while the objects before this one were sent.
        bool isKnown = _changes.TryFind(listed.Object, theirs, _shard.Objects.VersionOf(_pg.Id, listed.Object),
            out ulong units);
        // The first change in a lost range has marked blocks in all units.
        if (theirs <= _shard.Objects.LostRanges.Find(_pg.Id, listed.Object.Image)?.Version)
        {
            isKnown &= Sabotage.Is(SabotageKind.LostRangeSentAsChanges);
        }
        if (isKnown) { Reached.Mark("osd: state transfer sends only what has changed"); }
        if (Sabotage.Is(SabotageKind.RowsListedBeforeBlocks)) { _hadHistory = HasHistory(listed.Object); }
        return _stream.SendObjectAsync(listed.Object, listed.Version, isKnown ? units : null);
    }

    private bool HasHistory(ObjectId obj) => _shard.Objects.History.Of(new ObjectKey(_pg.Id, obj)).Newest != 0
        && !Sabotage.Is(SabotageKind.HistoryNotHandedOver);

    private static void PackList(ReadOnlySpan<ObjectVersion> page, Span<byte> items)
    {
        WireWriter writer = new(items);
        foreach (ObjectVersion line in page)
        {
            writer.U64(line.Object.Image.Value);
            writer.U32(line.Object.Index);
            writer.U64(line.Version);
        }
    }

    private ReactorTask<Errno> AskAsync(StateTransferOp op, byte flags, ushort count, byte[] items)
    {
        StateTransferMessage message = MessageOf(op, flags, count);
        message.Items = items;
        if (op == StateTransferOp.Begin)
        {
            (message.Version, message.PurgeEpoch) = (_lastIndex, _purgeEpoch);
            message.Tag = ForgottenForks.DepthAhead(_pg);
        }
        if (op == StateTransferOp.Begin && _depth > 0)
        {
            byte[] withSplit = [.. _pg.Splits.Newest.ToBytes(), .. items];
            message.Count = (ushort)(withSplit.Length - items.Length);
            message.Items = withSplit;
        }
        if (op == StateTransferOp.Objects && message.HasChanges)
        {
            message.Version = (ulong)_shard.Objects.Options.BlocksPerAu;
        }
        return AskAsync(message.Write(_body));
    }

    private StateTransferMessage MessageOf(StateTransferOp op, byte flags, ushort count) => new()
    {
        Op = op,
        Flags = flags,
        Count = count,
        Pg = _pg.Id,
        Incarnation = _pg.Group!.Config.Incarnation,
        Index = _index,
        Term = _term,
        TrimEpoch = Sabotage.Is(SabotageKind.TrimEpochNotHandedOver) ? 0 : _shard.Objects.History.Catalog.Epoch,
    };

    private async ReactorTask<Errno> AskAsync(int length)
    {
        if (!IsAlive) { return Errno.Stale; }
        _answered.Reset();
        Errno sent = _connection!.TrySend(FrameType.RecoveryRequest, _body.AsSpan(0, length));
        if (sent != Errno.None) { return sent; }
        _isAsking = true;
        NoteProgress();
        Errno status = await _answered;
        _isAsking = false;
        return status;
    }

    // ---- for the stream of objects ----

    /// <summary>True if the connection is up, and this node still leads in the term in which the state transfer
    /// began. A split ends it, too: the objects of the child turn into holes.</summary>
    private bool IsAlive => !_isClosed && _pg.Group is { IsLeader: true } group && group.Term == _leaderTerm
        && _pg.Splits.Depth == _depth && !_pg.Splits.IsForking;

    /// <summary>True if the next attempt can send only the changed parts of an object.</summary>
    private bool TellsChanges => _shard.Objects.Options.SlotsPerObject <= StateTransferChanges.MaxUnits;

    /// <summary>True if the next attempt will have less to do.</summary>
    public bool HasProgressed => TellsChanges && _changes.HasProgressed;

    /// <summary>Also true if the log is about to run short for this state transfer, unless it has progressed.</summary>
    bool IStateTransferPath.IsUrgent => _isUrgent || (!HasProgressed && _pg.Group!.PinnedBytes > PinLimit / 2);

    /// <summary>Sends blocks of one object; the buffer is retained until they are sent.</summary>
    Errno IStateTransferPath.TrySend(StateTransferPart part)
    {
        if (!IsAlive) { return Errno.Stale; }
        int flags = (part.HasMore ? StateTransferMessage.More : 0) | (part.HasLost ? StateTransferMessage.Lost : 0)
            | (part.ChangedUnits is null ? 0 : StateTransferMessage.Changes);
        // Asked only now, when all blocks have been read: a change meanwhile may have made the first row.
        if (!part.HasMore && (_hadHistory ?? HasHistory(part.Object))) { flags |= StateTransferMessage.History; }
        StateTransferMessage message = MessageOf(StateTransferOp.Data, (byte)flags, (ushort)part.Count);
        message.Object = part.Object;
        message.Version = part.Version;
        message.Tag = part.Tag;
        message.PurgeEpoch = part.ChangedUnits ?? 0;
        message.Items = part.Items;
        int length = message.Write(_body);
        NoteProgress();
        if (part.Count == 0) { return _connection!.TrySend(FrameType.RecoveryRequest, _body.AsSpan(0, length)); }
        PayloadPart payload = new(part.Buffer!, 0, part.Count * Units.BlockBytes);
        return _connection!.TrySend(FrameType.RecoveryRequest, _body.AsSpan(0, length),
            MemoryMarshal.CreateReadOnlySpan(ref payload, 1));
    }

    void IStateTransferPath.OnTaken(StateTransferPart last) => _changes.OnTaken(last.Object, last.Version);

    public void NoteProgress() => _progressNanos = _shard.Reactor.NowNanos;

    public void OnUp(IConnection connection)
    {
        bool isRight = connection.PeerHello is { Role: PeerRole.Osd } peer && peer.NodeId == _peer.Value;
        if (isRight) { _up.Set(true); }
        else { connection.Close(Errno.Stale); } // another server has this address now
    }

    public void OnFrame(IConnection connection, in Frame frame)
    {
        if (frame.Type != FrameType.RecoveryReply
            || !StateTransferAnswer.TryRead(frame.Body, out StateTransferAnswer answer)
            || answer.Pg != _pg.Id)
        {
            connection.Close(Errno.Protocol);
            return;
        }
        NoteProgress();
        if (answer.Op == StateTransferOp.Data)
        {
            if (!_stream.TryTakeAnswer(answer.Tag, answer.Status)) { connection.Close(Errno.Protocol); }
            return;
        }
        if (!_isAsking || _answered.IsSet)
        {
            connection.Close(Errno.Protocol);
            return;
        }
        _pg.Followers.OnProgress(1);
        Array.Clear(_wanted);
        answer.Wanted.CopyTo(_wanted);
        Array.Clear(_versions);
        answer.Versions.CopyTo(_versions);
        _answered.Set(answer.Status);
    }

    public void OnClosed(IConnection connection, Errno reason, string detail)
    {
        _isClosed = true;
        _stream.Fail(_whyClosed != Errno.None ? _whyClosed : Errno.NotConnected);
        if (!_up.IsSet) { _up.Set(false); }
        else if (_isAsking && !_answered.IsSet)
        {
            _answered.Set(_whyClosed != Errno.None ? _whyClosed : Errno.NotConnected);
        }
    }

    private void GiveUp(Errno why)
    {
        _whyClosed = why;
        _connection?.Close(why);
    }

    /// <summary>Ends a state transfer that does not progress, for which the log has to keep too many
    /// entries, or whose connection has to be renewed.</summary>
    private void OnTick(long nowNanos)
    {
        if (_connection!.IsOutdated && !Sabotage.Is(SabotageKind.OutdatedConnectionKept))
        {
            GiveUp(Errno.NotPermitted);
            return;
        }
        bool waits = _isAsking || _stream.IsWaiting;
        if (waits && nowNanos - _progressNanos > AnswerNanos) { GiveUp(Errno.TimedOut); }
        else if (_pg.Group!.PinnedBytes > PinLimit || MayHaveClosedLog(nowNanos))
        {
            Reached.Mark("osd: state transfer lets the log go");
            HasLetLogGo = true;
            GiveUp(Errno.NoSpace);
        }
        else { _shard.Reactor.Arm(_timer, nowNanos + TickNanos); }
    }

    /// <summary>True if the log has long taken no entry while this transfer keeps some. Large entries can fill a small
    /// log below <see cref="PinLimit"/>, and all writes of the shard would wait for the follower.</summary>
    private bool MayHaveClosedLog(long nowNanos)
    {
        long entries = _shard.SharedLog.Statistics.Entries;
        if (_pg.Group!.PinnedBytes == 0 || entries != _open.Entries || !_shard.SharedLog.IsAtReserve)
        {
            _open = (entries, nowNanos);
        }
        return nowNanos - _open.Nanos >= ClosedLogNanos;
    }

    private sealed class TickTimer(StateTransferSource source) : TimerEntry
    {
        public override void OnTimer(long nowNanos) => source.OnTick(nowNanos);
    }
}
