using System;
using Fastblock.Native.Base;

namespace Fastblock.Raft;

// The end of an incarnation (docs/design/failures.md, "A lost majority"). A group whose majority is lost for good can
// no longer decide anything. Its operator decides in its place, outside the group, that one replica's log counts from
// now on. A PG's node no longer takes part, and the group continues as another incarnation, which is another RaftNode.
// The monitors have only one incarnation, so their node takes the group over. So does one of two voters that has the
// monitors' permit (docs/design/pairs.md), and that loses nothing.
internal sealed partial class RaftNode
{
    private bool _isSuspended;

    /// <summary>Term in which this node needs no votes, by <see cref="TryTakeOver"/>; default = none.</summary>
    private Term _forcedTerm;

    /// <summary>The same by <see cref="TryGoAlone"/>, until the new configuration is proposed.</summary>
    private Term _permittedTerm;

    /// <summary>Term in which this node has proposed a joint configuration, and not yet its end.</summary>
    private Term _ownJointTerm;

    /// <summary>True if this node leads without votes. The host must propose the configuration that has this node
    /// alone: nothing is committed before.</summary>
    public bool IsTakingOver => IsLeader && _term == _forcedTerm && !IsAlone;

    /// <summary>Makes this node the leader without an election, in the same incarnation. Only safe if no other member
    /// ever takes part again: this log may lack what they have committed.</summary>
    /// <returns>False if the log or the state is incomplete, or a running member has more.</returns>
    public bool TryTakeOver(long now, Effects effects)
    {
        if (_isSuspended || _needsState || _lostLog || _voteFloor != default) { return false; }
        if (IsLeader && IsAlone) { _forcedTerm = default; } // from now on, members may join
        if (IsLeader || (_term == _forcedTerm && _term != default && TakesVotes)) { return true; }
        if (IsOutrun(now)) { return false; }
        _forcedTerm = _term.Next;
        Campaign(transfer: false, now, effects);
        return true;
    }

    /// <summary>True if the group is a pair, whose voters may get permits to go on alone.</summary>
    public bool IsPair { get; set; }

    /// <summary>True if this node leads by a permit. The host must propose the configuration in which all others are
    /// learners: the leader is not ready before that is committed.</summary>
    public bool IsGoingAlone => IsLeader && _term == _permittedTerm;

    /// <summary>True if a permit would help, and lose nothing: every majority needs this node and another one, and the
    /// device has all that this node knows.</summary>
    public bool MayGoAlone => MayCampaign && !_isSuspended && IsHardStateDurable && SharesEveryMajority
        && (IsLeader ? !IsGoingAlone : _durable == _log.LastIndex) && !AwaitsPartner();

    /// <summary>True if each set of voters has this node and at most one other, and some set has another. The
    /// outgoing set is enough if this node knows that no log has left it.</summary>
    public bool SharesEveryMajority => (!_members.IsJoint || Array.IndexOf(_members.Outgoing, _self) >= 0)
        && ((int.Max(_members.Voters.Length, _members.Outgoing.Length) == 2 && _members.IsIncoming(_self))
            || (_members.Outgoing.Length == 2 && _ownJointTerm == _term));

    /// <summary>Time at which this node has last heard its leader or, as a leader, its majority.</summary>
    public long LastContact => IsLeader ? QuorumStamp() : HeardAt();

    /// <summary>Uses a permit: leads in its term, without votes.</summary>
    /// <returns>False if the permit has come too late, or the other voter may hold a lease.</returns>
    public bool TryGoAlone(Term permitted, long now, Effects effects)
    {
        if (permitted != _term.Next && !Sabotage.Is(SabotageKind.PermitOfAnyTerm)) { return false; }
        if (!MayGoAlone && !Sabotage.Is(SabotageKind.PermitNotRechecked)) { return false; }
        if (!IsLeader && KeepsStill(now) && !Sabotage.Is(SabotageKind.LeaseNotAwaited)) { return false; }
        _permittedTerm = _term.Next;
        BeginNextTerm(now, effects);
        return true;
    }

    /// <summary>Campaigns at once. A leader gives up its lease by that, so its voters need not wait.</summary>
    public void BeginNextTerm(long now, Effects effects)
    {
        bool hasLed = IsLeader;
        if (hasLed) { BecomeFollower(_term, NodeId.None, now, effects); }
        Campaign(transfer: hasLed, now, effects);
    }

    /// <summary>True if this node has left its group for ever.</summary>
    public bool IsSuspended => _isSuspended;

    /// <summary>Ends this node's part in the group: it neither votes nor acknowledges, campaigns or leads. Its earlier
    /// promises were made in good faith and are durable. Later requests are ignored.</summary>
    public void Suspend(long now, Effects effects)
    {
        if (_isSuspended) { return; }
        Reached.Mark("raft: takes no part any more");
        if (_role == RaftRole.Follower)
        {
            ForgetLeader(effects);
        }
        else
        {
            BecomeFollower(_term, NodeId.None, now, effects);
        }
        _isSuspended = true;
        _held.Clear(); // votes and acknowledgements that were never sent
        _deadline = long.MaxValue;
    }

    /// <summary>Commits the whole log of a suspended node. Every write that was acknowledged by a majority with this
    /// node has its entry here. The other entries cannot be told apart from those.</summary>
    /// <returns>False if the end of the log is not durable yet, or the state is not complete.</returns>
    public bool TryCommitAll(Effects effects)
    {
        Invariant.Require(_isSuspended);
        if (_needsState || _lostLog || _durable < _log.LastIndex) { return false; }
        effects.CommitMoved |= _commit < _log.LastIndex;
        _commit = _log.LastIndex;
        CheckInvariants();
        return true;
    }
}
