using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Roles.Shared.Replication;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>Leader: supplies followers that need entries no longer in the log. They get the whole state, one follower
/// at a time (<see cref="StateTransferSource"/>).</summary>
internal sealed partial class PgFollowers(PgReplica replica, PgShard shard)
{
    private readonly PgReplica _pg = replica;
    private readonly PgShard _shard = shard;

    /// <summary>The running state transfer. Only one runs at a time, because it pins the log. The group asks again for
    /// other followers that need one.</summary>
    private StateTransferSource? _stateTransfer;

    /// <summary>Changes noted for each follower whose state transfer has not succeeded yet.</summary>
    private readonly List<(NodeId Peer, StateTransferChanges Changes)> _changes = [];

    /// <summary>Time within which the group asks again for a follower that still needs a state transfer.</summary>
    private const long PutOffNanos = 10 * Units.NanosPerSecond;

    /// <summary>Delay between an attempt that had to release the log and the next one. Meanwhile, the follower finishes
    /// what it had begun.</summary>
    private const long AgainNanos = 50 * Units.NanosPerMilli;

    /// <summary>Time at which each follower's state transfer was last put off because others were running.</summary>
    private readonly SortedDictionary<uint, long> _putOff = [];

    public void OnNeedsStateTransfer(NodeId peer, LogIndex peerLast)
    {
        // The leader need not be ready for a state transfer. What it has applied is committed, and it may never become
        // ready without this peer.
        if (_pg.Group is not { IsLeader: true }) { return; }
        TransferBacklog lack = LackOf(peer, peerLast);
        if (_stateTransfer is not null)
        {
            if (_stateTransfer.Peer != peer) { PutOff(peer); }
            return;
        }
        // Urgent if clients wait for this state transfer, or if the last attempt could not even keep up with the
        // changes.
        StateTransferChanges changes = ChangesFor(peer);
        bool isUrgent = !_pg.Group.IsReady || changes.IsLosing;
        if (!_shard.Recovery.TryBeginOut(_pg, peer, isUrgent))
        {
            PutOff(peer);
            return;
        }
        lack.Begin();
        _stateTransfer = new StateTransferSource(_shard, _pg, peer, isUrgent, changes);
        TransferStateAsync(_stateTransfer, peer, changes).Start();
    }

    private async ReactorTask TransferStateAsync(StateTransferSource source, NodeId peer, StateTransferChanges changes)
    {
        long askedNanos = _shard.Reactor.NowNanos;
        (Errno status, LogIndex index) = await source.RunAsync();
        _stateTransfer = null;
        if (status == Errno.Busy) { PutOff(peer); }
        // not set for a follower without room: urgency does not help it
        if (source.HasLetLogGo) { changes.IsLosing = !source.HasProgressed; }
        if (status == Errno.None)
        {
            _ = _changes.RemoveAll(one => one.Peer == peer);
            _shard.Recovery.OnFollowerDone(peer);
        }
        _pg.Group?.OnStateTransferEnded(peer, status == Errno.None, index);
        if (!source.WasRefused) { _shard.OnStateTransferEnded(_pg, peer, status); }
        else if (_shard.Recovery.OnFollowerBusy(peer, askedNanos)) { _shard.OnStateTransfersWait(peer); }
        _shard.Recovery.EndOut();
        if (!source.HasLetLogGo) { return; }
        // Retries soon, because every change until then must be sent again.
        await _shard.Reactor.Delay(AgainNanos);
        if (_pg.Group is { IsLeader: true } && IsMember(peer)) { OnNeedsStateTransfer(peer, default); }
    }

    /// <summary>Called when a replica fetches a history. Its state transfer makes progress then.</summary>
    public void OnHistoryAsked(NodeId peer)
    {
        if (_stateTransfer?.Peer == peer) { _stateTransfer.NoteProgress(); }
    }

    private StateTransferChanges ChangesFor(NodeId peer)
    {
        ForgetFormerMembers();
        foreach ((NodeId known, StateTransferChanges changes) in _changes)
        {
            if (known == peer) { return changes; }
        }
        _changes.Add((peer, new StateTransferChanges()));
        return _changes[^1].Changes;
    }

    /// <summary>Forgets followers that have left the group. Their state transfers never succeed, so their changes would
    /// be noted forever.</summary>
    private void ForgetFormerMembers()
    {
        if (_changes.Count > 0) { _ = _changes.RemoveAll(one => !IsMember(one.Peer)); }
    }

    private bool IsMember(NodeId peer)
    {
        foreach (GroupPeer member in _pg.Group!.Peers)
        {
            if (member.Link.Id == peer) { return true; }
        }
        return false;
    }

    /// <summary>True if earlier attempts have already sent the object to the follower.</summary>
    public bool HasPassed(NodeId peer, ObjectId target)
    {
        foreach ((NodeId known, StateTransferChanges changes) in _changes)
        {
            if (known == peer) { return changes.HasPassed(target); }
        }
        return false;
    }

    /// <summary>Notes for the state transfers that an entry is about to change an object.</summary>
    public void NoteChange(in PgOpHeader op, ulong index)
    {
        if (_changes.Count == 0) { return; }
        int unitBlocks = _shard.Objects.Options.BlocksPerAu;
        int first = op.FirstBlock / unitBlocks, last = (op.FirstBlock + op.Blocks - 1) / unitBlocks;
        ulong units = last >= StateTransferChanges.MaxUnits ? ulong.MaxValue
            : (ulong.MaxValue >> (StateTransferChanges.MaxUnits - 1 - last + first)) << first;
        ulong version = _shard.Objects.VersionOf(_pg.Id, op.ObjectId);
        foreach ((_, StateTransferChanges changes) in _changes) { changes.Add(op.ObjectId, version, index, units); }
    }

    /// <summary>Called when this replica stops leading: another leader's changes would be missing from the
    /// notes.</summary>
    public void ForgetChanges() => _changes.Clear();

    private void PutOff(NodeId peer) => _putOff[peer.Value] = _shard.Reactor.NowNanos;

    /// <summary>Reports the state transfers that were put off, so that monitors do not mistake the wait for a broken
    /// connection.</summary>
    public void AddPutOff(PgStat stat)
    {
        foreach ((uint peer, long at) in _putOff)
        {
            if (_shard.Reactor.NowNanos - at < PutOffNanos) { stat.PutOff.Add(peer); }
        }
    }
}
