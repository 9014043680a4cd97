using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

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

    /// <summary>Interval of looks at a follower that takes the entries after its state.</summary>
    private const long CatchUpNanos = 5 * Units.NanosPerMilli;

    /// <summary>Limit on the PG's writes; null = there is none.</summary>
    public WritePace? Pace { get; private set; }

    /// <summary>True while writes wait for a follower.</summary>
    public bool HoldsWritesBack => Pace?.HoldsBack(_shard.Reactor.NowNanos) is true;

    private long UsedBytes => _shard.Objects.UsedBytesOf(_pg.Id);
    private ulong Epoch => _shard.Map.Epoch.Value;

    /// <summary>Stands for the epoch while a transfer is held up. Under load the map changes all the time.</summary>
    private ulong DownPeers => (ulong)ListDownPeers().Count;

    /// <summary>Called when the follower of the running state transfer has taken units or entries.</summary>
    public void OnProgress(long credit)
    {
        if (Pace is null) { return; }
        Pace.Earn(credit, _shard.Reactor.NowNanos);
        _pg.Writes.PumpWaiting(); // before newer writes take the credit
    }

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
        // Urgent if clients wait for this state transfer, or if an attempt could not even keep up with the changes.
        StateTransferChanges changes = ChangesFor(peer);
        bool isUrgent = !_pg.Group.IsReady || changes.IsLosing;
        bool isFutile = IsFull(peer) && changes.Futile.IsPausing(_shard.Reactor.NowNanos, UsedBytes, Epoch);
        // Not reported as put off: the monitors must see that it makes no progress.
        isFutile |= changes.HeldUp.IsPausing(_shard.Reactor.NowNanos, usedBytes: 0, DownPeers);
        if (isFutile && !isUrgent) { return; }
        if (!_shard.Recovery.TryBeginOut(_pg, peer, isUrgent))
        {
            PutOff(peer);
            return;
        }
        lack.Begin();
        Pace = PaceFor(peer, changes.Price, _shard.Objects.Options.BlocksPerAu);
        _stateTransfer = new StateTransferSource(_shard, _pg, peer, isUrgent, changes);
        TransferStateAsync(_stateTransfer, peer, changes).Start();
    }

    private async ReactorTask TransferStateAsync(StateTransferSource source, NodeId peer, StateTransferChanges changes)
    {
        long askedNanos = _shard.Reactor.NowNanos;
        (Errno status, LogIndex index) = await source.RunAsync();
        bool catchesUp = status == Errno.None && _pg.Group!.Commit > index;
        if (catchesUp)
        {
            _pg.Group!.OnStateTransferEnded(peer, success: true, index);
            await CatchUpAsync(source, index);
        }
        _stateTransfer = null;
        if (status == Errno.Busy) { PutOff(peer); }
        if (status == Errno.NoSpace && !source.HasLetLogGo)
        {
            changes.Futile.Add(_shard.Reactor.NowNanos, UsedBytes, Epoch);
        }
        if (changes.HasProgressed) { changes.HeldUp.Clear(); }
        else if (source.WasHeldUp && _pg.Info?.MayVote(new OsdId(peer.Value)) is false)
        {
            changes.HeldUp.Add(_shard.Reactor.NowNanos, usedBytes: 0, DownPeers);
        }
        // not set for a follower without room: urgency does not help it
        if (source.HasLetLogGo && !source.HasProgressed) { changes.OnLost(); }
        Pace = PaceFor(peer, source.HasLetLogGo ? changes.Price : 0, _shard.Objects.Options.BlocksPerAu);
        if (status == Errno.None)
        {
            _ = _changes.RemoveAll(one => one.Peer == peer);
            _shard.Recovery.OnFollowerDone(peer);
        }
        // After a catch-up, this only gives the next follower its turn.
        _pg.Group?.OnStateTransferEnded(peer, status == Errno.None && !catchesUp, index);
        if (!source.WasRefused) { OnTransferEnded(peer, status, source.WasHeldUp); }
        else if (_shard.Recovery.OnFollowerBusy(peer, askedNanos))
        {
            _shard.Log.Info(
                $"osd.{peer.Value} is busy with other backfills; those of shard {_shard.Index} wait for their turn");
        }
        _shard.Recovery.EndOut();
        if (!source.HasLetLogGo) { return; }
        // Retries soon, because every change until then must be sent again.
        await _shard.Reactor.Delay(AgainNanos);
        if (_pg.Group is { IsLeader: true } && IsMember(peer)) { OnNeedsStateTransfer(peer, default); }
        if (_stateTransfer is null) { Pace = null; }
    }

    /// <summary>Called at the end of a state transfer that the follower has not refused.</summary>
    public void OnTransferEnded(NodeId peer, Errno status, bool wasHeldUp = false)
    {
        if (status == Errno.None)
        {
            Reached.Mark("osd: state handed over");
            _shard.Log.Info($"pg {_pg.Id}: osd.{peer.Value} has the state");
        }
        else if (wasHeldUp || status is Errno.Again or Errno.Busy or Errno.Stale)
        {
            string why = wasHeldUp ? WhyHeldUp()
                : status is Errno.Stale ? "the PG has changed meanwhile" : "one side is not ready";
            _shard.Log.Info(
                $"pg {_pg.Id}: the backfill to osd.{peer.Value} stopped ({why}), it will continue where it was");
        }
        else
        {
            string why = status switch
            {
                Errno.NotPermitted => "its connection needs a new key, or encryption",
                Errno.NoSpace => "no free space in the log here, or on the device there",
                _ => ErrnoText.Of(status),
            };
            _shard.Log.Warn(
                $"pg {_pg.Id}: the backfill to osd.{peer.Value} stopped ({why}), it will continue where it was");
        }
    }

    private string WhyHeldUp() => ListDownPeers() is [OsdId down, ..]
        ? $"an object is busy, or is damaged here and may be good on osd.{down.Value}, which is down"
        : "an object is busy, or is damaged and waits for the answers of all replicas";

    private List<OsdId> ListDownPeers() =>
        _shard.Repairs.PeersOf(_pg).FindAll(id => _shard.Map.TryGetOsd(id, out OsdInfo? osd) && !osd.Up);

    /// <summary>Keeps the entries after the state until the follower has them, and lets writes add half as many as it
    /// takes. Otherwise a busy log would leave it behind again.</summary>
    private async ReactorTask CatchUpAsync(StateTransferSource source, LogIndex reached)
    {
        RaftGroup group = _pg.Group!;
        Pace = PaceFor(source.Peer, WritePace.LeastPrice, int.MaxValue);
        // A light load never waits. In a small log, that head start alone must not use up what the log can keep.
        OnProgress(long.Min((long)RaftLimits.CaughtUpEntries, source.PinLimit / ReplicationLimits.MaxPayloadBytes));
        long addedBytes = 0;
        while (Pace?.IsFollowed(_shard.Reactor.NowNanos) is true && addedBytes < source.PinLimit
            && group.PinLog(reached))
        {
            LogIndex wanted = group.Commit;
            await _shard.Reactor.Delay(CatchUpNanos);
            addedBytes += group.PinnedBytes;
            group.UnpinLog();
            if (!group.IsLeader || !group.TryGetProgress(source.Peer, out LogIndex match, out bool needsState)
                || needsState)
            {
                return;
            }
            if (match >= wanted && match + RaftLimits.CaughtUpEntries >= group.Commit) { break; }
            if (match <= reached) { continue; }
            OnProgress((long)(match - reached));
            reached = match;
        }
        group.PlanSoon(); // a learner gets its vote before the writes draw away
    }

    private WritePace? PaceFor(NodeId peer, int price, int unitBlocks) =>
        price > 0 && LinkTo(peer) is { } link ? new WritePace(link, price, unitBlocks, _shard.Reactor.NowNanos) : null;

    /// <summary>Called when a replica fetches a history. Its state transfer makes progress then.</summary>
    public void OnHistoryAsked(NodeId peer)
    {
        if (!IsFilling(peer)) { return; }
        _stateTransfer!.NoteProgress();
        OnProgress(1);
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

    /// <summary>True if a follower says that it takes no new data.</summary>
    public bool IsFull(NodeId peer) => LinkTo(peer) is { IsFull: true };

    /// <summary>True while a follower gets the state from this replica.</summary>
    public bool IsFilling(NodeId peer) => _stateTransfer?.Peer == peer;

    private bool IsMember(NodeId peer) => LinkTo(peer) is not null;

    private PeerLink? LinkTo(NodeId peer)
    {
        foreach (GroupPeer member in _pg.Group!.Peers)
        {
            if (member.Link.Id == peer) { return member.Link; }
        }
        return null;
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
