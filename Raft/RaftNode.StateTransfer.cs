using System;
using Fastblock.Native.Base;

namespace Fastblock.Raft;

// Followers that need entries that are no longer in the log (Raft §7). The role transfers the whole state to one
// follower of a group at a time. Meanwhile it turns down requests for others. So the leader requests nothing for
// followers that do not answer, and a follower that was turned down gets the next turn.
internal sealed partial class RaftNode
{
    /// <summary>Election timeouts without an answer after which no state transfer to a
    /// follower is requested any more.</summary>
    private const int SilentTimeouts = 4;

    private void NeedStateTransfer(Progress peer, long now)
    {
        if (peer.State == ProgressState.Snapshot) { return; }
        Reached.Mark("raft: follower needs a state transfer");
        peer.BecomeSnapshot();
        _deadline = Math.Min(_deadline, now);
    }

    /// <summary>Reports that the host cannot read committed entries that this peer needs (damaged, or released in the
    /// meantime). Only a state transfer helps.</summary>
    public void OnEntriesUnavailable(int peerIndex, long now, Effects effects)
    {
        if (_role != RaftRole.Leader) { return; }
        NeedStateTransfer(_peers[peerIndex], now);
        AskStateTransfer(_peers[peerIndex], now, effects);
    }

    /// <summary>Leader: drops an uncommitted entry that the host can no longer read, with all later ones, and steps
    /// down. Only this leader could count them for this node, and it counts nothing more in this term.</summary>
    /// <returns>False if the entry is of an older term. Its leader may have committed it with this node's
    /// acknowledgement, so the host has to report <see cref="OnLogLost"/>.</returns>
    public bool TryDropUnreadable(LogIndex index, long now, Effects effects)
    {
        Invariant.Require(_role == RaftRole.Leader);
        if (!_log.TryTerm(index, out Term term) || term != _term) { return false; }
        Reached.Mark("raft: leader drops entries that it cannot read");
        CutOff(index, now, effects);
        effects.TruncateFrom = index;
        BecomeFollower(_term, NodeId.None, now, effects);
        return true;
    }

    private bool CanBeHandedOver(Progress peer, long now) => peer.State == ProgressState.Snapshot &&
        (StampOf(peer) > now - (SilentTimeouts * _electionTimeout)
            || Sabotage.Is(SabotageKind.StateTransferWithoutTurns));

    private void AskStateTransfer(Progress peer, long now, Effects effects)
    {
        if (peer.SnapshotAskedAt > now - _electionTimeout) { return; }
        peer.SnapshotAskedAt = now;
        effects.StateTransfers.PushBack(peer.Id);
    }

    /// <summary>Follower: refuses a state up to (index, term) that the leader offers, if that state lacks entries that
    /// are committed here. It would silently replace them. The leader is denied as in <see cref="Deny"/>.</summary>
    /// <returns>True if the state is refused.</returns>
    public bool RefusesState(LogIndex index, Term term, Effects effects)
    {
        if (_role != RaftRole.Follower || _needsState || !LacksCommitted(index, term)) { return false; }
        effects.Violation = true;
        DenyLeader(effects);
        return true;
    }

    /// <summary>Follower: the newest commit index that its leader has sent.</summary>
    public LogIndex LeaderCommit => _leaderCommit;

    /// <summary>Follower: commits an entry that is committed elsewhere, if this log has it. The leader's log may no
    /// longer reach back to it.</summary>
    /// <returns>False while the entry is here, but not durable.</returns>
    public bool TryCommit(LogEnd entry, Effects effects)
    {
        if (IsLeader || entry.Index <= _commit || !_log.TryTerm(entry.Index, out Term term) || term != entry.Term)
        {
            return true;
        }
        if (entry.Index > _durable) { return false; }
        (_commit, effects.CommitMoved) = (entry.Index, true);
        return true;
    }

    /// <summary>Reports the end of the role's state transfer to a peer. After a success the peer's log begins after
    /// <paramref name="index"/>.</summary>
    public void OnStateTransferEnded(int peerIndex, bool success, LogIndex index, long now, Effects effects)
    {
        if (_role != RaftRole.Leader) { return; }
        GiveTurn(peerIndex, now, effects);
        Progress peer = _peers[peerIndex];
        if (peer.State != ProgressState.Snapshot) { return; }
        if (success)
        {
            peer.NeedsState = false;
            peer.BecomeProbe(index.Next, now);
        }
        peer.NeedsRound = true;
        _deadline = Math.Min(_deadline, now + _config.HeartbeatNanos);
        effects.SendDue = true;
    }

    /// <summary>Requests a state transfer at once for the next waiting peer after this one. Each peer gets one turn in
    /// an election timeout, so that peers that refuse do not pass the turn back and forth.</summary>
    private void GiveTurn(int after, long now, Effects effects)
    {
        for (int i = 1; i < _peers.Length && !Sabotage.Is(SabotageKind.StateTransferWithoutTurns); i++)
        {
            Progress peer = _peers[(after + i) % _peers.Length];
            if (!CanBeHandedOver(peer, now) || peer.StateTransferTurnAt > now - _electionTimeout) { continue; }
            Reached.Mark("raft: next follower's turn for a state transfer");
            (peer.StateTransferTurnAt, peer.SnapshotAskedAt) = (now, now);
            effects.StateTransfers.PushBack(peer.Id);
            return;
        }
    }
}
