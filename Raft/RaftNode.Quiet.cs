namespace Fastblock.Raft;

// An idle group needs no timer: merged heartbeats renew what would expire.
internal sealed partial class RaftNode
{
    /// <summary>True if <see cref="OnTimer"/> has nothing to do, at any time, while merged heartbeats work for this
    /// group. For a leader, every peer has to answer them; for a follower, its leader has to be heard from through
    /// them. The host may skip the timer until they fail.</summary>
    public bool IsQuiet => _role == RaftRole.Leader ? HasNothingToTell : _role == RaftRole.Follower && _checking;

    /// <summary>Leader: true if every member has all entries and knows the commit
    /// index, and no other member should lead.</summary>
    private bool HasNothingToTell
    {
        get
        {
            bool isSettled = IsReady && _durable == _log.LastIndex && !IsChanging && _members.IsVoter(_self)
                && _reads.IsEmpty && _transferee.IsNone &&
                (_preferred.IsNone || _preferred == _self);
            if (!isSettled) { return false; }
            foreach (Progress peer in _peers)
            {
                if (peer.NeedsRound || peer.State != ProgressState.Replicate || peer.Match < _log.LastIndex
                    || IsBehind(peer))
                {
                    return false;
                }
            }
            return true;
        }
    }

    /// <summary>True if the peer may not know the newest commit index.</summary>
    private bool IsBehind(Progress peer) =>
        peer.State == ProgressState.Replicate && (peer.SentCommit < _commit || peer.AckStamp < peer.CommitStamp);

    /// <summary>Tells peers the commit index without waiting for the timer, if the group is set to.</summary>
    private void AnnounceCommit(Effects effects)
    {
        if (_config.AnnouncesCommits) { TellCommit(effects); }
    }

    /// <summary>Leader: sends the commit index now, to the followers that lack it.</summary>
    public void TellCommit(Effects effects)
    {
        foreach (Progress peer in _peers)
        {
            peer.NeedsRound |= peer.State == ProgressState.Replicate && peer.SentCommit < _commit;
        }
        effects.SendDue = true;
    }
}
