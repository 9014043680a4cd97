using System;
using Fastblock.Native.Base;

namespace Fastblock.Raft;

// Elections: Raft §5.2 and §5.4.1, pre-vote (thesis §9.6), the lease rule for voters (thesis
// §4.2.3 and §6.4.1), priorities.
internal sealed partial class RaftNode
{
    /// <summary>Head start of the preferred leader over the other candidates, in
    /// percent of an election timeout.</summary>
    private const int PreferredPercent = 15;

    /// <summary>Longest delay of a campaign that a slow device causes.</summary>
    private const long MaxSpreadNanos = 10 * Units.NanosPerSecond;

    /// <summary>Pause between the first campaigns in a forked group, whose other replicas are about to exist.</summary>
    private const long HurryNanos = 5 * Units.NanosPerMilli;

    private long _hurriesUntil = long.MinValue;

    /// <summary>Time at which the newest term or vote went to the device.</summary>
    private long _savingSince;

    /// <summary>Time at which this node itself last heard from its leader, merged heartbeats aside, or
    /// long.MinValue.</summary>
    private long _heardAt = long.MinValue;

    /// <summary>Time before which this node grants no vote: a restarted voter does not
    /// know what it heard before.</summary>
    private long _noVoteBefore = long.MinValue;

    /// <summary>True while the deadline only checks whether the leader was heard from; false while it starts an
    /// election.</summary>
    private bool _checking;
    private long _heardWhenArmed;

    /// <summary>True while a pre-candidate still counts the votes of its campaign in this term. A voter's disk may
    /// take longer than a whole election time to store a vote.</summary>
    private bool _takesLateVotes;

    private NodeId _preferred;
    private bool _needsState;
    private bool _lostLog;

    /// <summary>See <see cref="RaftStart.VoteFloor"/>; default = this node's own log counts.</summary>
    private LogEnd _voteFloor;

    /// <summary>True if the state here is incomplete: only a state transfer from the leader helps.</summary>
    public bool NeedsState => _needsState;

    /// <summary>True if <see cref="VoteEnd"/> covers all that was ever acknowledged here.</summary>
    public bool KnowsEnd { get; private set; }

    public NodeId Preferred => _preferred;

    /// <summary>Sets the preferred leader. Takes effect with the next deadline.</summary>
    public void SetPreferred(NodeId preferred) => _preferred = preferred;

    /// <summary>Notes that the current leader was heard from by other means than a message of this group.</summary>
    public void OnHeard(long at) => _heardAt = Math.Max(_heardAt, at);

    /// <summary>Lets a node of a forked group vote at once. It has a term, but has promised no leader anything.
    /// </summary>
    /// <param name="campaigns">True for the one node that does not wait for an election timeout.</param>
    public void BeginForked(bool campaigns, long now)
    {
        _noVoteBefore = long.MinValue;
        if (campaigns) { (_deadline, _hurriesUntil) = (now, now + _electionTimeout); }
    }

    private bool MayCampaign =>
        !_isRetiring && !IsIncomplete && (_members.IsVoter(_self) || IsNotOutYet);

    /// <summary>True while the entry that removes this voter is not known to be committed. This voter's log may be the
    /// only one that is long enough. So it campaigns without counting itself, and steps aside once the entry is
    /// committed (thesis §4.2.2).</summary>
    private bool IsNotOutYet => _configs.CurrentIndex > _commit && !Sabotage.Is(SabotageKind.RemovedNeverCampaigns) &&
        _configs.At(_configs.CurrentIndex.Previous, out _).IsVoter(_self);

    /// <summary>True if the candidate's log allows a vote. Membership plays no part: this node's configuration may be
    /// out of date, and the candidate does the counting (docs/design/replication.md, "Membership changes").</summary>
    private bool MayVoteFor(in RaftMessage request) => KnowsEnd && _log.IsUpToDate(request.Index, request.LogTerm) &&
        new LogEnd(request.LogTerm, request.Index) >= _voteFloor;

    private bool IsAlone => _members.All.Length == 1 && _members.IsVoter(_self);

    private void StartElections(long now)
    {
        // Before a restart, a node that was in a term may have answered a leader. Such an answer is a promise to grant
        // no vote for a while. There is none in term 0, nor in a group that always had one member. A node that is alone
        // because others were removed may have given one of them that promise.
        bool isFounderAlone = IsAlone && _configs.CurrentIndex == default;
        bool mayHavePromised = _term > default(Term) && !isFounderAlone;
        if (mayHavePromised) { _noVoteBefore = now + _electionTimeout; }
        long from = mayHavePromised ? _noVoteBefore : now;
        _checking = false;
        _deadline = isFounderAlone ? now : from + Jitter();
    }

    /// <summary>Returns when this voter last heard from its leader, directly or by merged heartbeats.</summary>
    private long HeardAt() =>
        _leader.IsNone || _role == RaftRole.Leader ? _heardAt : Math.Max(_heardAt, _heartbeats.HeardAt(_leader));

    /// <summary>Keeps the time that the merged heartbeats report, before their leader is forgotten.</summary>
    private void NoteHeard() => _heardAt = HeardAt();

    /// <summary>True if this voter must ignore requests for votes, because a leader may rely on that.</summary>
    private bool KeepsStill(long now)
    {
        if (now < _noVoteBefore) { return true; }
        long heard = _role == RaftRole.Leader ? QuorumStamp() : HeardAt();
        return heard > now - _electionTimeout;
    }

    /// <summary>Returns a random time within half an election timeout. The preferred leader
    /// draws from its first part. A shunned node lets the others try twice before.</summary>
    private long Jitter()
    {
        long half = _electionTimeout / 2;
        long first = _electionTimeout * PreferredPercent / 100;
        if (IsShunned || _gaveWayIn == _term) { return (2 * _electionTimeout) + _prng.Between(0, half); }
        if (_preferred.IsNone) { return _prng.Between(0, half); }
        return _preferred == _self ? _prng.Between(0, first) : _prng.Between(first, half);
    }

    private void ArmElection(long now)
    {
        long heard = HeardAt();
        if (heard > now - _electionTimeout)
        {
            ArmCheck(heard);
            return;
        }
        _checking = false;
        _deadline = now + _electionTimeout + Jitter();
    }

    private void ArmCheck(long heard)
    {
        _checking = true;
        _heardWhenArmed = heard;
        _deadline = heard + _electionTimeout;
    }

    private void OnElectionTimer(long now, Effects effects)
    {
        long heard = HeardAt();
        if (_checking)
        {
            if (heard > _heardWhenArmed)
            {
                ArmCheck(heard);
                return;
            }
            // Silence. From here on the time is random and exact, so that the members and the groups do
            // not all campaign at once.
            _checking = false;
            _deadline = heard + _electionTimeout + Jitter();
            return;
        }
        if (now < _deadline) { return; }
        if (heard > now - _electionTimeout)
        {
            ArmCheck(heard);
            return;
        }
        // A node that has not even stored its last vote would only spoil the election that it voted in.
        if (!MayCampaign || !IsHardStateDurable)
        {
            ForgetLeader(effects);
            _deadline = now + _electionTimeout;
            return;
        }
        PreCampaign(now, effects);
    }

    private void ForgetLeader(Effects effects)
    {
        if (_leader.IsNone) { return; }
        NoteHeard();
        _leader = NodeId.None;
        _matched = default;
        _leaderCommit = default;
        _leaderStamp = long.MinValue;
        _ackDue = false;
        _ackNoRoom = false;
        effects.LeadershipChanged = true;
    }

    private void PreCampaign(long now, Effects effects)
    {
        ForgetLeader(effects);
        _wasHeldUp = _role == RaftRole.PreCandidate && HasMajority(preVote: true);
        _takesLateVotes = _role == RaftRole.Candidate || (_role == RaftRole.PreCandidate && _takesLateVotes);
        _role = RaftRole.PreCandidate;
        MessageFlags doubts = FlagOfDoubts();
        foreach (Progress peer in _peers) { peer.PreVote = Ballot.None; }
        _checking = false;
        _deadline = now + (_electionTimeout / 4) + _prng.Between(0, _electionTimeout / 2);
        if (now < _hurriesUntil) { _deadline = now + HurryNanos; }
        if (Wins(preVote: true))
        {
            Campaign(transfer: false, now, effects);
            return;
        }
        AskForVotes(MessageKind.PreVoteRequest, _term.Next, doubts, effects);
    }

    private void Campaign(bool transfer, long now, Effects effects)
    {
        ForgetLeader(effects);
        _role = RaftRole.Candidate;
        _term = _term.Next;
        _vote = _self;
        foreach (Progress peer in _peers) { peer.Vote = Ballot.None; }
        _matched = default;
        SaveHardState(now, effects);
        _checking = false;
        _deadline = now + (_electionTimeout / 2) + _prng.Between(0, _electionTimeout / 2);
        effects.LeadershipChanged = true;
        // Held until this node's own vote is durable, like every message of the new term.
        MessageFlags flags = transfer ? MessageFlags.Transfer : MessageFlags.None;
        AskForVotes(MessageKind.VoteRequest, _term, flags | FlagOfDoubts(), effects);
        // only when sabotaged: otherwise nothing is durable immediately
        if (IsHardStateDurable) { CountVotes(now, effects); }
    }

    private void AskForVotes(MessageKind kind, Term term, MessageFlags flags, Effects effects)
    {
        foreach (Progress peer in _peers)
        {
            if (!peer.IsVoter) { continue; }
            RaftMessage request = Message(kind, peer.Id);
            request.Term = term;
            request.Flags = flags;
            request.Index = _log.LastIndex;
            request.LogTerm = _log.LastTerm;
            Send(in request, effects);
        }
    }

    private void OnVoteRequest(in RaftMessage request, long now, Effects effects)
    {
        bool free = (_vote.IsNone && _leader.IsNone) || _vote == request.From;
        // Raft §5.4.1: a leader's log must hold all that a majority has acknowledged. This node may
        // be part of that majority.
        bool granted = free && MayVoteFor(in request);
        if (granted)
        {
            if (_vote != request.From)
            {
                _vote = request.From;
                SaveHardState(now, effects);
            }
            if (_role != RaftRole.Follower) { _role = RaftRole.Follower; }
            ArmElection(now);
        }
        // A vote that is forgotten in a crash could be cast twice, so Send holds the reply until the vote is durable.
        RaftMessage reply = Message(MessageKind.VoteReply, request.From);
        reply.Flags = FlagsOfVote(in request, granted);
        Send(in reply, effects);
    }

    private void OnPreVoteRequest(in RaftMessage request, long now, Effects effects)
    {
        NoteCandidate(in request, now);
        bool granted = request.Term > _term && MayVoteFor(in request);
        RaftMessage reply = Message(MessageKind.PreVoteReply, request.From);
        reply.Term = granted ? request.Term : _term; // a refusal carries this node's term, a grant the requested one
        reply.Flags = FlagsOfVote(in request, granted);
        // The candidate would drop an abstention from an older term.
        bool abstains = BallotOf(in reply) == Ballot.Abstained;
        if (abstains && request.Term > _term) { reply.Term = TermOfCandidate(in request); }
        Send(in reply, effects);
    }

    private void OnPreVoteReply(in RaftMessage reply, long now, Effects effects)
    {
        Ballot ballot = BallotOf(in reply);
        if (_role != RaftRole.PreCandidate || ballot == Ballot.None) { return; }
        if (ballot != Ballot.Abstained && reply.Term != _term.Next) { return; }
        _peers[PeerIndex(reply.From)].PreVote = ballot;
        if (Wins(preVote: true)) { Campaign(transfer: false, now, effects); }
    }

    private void OnVoteReply(in RaftMessage reply, long now, Effects effects)
    {
        Ballot ballot = BallotOf(in reply);
        if (!TakesVotes || ballot == Ballot.None) { return; }
        _peers[PeerIndex(reply.From)].Vote = ballot;
        CountVotes(now, effects);
    }

    private void OnTimeoutNow(in RaftMessage message, long now, Effects effects)
    {
        // Only the leader may ask for this, after it has given up its lease, and only a node that can lead obeys.
        if (_role != RaftRole.Follower || message.From != _leader) { return; }
        if (!MayCampaign)
        {
            _ackDue |= _isRetiring; // the answer's frame says so, and the leader looks for another successor
            effects.SendDue |= _ackDue;
            return;
        }
        Reached.Mark("raft: campaign on transfer");
        _givenBy = message.From;
        Campaign(transfer: true, now, effects);
    }

    private bool TakesVotes => _role == RaftRole.Candidate || (_role == RaftRole.PreCandidate && _takesLateVotes);

    /// <summary>Lets the election go on now that this node's vote is stored and sent.</summary>
    private void OnVoteDurable(long now, Effects effects)
    {
        if (_role == RaftRole.Leader || _isSuspended) { return; }
        // Others learn of a campaign only once it is stored. So the next ones must lie further apart than that takes.
        long least = _electionTimeout / 4, took = now - _savingSince;
        long spread = took > least ? _prng.Between(0, Math.Min(4 * took, MaxSpreadNanos)) : 0;
        if (!_checking) { _deadline = Math.Max(_deadline, now + least + spread); }
        CountVotes(now, effects);
    }

    private void CountVotes(long now, Effects effects)
    {
        // This node's own vote counts like any other: once it is durable.
        bool needsNoVotes = _term == _forcedTerm || _term == _permittedTerm;
        if (TakesVotes && IsHardStateDurable && (needsNoVotes || Wins(preVote: false)))
        {
            BecomeLeader(now, effects);
        }
    }

    private bool Wins(bool preVote) => HasMajority(preVote)
        && OutweighsDoubts(_members.Voters, preVote) && OutweighsDoubts(_members.Outgoing, preVote);

    /// <summary>True if the configuration's majority has granted its vote, this node included.</summary>
    private bool HasMajority(bool preVote)
    {
        ReadOnlySpan<NodeId> all = _members.All;
        Span<long> values = stackalloc long[all.Length];
        for (int i = 0; i < all.Length; i++)
        {
            values[i] = BallotOf(all[i], preVote) is Ballot.Granted or Ballot.Doubtful ? 1 : 0;
        }
        return MajorityOf(values, own: 1, SabotageKind.ElectByIncomingOnly) > 0;
    }
}
