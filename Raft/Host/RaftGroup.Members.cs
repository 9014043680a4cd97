using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Raft.Host.Records;
using Fastblock.Raft.Host.Wire;

namespace Fastblock.Raft.Host;

// The members of a group (docs/design/replication.md, "Membership changes"). The log decides who they are. Derived from
// it here: the group's connections, the nodes whose messages are let in, and the group's record. The record takes over
// when the log releases an entry with a configuration.
internal sealed partial class RaftGroup
{
    /// <summary>Election timeouts without a leader after which a replica looks for one beyond
    /// the members that it knows.</summary>
    private const int SeekAfter = 4;

    private GroupPeer[] _peers = [];

    /// <summary>Index of the newest configuration in the group's record that is durable, and of
    /// the newest on its way there.</summary>
    private LogIndex _savedMembers;
    private LogIndex _savingMembers;

    private RaftMembers? _target;
    private LogIndex _known = new(ulong.MaxValue);
    private bool _isTargetReached;

    /// <summary>Nodes of the target that are not members yet and have a replica.</summary>
    private readonly List<NodeId> _present = [];
    private long _planAt;
    private bool _leaveDue;
    private bool _isSeeking;
    private long _leaderlessSince = long.MaxValue;

    /// <summary>Configuration in force here: the newest in the log. <see cref="RaftMembers.Unknown"/> on a replica that
    /// was made to join and has not heard from the group.</summary>
    public RaftMembers Members => _node.Members;

    /// <summary>Index of the entry that brought <see cref="Members"/>; 0 = the group was founded with them.</summary>
    public LogIndex MembersIndex => _node.MembersIndex;

    /// <summary>The newest configuration that is known here to be committed.</summary>
    public RaftMembers CommittedMembers => _node.MembersAt(_node.Commit, out _);

    /// <summary>Index of the entry that brought <see cref="CommittedMembers"/>; 0 = the
    /// group was founded with them.</summary>
    public LogIndex CommittedMembersIndex
    {
        get
        {
            _ = _node.MembersAt(_node.Commit, out LogIndex since);
            return since;
        }
    }

    /// <summary>True while a change of members is in progress.</summary>
    public bool IsChanging => _node.IsChanging;

    /// <summary>Sets the wanted members: voters and perhaps learners. The leader gets there step by step, with its own
    /// timers. It adds learners once they have a replica, makes them voters when they have caught up, and then removes
    /// the old voters. A later call changes the goal.</summary>
    /// <param name="target">Null = the members stay as they are. A joint configuration is still left.</param>
    public void SetTarget(RaftMembers? target)
    {
        if (_target is { } before && target is not null && before.IsSame(target)) { return; }
        _target = target;
        _present.Clear();
        _isTargetReached = false;
        _planAt = long.MinValue;
        _host.MarkReady(this);
        Arm();
    }

    /// <summary>Sets the index up to which configurations are known outside of the group. After the first call
    /// the leader changes no configuration above that index: the target may be older than it. A learner becomes a
    /// voter only after it is known outside as a learner. Otherwise a replica that comes back empty would look
    /// like one that never existed.</summary>
    public void SetKnownMembers(LogIndex index)
    {
        _known = index;
        PlanSoon();
    }

    /// <summary>Looks for the next step of a change in the next turn, without waiting for the timer.</summary>
    public void PlanSoon()
    {
        _planAt = long.MinValue;
        if (!_isTargetReached) { _host.MarkReady(this); }
    }

    /// <summary>True if this replica may be deleted, given that the newest map names this node neither in its
    /// target nor in the reported configuration. False while its own log has a newer configuration: the group may
    /// be adding this node at this moment. A configuration of an older term than the reporting leader's is not
    /// newer, at whatever index it lies. That leader has committed an entry of its own term, and entries that it
    /// lacked by then will never be committed.</summary>
    /// <param name="reportTerm">Term of the leader that has reported; 0 with index 0 = no leader ever reported.</param>
    /// <param name="reportIndex">Index of the entry that brought the reported configuration.</param>
    public bool MayBeDeleted(Term reportTerm, LogIndex reportIndex)
    {
        LogIndex own = _node.MembersIndex;
        return own <= reportIndex || (_node.Log.TryTerm(own, out Term term) && term < reportTerm);
    }

    /// <summary>Returns the progress of another member; leader only.</summary>
    /// <param name="match">Index up to which its log equals this one.</param>
    /// <param name="needsState">True if the member needs the whole state.</param>
    public bool TryGetProgress(NodeId member, out LogIndex match, out bool needsState)
    {
        (match, needsState) = (default, false);
        int at = _node.PeerIndex(member);
        if (!_node.IsLeader || at < 0) { return false; }
        Progress peer = _node.Peers[at];
        (match, needsState) = (peer.Match, peer.NeedsState || peer.State == ProgressState.Snapshot);
        return true;
    }

    /// <summary>Leader: returns the last index for which lost acknowledgements of a member can count. A ready leader
    /// knows all commits, and none follows from them once the member has asked for the state: links keep their order.
    /// A voter must not wait for later entries, which <see cref="RaftNode.GiveWay"/> may drop.</summary>
    public LogIndex LastCountedFor(NodeId member) => _node.IsReady && _node.PeerIndex(member) is >= 0 and int at
        && _node.Peers[at] is { IsVoter: true, NeedsState: true } ? _node.Commit : LastIndex;

    /// <summary>True if this node and all other members have announced these bits. A member that was never reached has
    /// announced nothing.</summary>
    public bool HaveAllAnnounced(HelloFeatures features) => _host.Options.Features.HasFlag(features)
        && Array.TrueForAll(_peers, peer => peer.Link.Features?.HasFlag(features) is true);

    /// <summary>True while the replica looks for its leader beyond the members that it
    /// knows: they may all be gone.</summary>
    internal bool IsSeeking => _isSeeking;

    /// <summary>True if the group is known to have removed this replica, which then seeks no leader.</summary>
    public bool IsLetGo { get; set; }

    // ---- changes ----

    /// <summary>Takes the next step of a change of members, in a leader's turn, if one is due.</summary>
    private void TendMembers()
    {
        if (!IsLeader || _host.Failure != Errno.None) { return; }
        long now = _host.Reactor.NowNanos;
        if (_node.IsTakingOver) { ProposeMembers(new RaftMembers([(_node.Self, _host.Options.Instance)], [])); }
        if (_node.IsGoingAlone) { LeaveOthersBehind(); }
        if (_leaveDue)
        {
            _leaveDue = false;
            if (_node.TryPlanLeave(out RaftMembers? left)) { ProposeMembers(left); }
        }
        if (_target is null || !_node.IsReady || now < _planAt) { return; }
        _planAt = now + _host.Options.HeartbeatNanos;
        RaftMembers goal = Reachable(_target);
        Errno status = _node.PlanChange(goal, _known, now, out RaftMembers? next);
        _isTargetReached = status == Errno.None && next is null && goal == _target;
        if (next is null || NeedsAbsent(next) || Pair?.TryLeaveToOutgoing(next) is true) { return; }
        ProposeMembers(next);
    }

    /// <summary>True if a change to or from two voters would wait for a member that is ending, or has just ended.
    /// </summary>
    private bool NeedsAbsent(RaftMembers next) =>
        next.IsJoint && (Pair is not null || next is { Voters.Length: 2, Outgoing.Length: > 2 })
        && Array.Exists(_peers, peer => next.IsIncoming(peer.Link.Id) && (peer.Link.IsEnding || !peer.IsReachable));

    /// <summary>Returns the part of the target that can be reached now. A node is added only once it has a
    /// replica: a member without one has lost it. While some nodes of the target are missing, the others
    /// are added only as learners.</summary>
    private RaftMembers Reachable(RaftMembers target)
    {
        int missing = 0;
        foreach (NodeId id in target.All)
        {
            if (IndexOf(id) >= 0 || id == _node.Self || _present.Contains(id)) { continue; }
            missing++;
            Greet(id, target.InstanceOf(id));
        }
        if (missing == 0 || _node.Members.IsJoint) { return target; }
        List<NodeId> learners = [.. _node.Members.Learners];
        foreach (NodeId id in _present)
        {
            if (!_node.Members.IsMember(id)) { learners.Add(id); }
        }
        return _node.Members.With(_node.Members.Voters, default, learners.ToArray(), target);
    }

    /// <summary>Tells a replica that wants to join who leads, and nothing else. If it exists, it answers.</summary>
    private void Greet(NodeId id, Guid instance)
    {
        if (_host.LinkIfKnown(ShardOf(id)) is not { } link) { return; }
        if (!link.IsUp) { link.DialFor(_host.ElectionTimeoutNanos); }
        if (!link.IsUp || !link.IsByMap || link.PeerInstance != instance) { return; }
        RaftMessage message = new()
        {
            Kind = MessageKind.Append,
            From = _node.Self,
            To = id,
            Term = _node.Term,
            Stamp = long.MinValue,
        };
        link.Send(Id, Config.Incarnation, in message);
    }

    /// <summary>Handles the answer to a greeting from a node that is not a member. A newer term counts too: as a
    /// member, that node will make this leader give way to one that it can follow.</summary>
    private void OnGreeted(PeerLink link, in RaftMessage message)
    {
        bool isWanted = IsLeader && message.Term >= _node.Term && IndexOf(link.Id) < 0 && _target is not null &&
            _target.IsMember(link.Id) && _target.InstanceOf(link.Id) == link.PeerInstance
            && !_present.Contains(link.Id);
        if (!isWanted) { return; }
        _present.Add(link.Id);
        _planAt = long.MinValue;
        _host.MarkReady(this);
    }

    private void ProposeMembers(RaftMembers next)
    {
        byte[] header = new byte[next.EncodedBytes];
        next.Encode(header);
        PendingEntry entry = new() { Term = _node.Term, Kind = EntryKind.Config };
        // the change is tried again later
        if (Append(_node.NextIndex, ref entry, header, default, null, 0) != Errno.None) { return; }
        _host.Log.Info($"group {Id}: members become {next} at index {_node.NextIndex}");
        Effects effects = BeginStep();
        _ = _node.ProposeMembers(next, _host.Reactor.NowNanos, effects);
        EndStep(effects);
    }

    // ---- the record ----

    /// <summary>Writes the applied configuration to the group's record, if it is newer than the recorded one.</summary>
    private void SaveMembers(bool cleaning)
    {
        if (IsRecovering) { return; }
        RaftMembers members = _node.MembersAt(_applied, out LogIndex since);
        if (Sabotage.Is(SabotageKind.MembersLeaveLog)) { return; }
        if (since > _savingMembers && _host.TrySaveMembers(this, members, since, cleaning)) { _savingMembers = since; }
    }

    /// <summary>Called when the record of the configuration at <paramref name="index"/> is durable.</summary>
    internal void OnMembersSaved(LogIndex index) => _savedMembers = LogIndex.Max(_savedMembers, index);

    /// <summary>Limits the release of entries to the first configuration that is stored only in the log.</summary>
    private LogIndex KeepMembers(LogIndex upTo)
    {
        if (!_node.TryNextMembers(_savedMembers, out LogIndex next) || next > upTo
            || Sabotage.Is(SabotageKind.MembersLeaveLog))
        {
            return upTo;
        }
        SaveMembers(cleaning: true);
        return next.Previous;
    }

    // ---- peers ----

    /// <summary>Returns the shard on which another node has its replica of this group, or would have it.</summary>
    internal PeerShard ShardOf(NodeId id) => new(id, _host.Directory.ShardOf(Id, id));

    /// <summary>Returns the link to that shard, if there is one.</summary>
    internal PeerLink? FindLink(NodeId id) => _host.FindLink(ShardOf(id));

    /// <summary>Changes the links of members whose shards have become known: the log may name a node before the map
    /// does.</summary>
    internal void FollowDirectory()
    {
        GroupPeer[] before = _peers;
        if (Array.TrueForAll(before, peer => peer.Link.End == ShardOf(peer.Link.Id))) { return; }
        UsePeers();
        foreach (GroupPeer peer in _peers)
        {
            if (peer.Link.IsUp && Array.IndexOf(before, peer) < 0) { OnLinkChanged(peer.Link); }
        }
        FollowPreference();
    }

    /// <summary>Returns the index among the peers, or -1. During a step the peers may still be those of
    /// the previous configuration.</summary>
    private int IndexOf(NodeId id)
    {
        for (int i = 0; i < _peers.Length; i++)
        {
            if (_peers[i].Link.Id == id) { return i; }
        }
        return -1;
    }

    /// <summary>True if another device answers under a member's number, or the operator has given the member up.
    /// </summary>
    private bool IsGone(NodeId id)
    {
        if (IndexOf(id) is not (>= 0 and int at)) { return false; }
        GroupPeer peer = _peers[at];
        bool isReplaced = peer.Link.IsUp && !peer.IsReachable;
        return isReplaced || _host.IsGivenUp?.Invoke(Id, new GroupMember(id, peer.Instance)) is true;
    }

    /// <summary>True if a message may be let in. A member is exactly the device that the configuration names. This
    /// replica may lack the entry that added its leader or a candidate. So it takes entries and requests for votes from
    /// any node that the map names, but nothing else.</summary>
    private bool LetsIn(PeerLink link, MessageKind kind)
    {
        int at = IndexOf(link.Id);
        if (at >= 0 && _peers[at].Instance == link.PeerInstance) { return true; }
        return link.IsByMap && !IsReply(kind);
    }

    private static bool IsReply(MessageKind kind) =>
        kind is MessageKind.AppendReply or MessageKind.VoteReply or MessageKind.PreVoteReply;

    private void Send(in RaftMessage message)
    {
        if (!_takesPart) { return; }
        int at = IndexOf(message.To);
        bool isMember = at >= 0 && _peers[at].IsReachable;
        PeerLink? link = at >= 0 ? _peers[at].Link : FindLink(message.To);
        // A node that may ask gets an answer.
        if (link is not null && (isMember || (link.IsUp && link.IsByMap && IsReply(message.Kind))))
        {
            link.Send(Id, Config.Incarnation, in message);
        }
    }

    /// <summary>Brings the peers in line with the Raft node's. Peers that stay keep their slots and readers.</summary>
    private void UsePeers()
    {
        GroupPeer[] before = _peers;
        GroupPeer[] peers = new GroupPeer[_node.Peers.Length];
        for (int i = 0; i < peers.Length; i++)
        {
            NodeId id = _node.Peers[i].Id;
            Guid instance = _node.Members.InstanceOf(id);
            int known = IndexOf(id);
            if (known >= 0 && before[known].Instance == instance && before[known].Link.End == ShardOf(id))
            {
                peers[i] = before[known];
                continue;
            }
            peers[i] = new GroupPeer(_host.Link(ShardOf(id)), instance);
            if (++peers[i].Link.Users == 1) { _host.Grants.OnPeersChanged(); }
        }
        _peers = peers;
        foreach (GroupPeer peer in before)
        {
            if (Array.IndexOf(peers, peer) < 0) { LetGo(peer); }
        }
        foreach (GroupPeer peer in peers) { peer.Link.MaybeDial(); }
    }

    private void LetGo(GroupPeer peer)
    {
        RemoveSlot(peer);
        ReturnReader(peer); // a busy reader comes back by itself
        if (--peer.Link.Users == 0) { _host.Grants.OnPeersChanged(); }
    }

    /// <summary>Connects a replica without a leader for too long, or without known members, to every node in the map.
    /// The node with the lower number dials, and the leader may have the higher one.</summary>
    private void TendSeeking(long now)
    {
        bool isLost = _takesPart && !_isClosed && _node.Leader.IsNone && !_node.IsLeader;
        if (!isLost)
        {
            _leaderlessSince = long.MaxValue;
        }
        else if (_leaderlessSince == long.MaxValue)
        {
            _leaderlessSince = now;
        }
        bool seeks = isLost && !IsLetGo && (_node.Members == RaftMembers.Unknown
            || now - _leaderlessSince > SeekAfter * _host.ElectionTimeoutNanos);
        if (seeks == _isSeeking) { return; }
        _isSeeking = seeks;
        _host.OnSeeking(seeks);
    }
}
