using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft.Host.Wire;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Raft.Host;

// Carries out the effects of a Raft step: term and vote, messages, entries for the log. Calls the role only
// for Reserve and OnDropped.
internal sealed partial class RaftGroup
{
    private Effects BeginStep()
    {
        Effects effects = _host.Effects;
        effects.Clear();
        return effects;
    }

    private void EndStep(Effects effects)
    {
        if (effects.MembersChanged) { UsePeers(); } // first, because everything below counts by the members
        // Before any message of a newer term: the answer to the next merged heartbeat reports that this node has left.
        if (_followLink != null && (_node.Leader != _followLink.Id || _node.Term != _followTerm))
        {
            LeaveFollowedSlot();
        }
        SaveHardStateOf(effects);
        if (effects.NoOpIndex != default) { AppendNoOp(effects); }
        while (effects.Messages.TryPopFront(out RaftMessage message)) { Send(in message); }
        while (effects.Reads.TryPopFront(out ReadOutcome outcome))
        {
            IReadWaiter waiter = _unconfirmedReads.PopFront();
            _confirmedReads.PushBack(
                new ConfirmedRead { Waiter = waiter, Index = outcome.Index, Failed = !outcome.Confirmed });
        }
        while (effects.StateTransfers.TryPopFront(out NodeId peer)) { _stateTransfers.PushBack(peer); }
        if (effects.LeadershipChanged && !_node.IsLeader) { RemoveSlots(); }
        if (effects.LeadershipChanged && _node.IsLeader) { Voters.OnLeading(); }
        _leaveDue |= effects.LeaveDue;
        _sendDue |= effects.SendDue;
        if (effects.Diverged)
        {
            _hasDiverged = true;
            _host.MarkReady(this);
        }
        else if (effects.Violation) { OnViolation(); }
        if (effects.LeadershipChanged || effects.CommitMoved || effects.SendDue || effects.LeaveDue
            || !_confirmedReads.IsEmpty || !_stateTransfers.IsEmpty)
        {
            _host.MarkReady(this);
        }
        TendSeeking(_host.Reactor.NowNanos);
        Arm();
    }

    /// <summary>True if the role must be told.</summary>
    private bool _hasDiverged;

    private void OnViolation()
    {
        Violations++;
        _host.Log.Warn($"group {Id}: a peer's message contradicts what is known (log damaged there?); ignored");
    }

    private void SaveHardStateOf(Effects effects)
    {
        if (!effects.HardStateChanged) { return; }
        effects.HardStateChanged = false;
        SaveHardState();
    }

    /// <summary>Makes the current term and vote durable. When the log is full, that waits for room.</summary>
    internal void SaveHardState()
    {
        if (_isClosed || _node.IsHardStateDurable) { return; }
        if (!_host.TrySaveHardState(this, _node.Term, _node.Vote, _node.HardStateVersion))
        {
            _host.RetryHardState(this);
        }
    }

    private void AppendNoOp(Effects effects)
    {
        LogIndex index = effects.NoOpIndex;
        PendingEntry entry = new() { Term = _node.Term, Kind = EntryKind.NoOp };
        if (Append(index, ref entry, default, default, null, 0) == Errno.None) { return; }
        _host.Log.Warn($"group {Id}: no free space for the first entry of a leader; steps down");
        effects.NoOpIndex = default;
        _node.OnAppendRefused(index, _host.Reactor.NowNanos, effects);
    }

    private void AppendReceived(in RaftMessage message, ReadOnlySpan<ReceivedEntry> entries, in RaftFrameReader frame,
        PooledBuffer? payload, long now, Effects effects)
    {
        int first = (int)(effects.AppendFrom - message.Index) - 1;
        for (int i = first; i < entries.Length; i++)
        {
            ref readonly ReceivedEntry received = ref entries[i];
            LogIndex index = message.Index + (ulong)i + 1;
            ReadOnlySpan<uint> crcs = frame.Crcs(in received);
            PendingEntry entry = new()
            {
                Term = received.Term,
                Kind = received.Kind,
                PayloadBytes = received.PayloadBytes,
            };
            Errno status = Verify(in received, crcs, payload)
                ? Append(index, ref entry, frame.Header(in received), crcs, payload, received.PayloadOffset,
                    message.Is(MessageFlags.Spare))
                : Errno.BadMessage;
            if (status == Errno.None) { continue; }
            if (status == Errno.BadMessage)
            {
                _host.Log.Warn($"group {Id}: entry {index} arrived with wrong checksums; refused");
            }
            _node.OnAppendRefused(index, now, effects);
            if (status == Errno.Again) { _host.TellWhenRoom(this); }
            return;
        }
    }

    /// <summary>Called when the log has room again after it refused entries.</summary>
    internal void OnLogRoom()
    {
        if (_isClosed) { return; }
        Effects effects = BeginStep();
        _node.OnRoom(effects);
        EndStep(effects);
    }

    /// <summary>Checks the payload against its checksums: only blocks that equal the
    /// leader's may reach the log.</summary>
    private static bool Verify(in ReceivedEntry entry, ReadOnlySpan<uint> crcs, PooledBuffer? payload)
    {
        for (int block = 0; block < crcs.Length; block++)
        {
            ReadOnlySpan<byte> bytes = payload!.Span(entry.PayloadOffset + (block * Units.BlockBytes),
                Units.BlockBytes);
            if (!BlockSum.Matches(bytes, crcs[block])) { return false; }
        }
        return true;
    }

    /// <summary>Reserves room, appends the entry to the log, and lists it for Apply.</summary>
    private Errno Append(LogIndex index, ref PendingEntry entry, ReadOnlySpan<byte> header, ReadOnlySpan<uint> crcs,
        PooledBuffer? payload, int payloadOffset, bool isSpare = false)
    {
        Invariant.Require(index - _applied == (ulong)_pending.Count + 1);
        // Entries that are not applied cannot leave the log. If they filled it, a newer leader's entries, which replace
        // them, would find no room.
        if (!_host.TakesUnapplied(_node.IsLeader, entry.Kind, _pending.Count == 0)) { return Errno.Again; }
        EntryView view = new()
        {
            Index = index,
            Term = entry.Term,
            Kind = entry.Kind,
            Header = header,
            PayloadBytes = entry.PayloadBytes,
            IsSpare = isSpare,
        };
        if (entry.Kind == EntryKind.Data)
        {
            Errno room = Machine.Reserve(in view);
            if (room != Errno.None) { return room; }
        }
        LogLocation place = default;
        // A pinned entry would keep its pages from the store until the state transfer ends.
        bool isPlaced = entry.Kind == EntryKind.Data && entry.PayloadBytes > 0 && _pin == NoPin
            && Machine.TryAllocateDirect(in view, out place);
        EntryRecord record = new()
        {
            Group = Id,
            Incarnation = Config.Incarnation,
            Index = index.Value,
            Term = entry.Term.Value,
            Kind = (byte)entry.Kind,
            Header = header,
            Crcs = crcs,
            PlacedAt = place,
        };
        Errno status = _host.DiskLog.TryAppendEntry(
            in record, payload, payloadOffset, entry.PayloadBytes, _host, out ulong sequence, out LogLocation at);
        if (status != Errno.None)
        {
            if (isPlaced) { Machine.ReturnDirect(place, entry.PayloadBytes / Units.BlockBytes); }
            if (entry.Kind == EntryKind.Data) { Machine.OnDropped(in view); }
            return status == Errno.NoSpace ? Errno.Again : status; // a full log is cleaned, a full store is not
        }
        (entry.PayloadAt, entry.Sequence) = (at, sequence);
        entry.SetBytes(_host.Bytes.Rent(PendingEntry.BytesFor(header.Length, crcs.Length)), header, crcs);
        Account(Cost(in entry));
        if (_pin != NoPin) { PinnedBytes += Cost(in entry); }
        _pending.PushBack(entry);
        _host.AddNote(new LogNote
        {
            Sequence = sequence,
            Group = this,
            Kind = LogNoteKind.Entry,
            Number = index.Value,
            Term = entry.Term,
        });
        return Errno.None;
    }

    /// <summary>Bytes that the entry takes in the log. Alone in a batch, it costs a
    /// block for its description.</summary>
    private static long Cost(in PendingEntry entry) => entry.PayloadBytes + Units.BlockBytes;

    private void Account(long bytes)
    {
        _uncommittedBytes += bytes;
        _host.UnappliedBytes += bytes;
    }

    /// <summary>Removes entries that a newer leader has cut off.</summary>
    private void TruncateLog(LogIndex from)
    {
        _host.VoidNotes(this, from);
        DropPending(from);
    }

    private void DropPending(LogIndex from)
    {
        while (!_pending.IsEmpty && _applied + (ulong)_pending.Count >= from)
        {
            LogIndex index = _applied + (ulong)_pending.Count;
            PendingEntry entry = _pending.PopBack();
            Account(-Cost(in entry));
            if (entry.Waiter is { } waiter) { _dropped.PushBack((waiter, index)); }
            if (entry.Kind == EntryKind.Data) { Machine.OnDropped(entry.View(index)); }
            _host.Bytes.Return(entry.Bytes);
        }
    }
}
