using System;
using System.Diagnostics.CodeAnalysis;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft.Host.Records;
using Fastblock.Raft.Host.Wire;

namespace Fastblock.Raft.Host;

/// <summary>One replica of one group on this node. Made by <see cref="RaftHost"/>; one reactor's thread only. This file
/// has the interface for roles. The others: .Members (who belongs to the group), .Steps (input of the Raft node),
/// .Effects (its output), .Heartbeats (time), .Turn (calls to the role), .Sending (messages to the peers).</summary>
internal sealed partial class RaftGroup : IHeartbeatView
{
    private readonly RaftHost _host;
    private readonly RaftNode _node;
    private readonly GroupTimer _timer;
    private readonly RingQueue<PendingEntry> _pending = new(4);
    private readonly RingQueue<IReadWaiter> _unconfirmedReads = new(4);
    private readonly byte[] _hardStateKey;
    private readonly byte[] _commitKey;

    private bool _takesPart;
    private bool _isClosed;
    private LogIndex _applied;
    private long _uncommittedBytes;
    private LogIndex _pin = NoPin;

    /// <param name="start">State of the log, with its configurations.</param>
    /// <param name="savedMembers">Index of the configuration that is in the group's record.</param>
    internal RaftGroup(RaftHost host, PgId id, GroupConfig config, IStateMachine machine, RaftStart start,
        LogIndex applied, LogIndex savedMembers)
    {
        _host = host;
        Id = id;
        Config = config;
        Machine = machine;
        _applied = applied;
        Released = start.Log.BaseIndex;
        IsRecovering = start.NeedsState;
        _isCorrupted = start.LostLog;
        _hardStateKey = GroupRecords.HardStateKey(id);
        _commitKey = GroupRecords.CommitKey(id);
        _timer = new GroupTimer(this);
        RaftHostOptions options = host.Options;
        RaftConfig raft = new()
        {
            Self = options.Self,
            Members = RaftMembers.Unknown, // the members come from RaftStart
            ElectionTimeoutNanos = options.ElectionTimeoutNanos,
            HeartbeatNanos = options.HeartbeatNanos,
            DriftNanos = options.DriftNanos,
            Lease = options.Lease,
            ClockMayStop = options.ClockMayStop,
            AnnouncesCommits = options.AnnouncesCommits,
            WindowEntries = options.WindowEntries,
            WindowBytes = options.WindowBytes,
            MaxUncommittedEntries = options.MaxUncommittedEntries,
        };
        // The current time: a restarted voter's silence must not begin before its process does.
        _node = new RaftNode(raft, start, host.Prng.Fork(), host.Reactor.Clock.NowNanos, this) { IsGone = IsGone };
        _node.SetElectionTimeout(host.ElectionTimeoutNanos, host.Reactor.NowNanos);
        Voters = new VoterRoom(host, this, _node);
        (_savedMembers, _savingMembers) = (savedMembers, savedMembers);
        UsePeers();
    }

    private static LogIndex NoPin => new(ulong.MaxValue);

    public PgId Id { get; }
    public GroupConfig Config { get; private set; }
    public IStateMachine Machine { get; }

    /// <summary>True if this node leads, and the state machine has been told. Its first entry may still
    /// have to be committed: see <see cref="IsReady"/>.</summary>
    public bool IsLeader => _toldLeader && _node.IsLeader && _node.Term == _toldTerm && !_isClosed;

    /// <summary>True if this node leads and may serve reads: the first entry of its term
    /// is committed and applied.</summary>
    public bool IsReady => _toldReady && IsLeader;

    /// <summary>The leader as far as this node knows, or <see cref="NodeId.None"/>.</summary>
    public NodeId LeaderHint => _node.Leader;

    public Term Term => _node.Term;
    public LogIndex Commit => _node.Commit;
    public LogIndex Applied => _applied;
    public LogIndex LastIndex => _node.Log.LastIndex;

    /// <summary>Oldest index that the log still holds, minus one.</summary>
    public LogIndex BaseIndex => _node.Log.BaseIndex;

    /// <summary>True if the replica's state is incomplete: a state transfer is in progress or was interrupted, or
    /// records were lost. Such a replica takes no entries and does not campaign. Durable.</summary>
    public bool IsRecovering { get; private set; }

    /// <summary>Bytes in the log of entries that are not applied yet.</summary>
    internal long UnappliedBytes => _uncommittedBytes;

    /// <summary>True if the log lost acknowledged entries of this replica. Until it has received the whole state, it
    /// acknowledges nothing, and votes only if it knows where its log ended. Durable.</summary>
    public bool IsCorrupted => _isCorrupted;

    /// <inheritdoc cref="RaftNode.IsInDoubt"/>
    public bool IsInDoubt => _node.IsInDoubt;

    /// <inheritdoc cref="RaftNode.IsHeldUpByDoubts"/>
    public bool IsHeldUpByDoubts => _node.IsHeldUpByDoubts;

    /// <summary>Number of messages that only corruption or a bug can explain.</summary>
    public long Violations { get; private set; }

    /// <summary>Appends and replicates an operation. Header and crcs are copied; the
    /// payload buffer is retained.</summary>
    /// <param name="header">At most <see cref="ReplicationLimits.MaxHeaderBytes"/>.</param>
    /// <param name="payload">Whole blocks from the buffer's start; null when
    /// <paramref name="payloadBytes"/> is 0.</param>
    /// <param name="blockCrcs">Checksum of each payload block (<see cref="BlockSum"/>), already verified.</param>
    /// <param name="waiter">Gets exactly one call, later, when the result is None; may be null.</param>
    /// <returns>None; Stale = not the leader; Again = window or log full, try again later; Busy = leadership is being
    /// transferred; Invalid; else what the state machine's Reserve said (NoSpace).</returns>
    public Errno TryPropose(ReadOnlySpan<byte> header, PooledBuffer? payload, int payloadBytes,
        ReadOnlySpan<uint> blockCrcs, IProposalWaiter? waiter, out LogIndex index)
    {
        index = _node.NextIndex;
        if (!IsLeader || _isClosed || _host.Failure != Errno.None) { return Errno.Stale; }
        if (header.Length > ReplicationLimits.MaxHeaderBytes || payloadBytes > ReplicationLimits.MaxPayloadBytes ||
            payloadBytes % Units.BlockBytes != 0 || blockCrcs.Length != payloadBytes / Units.BlockBytes ||
            (payloadBytes > 0 && (payload == null || payload.Capacity < payloadBytes)))
        {
            return Errno.Invalid;
        }
        Errno status = _node.CheckPropose();
        if (status != Errno.None) { return status; }
        if (_uncommittedBytes >= _host.Options.MaxUncommittedBytes) { return Errno.Again; }
        if (payloadBytes > 0 && (_host.DiskLog.HoldsBackNewEntries || IsHeldBackByPeer()))
        {
            Reached.Mark("replication: clients' entries wait for the log's cleaner");
            return Errno.Again;
        }
        PendingEntry entry = new()
        {
            Term = _node.Term,
            Kind = EntryKind.Data,
            PayloadBytes = payloadBytes,
            Waiter = waiter,
        };
        status = Append(index, ref entry, header, blockCrcs, payload, 0);
        if (status != Errno.None) { return status; }
        Effects effects = BeginStep();
        _ = _node.Propose(_host.Reactor.NowNanos, effects);
        EndStep(effects);
        return Errno.None;
    }

    /// <summary>Starts a linearizable read. Call it after the request was taken from the network: the lease is checked
    /// against a fresh sample of the clock. A Pending waiter gets exactly one call.</summary>
    public ReadStatus TryBeginRead(IReadWaiter waiter)
    {
        if (!IsLeader || _isClosed || _host.Failure != Errno.None) { return ReadStatus.NotLeader; }
        // Everything that any client was told is applied here. This leader acknowledges after Apply, and it became
        // ready after applying what earlier leaders had acknowledged.
        if (_toldReady && _node.HoldsLease(_host.Reactor.Clock.NowNanos))
        {
            Reached.Mark("replication: read under the lease");
            return ReadStatus.Ready;
        }
        Reached.Mark("replication: read by a read-index round");
        if (_unconfirmedReads.Count + _confirmedReads.Count >= ReplicationLimits.MaxPendingReads)
        {
            return ReadStatus.Busy;
        }
        _unconfirmedReads.PushBack(waiter);
        Effects effects = BeginStep();
        bool taken = _node.TryReadIndex(0, _host.Reactor.NowNanos, effects);
        if (taken) { _host.OnAsking(this); } else { _ = _unconfirmedReads.PopBack(); }
        EndStep(effects);
        return taken ? ReadStatus.Pending : ReadStatus.Busy;
    }

    /// <summary>Returns the term of an entry that the log still holds, or of its base.</summary>
    public bool TryGetTerm(LogIndex index, out Term term) => _node.Log.TryTerm(index, out term);

    /// <summary>Hands the leadership to <paramref name="to"/> when it has caught up; leader only.</summary>
    /// <returns>None = the transfer has started; Stale, Busy, Invalid.</returns>
    public Errno TransferLeadership(NodeId to)
    {
        Effects effects = BeginStep();
        Errno status = _node.TransferLeadership(to, _host.Reactor.NowNanos, effects);
        EndStep(effects);
        return status;
    }

    /// <summary>Stops campaigning: this node is about to end.</summary>
    internal void Retire()
    {
        _node.Retire();
        if (Pair is not null) { OnLogRoom(); } // any answer tells an idle leader, which then asks for a permit
    }

    /// <summary>Hands the leadership to the fittest member, unless a transfer is in progress.</summary>
    /// <param name="toAny">True if a member that is shunned or far behind will do. Writes wait while a member catches
    /// up to become the leader.</param>
    /// <returns>False if this node does not lead, or no other member could.</returns>
    internal bool TransferLeadershipAway(bool toAny)
    {
        if (_isClosed || !_node.IsLeader) { return false; }
        Span<bool> isEnding = stackalloc bool[_peers.Length];
        for (int i = 0; i < _peers.Length; i++) { isEnding[i] = _peers[i].Link.IsEnding || !_peers[i].IsReachable; }
        int under = _node.PeerIndex(_node.Transferee);
        if (under >= 0 && isEnding[under]) { _node.CancelTransfer(); } // it will never take the leadership
        for (int i = 0; i < _peers.Length && !toAny; i++)
        {
            // A pair has no third choice, and any leader is better than one that cannot read.
            isEnding[i] |= (_peers[i].Link.Condition.IsShunned && !(Pair is not null && _host.IsStuck))
                || _node.Peers[i].Match + RaftLimits.CaughtUpEntries < _node.Commit;
        }
        NodeId to = _node.Successor(isEnding, _host.Reactor.NowNanos);
        if (to.IsNone) { return false; }
        _ = TransferLeadership(to); // Busy: wait for the previous transfer
        return true;
    }

    public void SetPreferredLeader(NodeId preferred)
    {
        Config = Config with { Preferred = preferred };
        FollowPreference();
    }

    /// <summary>Tells the node which member should lead. A preferred leader that is shunned counts as none.</summary>
    internal void FollowPreference()
    {
        NodeId preferred = Config.Preferred;
        bool isPassedOver = preferred == _node.Self ? _host.IsShunned
            : FindLink(preferred) is { Condition.MayBePreferred: false };
        _node.SetPreferred(isPassedOver ? NodeId.None : preferred);
        _node.IsShunned = _host.IsShunned;
        Arm();
    }

    /// <summary>True if the link leads to a voter of this group.</summary>
    public bool HasVoter(PeerLink link) =>
        IndexOf(link.Id) is >= 0 and int at && _peers[at].IsReachable && _node.Peers[at].IsVoter;

    /// <summary>Copies the members heard within the election timeout, this one included. Returns none on a
    /// replica that does not lead.</summary>
    /// <param name="having">Limits the result to members that have all entries up to this index.</param>
    /// <returns>Number of members written.</returns>
    public int CopyMembersSeen(Span<NodeId> into, LogIndex having = default)
    {
        if (!_node.IsLeader || into.IsEmpty) { return 0; }
        int count = 0;
        long now = _host.Reactor.NowNanos;
        into[count++] = _node.Self;
        for (int i = 0; i < _peers.Length && count < into.Length; i++)
        {
            if (_node.Peers[i].Match >= having && _node.IsPeerAlive(i, now)) { into[count++] = _node.Peers[i].Id; }
        }
        return count;
    }

    /// <summary>Leader: what the room of the other members allows.</summary>
    public VoterRoom Voters { get; }

    /// <summary>Leader: true if the group commits without a member. See <see cref="VoterRoom"/>.</summary>
    public bool CanSpare(NodeId peer) => IsLeader && _node.PeerIndex(peer) is >= 0 and int at && Voters.IsSpare(at);

    // ---- forks ----

    /// <summary>False while the replica is not durable, waits for its witnesses, or is suspended.</summary>
    public bool TakesPart => _takesPart;

    public RaftMembers AppliedMembers => _node.MembersAt(_applied, out _);

    /// <summary>Leader: shows an entry behind <see cref="Applied"/>.</summary>
    public EntryView ViewUnapplied(LogIndex index) => _pending[(int)(index - _applied) - 1].View(index);

    /// <inheritdoc cref="RaftNode.LeaderCommit"/>
    public LogIndex LeaderCommit => _node.LeaderCommit;

    /// <summary>Called when <see cref="IStateMachine.IsPaused"/> has become false.</summary>
    public void ResumeApplying() => _host.MarkReady(this);

    /// <inheritdoc cref="RaftNode.TellCommit"/>
    public void TellCommit()
    {
        if (!_node.IsLeader) { return; }
        Effects effects = BeginStep();
        _node.TellCommit(effects);
        EndStep(effects);
    }

    /// <inheritdoc cref="RaftNode.TryCommit"/>
    public bool TryCommit(LogEnd entry)
    {
        Effects effects = BeginStep();
        bool isDone = _node.TryCommit(entry, effects);
        EndStep(effects);
        _host.MarkReady(this);
        return isDone;
    }

    /// <summary>Lets a durable group of <see cref="ForkedGroup"/> take part.</summary>
    /// <inheritdoc cref="RaftNode.BeginForked"/>
    public void BeginForked(bool campaigns)
    {
        _node.BeginForked(campaigns, _host.Reactor.NowNanos);
        BecomeDurable();
    }

    // ---- the log's room ----

    /// <summary>Releases entries up to <paramref name="upTo"/>: the state is durable without them. Never beyond
    /// the applied index or a pin.</summary>
    public void ReleaseLog(LogIndex upTo)
    {
        Released = LogIndex.Max(Released, LogIndex.Min(upTo, LogIndex.Min(_applied, _pin)));
        _host.OnReleased(this);
    }

    /// <summary>Keeps entries above <paramref name="from"/> in the log until
    /// <see cref="UnpinLog"/>; one pin at a time.</summary>
    /// <returns>False if a pin exists already, or the log has released entries above <paramref name="from"/>.</returns>
    public bool PinLog(LogIndex from)
    {
        if (_pin != NoPin || from < Released) { return false; }
        _pin = from;
        PinnedBytes = 0;
        return true;
    }

    /// <summary>Bytes appended since the pin, which the log keeps.</summary>
    public long PinnedBytes { get; private set; }

    public void UnpinLog() => _pin = NoPin;

    // ---- state transfer of the whole state ----

    /// <summary>Called on the leader when the state transfer to <paramref name="peer"/> has ended. After a success,
    /// the peer's log begins at <paramref name="index"/>.</summary>
    public void OnStateTransferEnded(NodeId peer, bool success, LogIndex index)
    {
        int at = _node.PeerIndex(peer);
        if (at < 0) { return; }
        Effects effects = BeginStep();
        _node.OnStateTransferEnded(at, success, index, _host.Reactor.NowNanos, effects);
        EndStep(effects);
    }

    /// <inheritdoc cref="RaftNode.RefusesState"/>
    public bool RefusesState(LogIndex index, Term term)
    {
        Effects effects = BeginStep();
        bool refuses = _node.RefusesState(index, term, effects);
        EndStep(effects);
        return refuses;
    }

    /// <summary>Starts a state transfer on a follower: marks durably that the state is incomplete. From now on
    /// the group takes no entries.</summary>
    /// <param name="done">Gets OnCommitted when the mark is durable; only then may the state be changed.</param>
    /// <returns>None; Again = the log is full; Stale = this node leads.</returns>
    public Errno BeginRecovery(IProposalWaiter done)
    {
        if (_node.IsLeader || _isClosed) { return Errno.Stale; }
        Errno status = _host.SaveRecovery(this, _isCorrupted, done);
        if (status != Errno.None) { return status; }
        IsRecovering = true;
        Effects effects = BeginStep();
        _node.OnRecoveryBegins(_host.Reactor.NowNanos, effects);
        EndStep(effects);
        return Errno.None;
    }

    /// <summary>Describes the leader's state up to <paramref name="index"/>, for <see cref="InstallBase"/> on the
    /// follower that receives it.</summary>
    /// <param name="index">An index that is applied and not yet released from the log.</param>
    public bool TryDescribeBase(LogIndex index, [NotNullWhen(true)] out RaftSnapshotMetadata? description)
    {
        description = null;
        if (!_node.IsLeader || !_node.Log.TryTerm(index, out Term term)) { return false; }
        RaftMembers members = _node.MembersAt(index, out LogIndex since);
        if (Sabotage.Is(SabotageKind.StateTransferOlderMembers) && since != default)
        {
            members = _node.MembersAt(since.Previous, out since);
        }
        // a restarted leader knows only a later configuration; it will soon have applied as much
        if (since > index) { return false; }
        description = new RaftSnapshotMetadata
        {
            Index = index,
            Term = term,
            LeaderEnd = new LogEnd(_node.Term, _node.Log.LastIndex),
            Members = members,
            MembersSince = since,
        };
        return true;
    }

    /// <summary>Ends a state transfer on a follower, whose complete state up to the base's index is durable. The log
    /// restarts behind that index, and the mark of <see cref="BeginRecovery"/> is removed. Entries that this replica
    /// acknowledged above it still count for its votes until the log holds them again.</summary>
    /// <param name="done">Gets OnCommitted when the new base is durable; may be null.</param>
    /// <returns>None; Again = the log is full, call again; Stale = this node leads, or its own log reaches further;
    /// Invalid = the base names no members, and none are known here.</returns>
    public Errno InstallBase(RaftSnapshotMetadata start, IProposalWaiter? done = null)
    {
        if (_node.IsLeader || _isClosed) { return Errno.Stale; }
        (LogIndex index, Term term) = (start.Index, start.Term);
        // A replica that needs the state may know of later commits than a leader that has just
        // restarted. Their entries follow.
        if (index < (IsRecovering ? BaseIndex : _node.Commit) || term > _node.Term) { return Errno.Stale; }
        RaftMembers members = _node.MembersAt(index, out LogIndex since);
        if (start.Members is { } told) { (members, since) = (told, start.MembersSince); }
        if (members == RaftMembers.Unknown || since > index) { return Errno.Invalid; }
        LogEnd leaderEnd = start.LeaderEnd.Term == default ? new LogEnd(_node.Term, start.LeaderEnd.Index)
            : start.LeaderEnd;
        LogEnd voteFloor = _node.FloorBehind(index, term, leaderEnd);
        Errno status = _host.SaveBase(this, start with { Members = members, MembersSince = since }, voteFloor, done);
        if (status != Errno.None) { return status; }
        DropPending(new LogIndex(_applied.Value + 1));
        _applied = index;
        Released = index;
        _releaseWanted = default; // belongs to the previous log
        IsRecovering = false;
        _isCorrupted = false;
        (_savedMembers, _savingMembers) = (since, since);
        Effects effects = BeginStep();
        _node.OnStateInstalled(index, term, voteFloor, effects, members, since);
        EndStep(effects);
        return Errno.None;
    }
}
