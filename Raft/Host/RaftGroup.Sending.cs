using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Log;

namespace Fastblock.Raft.Host;

// Sends to the peers at the end of a turn: one acknowledgement to the leader, or entries to the followers. Entries come
// from the log's memory, or from the device for followers that are far behind.
internal sealed partial class RaftGroup
{
    /// <summary>Bytes counted for an entry beside its payload.</summary>
    private const int EntryOverheadBytes = 64;

    /// <summary>Time for which a slow peer gets no entries after it has refused one. Clients do not wait for its log,
    /// so that log stays full. Every group would read its next entries back and send them in vain, many times a
    /// second.</summary>
    private const long SlowPeerPauseNanos = 500 * Units.NanosPerMilli;

    /// <summary>Election timeouts for which a full voter may refuse an entry before the leader acts.</summary>
    private const int RefusedTimeouts = 4;

    private bool _sendDue;

    internal bool IsBlockedOn(PeerLink link)
    {
        foreach (GroupPeer peer in _peers)
        {
            if (peer.Link == link && peer.IsBlocked)
            {
                _sendDue = true;
                return true;
            }
        }
        return false;
    }

    /// <summary>True while a member's log is short of room and makes progress in freeing some.</summary>
    private bool IsHeldBackByPeer()
    {
        long now = _host.Reactor.NowNanos;
        for (int i = 0; i < _peers.Length; i++)
        {
            if (_peers[i].Link.Pace.HoldsBack(now) && _node.Peers[i].IsVoter && _peers[i].IsReachable
                && !_peers[i].Link.Condition.IsSlow)
            {
                Reached.Mark("replication: clients' entries wait for a peer's log");
                return true;
            }
        }
        return false;
    }

    /// <summary>True if a peer votes, is fed from the log, and lacks an entry. One that is slow or away does not count
    /// while the others are a majority.</summary>
    internal bool AwaitsVoter(int at, LogIndex index)
    {
        Progress peer = _node.Peers[at];
        if (!peer.IsVoter || peer.Match >= index || peer.State == ProgressState.Snapshot) { return false; }
        return (_peers[at].IsReachable && _peers[at].Link.Condition is { IsSlow: false, IsAway: false })
            || !_node.CanCommitWithout(at, _host.Reactor.NowNanos);
    }

    /// <summary>Gets a full member past an entry that it keeps refusing: the trim that makes room comes after that
    /// entry. See docs/design/devices.md, "Full shards".</summary>
    private void TendFullMembers(long now)
    {
        long timeout = _host.ElectionTimeoutNanos;
        for (int i = 0; i < _peers.Length && IsLeader; i++)
        {
            Progress peer = _node.Peers[i];
            if (!_peers[i].Link.IsFull || peer.State == ProgressState.Snapshot
                || peer.RefusedAt < now - timeout || peer.RefusesSince > now - (RefusedTimeouts * timeout))
            {
                continue;
            }
            bool needsState = peer.Match < _applied
                && (_node.CanCommitWithout(i, now) || Machine.HasRemovedSince(peer.Match));
            bool isBlocking = peer.IsVoter && peer.Match >= _node.Commit && peer.Match < _node.Log.LastIndex
                && _pending[(int)(peer.Match - _applied)].PayloadBytes > 0 && !Voters.IsSpare(i)
                && (_node.IsReady || CanOthersElect(now));
            if (!needsState && !isBlocking) { continue; }
            _host.Log.Info($"group {Id}: peer {peer.Id} has no free space for entry {peer.Match.Next}; "
                + (needsState ? "it gets the whole state" : "the leader gives way"));
            Effects effects = BeginStep();
            if (needsState) { _node.OnEntriesUnavailable(i, now, effects); } else { _node.GiveWay(now, effects); }
            if (effects.TruncateFrom != default) { TruncateLog(effects.TruncateFrom); }
            EndStep(effects);
        }
    }

    /// <summary>True if the other members that are alive are a majority. Only they can elect a leader that lacks an
    /// entry of this node.</summary>
    private bool CanOthersElect(long now)
    {
        Span<bool> counts = stackalloc bool[_peers.Length];
        for (int i = 0; i < counts.Length; i++) { counts[i] = _node.IsPeerAlive(i, now); }
        return _node.IsMajority(withSelf: false, counts);
    }

    /// <summary>True if an answer from here would reach the peer as its leader. A replica that is
    /// receiving state does not answer.</summary>
    internal bool Follows(PeerLink link) =>
        !_isClosed && _takesPart && !IsRecovering && _node.Role == RaftRole.Follower && _node.Leader == link.Id;

    private void SendDue()
    {
        if (!_sendDue) { return; }
        _sendDue = false;
        if (_node.TryTakeAck(out RaftMessage ack)) { Send(in ack); }
        if (!_node.IsLeader) { return; }
        Voters.Age(_host.Reactor.NowNanos);
        for (int i = 0; i < _peers.Length; i++)
        {
            if (_peers[i].IsReachable) { SendAppends(i); }
        }
    }

    private void SendAppends(int at)
    {
        GroupPeer peer = _peers[at];
        PeerLink link = peer.Link;
        long now = _host.Reactor.NowNanos;
        peer.IsBlocked = false;
        bool isPaused = link.Condition.IsSlow && _node.Peers[at].RefusedAt > now - SlowPeerPauseNanos
            && _node.CanCommitWithout(at, now);
        if (isPaused)
        {
            Reached.Mark("replication: slow peer without room gets a pause");
            ReturnReader(peer);
        }
        while (_node.TryPrepareAppend(at, now, out RaftMessage message))
        {
            // Followers serve reads, too. A read on this leader must never miss what a follower has already shown.
            if (!Sabotage.Is(SabotageKind.FollowersAheadOfLeader))
            {
                message.Commit = LogIndex.Min(message.Commit, _applied);
            }
            if (message.EntryCount > 0 && Voters.IsSpare(at)) { message.Flags |= MessageFlags.Spare; }
            bool hasRoom = !isPaused && link.HasRoom();
            peer.IsBlocked = !isPaused && !hasRoom;
            if (!hasRoom && !_node.Peers[at].NeedsRound) { return; }
            if (!link.Writer.TryBegin(Id, Config.Incarnation, in message))
            {
                link.Flush();
                continue;
            }
            int bytes = 0;
            Fill outcome = hasRoom ? AddEntries(at, in message, out bytes) : Fill.Waiting;
            if (outcome == Fill.FrameFull && bytes == 0)
            {
                link.Writer.Cancel();
                link.Flush();
                continue;
            }
            if (bytes == 0 && message.EntryCount > 0 && !_node.Peers[at].NeedsRound)
            {
                link.Writer.Cancel();
                return;
            }
            message.EntryCount = link.Writer.End();
            _host.OnLinkPending(link);
            _node.OnAppendSent(at, in message, bytes, now);
            if (outcome == Fill.Waiting) { return; }
        }
        // A reader that waits for the peer's window keeps its buffers. One that has nothing more to send must return
        // them: this code may not run again for a long time.
        bool isSent = _node.Peers[at].Next > _node.Log.LastIndex || _node.Peers[at].State != ProgressState.Replicate;
        if (isSent || (!_needsReader && !_node.TryPrepareAppend(at, now, out _))) { ReturnReader(peer); }
    }

    /// <summary>Gives back the buffers of a peer's reader, unless it is reading.</summary>
    private void ReturnReader(GroupPeer peer)
    {
        if (peer.CatchUp is not { IsBusy: false } reader) { return; }
        _host.ReturnReader(reader);
        peer.CatchUp = null;
    }

    private enum Fill : byte { Complete, FrameFull, Waiting }

    /// <summary>True if the last pass over the entries needed the device.</summary>
    private bool _needsReader;

    private Fill AddEntries(int at, in RaftMessage message, out int bytes)
    {
        bytes = 0;
        _needsReader = false;
        for (int i = 0; i < message.EntryCount; i++)
        {
            LogIndex index = message.Index + (ulong)i + 1;
            LogEntryBuffer? entry = FindEntry(at, index, out bool borrowed);
            if (entry == null) { return Fill.Waiting; }
            bool added = _peers[at].Link.Writer.TryAddEntry(new Term(entry.Term), (EntryKind)entry.Kind,
                entry.Header, entry.Crcs, entry.Payload, entry.PayloadOffset, entry.PayloadBytes);
            int size = entry.PayloadBytes + entry.Header.Length + EntryOverheadBytes;
            if (!borrowed) { entry.Clear(); }
            if (!added) { return Fill.FrameFull; }
            bytes += size;
        }
        return Fill.Complete;
    }

    /// <summary>Finds an entry in the log's memory or in the reader's. Null = it is
    /// being read, or cannot be read.</summary>
    private LogEntryBuffer? FindEntry(int at, LogIndex index, out bool borrowed)
    {
        borrowed = false;
        GroupPeer peer = _peers[at];
        if (peer.CatchUp is { } reader && reader.TryGet(index, out LogEntryBuffer? read))
        {
            if (_node.Log.TryTerm(index, out Term term) && term.Value == read!.Term)
            {
                borrowed = true;
                _needsReader = true;
                return read;
            }
            // Read in an earlier leadership of this node: the log has another entry there by now.
            ReturnReader(peer);
        }
        Errno status = _host.DiskLog.TryReadCached(Id, index.Value, withPayload: true, _host.ReadBuffer);
        if (status == Errno.None) { return _host.ReadBuffer; }
        _needsReader = true;
        if (status == Errno.Again) { StartReading(at, index); } else { OnUnreadable(at, index, status); }
        return null;
    }

    private void StartReading(int at, LogIndex from)
    {
        GroupPeer peer = _peers[at];
        peer.CatchUp ??= _host.TryRentReader();
        if (peer.CatchUp is null) { _host.ReadLater(this); }
        if (peer.CatchUp is not { IsBusy: false } reader) { return; }
        ulong left = _node.Log.LastIndex - from + 1;
        // A probe carries one entry. Whether the next ones are wanted is not known before its answer.
        int depth = _node.Peers[at].State == ProgressState.Probe ? 1 : CatchUpReader.Depth;
        int count = (int)ulong.Min(left, (ulong)depth);
        ReadAhead(peer, reader, from, count).Start();
    }

    private async ReactorTask ReadAhead(GroupPeer peer, CatchUpReader reader, LogIndex from, int count)
    {
        Term term = _node.Term;
        await reader.ReadAsync(_host.DiskLog, Id, from, count);
        int at = Array.IndexOf(_peers, peer); // the peer may have left the group, or moved in the list
        if (_isClosed || at < 0 || !_node.IsLeader || !peer.IsReachable)
        {
            ReturnReader(peer);
            return;
        }
        if (!reader.TryGet(from, out _) && reader.Status != Errno.None)
        {
            Errno status = reader.Status;
            ReturnReader(peer);
            if (status == Errno.NoBuffers)
            {
                Reached.Mark("replication: no buffer to read back an entry");
                _host.ReadLater(this);
                return;
            }
            bool isStateEnough = from <= _node.Commit || Sabotage.Is(SabotageKind.UnreadableEntryKept);
            if (isStateEnough) { OnUnreadable(at, from, status); }
            // Read in an earlier leadership of this node, the log may have another entry there by now.
            else if (term == _node.Term) { OnUncommittedUnreadable(from); }
        }
        TrySendAgain();
    }

    /// <summary>Sends again what could not be sent before.</summary>
    internal void TrySendAgain()
    {
        if (_isClosed) { return; }
        _sendDue = true;
        _host.MarkReady(this);
    }

    /// <summary>Called when the log cannot return a committed entry: the follower needs the whole state.</summary>
    private void OnUnreadable(int at, LogIndex index, Errno status)
    {
        _host.Log.Warn(
            $"group {Id}: entry {index} cannot be read for peer {_node.Peers[at].Id}: {ErrnoText.Of(status)}");
        Effects effects = BeginStep();
        _node.OnEntriesUnavailable(at, _host.Reactor.NowNanos, effects);
        EndStep(effects);
    }

    /// <summary>Called when the log cannot return an entry that is not committed. The state lacks it too, so a follower
    /// would wait for it for ever. The group continues without the entry, or with another replica's copy.</summary>
    private void OnUncommittedUnreadable(LogIndex index)
    {
        _host.Log.Error($"group {Id}: the log has lost entry {index} and those behind it");
        Effects effects = BeginStep();
        if (!_node.TryDropUnreadable(index, _host.Reactor.NowNanos, effects))
        {
            Reached.Mark("replication: leader lost an entry of an older term");
            OnLogLost();
            return;
        }
        TruncateLog(effects.TruncateFrom);
        EndStep(effects);
    }
}
