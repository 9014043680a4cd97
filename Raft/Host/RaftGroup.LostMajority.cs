using System;

namespace Fastblock.Raft.Host;

// Ends an incarnation on this replica: see RaftNode.LostMajority and RaftHost.LostMajority.
internal sealed partial class RaftGroup
{
    /// <summary>True if the replica permanently takes no part any more, even after restarts. The entries in its log
    /// stay readable.</summary>
    public bool IsSuspended => _node.IsSuspended;

    /// <summary>Time since which the replica knows no leader; long.MaxValue = it knows one.</summary>
    public long LeaderlessSince => _leaderlessSince;

    /// <summary>End of the log by which the replica votes.</summary>
    public LogEnd VotesAs => _node.VoteEnd;

    public Term LastTerm => _node.Log.LastTerm;

    /// <summary>Suspends the replica: from now on it ignores all messages, and its host abstains for it.</summary>
    public void Suspend()
    {
        if (_isClosed || _node.IsSuspended) { return; }
        _host.SaveSuspended(this);
        Effects effects = BeginStep();
        _node.Suspend(_host.Reactor.NowNanos, effects);
        EndStep(effects);
        _takesPart = false;
        Disarm();
        TendSeeking(_host.Reactor.NowNanos);
        _host.MarkReady(this);
    }

    /// <summary>Makes this replica the only member, without a majority. Call it until that is so.</summary>
    /// <inheritdoc cref="RaftNode.TryTakeOver"/>
    public bool TryTakeOver()
    {
        if (_isClosed || IsRecovering || _isCorrupted) { return false; }
        if (!_takesPart) { return true; } // the new group is not durable yet
        Effects effects = BeginStep();
        bool hasBegun = _node.TryTakeOver(_host.Reactor.NowNanos, effects);
        EndStep(effects);
        return hasBegun;
    }

    /// <summary>Null unless the group is a pair.</summary>
    public PairWatch? Pair { get; private set; }

    /// <inheritdoc cref="RaftNode.MayGoAlone"/>
    public bool MayGoAlone => _takesPart && !_isClosed && _host.IsStarted && _node.MayGoAlone;

    /// <inheritdoc cref="RaftNode.IsPair"/>
    public void SetPair(bool isPair) =>
        (_node.IsPair, Pair) = (isPair, isPair ? Pair ?? new(_host, this, _node) : null);

    /// <inheritdoc cref="RaftNode.TryGoAlone"/>
    public bool TryGoAlone(Term permitted)
    {
        if (!_takesPart || _isClosed || !_host.IsStarted) { return false; }
        Effects effects = BeginStep();
        bool hasBegun = _node.TryGoAlone(permitted, _host.Reactor.NowNanos, effects);
        EndStep(effects);
        return hasBegun;
    }

    /// <summary>Leader: has itself elected again, so that no permit for the next term can be used.</summary>
    public void BeginNextTerm()
    {
        Effects effects = BeginStep();
        _node.BeginNextTerm(_host.Reactor.NowNanos, effects);
        EndStep(effects);
    }

    private void LeaveOthersBehind()
    {
        NodeId[] others = Array.FindAll(Members.All.ToArray(), id => id != _node.Self);
        _node.CancelTransfer();
        _isTargetReached = false;
        ProposeMembers(Members.With([_node.Self], default, others, Members));
    }

    /// <summary>Commits the whole log of a suspended replica. The next turn applies it.</summary>
    /// <returns>False while the end of the log is not durable, and always if the state is incomplete.</returns>
    public bool TryCommitAll()
    {
        if (_isClosed || IsRecovering || _isCorrupted) { return false; }
        Effects effects = BeginStep();
        bool done = _node.TryCommitAll(effects);
        EndStep(effects);
        return done;
    }
}
