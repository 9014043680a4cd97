using System;
using Fastblock.Native.Base;

namespace Fastblock.Raft;

// A node that is about to shut down cleanly stops leading. Its host hands the leadership over, so that the group does
// not have to wait for an election timeout. The same goes for a leader whose device hangs.
internal sealed partial class RaftNode
{
    /// <summary>Election timeouts for which this node's durable log may lag behind the commit index without any
    /// progress.</summary>
    private const int StandstillTimeouts = 4;

    private bool _isRetiring;
    private NodeId _givenBy = NodeId.None; // the leader that made this node campaign
    private LogIndex _durableSeen;
    private long _durableSeenAt;

    /// <summary>The commit index of a leader that has left its pair, and since when it stands.</summary>
    private (Term Term, LogIndex Commit, long Since) _leftAt;

    /// <summary>Term in which this node has given way. It campaigns late until the next one.</summary>
    private Term? _gaveWayIn;

    /// <summary>True if this node should lead only where no other voter can. It then campaigns late.</summary>
    public bool IsShunned { get; set; }

    /// <summary>Stops this node from campaigning. It still votes and takes entries.</summary>
    public void Retire() => _isRetiring = true;

    /// <summary>Leader: steps down, because no majority has room for its uncommitted entries. It drops those of its own
    /// term, as in <see cref="TryDropUnreadable"/>. Older ones may be committed. Only a leader that is elected without
    /// them can remove those, so the others campaign first.</summary>
    public void GiveWay(long now, Effects effects)
    {
        Invariant.Require(_role == RaftRole.Leader);
        if (IsReady)
        {
            CutOff(_commit.Next, now, effects);
            effects.TruncateFrom = _commit.Next;
        }
        else { _gaveWayIn = _term; }
        BecomeFollower(_term, NodeId.None, now, effects);
    }

    /// <summary>True if some of the members are a majority.</summary>
    /// <param name="peers">For each peer, in order: true if it is one of them.</param>
    public bool IsMajority(bool withSelf, ReadOnlySpan<bool> peers)
    {
        ReadOnlySpan<NodeId> all = _members.All;
        Span<long> values = stackalloc long[all.Length];
        int at = 0;
        for (int i = 0; i < all.Length; i++) { values[i] = (all[i] == _self ? withSelf : peers[at++]) ? 1 : 0; }
        return Quorum.Of(_members, values) == 1;
    }

    /// <summary>Lets a standstill of the log count only from a time on: until then the device is merely slow.</summary>
    public void AllowStandstillUntil(long at) => _durableSeenAt = Math.Max(_durableSeenAt, at);

    /// <summary>Hands the leadership over if the log stands still. A device may take requests and finish none,
    /// without an error. Writes that a majority has without this node are still answered. But soon the log takes
    /// nothing more, and reads of the latest writes wait.</summary>
    private void MaybeLeaveToOthers(long now, Effects effects)
    {
        if (IsPair && !_members.IsVoter(_self) && !Sabotage.Is(SabotageKind.LeftLeaderStays))
        {
            // A voter's device may hang. This leader gets no permit, and the other voter asks for none while it leads.
            if ((_leftAt.Term, _leftAt.Commit) != (_term, _commit)) { _leftAt = (_term, _commit, now); }
            if (now - _leftAt.Since >= StandstillTimeouts * _electionTimeout) { StepAside(now, effects); }
            return;
        }
        bool isNeeded = IsPair && SharesEveryMajority; // the commit index then never passes this log
        if (_durable != _durableSeen || _durable >= (isNeeded ? _log.LastIndex : _commit))
        {
            (_durableSeen, _durableSeenAt) = (_durable, now);
            return;
        }
        if (!_transferee.IsNone || now - _durableSeenAt < StandstillTimeouts * _electionTimeout) { return; }
        if (isNeeded)
        {
            StepAside(now, effects);
            return;
        }
        Span<bool> isEnding = stackalloc bool[_peers.Length];
        isEnding.Clear();
        NodeId successor = Successor(isEnding, now);
        if (successor.IsNone) { return; }
        Reached.Mark("raft: leader whose log stands still hands over");
        _ = TransferLeadership(successor, now, effects);
    }

    /// <summary>Returns the member that should lead after this leader: among the fit ones that were heard from
    /// recently, the one with the longest log.</summary>
    /// <param name="isEnding">By index in <see cref="Peers"/>: true for members that are about to shut down,
    /// too.</param>
    /// <returns><see cref="NodeId.None"/> if this node does not lead or no member is fit.</returns>
    public NodeId Successor(ReadOnlySpan<bool> isEnding, long now)
    {
        NodeId best = NodeId.None;
        LogIndex match = default;
        for (int i = 0; i < _peers.Length && _role == RaftRole.Leader; i++)
        {
            Progress peer = _peers[i];
            bool fit = !isEnding[i] && _members.IsIncoming(peer.Id) && !peer.NeedsState && !peer.HasNoRoom
                && peer.State == ProgressState.Replicate && IsPeerAlive(i, now);
            // Among equals, the preferred leader wins, so that the leadership does not move twice.
            bool better = best.IsNone || peer.Match > match || (peer.Match == match && peer.Id == _preferred);
            if (fit && better) { (best, match) = (peer.Id, peer.Match); }
        }
        return best;
    }
}
