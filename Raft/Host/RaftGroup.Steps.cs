using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft.Host.Wire;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Raft.Host;

// Steps of the Raft node; .Effects carries out their effects. Calls the role only for Reserve and OnDropped.
internal sealed partial class RaftGroup
{
    private bool _isCorrupted;
    private LogIndex _durableIndex;
    private Term _durableTerm;

    internal ReadOnlySpan<GroupPeer> Peers => _peers;

    internal bool IsReadyQueued { get; set; }

    internal bool HasPendingReads => !_isClosed && !_unconfirmedReads.IsEmpty;

    /// <summary>True while the group is in the host's list of groups with reads to confirm.</summary>
    internal bool IsAsking { get; set; }

    /// <summary>Index up to which the log may release entries.</summary>
    internal LogIndex Released { get; private set; }

    internal byte[] HardStateKey => _hardStateKey;

    internal byte[] CommitKey => _commitKey;

    internal LogEnd VoteEnd => _node.VoteEnd;
    internal bool KnowsEnd => _node.KnowsEnd;

    /// <summary>The commit index that was last written to the group's record.</summary>
    internal LogIndex MarkedCommit { get; set; }

    /// <summary>Index up to which a restart may take entries for committed. After a restart, applying
    /// them again takes a while.</summary>
    internal LogIndex KnownCommit => LogIndex.Max(_applied, _node.Releasable);

    /// <summary>Called when the group exists durably here: it takes part from now on.</summary>
    internal void BecomeDurable()
    {
        if (_isClosed) { return; }
        _takesPart = true;
        Pair?.HeardNanos = _host.Reactor.NowNanos;
        FollowPreference();
        foreach (GroupPeer peer in _peers) { peer.Link.MaybeDial(); }
        TendSeeking(_host.Reactor.NowNanos);
        if (_isCorrupted) { _corruptionUntold = true; }
        _host.MarkReady(this);
    }

    /// <summary>Takes the descriptions of the log's entries from its replay, while the group is opened.
    /// Entries up to the applied index are only shown to the state machine again; the others wait to be
    /// committed. An incomplete state is shown nothing: the entries that belong to it are unknown, and a
    /// state transfer will supply the rest.</summary>
    internal void Load(RaftReplay replay)
    {
        for (LogIndex index = _node.Log.BaseIndex.Next; index <= LogIndex.Min(_applied, _node.Log.LastIndex);
            index = index.Next)
        {
            _ = _node.Log.TryTerm(index, out Term term);
            bool known = replay.TryTake(Id, Config.Incarnation, index, term, out PendingEntry entry);
            // The log's index and its replay agree, except for lost entries.
            Invariant.Require(known || _isCorrupted);
            if (!known || entry.Kind != EntryKind.Data || IsRecovering) { continue; }
            LogLocation at = entry.PayloadAt;
            if (entry.PayloadBytes > 0)
            {
                bool placed = _host.DiskLog.TryGetPayloadAt(Id, index.Value, out at); // the cleaner may have moved it
                Invariant.Require(placed);
            }
            Machine.Replay(new AppliedEntry
            {
                Index = index,
                Term = term,
                Header = entry.Header,
                PayloadBytes = entry.PayloadBytes,
                PayloadAt = at,
                Crcs = entry.Crcs,
            });
        }
        for (LogIndex index = _applied.Next; index <= _node.Log.LastIndex; index = index.Next)
        {
            _ = _node.Log.TryTerm(index, out Term term);
            bool found = replay.TryTake(Id, Config.Incarnation, index, term, out PendingEntry entry);
            Invariant.Require(found || _isCorrupted);
            if (!found) { entry = new PendingEntry { Term = term, Kind = EntryKind.NoOp, Bytes = [] }; }
            entry.Waiter = null;
            _pending.PushBack(entry);
            Account(Cost(in entry));
            // The room was there at the append, and nothing else may have taken it since.
            if (entry.Kind == EntryKind.Data) { _ = Machine.Reserve(entry.View(index)); }
        }
    }

    internal void Disarm() => _host.Reactor.Disarm(_timer);

    internal void Close()
    {
        _isClosed = true;
        Disarm();
        _host.VoidNotes(this, default);
        LeaveFollowedSlot();
        foreach (GroupPeer peer in _peers) { LetGo(peer); }
        TendSeeking(_host.Reactor.NowNanos);
        DropPending(_applied.Next);
        _host.MarkReady(this); // waiters are called in the turn
    }

    internal void OnTimer(long now)
    {
        if (_isClosed) { return; }
        Effects effects = BeginStep();
        _node.AllowStandstillUntil(_host.LogDueAt);
        _node.OnTimer(now, effects);
        EndStep(effects);
        TendFullMembers(now);
        bool isMoving = _target is not null && !_isTargetReached && _node.IsLeader;
        if (isMoving || _node.IsGoingAlone) { _host.MarkReady(this); }
    }

    internal void OnMessage(PeerLink link, in RaftMessage message, ReadOnlySpan<ReceivedEntry> entries,
        in RaftFrameReader frame, PooledBuffer? payload, long now)
    {
        if (!_takesPart || _isClosed) { return; }
        if (!LetsIn(link, message.Kind))
        {
            if (message.Kind == MessageKind.AppendReply) { OnGreeted(link, in message); }
            return;
        }
        Pair?.HeardNanos = now;
        Span<EntryMeta> metas = stackalloc EntryMeta[entries.Length];
        int configs = 0;
        for (int i = 0; i < entries.Length; i++)
        {
            metas[i] = new EntryMeta(entries[i].Term, entries[i].Kind);
            if (entries[i].Kind == EntryKind.Config) { configs++; }
        }
        RaftMembers[] members = [];
        if (configs > 0 && !TryReadMembers(entries, in frame, members = new RaftMembers[configs]))
        {
            OnViolation();
            return;
        }
        Effects effects = BeginStep();
        _node.Step(in message, metas, members, now, effects);
        if (effects.TruncateFrom != default) { TruncateLog(effects.TruncateFrom); }
        if (effects.AppendFrom != default)
        {
            // Term and vote first: after a crash between the two, no entry may have a term that is unknown.
            SaveHardStateOf(effects);
            AppendReceived(in message, entries, in frame, payload, now, effects);
        }
        EndStep(effects);
        if (message.Kind == MessageKind.AppendReply && _node.IsLeader) { MaybeAddSlot(link.Id); }
        if (message.Kind is MessageKind.ReadIndex or MessageKind.ReadIndexReply && message.Term == _node.Term)
        {
            OnReadMessage(link, in message);
        }
    }

    private static bool TryReadMembers(ReadOnlySpan<ReceivedEntry> entries, in RaftFrameReader frame,
        RaftMembers[] into)
    {
        int count = 0;
        foreach (ref readonly ReceivedEntry entry in entries)
        {
            if (entry.Kind != EntryKind.Config) { continue; }
            if (!RaftMembers.TryDecode(frame.Header(in entry), out RaftMembers? members)) { return false; }
            into[count++] = members;
        }
        return true;
    }

    /// <returns>True the first time since <see cref="StepDurable"/>.</returns>
    internal bool OnEntryDurable(LogIndex index, Term term)
    {
        if (index > _applied && index - _applied <= (ulong)_pending.Count)
        {
            _pending[(int)(index - _applied) - 1].Waiter?.OnDurable();
        }
        bool first = _durableIndex == default;
        _durableIndex = index;
        _durableTerm = term;
        return first;
    }

    internal void StepDurable()
    {
        LogIndex index = _durableIndex;
        _durableIndex = default;
        if (_isClosed) { return; }
        Effects effects = BeginStep();
        _node.OnLogDurable(index, _durableTerm, _host.Reactor.NowNanos, effects);
        EndStep(effects);
    }

    internal void OnHardStateDurable(ulong version)
    {
        if (_isClosed) { return; }
        Effects effects = BeginStep();
        _node.OnHardStateDurable(version, _host.Reactor.NowNanos, effects);
        EndStep(effects);
    }

    internal void OnHeartbeatsAcked()
    {
        Effects effects = BeginStep();
        _node.OnHeartbeatsAcked(effects);
        EndStep(effects);
    }

    internal void OnLinkChanged(PeerLink link)
    {
        if (_isClosed) { return; }
        for (int i = 0; i < _peers.Length; i++)
        {
            if (_peers[i].Link != link) { continue; }
            if (!_peers[i].IsReachable) { ReturnReader(_peers[i]); }
            _peers[i].Question?.Forget();
            if (HasReplicaReads) { _host.MarkReady(this); }
            Effects effects = BeginStep();
            // the node still sees the acknowledgements so far
            _node.OnPeerConnection(i, _host.Reactor.NowNanos, effects);
            // The set of heartbeats is agreed again; the group joins it after the peer's next answer.
            RemoveSlot(_peers[i]);
            EndStep(effects);
        }
    }

    /// <summary>Called when acknowledged entries are gone from the log: this replica acknowledges nothing
    /// before a state transfer.</summary>
    internal void OnLogLost()
    {
        if (_isClosed || _isCorrupted) { return; }
        _isCorrupted = true;
        IsRecovering = true;
        _corruptionUntold = true;
        _host.NoteLoss(this);
        Effects effects = BeginStep();
        _node.OnLogLost(_host.Reactor.NowNanos, effects);
        AskForState(effects);
    }

    /// <summary>Marks a state that is wrong as incomplete, so that a transfer follows. A leader steps down.</summary>
    /// <returns>None, or the reason why not now.</returns>
    public Errno GiveUpState()
    {
        Errno status = _isClosed || IsRecovering ? Errno.Stale : _host.SaveRecovery(this, lost: false, done: null);
        if (status != Errno.None) { return status; }
        IsRecovering = true;
        Effects effects = BeginStep();
        _node.OnRecoveryBegins(_host.Reactor.NowNanos, effects);
        AskForState(effects);
        return Errno.None;
    }

    private void AskForState(Effects effects)
    {
        // The leader believes that this replica is complete, and may send nothing for weeks. So the replica asks.
        if (_followLink is { } link)
        {
            _node.OnHeard(link.Receiver.HeardAt);
            LeaveFollowedSlot();
        }
        EndStep(effects);
        _host.MarkReady(this);
    }

    /// <summary>Returns how far the log may release entries once the role agrees, and asks the
    /// role to make that possible.</summary>
    internal LogIndex WantRelease(LogIndex upTo)
    {
        LogIndex wanted = LogIndex.Min(upTo, LogIndex.Min(LogIndex.Min(_applied, _node.Durable), _pin));
        if (_isClosed || IsRecovering) { return Released; }
        if (wanted > Released)
        {
            _releaseWanted = wanted;
            _host.MarkReady(this);
        }
        return wanted;
    }

    /// <summary>Releases entries for the log, up to the returned index.</summary>
    internal LogIndex TakeRelease(LogIndex upTo)
    {
        // The group was removed while the log waited. Its records may be those of another replica by now.
        if (_isClosed) { return Released; }
        LogIndex answer = KeepMembers(LogIndex.Min(upTo, LogIndex.Min(Released, _pin)));
        if (answer > _node.Log.BaseIndex) { _node.OnLogReleased(LogIndex.Min(answer, _node.Releasable)); }
        return answer;
    }
}
