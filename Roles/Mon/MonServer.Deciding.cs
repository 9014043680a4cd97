using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Decisions;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>Decides commands and ticks, one at a time. Work on every PG or image is done in steps. Heartbeats and raft
/// continue in between, but commands wait: the map is the same from the first step to the last.</summary>
internal sealed partial class MonServer
{
    /// <summary>Pause after a tick that took long, as a multiple of its duration.</summary>
    private const int RestPerTick = 3;

    private readonly WorkSteps _steps;
    private bool _isDeciding;
    private ulong _leadership;
    private ulong _decidingLeadership;
    private long _nextTickAt;
    private bool _isCountQueued;

    /// <summary>Number of times that long work has paused: for tests.</summary>
    public long Rests => _steps.Rests;

    private bool MayGoOn() => _running && _group is { IsReady: true } && _leadership == _decidingLeadership;

    /// <summary>Decides commands until one has to wait for its next step or its commit.</summary>
    private void Pump()
    {
        if (_proposal is { IsSent: false }) { SendProposal(); }
        while (_proposal is null && !_isDeciding && _queue.First is { } first && _group is { IsReady: true })
        {
            _queue.RemoveFirst();
            DecideAsync(first.Value).Start();
        }
    }

    private async ReactorTask DecideAsync(PendingCommand command)
    {
        if (command.Session is { IsUp: false }) { return; }
        (_isDeciding, _decidingLeadership) = (true, _leadership);
        long rests = _steps.Rests;
        MonChanges? changes = null;
        StoreTransaction? transaction = null;
        bool isReadable = true;
        try
        {
            changes = await WorkOutAsync(command);
            if (changes is { IsEmpty: false })
            {
                _events.Note(changes, command.Request, command.Caller, Id, _reactor.NowNanos,
                    _reactor.Clock.WallMillis);
                transaction = changes.ToTransaction();
                isReadable = await MonStore.IsReadableAsync(transaction, _steps);
                // handing it to raft is one more step
                if (transaction.Changes.Count > _options.ItemsPerStep) { await _steps.RestAsync(); }
            }
        }
        catch (OperationCanceledException)
        {
            Reached.Mark("mon: long work ended with the leadership");
            command.Session?.Reply(command.Id, Redirect());
            return;
        }
        finally { _isDeciding = false; }
        if (transaction is null) { Confirm(command); }
        else { Propose(command, transaction, isReadable); }
        if (_steps.Rests != rests) { Pump(); }
    }

    private async ReactorTask<MonChanges?> WorkOutAsync(PendingCommand command)
    {
        if (command.Internal is not null) { return command.Internal(); }
        if (command.LongWork is not null) { return await command.LongWork(); }
        if (IsStoreOld) // that was noticed while the command waited
        {
            command.Reply = ControlCodec.Reply(ControlStatus.StatusWrongState, BehindText);
            return null;
        }
        UpdateMonStatus(); // for every command: any decision may depend on what all monitors know
        if (RequestRules.Of(command.Request!.CommandCase).ListsPeers) { UpdatePeersSeen(command.Session); }
        MonVerdict verdict =
            await _commands.EvaluateAsync(command.Request, command.Caller!, _reactor.NowNanos,
                _reactor.Clock.WallMillis);
        command.Reply = verdict.Reply;
        if (verdict.Reply.Status is not ControlStatus.StatusOk) { Counters.Refusals++; }
        else if (command.Request?.MonBackup is { Revision: 0 })
        {
            _events.NoteBackup(command.Caller, _reactor.Clock.WallMillis);
        }
        return verdict.Changes;
    }

    private void Propose(PendingCommand command, StoreTransaction transaction, bool isReadable)
    {
        if (transaction.CalculateSize() > MonLimits.TransactionBytes)
        {
            command.Answer(ControlCodec.Reply(ControlStatus.StatusFailed, "the change is too large"), _store.Revision);
            return;
        }
        if (!isReadable)
        {
            _log.Error("a change is refused, because it has a record that no server could read: this is a bug");
            command.Answer(ControlCodec.Reply(ControlStatus.StatusFailed,
                "the change has a record that is too large or cannot be read back: nothing was changed"),
                _store.Revision);
            return;
        }
        _proposal = new Proposal(this, command, TransactionParts.Split(transaction));
        SendProposal();
    }

    // ---- the leader's own work ----

    /// <summary>Queues a tick. It runs immediately if there was none for a while. Otherwise it waits, and also covers
    /// what heartbeats report until then.</summary>
    private void EnqueueTickSoon()
    {
        if (_reactor.NowNanos >= _nextTickAt) { EnqueueTick(); }
        else if (!_tickTimer.IsArmed) { _reactor.Arm(_tickTimer, _nextTickAt); }
    }

    private void OnTickDue(long nowNanos)
    {
        if (!_running || _group is not { IsReady: true }) { return; }
        EnqueueTick();
        Pump();
    }

    private void EnqueueTick()
    {
        if (_tickQueued) { return; }
        _tickQueued = true;
        _queue.AddLast(new PendingCommand { LongWork = TickAsync });
    }

    private async ReactorTask<MonChanges?> TickAsync()
    {
        _tickQueued = false;
        if (IsStoreOld) { return null; }
        long began = _reactor.NowNanos;
        _nextTickAt = began + MonLimits.TickSpacingNanos;
        MonChanges? changes = FollowGroup() ?? MakeAuthorityLater()
            ?? await _commands.ExpireAsync(_reactor.Clock.WallMillis) ?? await _upkeep.TickAsync(began);
        _nextTickAt = Math.Max(_nextTickAt, _reactor.NowNanos + (RestPerTick * (_reactor.NowNanos - began)));
        return changes;
    }

    /// <summary>Queues a count over every PG, for the metrics.</summary>
    private void EnqueueCount()
    {
        if (_isCountQueued) { return; }
        _isCountQueued = true;
        _queue.AddLast(new PendingCommand { LongWork = CountAsync });
    }

    private async ReactorTask<MonChanges?> CountAsync()
    {
        _isCountQueued = false;
        await _reports.CountRecoveryAsync(Counters, _reactor.NowNanos);
        return null;
    }
}
