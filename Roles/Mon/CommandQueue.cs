using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>The leader's queue of commands and of its own work. Each is decided after the changes of the last one are
/// committed, unless it can join their <see cref="SharedCommit"/>.
/// <code>
///   queued ──► deciding ──► changes: proposed ──► committed ──► answered
///     ▲           │                                  │
///     │           └──► none: leadership confirmed ───┼────────► answered
///     └─────────────── another change came first ────┘
/// </code>
/// Work on every PG or image is done in <see cref="Steps"/>. Heartbeats and Raft continue in between, but commands
/// wait: the map is the same from the first step to the last. Queued work begins with the next
/// <see cref="Pump"/> of a leader that is ready.</summary>
internal sealed class CommandQueue
{
    private readonly Reactor _reactor;
    private readonly MonStore _store;
    private readonly Leadership _leadership;
    private readonly EventLog _events;
    private readonly MonCounters _counters;
    private readonly Log _log;
    private readonly int _itemsPerStep;
    private readonly FairQueue _queue = new();
    private readonly HashSet<Delegate> _queuedOnce = []; // looked up only
    private Proposal? _proposal;
    private bool _isDeciding;
    private ulong _decidingLeadership;

    public CommandQueue(Reactor reactor, MonStore store, Leadership leadership, EventLog events, MonOptions options,
        MonCounters counters, Log log)
    {
        (_reactor, _store, _leadership, _events, _counters, _log) = (reactor, store, leadership, events, counters, log);
        _itemsPerStep = options.ItemsPerStep;
        Steps = new WorkSteps(reactor, options.ItemsPerStep, options.StepRestNanos,
            () => leadership is { IsRunning: true, IsReady: true } && leadership.Number == _decidingLeadership);
    }

    /// <summary>Splits a long decision. It is cancelled when the leadership ends.</summary>
    public WorkSteps Steps { get; }

    public int Count => _queue.Count;

    /// <summary>True if a new command would have to wait.</summary>
    public bool IsBusy => _proposal is not null || _isDeciding || _queue.Count > 0;

    /// <summary>True if no more requests of these peers may be queued.</summary>
    public bool IsFull(TenantPart part) => _queue.IsFull(part);

    /// <summary>True if the entry that was applied last has changed the store. Raft reports the commit of a proposal
    /// right after it.</summary>
    public bool HasLastEntryChanged { get; set; }

    public static ControlReply Overloaded() =>
        ControlCodec.Reply(ControlStatus.StatusAgain, "the monitor is overloaded");

    public void Enqueue(PendingCommand command, bool isFirst = false) =>
        _queue.Add(command, command.Part ?? TenantPart.RestOf(_store.Map), isFirst);

    /// <summary>Queues work of the leader.</summary>
    /// <param name="work">Returns the changes; null = none are needed any more.</param>
    public void Enqueue(Func<MonChanges?> work) => Enqueue(new PendingCommand(async _ => work()));

    /// <summary>Queues work of the leader before all commands.</summary>
    public void EnqueueFirst(Func<MonChanges?> work) => Enqueue(new PendingCommand(async _ => work()), isFirst: true);

    /// <summary>Queues a job of the leader, unless the same method of the same object still waits.</summary>
    /// <returns>False if it does.</returns>
    public bool EnqueueOnce(Func<ReactorTask<MonChanges?>> job, bool isFirst = false)
    {
        if (!_queuedOnce.Add(job)) { return false; }
        PendingCommand command = new(begun =>
        {
            _ = _queuedOnce.Remove(job);
            return job();
        });
        Enqueue(command, isFirst);
        return true;
    }

    /// <summary>Decides commands until one has to wait for its next step or its commit.</summary>
    public void Pump()
    {
        if (_proposal is { IsSent: false }) { SendProposal(); }
        while (_proposal is null && !_isDeciding && _queue.Count > 0 && _leadership.IsReady)
        {
            DecideAsync(_queue.Take()).Start();
        }
    }

    /// <summary>Empties the queue when this monitor no longer leads. The callers ask the next leader.</summary>
    public void RefuseQueued()
    {
        while (_queue.Count > 0) { Redirect(_queue.Take()); }
        _queuedOnce.Clear();
        // Raft calls OnDropped for a proposal that was sent completely. One that was not has to be refused here.
        if (_proposal is { IsSent: false } open) { OnDropped(open); }
    }

    private void Redirect(PendingCommand command) => command.Session?.Reply(command.Id, _leadership.Redirect());

    /// <summary>Decides a command, and the waiting ones that can share its commit.</summary>
    private async ReactorTask DecideAsync(PendingCommand command)
    {
        (_isDeciding, _decidingLeadership) = (true, _leadership.Number);
        long rests = Steps.Rests;
        SharedCommit commit = new(_store.Map);
        StoreTransaction? transaction;
        try
        {
            transaction = await DecideOneAsync(command, commit);
            while (_queue.Next is { } next && commit.Admits(next))
            {
                (command, _store.Earlier) = (_queue.Take(), commit.Changes);
                _ = await DecideOneAsync(command, commit);
            }
        }
        catch (OperationCanceledException)
        {
            Reached.Mark("mon: long work ended with the leadership");
            commit.Commands.ForEach(Redirect);
            Redirect(command);
            return;
        }
        finally { (_isDeciding, _store.Earlier) = (false, null); }
        if (transaction is not null)
        {
            if (commit.Commands.Count > 1) { transaction = commit.Changes!.ToTransaction(); }
            _proposal = new Proposal(this, commit.Commands, TransactionParts.Split(transaction));
            SendProposal();
        }
        if (Steps.Rests != rests) { Pump(); }
    }

    /// <summary>Adds a command to a commit, or answers it.</summary>
    /// <returns>Its own changes; null = it needs no commit.</returns>
    private async ReactorTask<StoreTransaction?> DecideOneAsync(PendingCommand command, SharedCommit commit)
    {
        if (command.Session is { IsUp: false }) { return null; }
        if (await command.DecideAsync() is not { IsEmpty: false } changes)
        {
            Confirm(command);
            return null;
        }
        _events.Note(changes, command.Request, command.Caller, _leadership.Self, _reactor.NowNanos,
            _reactor.Clock.WallMillis);
        StoreTransaction transaction = changes.ToTransaction();
        bool isReadable = await MonStore.IsReadableAsync(transaction, Steps);
        // handing it to raft is one more step
        if (transaction.Changes.Count > _itemsPerStep) { await Steps.RestAsync(); }
        if (WhyNotPropose(transaction, isReadable) is { } why)
        {
            command.Answer(ControlCodec.Reply(ControlStatus.StatusFailed, why), _store.Revision);
            return null;
        }
        commit.Add(command, changes);
        return transaction;
    }

    /// <summary>Sends the answer to a command that changes nothing, once the leadership is confirmed. A monitor that no
    /// longer leads without knowing it may have missed changes.</summary>
    private void Confirm(PendingCommand command)
    {
        if (command.Session is null || command.Reply is null) { return; }
        switch (_leadership.Group!.TryBeginRead(new Confirmation(this, command)))
        {
            case ReadStatus.Ready:
                command.Answer(command.Reply!, _store.Revision);
                break;
            case ReadStatus.Pending:
                break;
            case ReadStatus.NotLeader:
                Redirect(command);
                break;
            default:
                command.Answer(Overloaded(), _store.Revision);
                break;
        }
    }

    private string? WhyNotPropose(StoreTransaction transaction, bool isReadable)
    {
        if (transaction.CalculateSize() > MonLimits.TransactionBytes) { return "the change is too large"; }
        if (isReadable) { return null; }
        _log.Error("a change is refused, because it has a record that no server could read: this is a bug");
        return "the change has a record that is too large or cannot be read back: nothing was changed";
    }

    private void SendProposal()
    {
        Proposal proposal = _proposal!;
        while (!proposal.IsSent)
        {
            Errno status = _leadership.Group!.TryPropose(proposal.Headers[proposal.Next], null, 0, default,
                proposal.IsLastNext ? proposal : null, out _);
            if (status is Errno.Again or Errno.Busy or Errno.NoSpace) { return; } // again at the next iteration or tick
            if (status is not Errno.None)
            {
                OnDropped(proposal);
                return;
            }
            proposal.Next++;
        }
    }

    private void OnCommitted(Proposal proposal)
    {
        if (_proposal == proposal) { _proposal = null; }
        if (HasLastEntryChanged)
        {
            proposal.Commands.ForEach(command => command.OnCommitted?.Invoke(command));
            proposal.Commands.ForEach(command => command.Answer(command.Reply ?? new ControlReply(), _store.Revision));
            return;
        }
        _counters.Conflicts++;
        // another change came first: decide again
        for (int i = proposal.Commands.Count - 1; i >= 0; i--) { Enqueue(proposal.Commands[i], isFirst: true); }
    }

    private void OnDropped(Proposal proposal)
    {
        if (_proposal == proposal) { _proposal = null; }
        ControlReply reply = _leadership.Redirect();
        reply.MayCommit = true;
        proposal.Commands.ForEach(command => command.Session?.Reply(command.Id, reply));
    }

    /// <summary>A transaction on its way; the waiter of its last part.</summary>
    private sealed class Proposal(CommandQueue queue, List<PendingCommand> commands, List<byte[]> headers)
        : IProposalWaiter
    {
        public List<PendingCommand> Commands { get; } = commands;
        public List<byte[]> Headers { get; } = headers;

        /// <summary>The next part to hand to raft.</summary>
        public int Next { get; set; }

        public bool IsLastNext => Next == Headers.Count - 1;
        public bool IsSent => Next == Headers.Count;

        public void OnCommitted(LogIndex index) => queue.OnCommitted(this);

        public void OnDropped(LogIndex index) => queue.OnDropped(this);
    }

    /// <summary>An answer that waits for the confirmation that this monitor still leads.</summary>
    private sealed class Confirmation(CommandQueue queue, PendingCommand command) : IReadWaiter
    {
        public void OnReadable(LogIndex index) => command.Answer(command.Reply!, queue._store.Revision);

        public void OnReadFailed() => queue.Redirect(command);
    }
}
