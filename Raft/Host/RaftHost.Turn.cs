using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft.Host.Wire;

namespace Fastblock.Raft.Host;

// What drives the groups: turns of the reactor, durable log records, timers, and requests from the log's cleaner.
internal sealed partial class RaftHost
{
    /// <summary>Longest wait for the log that still counts as the pace of a slow device.</summary>
    private const long MaxLogPaceNanos = 4 * Units.NanosPerSecond;

    private long _notesWaitSince;
    private long _logDueAt = long.MinValue;

    /// <summary>Maximum time that the cleaner waits for a role to persist the entries of a segment.
    /// After that it copies them.</summary>
    private const long ReleaseWaitNanos = 200 * Units.NanosPerMilli;

    /// <summary>Pause before another attempt to read an entry when no reader or buffer was free.</summary>
    private const long ReadRetryNanos = Units.NanosPerMilli;

    /// <summary>A call that is queued at most once at a time.</summary>
    private sealed class QueuedCall(Action call) : IRunnable
    {
        private bool _isQueued;

        /// <returns>False if the call is queued already.</returns>
        public bool TryQueue()
        {
            bool wasQueued = _isQueued;
            _isQueued = true;
            return !wasQueued;
        }

        public void Run()
        {
            _isQueued = false;
            call();
        }
    }

    private readonly QueuedCall _turn;
    private readonly CallbackTimer _beatTimer;
    private readonly RingQueue<LogNote> _notes = new(256);
    private readonly List<RaftGroup> _touched = [];
    private readonly List<RaftGroup> _unsavedHardStates = [];
    private readonly List<ReleaseWait> _releaseWaits = [];
    private readonly Stack<ReleaseWait> _freeReleaseWaits = new();
    private readonly Stack<CatchUpReader> _freeReaders = new();
    private readonly List<RaftGroup> _readLater = [];
    private readonly CallbackTimer _readTimer;
    private readonly HeartbeatChange[] _changes = new HeartbeatChange[HeartbeatSender.MaxChanges];
    private readonly byte[] _beatBytes = new byte[HeartbeatFrames.MaxBytes];
    private List<RaftGroup> _ready = [];
    private List<RaftGroup> _running = [];
    private List<PeerLink> _pendingLinks = [];
    private List<PeerLink> _flushing = [];
    private int _readers;

    /// <summary>Queues the group for the next turn.</summary>
    internal void MarkReady(RaftGroup group)
    {
        if (group.IsReadyQueued) { return; }
        group.IsReadyQueued = true;
        _ready.Add(group);
        QueueTurn();
    }

    /// <summary>Queues the link. Its messages go out at the end of the turn.</summary>
    internal void OnLinkPending(PeerLink link)
    {
        if (link.IsPendingQueued) { return; }
        link.IsPendingQueued = true;
        _pendingLinks.Add(link);
        QueueTurn();
    }

    private void QueueTurn()
    {
        if (_turn.TryQueue()) { Reactor.Enqueue(_turn); }
    }

    private void RunTurn()
    {
        // Groups that become ready meanwhile, for example because a role proposes after Apply, wait for the next turn.
        (_running, _ready) = (_ready, _running);
        foreach (RaftGroup group in _running)
        {
            group.IsReadyQueued = false;
            group.RunTurn();
        }
        _running.Clear();
        (_flushing, _pendingLinks) = (_pendingLinks, _flushing);
        foreach (PeerLink link in _flushing)
        {
            link.IsPendingQueued = false;
            link.Flush();
        }
        _flushing.Clear();
    }

    // ---- durability ----

    internal void AddNote(in LogNote note)
    {
        Invariant.Require(_notes.IsEmpty || _notes[_notes.Count - 1].Sequence <= note.Sequence);
        if (_notes.IsEmpty) { _notesWaitSince = Reactor.NowNanos; }
        _notes.PushBack(note);
    }

    /// <summary>Voids the notes of entries from <paramref name="from"/> on, which were cut off. Their durability no
    /// longer counts, even if an entry with the same index and term is appended later.</summary>
    internal void VoidNotes(RaftGroup group, LogIndex from)
    {
        for (int i = 0; i < _notes.Count; i++)
        {
            ref LogNote note = ref _notes[i];
            if (note.Group == group && note.Kind == LogNoteKind.Entry && note.Number >= from.Value)
            {
                note.Kind = LogNoteKind.Void;
                note.Group = null;
            }
        }
    }

    /// <summary>Time of a device write on most peers, if they are slow; else 0.</summary>
    public long SlowPeersWriteNanos { get; set; }

    /// <summary>Time by which the log's next write should be durable: twice as long as its last one, or as one of
    /// the peers, which takes two device writes. When all devices become slow, only the peers show that in time.
    /// </summary>
    internal long LogDueAt => SlowPeersWriteNanos == 0 ? _logDueAt
        : Math.Max(_logDueAt, _notesWaitSince + (4 * Math.Min(SlowPeersWriteNanos, MaxLogPaceNanos / 4)));

    public void OnLogDurable(ulong sequence)
    {
        if (Failure != Errno.None) { return; }
        long now = Reactor.NowNanos, took = _notes.IsEmpty ? 0 : now - _notesWaitSince;
        (_logDueAt, _notesWaitSince) = (now + Math.Min(2 * took, MaxLogPaceNanos), now);
        (bool hasEntry, bool hasVote) = (false, false);
        while (!_notes.IsEmpty && _notes[0].Sequence <= sequence)
        {
            LogNote note = _notes.PopFront();
            hasEntry |= note.Kind is LogNoteKind.Entry;
            hasVote |= note.Kind is LogNoteKind.HardState;
            switch (note.Kind)
            {
                case LogNoteKind.Entry:
                    if (note.Group!.OnEntryDurable(new LogIndex(note.Number), note.Term)) { _touched.Add(note.Group); }
                    break;
                case LogNoteKind.HardState:
                    note.Group!.OnHardStateDurable(note.Number);
                    break;
                case LogNoteKind.Members:
                    note.Group!.OnMembersSaved(new LogIndex(note.Number));
                    break;
                case LogNoteKind.Created:
                    note.Group!.BecomeDurable();
                    break;
                default:
                    break;
            }
            note.Waiter?.OnCommitted(default);
        }
        if (hasEntry || hasVote) { Gate?.OnPromised(sequence, hasVote); }
        // One step per group for all its entries of the batch.
        foreach (RaftGroup group in _touched) { group.StepDurable(); }
        _touched.Clear();
    }

    public void OnLogFailed(Errno status)
    {
        if (Failure != Errno.None) { return; }
        Failure = status;
        Log.Error($"the shard's log has failed ({ErrnoText.Of(status)}): nothing is acknowledged any more");
        Stop();
        OnFailed?.Invoke(status);
    }

    public async ReactorTask<ulong> ReleaseUpToAsync(PgId group, ulong upTo)
    {
        if (FindGroup(group) is not { } open) { return 0; }
        LogIndex wanted = open.WantRelease(new LogIndex(upTo));
        // The role may first need device writes of its own. The log does not wait for long: it copies what is left.
        if (open.Released < wanted)
        {
            if (!_freeReleaseWaits.TryPop(out ReleaseWait? wait)) { wait = new ReleaseWait(Reactor); }
            _releaseWaits.Add(wait);
            await wait.WaitAsync(open, wanted, ReleaseWaitNanos);
            _ = _releaseWaits.Remove(wait);
            _freeReleaseWaits.Push(wait);
        }
        return open.TakeRelease(LogIndex.Min(wanted, new LogIndex(upTo))).Value;
    }

    /// <summary>Called when a group releases entries.</summary>
    internal void OnReleased(RaftGroup group)
    {
        foreach (ReleaseWait wait in _releaseWaits) { wait.OnReleased(group); }
    }

    public void OnEntryLost(PgId group, ulong index)
    {
        Log.Error($"group {group}: the log has lost entry {index} and those behind it");
        FindGroup(group)?.OnLogLost();
    }

    // ---- time ----

    /// <summary>Rounds a time down to the shard's heartbeat grid. Deadlines that need no precision lie on this grid, so
    /// that an idle shard wakes up once per interval.</summary>
    internal long OnGrid(long nanos) => nanos - (nanos % Options.HeartbeatNanos);

    private void ArmBeat(long now) => Reactor.Arm(_beatTimer, OnGrid(now) + Options.HeartbeatNanos);

    private void OnBeatTimer(long now)
    {
        if (!IsStarted) { return; }
        bool hasFailed = false;
        foreach (PeerLink link in _links.Values)
        {
            hasFailed |= link.Watch(now);
            link.Beat(now, _beatBytes, _changes);
            link.KnockIfAcross();
        }
        TendReadHere();
        _ends?.Tend(_groups.Values, now);
        TendKeys(now);
        if (hasFailed) { WakeResting(); } // once, even if all fail together, as after a pause of the process
        if (_groups.Count > 0 || _links.Count > 0)
        {
            ArmBeat(now);
        }
        else
        {
            ArmBeat(now + Options.ElectionTimeoutNanos);
        }
    }

    private (object? Known, object? Own) _keysTended; // compared by reference

    /// <summary>Renews connections after a change of keys, one with each heartbeat. No link waits for another,
    /// whose peer may take no new connections.</summary>
    private void TendKeys(long now)
    {
        if (Options.Keys is not { } keys || _keysTended == keys.Version) { return; }
        (object, object?) seen = keys.Version;
        bool areAllDone = true;
        bool mayRenew = true;
        foreach (PeerLink link in _links.Values)
        {
            areAllDone &= link.TendKeys(keys, ref mayRenew, now);
            if (Sabotage.Is(SabotageKind.OutdatedConnectionKept)) { mayRenew &= areAllDone; }
        }
        if (areAllDone) { _keysTended = seen; }
    }

    /// <summary>Groups with reads that wait for a leader elsewhere, and some whose reads have ended.</summary>
    private readonly List<RaftGroup> _readHere = [];

    internal void OnReadingHere(RaftGroup group)
    {
        if (group.IsReadHere) { return; }
        group.IsReadHere = true;
        _readHere.Add(group);
    }

    /// <summary>Lets each group check its reads: a request to a leader, or its answer, may be lost.</summary>
    private void TendReadHere()
    {
        for (int i = _readHere.Count - 1; i >= 0; i--)
        {
            RaftGroup group = _readHere[i];
            if (group.HasReplicaReads) { MarkReady(group); }
            else
            {
                group.IsReadHere = false;
                _readHere.RemoveAt(i);
            }
        }
    }

    /// <summary>Starts the groups' own timers again after the links on which they rested have fallen silent.</summary>
    private void WakeResting()
    {
        foreach (RaftGroup group in _groups.Values)
        {
            if (group.IsResting) { group.Arm(); }
        }
    }

    // ---- links ----

    /// <summary>Called when a link came up or went down.</summary>
    internal void OnLinkChanged(PeerLink link)
    {
        // The keys may have changed since its handshake began.
        if (!Sabotage.Is(SabotageKind.OutdatedConnectionKept)) { _keysTended = default; }
        Grants.OnPeersChanged();
        foreach (RaftGroup group in _groups.Values) { group.OnLinkChanged(link); }
    }

    /// <summary>Called when a link that was full may have room again.</summary>
    internal void OnLinkWritable(PeerLink link)
    {
        foreach (RaftGroup group in _groups.Values)
        {
            if (group.IsBlockedOn(link)) { MarkReady(group); }
        }
    }

    // ---- catching up from the device ----

    /// <summary>Retries the group later: it needs an entry from the device, and no reader or buffer was free. Possibly
    /// no other event would call the group: a live peer that has acknowledged every entry sends nothing.</summary>
    internal void ReadLater(RaftGroup group)
    {
        if (!_readLater.Contains(group)) { _readLater.Add(group); }
        if (!_readTimer.IsArmed) { Reactor.Arm(_readTimer, Reactor.NowNanos + ReadRetryNanos); }
    }

    private void OnReadTimer()
    {
        foreach (RaftGroup group in _readLater) { group.TrySendAgain(); } // in the next turn
        _readLater.Clear();
    }

    internal CatchUpReader? TryRentReader()
    {
        if (_freeReaders.TryPop(out CatchUpReader? free)) { return free; }
        if (_readers == ReplicationLimits.MaxCatchUpReaders) { return null; }
        _readers++;
        return new CatchUpReader();
    }

    internal void ReturnReader(CatchUpReader reader)
    {
        reader.Clear();
        _freeReaders.Push(reader);
    }
}
