using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Raft.Host.Peers;
using Fastblock.Raft.Host.Records;
using Fastblock.Raft.Host.Wire;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Log;

// Joins Raft with the shard's log and its peers.
//
// One loop iteration. Frames, log completions and timers step the groups at once. A step only appends to the log,
// fills the peers' frames and notes what else has to happen. Groups with something to do are on the ready list. One
// Turn in the run phase of the same iteration serves them: leadership, apply, waiters, then acknowledgements and
// entries for the peers. At its end every peer with messages gets one frame. So the role is never called in the
// middle of a step. Each peer gets one message in answer to everything that arrived in an iteration, and the log
// writes one batch (group commit).
namespace Fastblock.Raft.Host;

/// <summary>All replicas of one shard of an OSD (or of one monitor). Made after the log has been replayed;
/// one reactor's thread only.</summary>
internal sealed partial class RaftHost : ILogListener, ILogOwner
{
    private readonly OrderedTable<PgId, RaftGroup> _groups = new();
    private readonly OrderedTable<PeerShard, PeerLink> _links = new();
    private readonly List<StoredGroup> _stored = [];
    private readonly RaftReplay _replay;
    private readonly EndsWriter? _ends;
    private readonly KvBatch _batch = new();

    /// <param name="log">An open log, whose records went to <paramref name="replay"/> while it opened.</param>
    /// <param name="prng">Source of all randomness in the host.</param>
    public RaftHost(Reactor reactor, ITransport transport, DiskLog log, KvStore kv, RaftReplay replay,
        RaftHostOptions options, Prng prng, Log? events = null)
    {
        Reactor = reactor;
        Transport = transport;
        DiskLog = log;
        log.OnFailed = OnLogFailed;
        Kv = kv;
        _replay = replay;
        _ends = options.LogsEnds ? new EndsWriter(log, kv) : null;
        Options = options;
        Directory = new PeerDirectory(options.Shard);
        ElectionTimeoutNanos = options.ElectionTimeoutNanos;
        Prng = prng;
        Log = events ?? Log.Silent(reactor.Clock);
        _turn = new QueuedCall(RunTurn);
        _room = new QueuedCall(OnLogRoom);
        _pace = new QueuedCall(TellPace);
        _beatTimer = new CallbackTimer(OnBeatTimer);
        _readTimer = new CallbackTimer(_ => OnReadTimer());
        Invariant.Require(options.HeartbeatNanos * 4 <= options.ElectionTimeoutNanos);
        Invariant.Require(options.DriftNanos * 2 < options.ElectionTimeoutNanos);
        FindStored();
        replay.KeepOnly(_stored);
    }

    public RaftHostOptions Options { get; }

    /// <summary>Groups that the log's replay found, in order of id; open or remove each of them.</summary>
    public IReadOnlyList<StoredGroup> Stored => _stored;

    /// <summary>Open groups in order of id.</summary>
    public IReadOnlyCollection<RaftGroup> Groups => _groups.Values;

    /// <summary>Call <see cref="FollowDirectory"/> after a change.</summary>
    public PeerDirectory Directory { get; }

    /// <summary>Links to the same shard of all known peers, and to other shards that were needed; in order.</summary>
    internal List<PeerLink> Links => _links.Values;

    /// <summary>Set once, when the log has failed. Nothing more is acknowledged,
    /// and the node should stop.</summary>
    public Errno Failure { get; private set; }

    /// <summary>True if the role's store takes no new data. Set by the role; peers learn it with the
    /// next message or heartbeat.</summary>
    public bool IsStoreFull { get; set; }

    /// <summary>True if the role's store takes writes over stored blocks, even if it is full. Set by the role; peers
    /// learn it with the next message.</summary>
    public bool TakesOverwrites { get; set; }

    /// <summary>Called once when the log fails.</summary>
    public Action<Errno>? OnFailed { get; set; }

    /// <summary>Returns why a peer that was dialled is not used, or null. The role judges those that dial in.</summary>
    public Func<Hello, string?>? WhyTooOld { get; set; }

    /// <summary>True if members may be spare (<see cref="VoterRoom"/>). A monitor takes every entry.</summary>
    internal bool HasSpares => Options.Role is PeerRole.Osd;

    /// <summary>Null = links and opened groups need no leave.</summary>
    public ILinkGate? Gate { get; init; }

    /// <summary>Frames of type Raft sent to peers since the start.</summary>
    public long RaftFramesSent { get; internal set; }

    /// <summary>Merged heartbeats and their answers sent to peers since the start.</summary>
    public long HeartbeatFramesSent { get; internal set; }

    internal Reactor Reactor { get; }
    internal ITransport Transport { get; }
    internal DiskLog DiskLog { get; }
    internal KvStore Kv { get; }
    internal Prng Prng { get; }
    internal Log Log { get; }
    /// <summary>Bytes of the log held by entries that are not applied yet, over all groups.</summary>
    internal long UnappliedBytes { get; set; }

    /// <summary>True if the log takes one more entry, given the bytes of entries that are not applied. Such entries
    /// cannot leave the log. The rest of the log must suffice for the cleaner, and for the entries that replace them
    /// when a newer leader cuts them off.
    /// <para>A leader stops long before its followers do, so that they can accept all its entries. Its first entry
    /// always fits, because the others are committed through it. Configurations always fit too: they may give the
    /// entries a majority. docs/design/log.md, "Uncommitted entries".</para></summary>
    /// <param name="isGroupIdle">True if the entry's group has applied all its entries. It may exceed a share that
    /// stalled groups hold.</param>
    internal bool TakesUnapplied(bool isLeader, EntryKind kind, bool isGroupIdle = false)
    {
        if (kind != EntryKind.Data) { return true; }
        if (UnappliedBytes < DiskLog.TotalBytes / 8)
        {
            _shareTakenNanos = 0;
            return true;
        }
        if (UnappliedBytes >= DiskLog.TotalBytes / 2) { return false; }
        if (!isLeader) { return true; }
        // Entries of a group that waits for its leader's state stay until that arrives. If the leader's device is
        // damaged, it never does. Groups that are led here must not wait for it.
        long waiting = 0;
        foreach (RaftGroup group in _groups.Values) { waiting += group.IsRecovering ? group.UnappliedBytes : 0; }
        if (_shareTakenNanos == 0) { _shareTakenNanos = Reactor.NowNanos; }
        bool isStalled = Reactor.NowNanos - _shareTakenNanos >= ShareStalledNanos;
        return UnappliedBytes - waiting < DiskLog.TotalBytes / (isGroupIdle && isStalled ? 4 : 8);
    }

    internal bool IsStarted { get; private set; }
    internal BytesPool Bytes { get; } = new();

    /// <summary>Effects of a step, shared by every step of every group. They are carried
    /// out before the step returns.</summary>
    internal Effects Effects { get; } = new();

    /// <summary>Buffer for reading one entry at a time from the log's memory.</summary>
    internal LogEntryBuffer ReadBuffer { get; } = new();

    public bool TryGetGroup(PgId id, [NotNullWhen(true)] out RaftGroup? group) => _groups.TryGetValue(id, out group);

    internal RaftGroup? FindGroup(PgId id) => _groups.GetValueOrDefault(id);

    /// <summary>Makes an empty replica of a new group. Only for groups that the map calls `creating`: a node that lost
    /// its data must never create one that was active. The replica takes part only after it is durable.</summary>
    /// <param name="done">Gets OnCommitted when the group is durable here; may be null.</param>
    /// <returns>None; Exists = already here; Again = the log is full; Invalid = bad members.</returns>
    /// <param name="hasState">True if the machine has a state already. The log then begins behind index 1, so that
    /// later members get that state.</param>
    public Errno CreateGroup(PgId id, GroupConfig config, IStateMachine machine, IProposalWaiter? done,
        out RaftGroup? group, bool hasState = false)
    {
        group = null;
        if (_groups.ContainsKey(id) || IsStored(id)) { return Errno.Exists; }
        if (!IsValid(config)) { return Errno.Invalid; }
        _batch.Clear();
        RaftMembers founders = config.Founders;
        bool fits = _batch.TryPut(GroupRecords.ConfigKey(id),
            GroupRecords.EncodeConfig(config.Incarnation, founders, default)) &&
            _batch.TryDelete(GroupRecords.HardStateKey(id)) && _batch.TryDelete(GroupRecords.RecoveryKey(id)) &&
            _batch.TryDelete(GroupRecords.CommitKey(id));
        Invariant.Require(fits);
        RaftStart start = new() { Configs = new ConfigTrack(founders), Preferred = config.Preferred };
        if (hasState)
        {
            (LogIndex index, Term term) = (new LogIndex(1), new Term(1));
            start = start with { Term = term, Log = new RaftLog(index, term), Commit = index };
        }
        return Found(id, config, machine, start, done, out group);
    }

    /// <summary>Opens a group of <see cref="Stored"/>. The state machine's Reserve gets the entries above
    /// <paramref name="applied"/> now, and Apply gets them once they are known to be committed.</summary>
    /// <param name="applied">Index up to which the role's own durable state reaches; default = the log's base.</param>
    public Errno OpenGroup(StoredGroup stored, IStateMachine machine, LogIndex applied, out RaftGroup? group)
    {
        group = null;
        PgId id = stored.Id;
        if (_groups.ContainsKey(id)) { return Errno.Exists; }
        if (!DiskLog.TryGetGroup(id, out LogGroupInfo info) || info.Incarnation != stored.Config.Incarnation)
        {
            return Errno.NotFound;
        }
        GroupConfig config = stored.Config; // with the Preferred that the caller may have set
        Term term = default;
        NodeId vote = NodeId.None;
        if (Kv.TryGet(GroupRecords.HardStateKey(id), out ReadOnlySpan<byte> hard) &&
            !GroupRecords.TryDecodeHardState(hard, info.Incarnation, out term, out vote))
        {
            if (stored.RefoundedAt == default) { return Errno.BadMessage; }
            term = stored.RefoundedAt;
        }
        RaftLog log = new(new LogIndex(info.BaseIndex), new Term(info.BaseTerm));
        for (ulong index = info.BaseIndex + 1; index <= info.LastIndex; index++)
        {
            if (!DiskLog.TryGetTerm(id, index, out ulong entryTerm) || entryTerm < log.LastTerm.Value)
            {
                return Errno.BadMessage;
            }
            _ = log.Append(new Term(entryTerm));
        }
        // An entry of a newer term than the hard state's means that a crash in between lost the record of the hard
        // state. No answer was given in that term yet. After damage, the hard state is that of SettleDamageAsync.
        LogIndex known = Kv.TryGet(GroupRecords.CommitKey(id), out ReadOnlySpan<byte> mark)
            ? GroupRecords.DecodeCommit(mark, info.Incarnation)
            : default;
        if (ReadMembers(stored, log) is not { } configs) { return Errno.BadMessage; }
        known = LogIndex.Max(known, stored.MembersIndex); // the configuration was applied when it was written down
        applied = LogIndex.Min(LogIndex.Max(applied, log.BaseIndex), log.LastIndex);
        RaftStart start = new()
        {
            Term = term > log.LastTerm ? term : log.LastTerm,
            Vote = log.LastTerm > term ? NodeId.None : vote,
            Log = log,
            Configs = configs,
            Commit = LogIndex.Min(LogIndex.Max(applied, known), log.LastIndex),
            Preferred = config.Preferred,
            NeedsState = stored.Recovering,
            LostLog = stored.LostLog,
            KnowsEnd = stored.KnowsEnd,
            VoteFloor = stored.VoteFloor,
            Doubt = stored.Doubt,
        };
        group = new RaftGroup(this, id, config, machine, start, applied, stored.MembersIndex);
        group.Load(_replay);
        _replay.Forget(id);
        Add(group);
        if (stored.IsSuspended) { group.Suspend(); } else if (Gate is null) { group.BecomeDurable(); }
        return Errno.None;
    }

    /// <summary>Closes a group and deletes it from the log and the store. The state machine's
    /// data belongs to the role.</summary>
    /// <param name="done">Gets OnCommitted when the removal is durable; may be null.</param>
    /// <returns>None; NotFound; Again = the log is full.</returns>
    public Errno RemoveGroup(PgId id, IProposalWaiter? done)
    {
        if (!DiskLog.TryGetGroup(id, out _)) { return Errno.NotFound; }
        _ = _stored.RemoveAll(stored => stored.Id == id);
        Errno status = DiskLog.TryAppendRemove(id, this, out ulong sequence);
        if (status != Errno.None) { return status == Errno.NoSpace ? Errno.Again : status; }
        AddNote(new LogNote { Sequence = sequence, Kind = LogNoteKind.Waiter, Waiter = done });
        _batch.Clear();
        bool fits = _batch.TryDelete(GroupRecords.ConfigKey(id)) && _batch.TryDelete(GroupRecords.HardStateKey(id)) &&
            _batch.TryDelete(GroupRecords.RecoveryKey(id)) && _batch.TryDelete(GroupRecords.CommitKey(id)) &&
            _batch.TryDelete(GroupRecords.SuspendedKey(id)) && _batch.TryDelete(GroupRecords.NextKey(id)) &&
            _batch.TryDelete(GroupRecords.DoubtKey(id));
        Invariant.Require(fits);
        // The records may stay for lack of room. Without the log they are no group, and a new one overwrites them.
        _ = Kv.Commit(_batch, listener: null, out _);
        _replay.Forget(id);
        if (_groups.Remove(id, out RaftGroup? group)) { group.Close(); }
        return Errno.None;
    }

    /// <summary>Sets a peer's address and the uuid of its current device. Called again when the map has other values:
    /// the peer is then connected again.</summary>
    public void SetPeerAddress(NodeId peer, NetAddress address, Guid instance, int shards = 1)
    {
        if (peer == Options.Self) { return; }
        Directory.SetNode(peer, new PeerDirectory.Node(address, instance, shards));
        for (int shard = 0; shard < shards; shard++)
        {
            PeerShard end = new(peer, shard);
            (shard == Options.Shard ? Link(end) : FindLink(end))?.SetAddress(address, instance);
        }
    }

    /// <summary>Gives each member of each group the link to its shard.</summary>
    public void FollowDirectory()
    {
        if (!Directory.HasChanged) { return; }
        Directory.HasChanged = false;
        foreach (RaftGroup group in _groups.Values) { group.FollowDirectory(); }
    }

    /// <summary>Accepts a connection from a peer's host, whose Hello.Role is <see cref="RaftHostOptions.Role"/>.
    /// Returns null to refuse it.</summary>
    public IConnectionHandler? OnPeerConnection(IConnection connection)
    {
        ref readonly Hello hello = ref connection.PeerHello;
        NodeId peer = new(hello.NodeId);
        if (hello.Role != Options.Role || hello.Shard != Options.Shard || peer == Options.Self || peer.IsNone)
        {
            return null;
        }
        // Only nodes that are known, by the map or as members, get memory here.
        PeerLink? link = LinkIfKnown(new PeerShard(peer, hello.FromShard ?? hello.Shard));
        return link is not null && link.Accept(connection) ? link : null;
    }

    /// <summary>Starts timers and connections. Groups may be opened before and after.</summary>
    public void Start()
    {
        if (IsStarted) { return; }
        IsStarted = true;
        foreach (PeerLink link in _links.Values) { link.MaybeDial(); }
        foreach (RaftGroup group in _groups.Values) { group.Arm(); }
        ArmBeat(Reactor.NowNanos);
    }

    /// <summary>Stops timers and closes the peers' connections.</summary>
    public void Stop()
    {
        IsStarted = false;
        Reactor.Disarm(_beatTimer);
        Reactor.Disarm(_readTimer);
        foreach (RaftGroup group in _groups.Values) { group.Disarm(); }
        foreach (PeerLink link in _links.Values) { link.Stop(); }
    }

    /// <summary>Ends the connections of the peers that <see cref="WhyTooOld"/> refuses by now.</summary>
    public void DropTooOldPeers()
    {
        foreach (PeerLink link in _links.Values.ToArray()) { link.DropIfTooOld(); }
    }

    internal Hello OwnHello() => new()
    {
        Role = Options.Role,
        NodeId = Options.Self.Value,
        Shard = Options.Shard,
        Cluster = Options.Cluster,
        Instance = Options.Instance,
        Features = Options.Features,
    };

    /// <summary>Returns the hello of a connection to a peer's shard.</summary>
    internal Hello HelloTo(int shard) =>
        OwnHello() with { Shard = (ushort)shard, FromShard = shard == Options.Shard ? null : Options.Shard };

    /// <summary>Returns the link to a shard. Makes it only if the directory has that shard.</summary>
    internal PeerLink? LinkIfKnown(PeerShard peer) =>
        Directory.Find(peer.Id, peer.Shard) is null ? FindLink(peer) : Link(peer);

    internal PeerLink Link(PeerShard peer)
    {
        if (!_links.TryGetValue(peer, out PeerLink? link))
        {
            link = new PeerLink(this, peer, Prng.Fork());
            _links.Add(peer, link);
            if (Directory.Find(peer.Id, peer.Shard) is { } node) { link.SetAddress(node.Address, node.Instance); }
        }
        return link;
    }

    private void Add(RaftGroup group)
    {
        _groups.Add(group.Id, group);
        foreach (GroupPeer peer in group.Peers) { peer.Link.MaybeDial(); }
    }

    /// <summary>True if the group is one of <see cref="Stored"/>. A group of the log that is not has lost its
    /// record: damage, never a crash.</summary>
    public bool IsStored(PgId id)
    {
        foreach (StoredGroup stored in _stored)
        {
            if (stored.Id == id) { return true; }
        }
        return false;
    }

    private bool IsValid(GroupConfig config)
    {
        bool self = false;
        int members = config.Voters.Length + config.Learners.Length;
        if (config.Voters.Length == 0 || members > ReplicationLimits.MaxMembers) { return false; }
        HashSet<NodeId> seen = [];
        foreach (GroupMember[] set in new[] { config.Voters, config.Learners })
        {
            foreach (GroupMember member in set)
            {
                if (member.Id.IsNone || !seen.Add(member.Id)) { return false; }
                self |= member == new GroupMember(Options.Self, Options.Instance);
            }
        }
        return self;
    }

    /// <summary>Finds the groups of the log that have a configuration, and so can be opened. A group without
    /// one has lost it to damage. The order of the records is such that a crash leaves at most a
    /// configuration without a log.</summary>
    private void FindStored()
    {
        foreach (PgId id in DiskLog.Groups)
        {
            if (!DiskLog.TryGetGroup(id, out LogGroupInfo info)) { continue; }
            if (!Kv.TryGet(GroupRecords.ConfigKey(id), out ReadOnlySpan<byte> value)) { continue; }
            if (!GroupRecords.TryDecodeConfig(value, out ulong incarnation, out RaftMembers? members,
                out LogIndex since))
            {
                continue;
            }
            Term refoundedAt = default;
            if (incarnation < info.Incarnation
                && TryFinishRefounding(id, info.Incarnation, out refoundedAt, out RaftMembers? only))
            {
                (incarnation, members, since) = (info.Incarnation, only, default);
            }
            if (incarnation != info.Incarnation) { continue; }
            GroupConfig config = new() { Incarnation = incarnation };
            GroupRecovery recovery = default;
            if (Kv.TryGet(GroupRecords.RecoveryKey(id), out ReadOnlySpan<byte> mark))
            {
                _ = GroupRecords.TryDecodeRecovery(mark, config.Incarnation, out recovery);
            }
            bool lost = recovery.LostLog || info.Damaged;
            bool isSuspended = Kv.TryGet(GroupRecords.SuspendedKey(id), out ReadOnlySpan<byte> outMark)
                && GroupRecords.DecodeSuspended(outMark) == incarnation;
            _stored.Add(
                new StoredGroup(id, config, members, since, recovery.IsIncomplete || lost, lost, recovery.VoteFloor)
                {
                    Doubt = ReadDoubt(id, incarnation),
                    IsSuspended = isSuspended,
                    RefoundedAt = refoundedAt,
                });
        }
    }
}
