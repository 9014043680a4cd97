using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Mon;

/// <summary>
/// Monitors come and go while the cluster runs (docs/design/monitors.md, "Adding and removing monitors").
/// <code>
///   mon add ──► map: joining ──► leader: learner ──► caught up: joint ──► committed: voter ──► map: member
///   mon rm  ──► map: leaving ──► leader: joint without it ──► committed ──► map: gone ──► it asks, and ends
/// </code>
/// The leader derives every step again from the map and its own log. No task is stored.
/// </summary>
internal sealed partial class MonServer
{
    /// <summary>Committed entries that a monitor may lack and still count as up to date.</summary>
    private const ulong EntriesInFlight = 8;

    private readonly Roster _roster = new();
    private long _seekAt;
    private long _askAbsentAt;
    private bool _hasToldSecondMap;
    private bool _isSeeking;
    private bool _isRemoved;
    private bool _isTakingOver;
    private long _tellMoveAt;

    /// <summary>Address that 'mon move' has given this monitor before its start; null = none.</summary>
    private NetAddress? _movedTo;

    // ---- the leader drives ----

    /// <summary>Does the leader's part of every tick.</summary>
    private MonChanges? FollowGroup()
    {
        if (!IsLeader || _isTakingOver) { return null; }
        SetTarget();
        return MonList.Follow(_store, Group!.CommittedMembers);
    }

    /// <summary>Gives raft the wanted members as its target. Only a leader that has applied everything knows them. A
    /// monitor that no longer leads forgets the target.</summary>
    private void SetTarget()
    {
        if (MonList.Wanted(_store.Map, Group!.Members, IsFit) is { } wanted) { Group.SetTarget(wanted); }
    }

    /// <summary>True if the monitor is connected and follows closely.</summary>
    private bool IsFit(MonInfo mon)
    {
        NodeId id = new(mon.Id.Value);
        Span<NodeId> seen = stackalloc NodeId[ReplicationLimits.MaxMembers];
        int count = Group!.CopyMembersSeen(seen);
        return seen[..count].Contains(id) && Group.TryGetProgress(id, out LogIndex match, out bool needsState)
            && !needsState && match >= Group.CommittedMembersIndex;
    }

    /// <summary>True if the monitor could help to decide the next change at once.</summary>
    private bool IsUpToDate(MonInfo mon)
    {
        NodeId id = new(mon.Id.Value);
        return IsFit(mon) && _host!.FindLink(id) is { IsUp: true }
            && Group!.TryGetProgress(id, out LogIndex match, out _)
            && match.Value + EntriesInFlight >= Group.Commit.Value;
    }

    // ---- orders on the device (docs/design/monitors.md, "Without a quorum") ----

    /// <summary>Carries 'mon alone' out: first in the group, then in the map. Each step may be repeated.</summary>
    private void TendAlone(long now)
    {
        _isTakingOver &= _orders!.Order.Alone is AloneState.Wanted;
        if (_orders.Order.Alone is not AloneState.Wanted || _isRemoved) { return; }
        _isTakingOver |= Group!.Members.All is [NodeId only] && only.Value == Id.Value;
        if (!_isTakingOver)
        {
            // The monitors get the time of a few elections, also after a start.
            if (now - _orders.OrderSinceNanos < 6 * _host!.ElectionTimeoutNanos) { return; }
            if (now - _leaderSeen < 2 * _host.ElectionTimeoutNanos)
            {
                EndAlone(AloneState.HasMajority, "the monitors have a leader");
                return;
            }
        }
        _isTakingOver = _store.Map.Cluster?.FindMon(Id) is not null && Group.TryTakeOver();
        if (!_isTakingOver) { EndAlone(AloneState.Incomplete, "its store is incomplete"); }
        else if (!Group.IsReady) { return; }
        else if (MonList.KeepOnly(_store, Id, _movedTo) is null) { EndAlone(AloneState.Done, ""); }
        else { _queue.EnqueueFirst(() => MonList.KeepOnly(_store, Id, _movedTo)); }
    }

    private void EndAlone(AloneState outcome, string whyNot)
    {
        if (!_orders!.TryEndAlone(outcome)) { return; }
        if (outcome is AloneState.Done) { _log.Warn($"mon.{Id.Value} is the only monitor now, as its device says"); }
        else { _log.Warn($"this monitor does not go on alone: {whyNot}"); }
    }

    /// <summary>Tells all monitors the new address of this one, until the map has it. They may need it to elect a
    /// leader.</summary>
    private void TendMove(long now)
    {
        if (_movedTo is not { } address || now < _tellMoveAt || _isTakingOver
            || _store.Map.Cluster?.FindMon(Id)?.Address == address)
        {
            return;
        }
        _tellMoveAt = now + Units.NanosPerSecond;
        NoteMove(Id, address);
        foreach (NetAddress other in Others())
        {
            ControlRequest request = new() { MonMove = new MonMoveRequest { Address = address.ToString() } };
            _dialer.AskMonAsync(other, request, _tellMoveAt).Forget();
        }
    }

    private ControlReply OnMonMove(in Hello peer, MonMoveRequest request)
    {
        if (peer.Role is not PeerRole.Mon || !_roster.Names(new MonId(peer.NodeId), peer.Instance)
            || !NetAddress.TryParse(request.Address, 0, out NetAddress? address) || address.Port == 0)
        {
            return ControlCodec.Reply(ControlStatus.StatusPermission, "only a monitor may tell its own address");
        }
        NoteMove(new MonId(peer.NodeId), address);
        return new ControlReply();
    }

    /// <summary>The addresses that monitors have asked for, and when. Looked up only.</summary>
    private readonly Dictionary<MonId, (NetAddress To, long At)> _moves = [];

    private void NoteMove(MonId id, NetAddress address)
    {
        if (_roster.Find(id.Value)?.Address != address)
        {
            Offer(_roster.Revision, MonList.Moved(_roster.Mons, id, address));
        }
        if (!IsLeader || _queue.IsFull(TenantPart.RestOf(_store.Map))) { return; }
        _moves[id] = (address, _reactor.NowNanos);
        _queue.Enqueue(() => MonList.Move(_store, id, WishOf));

        // A monitor repeats its wish each second.
        NetAddress? WishOf(MonId mon) => _moves.TryGetValue(mon, out (NetAddress To, long At) wish)
            && (mon == id || wish.At > _reactor.NowNanos - (3 * Units.NanosPerSecond)) ? wish.To : null;
    }

    // ---- who the others are ----

    /// <summary>Recalls the monitors that this one remembers, before it asks any of them.</summary>
    private void RecallRoster()
    {
        List<MonInfo> mons = [];
        foreach (MonIdentityMember member in _identity.Members)
        {
            if (!NetAddress.TryParse(member.Address, 0, out NetAddress? address)) { continue; }
            _ = UuidBytes.TryRead(member.StoreUuid, out Guid store);
            mons.Add(new MonInfo(new MonId(member.Id), address, store));
        }
        _ = _roster.Offer(_identity.MembersRevision, mons);
        FollowMap();
    }

    /// <summary>Takes over the list of monitors if the map here has a newer one.</summary>
    private void FollowMap()
    {
        if (_store.Map.Cluster is { } cluster && cluster.Changed.Value > _roster.Revision)
        {
            Offer(cluster.Changed.Value, cluster.Mons);
        }
    }

    /// <summary>Applies the map's election time to the monitors' own group.</summary>
    private void FollowElectionTime()
    {
        if (_store.Map.Cluster is { } cluster)
        {
            _host?.SetElectionTimeout(cluster.ElectionMillis * Units.NanosPerMilli);
        }
    }

    private void Offer(ulong revision, IReadOnlyList<MonInfo> mons)
    {
        IReadOnlyList<MonInfo> before = _roster.Mons;
        if (!_roster.Offer(revision, mons)) { return; }
        if (_host is not null)
        {
            // A monitor that is no longer named must not be accepted as a stranger.
            foreach (MonInfo mon in before)
            {
                if (_roster.Find(mon.Id.Value) is null)
                {
                    _host.SetPeerAddress(new NodeId(mon.Id.Value), mon.Address, Guid.Empty);
                }
            }
            SetPeers();
        }
        if (_leadership.IsRunning && !_isRemoved && !_roster.Names(Id, _instance)) { EndRemovedAsync().Forget(); }
    }

    /// <summary>Ends this monitor when the cluster continues without it. Records that on its device, then ends the
    /// process.</summary>
    private async ReactorTask EndRemovedAsync()
    {
        _isRemoved = true;
        Reached.Mark("mon: removed one ends");
        _identity.Removed = true;
        DurableSignal written = new();
        if (_disk.WriteIdentity(_identity, written, out ulong sequence) is Errno.None)
        {
            written.Sequence = sequence;
            _ = await written.Signal;
        }
        if (_leadership.IsRunning) { OnRemoved?.Invoke(RemovedText); }
    }

    private string RemovedText =>
        $"mon.{_identity.MonId} has been removed from the cluster: its device can be used for a new monitor, with "
        + "'fastblock mon add --force'";

    // ---- finding the others again ----

    /// <summary>Asks all known monitors for the present list when there is no leader. All those that this one knew may
    /// have been replaced, or it may have been removed itself.</summary>
    private void SeekWhenAlone(long now)
    {
        if (Group is null || _isSeeking || _isRemoved || now - _leaderSeen < _options.SeekNanos || now < _seekAt)
        {
            return;
        }
        _seekAt = now + _options.SeekNanos;
        SeekAsync().Forget();
    }

    private async ReactorTask SeekAsync()
    {
        _isSeeking = true;
        List<NetAddress> known = Others();
        int others = known.Count, refusing = 0;
        foreach (NetAddress address in known)
        {
            if (!_leadership.IsRunning || _isRemoved) { break; }
            Reached.Mark("mon: without a leader, asks who the monitors are");
            ControlReply reply = await _dialer.AskMonAsync(address,
                JoinRequest(), _reactor.NowNanos + Units.NanosPerSecond);
            if (_leadership.IsRunning && TryReadMons(reply.MonJoinResult, out List<MonInfo> mons))
            {
                Offer(reply.MonJoinResult!.Revision, mons);
            }
            // said of this monitor, not by this one of another
            refusing += reply.Text.StartsWith($"{NodeKeys.NameOf(PeerRole.Mon, Id.Value)} ", StringComparison.Ordinal)
                && reply.Text.Contains(NodeKeys.NotInCluster, StringComparison.Ordinal) ? 1 : 0;
        }
        // Where keys are required, a removed monitor may not even ask. The others have proved who they are, and a
        // majority of them knows every monitor that was ever added.
        if (_leadership.IsRunning && !_isRemoved && 2 * refusing > others) { EndRemovedAsync().Forget(); }
        _isSeeking = false;
    }

    /// <summary>Has the leader ask the members that it misses. One of them may have gone on alone, and this group
    /// would keep a second map.</summary>
    private void AskAbsentMembers(long now)
    {
        if (!Group!.IsLeader || _isRemoved || _isTakingOver || now < _askAbsentAt) { return; }
        _askAbsentAt = now + _options.SeekNanos;
        foreach (MonInfo mon in _roster.Mons)
        {
            bool isAbsent = mon.Id != Id && _host!.FindLink(new NodeId(mon.Id.Value)) is not { IsUp: true };
            if (isAbsent && mon.IsMember) { AskAbsentAsync(mon).Forget(); }
        }
    }

    /// <summary>Ends this monitor only if no OSD could vouch for it. After a mistaken 'mon alone', this group has the
    /// better store, and must serve the OSDs.</summary>
    private async ReactorTask AskAbsentAsync(MonInfo mon)
    {
        ControlReply reply =
            await _dialer.AskMonAsync(mon.Address, JoinRequest(), _reactor.NowNanos + Units.NanosPerSecond);
        if (reply.Text != NodeKeys.Dismissal(Id.Value)) { return; }
        if (!_facts.HasBootedOsds && IsLeader)
        {
            if (_leadership.IsRunning && !_isRemoved) { EndRemovedAsync().Forget(); }
            return;
        }
        _facts.MonsGoneAlone[mon.Id.Value] = _reactor.NowNanos;
        if (!_leadership.IsRunning || _hasToldSecondMap) { return; }
        _hasToldSecondMap = true;
        _log.Error($"mon.{mon.Id.Value} has gone on alone, so the cluster has two maps: stop one of the two sides");
    }

    /// <summary>Returns all addresses at which another monitor may be.</summary>
    private List<NetAddress> Others()
    {
        List<NetAddress> known = [];
        foreach (MonInfo mon in _roster.Mons)
        {
            if (mon.Id != Id) { known.Add(mon.Address); }
        }
        foreach (NetAddress contact in _options.Contacts)
        {
            if (contact != Address && !known.Contains(contact)) { known.Add(contact); }
        }
        return known;
    }

    private static bool TryReadMons(MonJoinResult? result, out List<MonInfo> mons)
    {
        mons = [];
        if (result is null || result.Mons.Count > ReplicationLimits.MaxMembers) { return false; }
        foreach (MonRecord record in result.Mons)
        {
            if (!MonInfo.TryRead(record, out MonInfo? mon)) { return false; }
            mons.Add(mon);
        }
        return mons.Count > 0;
    }

    private ControlRequest JoinRequest() =>
        new() { MonJoin = new MonJoinRequest { Id = _identity.MonId, StoreUuid = UuidBytes.ToBytes(_instance) } };

    /// <summary>Makes the replica of a monitor that `mon add` has prepared. The replica knows no members until the
    /// leader adds it.</summary>
    private async ReactorTask JoinAsync()
    {
        _log.Info($"mon.{_identity.MonId} waits for the others to take it in");
        SetPeers(); // the map's list of monitors may be no newer than the one that this device was made with
        while (_leadership.IsRunning)
        {
            // No monitor had this id before, so there is nothing that this one could have forgotten.
            Errno status = _host!.CreateJoining(GroupId, Incarnation, NodeId.None,
                default, default, RaftMembers.Unknown, this, null, out _leadership.Group);
            if (status is Errno.None) { return; }
            if (status is not Errno.Again)
            {
                OnFailed?.Invoke($"cannot make the monitors' group: {ErrnoText.Of(status)}");
                return;
            }
            await _reactor.Delay(JoinRetryNanos);
        }
    }
}
