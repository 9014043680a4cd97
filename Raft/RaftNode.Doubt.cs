using System;
using Fastblock.Native.Base;

namespace Fastblock.Raft;

// Elections with replicas that have cut off a tail of their log (docs/design/log.md, "Doubts"). Most such tails were
// torn by a power cut, and held nothing that was acknowledged. But one disk may have corrupted a tail that did.
//
//   - A vote is doubtful unless the candidate's log reaches the end of the voter's tail.
//   - A candidate wins with a majority of votes that are not doubtful.
//   - It also wins with so many votes that, whichever one is wrong, the others meet every majority.
//   - It does not wait for a voter that abstains or is gone. That voter is the one failure that the group survives.
internal sealed partial class RaftNode
{
    /// <summary><see cref="Doubt.End"/>, until the durable log reaches it; default = no doubt.</summary>
    private LogEnd _doubtedEnd;

    /// <summary>True if the last round of pre-votes had a majority, and failed only by doubts.</summary>
    private bool _wasHeldUp;

    /// <summary>Time of the last request of a candidate that has met doubts, and has a longer log.</summary>
    private long _outrunAt = long.MinValue;

    /// <summary>True if this node would lead, were it not for doubts. It has the longest log of a majority.</summary>
    public bool IsHeldUpByDoubts => _wasHeldUp && _role == RaftRole.PreCandidate;

    /// <summary>True if this node may have acknowledged entries that its log lacks.</summary>
    public bool IsInDoubt => _doubtedEnd != default;

    /// <summary>Tells whether a member's replica will never answer again; null = each may.</summary>
    public Func<NodeId, bool>? IsGone { get; init; }

    /// <summary>True if this node lacks data that a leader needs. Its log may be the longest all the same.</summary>
    private bool IsIncomplete => _needsState || _lostLog || _voteFloor != default;

    /// <summary>Returns the answer of a host that has no replica to a request for a vote.</summary>
    /// <returns>False if the message needs none.</returns>
    public static bool TryAbstain(in RaftMessage request, out RaftMessage reply)
    {
        bool isPreVote = request.Kind == MessageKind.PreVoteRequest;
        reply = new RaftMessage
        {
            Kind = isPreVote ? MessageKind.PreVoteReply : MessageKind.VoteReply,
            Flags = MessageFlags.Reject | MessageFlags.Doubt,
            From = request.To,
            To = request.From,
            Term = TermOfCandidate(in request),
        };
        return (isPreVote || request.Kind == MessageKind.VoteRequest) && request.Is(MessageFlags.Doubt);
    }

    /// <summary>A pre-vote request names the term after its sender's.</summary>
    private static Term TermOfCandidate(in RaftMessage request) =>
        request.Kind == MessageKind.PreVoteRequest && request.Term != default ? new Term(request.Term.Value - 1)
            : request.Term;

    /// <summary>Keeps the promises that the cut tail may have held.</summary>
    private void BeginDoubt(Doubt doubt)
    {
        _doubtedEnd = doubt.End;
        if (Sabotage.Is(SabotageKind.CutVoteForgotten)) { return; }
        Doubt promised = Doubt.About(_term, _vote).And(doubt);
        _term = promised.Term;
        _vote = promised.Vote ?? NodeId.None;
    }

    private void NoteCandidate(in RaftMessage request, long now)
    {
        bool isLonger = new LogEnd(request.LogTerm, request.Index) > new LogEnd(_log.LastTerm, _log.LastIndex);
        if (isLonger && request.Is(MessageFlags.Doubt)) { _outrunAt = now; }
    }

    /// <summary>True if a running member waits for doubts with a longer log. It would lose less by going on.</summary>
    private bool IsOutrun(long now) => _outrunAt > now - (2 * _electionTimeout);

    /// <summary>Flags of the reply to a request for a vote or a pre-vote.</summary>
    private MessageFlags FlagsOfVote(in RaftMessage request, bool granted)
    {
        if (granted)
        {
            bool isDoubtful = new LogEnd(request.LogTerm, request.Index) < _doubtedEnd;
            return isDoubtful ? MessageFlags.Doubt : MessageFlags.None;
        }
        bool abstains = request.Is(MessageFlags.Doubt) && IsIncomplete && !MayVoteFor(in request);
        return abstains ? MessageFlags.Reject | MessageFlags.Doubt : MessageFlags.Reject;
    }

    private static Ballot BallotOf(in RaftMessage reply) =>
        (reply.Is(MessageFlags.Reject), reply.Is(MessageFlags.Doubt)) switch
        {
            (false, false) => Ballot.Granted,
            (false, true) => Ballot.Doubtful,
            (true, true) => Ballot.Abstained,
            (true, false) => Ballot.None,
        };

    /// <summary>The flag of requests that ask voters to tell if they abstain. Set after a doubtful pre-vote.</summary>
    private MessageFlags FlagOfDoubts() =>
        IsInDoubt || Array.Exists(_peers, static peer => peer.PreVote == Ballot.Doubtful) ? MessageFlags.Doubt
            : MessageFlags.None;

    private Ballot BallotOf(NodeId voter, bool preVote)
    {
        if (voter == _self) { return IsInDoubt ? Ballot.Doubtful : Ballot.Granted; }
        Progress peer = _peers[PeerIndex(voter)];
        return preVote ? peer.PreVote : peer.Vote;
    }

    private bool IsExcused(NodeId voter, bool preVote) =>
        BallotOf(voter, preVote) == Ballot.Abstained || IsGone?.Invoke(voter) is true;

    /// <summary>True if the votes from a set of voters show that this log has all that the set has committed, even if
    /// one doubtful vote is wrong. A majority of the set has voted for this node.</summary>
    private bool OutweighsDoubts(NodeId[] voters, bool preVote)
    {
        int certain = 0, doubtful = 0;
        foreach (NodeId voter in voters)
        {
            Ballot ballot = BallotOf(voter, preVote);
            certain += ballot == Ballot.Granted ? 1 : 0;
            doubtful += ballot == Ballot.Doubtful ? 1 : 0;
        }
        int majority = Quorum.Majority(voters.Length);
        if (doubtful == 0 || certain >= majority || Sabotage.Is(SabotageKind.DoubtfulVoteCounts)) { return true; }
        int awaited = 0;
        foreach (NodeId voter in voters)
        {
            bool hasVoted = BallotOf(voter, preVote) is Ballot.Granted or Ballot.Doubtful;
            awaited += hasVoted || IsExcused(voter, preVote) ? 0 : 1;
        }
        // A committed entry is on a majority. Those that have not voted and one that is wrong must be too few for that.
        bool isEnough = awaited == 0 || voters.Length - certain - doubtful + 1 < majority;
        Reached.Mark(isEnough ? "raft: doubtful votes are outweighed" : "raft: doubtful votes are not enough");
        return isEnough;
    }

    /// <summary>True if a voter of a pair must wait for the other one, which may have what its tail has lost.</summary>
    private bool AwaitsPartner()
    {
        if (!IsInDoubt || Sabotage.Is(SabotageKind.DoubterGoesAlone)) { return false; }
        foreach (Progress peer in _peers)
        {
            if (peer.IsVoter && IsExcused(peer.Id, preVote: true)) { return false; }
        }
        return true;
    }
}
