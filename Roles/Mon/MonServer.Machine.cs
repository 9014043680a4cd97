using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Records;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Migration;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;

namespace Fastblock.Roles.Mon;

/// <summary>Raft's side: committed entries become changes of the store, immediately in memory and later on the
/// device.</summary>
internal sealed partial class MonServer
{
    private readonly TransactionParts _parts = new();

    /// <summary>Index up to which the store holds everything, without any partial transaction.</summary>
    private ulong _completeIndex;

    private ulong _releaseWanted;
    private bool _hasDiverged;

    private string? OpenStoredGroup(StoredGroup stored)
    {
        if (stored.Id != GroupId) { return "the device holds groups that are not a monitor's"; }
        SetPeers();
        _completeIndex = _disk.DurableApplied;
        Errno status = _host!.OpenGroup(stored, this, new LogIndex(_disk.DurableApplied), out _leadership.Group);
        return status is Errno.None ? null : $"cannot open the monitor's log: {ErrnoText.Of(status)}";
    }

    Errno IStateMachine.Reserve(in EntryView entry) => _disk.HasFailed ? Errno.Io : Errno.None;

    void IStateMachine.OnDropped(in EntryView entry) { }

    void IStateMachine.Apply(in AppliedEntry entry)
    {
        StoreTransaction? transaction = _parts.Add(entry.Header);
        _queue.HasLastEntryChanged = transaction is not null && _store.TryApply(transaction);
        if (_parts.IsOpen) { return; }
        _completeIndex = entry.Index.Value;
        if (!_queue.HasLastEntryChanged) { return; }
        Counters.Transactions++;
        FollowMap();
        FollowKeys(transaction!);
        _disk.Add(transaction!, _store.Revision, _completeIndex);
    }

    void IStateMachine.OnLeadership(bool leader, Term term)
    {
        _log.Info(leader ? $"mon.{_identity.MonId} leads in term {term.Value}"
            : $"mon.{_identity.MonId} does not lead any more");
        _leadership.Number++;
        if (leader) { _facts.Reset(_reactor.NowNanos); }
        else
        {
            Group?.SetTarget(null);
            _queue.RefuseQueued();
            _snapshots.Stop();
        }
    }

    void IStateMachine.OnLeaderReady(Term term)
    {
        _leadership.ReadyNanos = _reactor.NowNanos;
        // Applying, and waiting for the first commit, took time that must not count as silence of the others.
        _facts.ExtendGrace(_reactor.NowNanos);
        if (_store.Map.Cluster is not { } cluster || MonMigration.Migrate(cluster) is not null)
        {
            _queue.EnqueueFirst(MakeCluster);
        }
        // No permit and no step of a backup may come before the mark that this store may have gone back in time.
        if (_isTakingOver && (_store.Backups.Series.Count > 0 || PermitRules.HasAny(_store.Map)))
        {
            _queue.EnqueueFirst(() => MonList.KeepOnly(_store, Id, _movedTo));
        }
        ResetEvents();
        _oldStore.BeginEra();
    }

    void IStateMachine.OnNeedsStateTransfer(NodeId peer, LogIndex peerLast) => StartStateTransfer(peer);

    void IStateMachine.OnReleaseWanted(LogIndex upTo)
    {
        // Entries that changed nothing (a new leader's first one) leave no trace in the store, so the
        // state record is written again.
        _releaseWanted = System.Math.Max(_releaseWanted, upTo.Value);
        if (!_parts.IsOpen) { _completeIndex = System.Math.Max(_completeIndex, upTo.Value); }
        if (_disk.DurableApplied < _releaseWanted && _disk.IsDurable)
        {
            _disk.AddState(_store.Revision, _completeIndex);
        }
        FlushDisk();
    }

    void IStateMachine.OnCorrupted() =>
        _log.Error("the monitor's log lost records: it does not vote until another monitor has backfilled it");

    void IStateMachine.OnDiverged()
    {
        if (_hasDiverged) { return; }
        _hasDiverged = true;
        _log.Error("the other monitors have decided without what this one has: replace this monitor");
    }

    void IStateMachine.OnIteration()
    {
        _queue.Pump();
        FlushDisk();
        _watches.PumpSoon(0); // applying a large pool was enough work for one turn
    }

    private void FlushDisk()
    {
        _ = _disk.TryFlush();
        if (_releaseWanted > 0 && _disk.DurableApplied > 0 && Group is not null && _installing is null)
        {
            Group.ReleaseLog(new LogIndex(System.Math.Min(_releaseWanted, _disk.DurableApplied)));
            if (_disk.DurableApplied >= _releaseWanted) { _releaseWanted = 0; }
        }
    }
}
