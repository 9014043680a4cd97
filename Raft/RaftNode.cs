using System;
using Fastblock.Native.Base;

// One replica of one group as a pure state machine: (state, event) -> Effects. No I/O, no clock, no thread, no await:
// the host delivers every event with its time and carries out the effects.
//
//                     deadline passed              majority would vote           majority voted
//        Follower ---------------------> PreCandidate ----------------> Candidate -------------> Leader
//           ^   ^____ leader heard ___________/  (moves no term)            |                       |
//           |_____________ newer term, or a leader of this term ____________/                       |
//           |_____________ newer term, or no majority heard for an election timeout ________________/
//
// Answers depend on durable state, and the node itself waits for it:
//   - a message that carries a term or a vote is held until the host has reported the hard state durable
//     (OnHardStateDurable);
//   - an append is acknowledged up to the index that the host has reported durable (OnLogDurable), and a leader counts
//     itself in the same way;
//   - the leader's log and the network run in parallel: entries may be sent before they are durable here.
//
// Time. A voter that hears from a leader grants no vote for the next election timeout. The leader knows when it SENT
// the message that the voter heard, because replies echo the stamp. The lease begins at the newest stamp that a
// majority has echoed. It lasts for one election timeout, less the clocks' drift, and no other leader can exist in that
// time. Both ends use the real clock: the voter samples it after taking the message from the network. A restarted voter
// does not know what it heard, so it grants no vote for one full election timeout. A leader that asks another member to
// campaign at once (TimeoutNow) breaks this rule on purpose. It first gives up its lease for the rest of its term.
//
// Heartbeats are not sent per group: IHeartbeatView tells what the merged heartbeats of the shard say about this group.
namespace Fastblock.Raft;

/// <summary>One replica of one group. Single-threaded; deterministic given its events and <see cref="Prng"/>.</summary>
internal sealed partial class RaftNode
{
    private readonly RaftConfig _config;
    private readonly ConfigTrack _configs;
    private readonly NodeId _self;
    private readonly Prng _prng;
    private readonly IHeartbeatView _heartbeats;
    private readonly RaftLog _log;
    private readonly RingQueue<(RaftMessage Message, ulong Version)> _held = new(4, RaftLimits.MaxHeldMessages);

    /// <summary>The configuration in force: the newest in the log.</summary>
    private RaftMembers _members;
    private Progress[] _peers;
    private Term _term;
    private NodeId _vote;
    private ulong _hardVersion;
    private ulong _durableHardVersion;
    private RaftRole _role;
    private NodeId _leader = NodeId.None;
    private LogIndex _commit;
    private LogIndex _durable;

    /// <summary>Time at which the host must call OnTimer.</summary>
    private long _deadline;

    public RaftNode(RaftConfig config, RaftStart start, Prng prng, long now, IHeartbeatView? heartbeats = null)
    {
        _config = config;
        _electionTimeout = config.ElectionTimeoutNanos;
        _configs = start.Configs ?? new ConfigTrack(config.Members);
        _members = _configs.Current;
        _self = config.Self;
        _prng = prng;
        _heartbeats = heartbeats ?? NoHeartbeats.Instance;
        _log = start.Log;
        _term = start.Term;
        _vote = start.Vote;
        if (_log.LastTerm > _term)
        {
            // An entry of a new term became durable but the term itself did not. This node has answered nothing in that
            // term, so its vote is still free.
            Reached.Mark("raft: term taken from the log");
            (_term, _vote) = (_log.LastTerm, NodeId.None);
        }
        BeginDoubt(start.Doubt);
        _commit = LogIndex.Max(start.Commit, _log.BaseIndex);
        _durable = _log.LastIndex;
        _preferred = start.Preferred;
        _needsState = start.NeedsState || start.LostLog;
        _lostLog = start.LostLog;
        KnowsEnd = !start.LostLog || start.KnowsEnd;
        _voteFloor = start.VoteFloor;
        DropReachedFloor();
        Invariant.Require(_commit <= _log.LastIndex);
        Invariant.Require(_members.All.Length <= RaftLimits.MaxMembers);
        // a transferred state brings its own
        Invariant.Require(_configs.CurrentIndex <= _log.LastIndex || _needsState);
        _peers = MakePeers(_members, [], now);
        StartElections(now);
    }

    public NodeId Self => _self;
    public RaftMembers Members => _members;
    public Term Term => _term;
    public NodeId Vote => _vote;
    public RaftRole Role => _role;
    public bool IsLeader => _role == RaftRole.Leader;

    /// <summary>Known leader of <see cref="Term"/>, which may be this node, or None.</summary>
    public NodeId Leader => _leader;

    public LogIndex Commit => _commit;

    /// <summary>Last index that is durable on this node.</summary>
    public LogIndex Durable => _durable;

    /// <summary>Last index that may be applied: the commit index. A leader's own disk may lag behind it (Raft thesis
    /// §10.2.1).</summary>
    public LogIndex Applicable => Sabotage.Is(SabotageKind.UncommittedRead) ? LogIndex.Max(_commit, _durable) : _commit;

    /// <summary>Last index that the host's log may release: committed, and durable here.</summary>
    public LogIndex Releasable => LogIndex.Min(_commit, _durable);

    public RaftLog Log => _log;

    /// <summary>Time at which the host must call <see cref="OnTimer"/>.</summary>
    public long DeadlineNanos => _deadline;

    /// <summary>True if the host may call OnTimer up to a heartbeat interval earlier or later, to wake up less often.
    /// False for an election: random times keep elections apart.</summary>
    public bool DeadlineIsLoose => _role == RaftRole.Leader || _checking;

    /// <summary>True if term and vote are durable, so that acknowledgements of this term may be given.</summary>
    public bool IsHardStateDurable => _durableHardVersion == _hardVersion;

    /// <summary>Version of the current term and vote, for <see cref="OnHardStateDurable"/>.</summary>
    public ulong HardStateVersion => _hardVersion;

    /// <summary>The other members, in ascending order.
    /// <see cref="Effects.MembersChanged"/> announces a new array.</summary>
    public ReadOnlySpan<Progress> Peers => _peers;

    /// <summary>Index in <see cref="Peers"/>, or -1.</summary>
    public int PeerIndex(NodeId id)
    {
        for (int i = 0; i < _peers.Length; i++)
        {
            if (_peers[i].Id == id) { return i; }
        }
        return -1;
    }

    /// <summary>Feeds one message without entries of kind Config.</summary>
    public void Step(in RaftMessage message, ReadOnlySpan<EntryMeta> entries, long now, Effects effects) =>
        Step(in message, entries, default, now, effects);

    /// <summary>Feeds one message. This node may not know the sender: the host decides
    /// which senders are let through.</summary>
    /// <param name="entries">The <see cref="RaftMessage.EntryCount"/> entries of an Append message.</param>
    /// <param name="configs">The configurations of its entries of kind Config, one for each, in order.</param>
    /// <param name="now">Sampled after the message was taken from the network: leases depend on it.</param>
    public void Step(in RaftMessage message, ReadOnlySpan<EntryMeta> entries, ReadOnlySpan<RaftMembers> configs,
        long now, Effects effects)
    {
        if (_isSuspended) { return; }
        // All of this came over the network: nonsense is ignored and must not break an invariant.
        if (message.To != _self || message.From == _self || message.From.IsNone || entries.Length != message.EntryCount)
        {
            effects.Violation = true;
            return;
        }
        bool isMembersOnly = message.Kind is MessageKind.AppendReply or MessageKind.VoteReply
            or MessageKind.PreVoteReply or MessageKind.ReadIndex;
        if (isMembersOnly && PeerIndex(message.From) < 0)
        {
            // A reply of a removed member changes nothing, not even the term.
            Reached.Mark("raft: reply of a removed member ignored");
            return;
        }
        bool isVoteRequest = message.Kind is MessageKind.VoteRequest or MessageKind.PreVoteRequest;
        if (isVoteRequest && !message.Is(MessageFlags.Transfer) && KeepsStill(now))
        {
            // Thesis §4.2.3: otherwise a removed or cut-off member could break a lease, or depose a working leader.
            Reached.Mark("raft: vote request ignored under a lease");
            return;
        }
        if (message.Term > _term)
        {
            // A pre-vote request names a term that no member has entered yet, and so does its grant (thesis §9.6).
            bool future = message.Kind == MessageKind.PreVoteRequest ||
                (message.Kind == MessageKind.PreVoteReply && !message.Is(MessageFlags.Reject));
            if (!future) { BecomeFollower(message.Term, NodeId.None, now, effects); }
        }
        else if (message.Term < _term)
        {
            OnOldTerm(in message, effects);
            return;
        }
        switch (message.Kind)
        {
            case MessageKind.Append: OnAppend(in message, entries, configs, now, effects); break;
            case MessageKind.AppendReply: OnAppendReply(in message, now, effects); break;
            case MessageKind.VoteRequest: OnVoteRequest(in message, now, effects); break;
            case MessageKind.PreVoteRequest: OnPreVoteRequest(in message, now, effects); break;
            case MessageKind.VoteReply: OnVoteReply(in message, now, effects); break;
            case MessageKind.PreVoteReply: OnPreVoteReply(in message, now, effects); break;
            case MessageKind.TimeoutNow: OnTimeoutNow(in message, now, effects); break;
            case MessageKind.ReadIndex: break; // the term is right: the host answers
            case MessageKind.ReadIndexReply: OnReadIndexReply(in message, effects); break;
            default: effects.Violation = true; break;
        }
        CheckInvariants();
    }

    /// <summary>Handles a deadline that has passed, or that is near if it is loose.</summary>
    public void OnTimer(long now, Effects effects)
    {
        if (_isSuspended) { return; }
        if (_role == RaftRole.Leader) { OnLeaderTimer(now, effects); } else { OnElectionTimer(now, effects); }
        CheckInvariants();
    }

    /// <summary>Reports term and vote of <paramref name="version"/> as durable. Messages that
    /// waited for them are sent.</summary>
    public void OnHardStateDurable(ulong version, long now, Effects effects)
    {
        if (version <= _durableHardVersion) { return; }
        Invariant.Require(version <= _hardVersion);
        _durableHardVersion = version;
        while (!_held.IsEmpty && _held[0].Version <= version) { effects.Messages.PushBack(_held.PopFront().Message); }
        if (IsHardStateDurable) { OnVoteDurable(now, effects); }
        if (_ackDue) { effects.SendDue = true; }
    }

    /// <summary>Reports the entry (index, term), and with it every earlier one of this log, as durable here.</summary>
    public void OnLogDurable(LogIndex index, Term term, long now, Effects effects)
    {
        // The host also reports entries that a newer leader has cut off in the meantime. Their term tells them apart.
        if (index <= _durable || !_log.TryTerm(index, out Term own) || own != term) { return; }
        // The host may have held back entries that the others committed earlier.
        effects.CommitMoved |= _commit > _durable;
        _durable = index;
        DropReachedFloor();
        if (_role == RaftRole.Leader)
        {
            MaybeCommit(now, effects);
        }
        else if (!_leader.IsNone)
        {
            FollowCommit(effects);
            _ackDue = true;
            effects.SendDue = true;
        }
        CheckInvariants();
    }

    /// <summary>Reports that all entries up to <paramref name="upTo"/> have left the host's log. They are
    /// applied.</summary>
    public void OnLogReleased(LogIndex upTo)
    {
        Invariant.Require(upTo <= Releasable);
        _log.Compact(upTo);
        _configs.Compact(upTo);
    }

    /// <summary>Follower: reports that the whole state up to (index, term) was received and is durable. The log
    /// restarts after it.</summary>
    /// <param name="voteFloor">The result of <see cref="FloorBehind"/>; durable by now.</param>
    /// <param name="members">The configuration of that state, from <see cref="MembersAt"/> of its sender;
    /// null = the one known here.</param>
    /// <param name="membersSince">Index of the entry that brought the configuration.</param>
    public void OnStateInstalled(LogIndex index, Term term, LogEnd voteFloor, Effects effects,
        RaftMembers? members = null, LogIndex membersSince = default)
    {
        Invariant.Require(_role != RaftRole.Leader);
        Invariant.Require(membersSince <= index);
        RaftMembers before = _configs.At(index, out LogIndex beforeSince);
        _configs.Reset(members ?? before, members is null ? beforeSince : membersSince);
        UseConfig(now: 0, effects); // only leaders use the time
        _log.Reset(index, term);
        _durable = index;
        _commit = index;
        _matched = index;
        _needsState = false;
        (_lostLog, KnowsEnd) = (false, true);
        _voteFloor = voteFloor;
        DropReachedFloor();
        _ackDue = !_leader.IsNone;
        effects.SendDue = true;
        effects.CommitMoved = true;
        CheckInvariants();
    }

    /// <summary>Returns the end of a log that this node votes with once the state up to (index, term) has replaced its
    /// log. Entries after that state that this node had acknowledged count until it holds them again.</summary>
    /// <param name="leaderEnd">End of the leader's log after the leader knew that this node needs the state. It is used
    /// if the acknowledgements given here are not known. Everything that can count is at or before it: that leader has
    /// all entries committed before its term, and counts nothing after that point for this node.</param>
    public LogEnd FloorBehind(LogIndex index, Term term, LogEnd leaderEnd)
    {
        LogEnd lost = default;
        if (_lostLog)
        {
            lost = leaderEnd;
        }
        else if (_durable > index && _log.TryTerm(index, out Term own) && own == term)
        {
            // A log with another entry at the state's index holds no committed entry after it.
            lost = DurableEnd;
        }
        LogEnd floor = LogEnd.Max(lost, _voteFloor);
        return floor > new LogEnd(term, index) ? floor : default;
    }

    /// <summary>End of the log that this node votes with: the durable end, or the vote
    /// floor if that is later.</summary>
    public LogEnd VoteEnd => LogEnd.Max(DurableEnd, _voteFloor);

    private LogEnd DurableEnd
    {
        get
        {
            _ = _log.TryTerm(_durable, out Term term);
            return new LogEnd(term, _durable);
        }
    }

    /// <summary>Drops the vote floor and the doubt once the durable log reaches their ends.</summary>
    private void DropReachedFloor()
    {
        if (_voteFloor != default && DurableEnd >= _voteFloor) { _voteFloor = default; }
        if (IsInDoubt && DurableEnd >= _doubtedEnd) { _doubtedEnd = default; }
    }

    /// <summary>Prepares for a state from the leader, which will replace the one here. Until
    /// <see cref="OnStateInstalled"/> this node takes no entries and does not campaign. It still votes,
    /// because its log is intact.</summary>
    public void OnRecoveryBegins(long now, Effects effects)
    {
        if (_role != RaftRole.Follower) { BecomeFollower(_term, NodeId.None, now, effects); }
        _needsState = true;
        _ackDue = false; // nor for entries that become durable only now: they vanish with the log
        _deniedTerm = default; // a replica that needs the state has nothing left to defend
    }

    /// <summary>Reports that acknowledged entries are gone from this node's log. The node acknowledges nothing until
    /// <see cref="OnStateInstalled"/>. It still votes, since its memory has the log's end.</summary>
    public void OnLogLost(long now, Effects effects)
    {
        _lostLog = true;
        OnRecoveryBegins(now, effects);
    }

    private void BecomeFollower(Term term, NodeId leader, long now, Effects effects)
    {
        bool led = _role == RaftRole.Leader;
        bool changed = led || term != _term || leader != _leader;
        NoteHeard();
        _role = RaftRole.Follower;
        _givenBy = NodeId.None;
        if (term > _term)
        {
            _term = term;
            _vote = NodeId.None;
            SaveHardState(now, effects);
        }
        if (changed)
        {
            _leader = leader;
            _matched = default;
            _leaderCommit = default;
            _leaderStamp = long.MinValue;
            _ackDue = false;
            _ackNoRoom = false;
            effects.LeadershipChanged = true;
        }
        if (led) { EndLeadership(effects); }
        ArmElection(now);
    }

    private void SaveHardState(long now, Effects effects)
    {
        _savingSince = now;
        _hardVersion++;
        if (Sabotage.Is(SabotageKind.VoteNotPersisted))
        {
            _durableHardVersion = _hardVersion;
            return;
        }
        effects.HardStateChanged = true;
        effects.HardStateVersion = _hardVersion;
        effects.HardTerm = _term;
        effects.HardVote = _vote;
    }

    /// <summary>Sends a message now, or once the term and vote that it carries are durable.</summary>
    private void Send(in RaftMessage message, Effects effects)
    {
        if (IsHardStateDurable)
        {
            effects.Messages.PushBack(message);
        }
        else if (!_held.TryPushBack((message, _hardVersion)))
        {
            Reached.Mark("raft: held message dropped");
        }
    }

    private RaftMessage Message(MessageKind kind, NodeId to) => new()
    {
        Kind = kind,
        From = _self,
        To = to,
        Term = _term,
    };

    /// <summary>Answers a sender with an old term, so that it catches up: a leader steps down, a
    /// candidate learns the new term.</summary>
    private void OnOldTerm(in RaftMessage message, Effects effects)
    {
        MessageKind answer = message.Kind switch
        {
            MessageKind.Append => MessageKind.AppendReply,
            MessageKind.VoteRequest => MessageKind.VoteReply,
            MessageKind.PreVoteRequest => MessageKind.PreVoteReply,
            _ => MessageKind.None,
        };
        if (answer == MessageKind.None) { return; }
        RaftMessage reply = Message(answer, message.From);
        reply.Flags = MessageFlags.Reject;
        reply.Index = message.Index;
        reply.Hint = _log.LastIndex;
        reply.LogTerm = _log.LastTerm;
        reply.Stamp = long.MinValue;
        Send(in reply, effects);
    }

    private void CheckInvariants()
    {
        Invariant.Require(_commit >= _log.BaseIndex);
        Invariant.Require(_commit <= _log.LastIndex);
        Invariant.Require(_durable <= _log.LastIndex);
        Invariant.Require(_matched <= _log.LastIndex);
        Invariant.Require(_log.LastTerm <= _term);
    }
}
