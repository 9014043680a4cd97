using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Log;

namespace Fastblock.Roles.Osd.Pg;

// The PG continues from this replica although its log lost records, or its state is incomplete
// (docs/design/failures.md):
//
//   1. every entry that the log still has is applied, in order
//   2. the ranges beyond lost cuts are emptied, and all blocks move home
//   3. every block without contents gets a mark: a hole looks like a block whose place is forgotten
//   4. every session ends, because its list of applied requests may be incomplete
//   5. the new incarnation begins after every index known here
//
// Each step may be repeated: the group stays damaged until the last one is durable.
internal sealed partial class PgReplica
{
    private bool _isSalvaged;
    private bool _isPayloadLost;
    private bool _hasCountedSkipped;

    /// <summary>Highest index that the log, the sessions or the objects know.</summary>
    private ulong LastKnownIndex =>
        Math.Max(Math.Max(Group!.LastIndex.Value, _sessions.LastKnown), _shard.Objects.LastVersionOf(Id));

    /// <summary>True if the state is incomplete, and the PG could continue from what is left of it.</summary>
    public bool IsSalvageable =>
        IsDurable && !IsWhole && Group is { } group && group.Members != RaftMembers.Unknown && !IsTakingOver;

    /// <summary>Builds a state that the PG can continue from, out of everything that is readable.</summary>
    /// <returns>None; Canceled = the replica is gone; or the error of a move home.</returns>
    public async ReactorTask<Errno> SalvageAsync()
    {
        _isSalvaged = true;
        await Splits.RemoveStraysAsync();
        Errno status = await ApplyLeftAsync();
        if (status != Errno.None) { return status; }
        ulong end = LastKnownIndex;
        LostCuts cuts = new(this, _shard, end + 1);
        status = await cuts.EmptyAsync();
        if (status == Errno.None) { status = await _shard.Mover.MoveHomeInTurnAsync(Id); }
        if (status != Errno.None) { return status; }
        if (cuts.HasAny) { end++; }
        status = await new LossMarker(this, _shard, end).MarkAsync();
        if (status != Errno.None) { return status; }
        _sessions.SkipTo(end);
        cuts.Settle();
        _sessions.FenceAll();
        return Errno.None;
    }

    private async ReactorTask<Errno> ApplyLeftAsync()
    {
        // Without the rebuild, it is unknown who owns the pages of entries.
        if (await _shard.Objects.Rebuild.WaitAsync() is var rebuilt and not Errno.None) { return rebuilt; }
        // An entry that is home keeps its good blocks, even if its payload as a whole is bad. A failure does not end
        // the salvage: the entries may hold the trims that make room.
        if (!Sabotage.Is(SabotageKind.SalvagedOverNewerBlocks)) { _ = await _shard.Mover.MoveHomeInTurnAsync(Id); }
        if (_isRemoved) { return Errno.Canceled; }
        using LogEntryReader entry = new();
        long skipped = 0;
        for (ulong index = Group!.BaseIndex.Value + 1; index <= Group.LastIndex.Value; index++)
        {
            Errno status;
            while ((status = await entry.ReadAsync(_shard, Id, index)) == Errno.NoBuffers)
            {
                await _shard.Reactor.Delay(Units.NanosPerMilli);
            }
            if (_isRemoved || _shard.Host.Failure != Errno.None) { return Errno.Canceled; }
            if (status == Errno.None) { ApplyLeft(index, entry); } else { skipped++; }
        }
        skipped += (long)(Math.Max(LastKnownIndex, Group.KnowsEnd ? Group.VotesAs.Index.Value : 0)
            - Group.LastIndex.Value);
        if (skipped > 0 && !_hasCountedSkipped)
        {
            _shard.Log.Error(
                $"pg {Id}: the recovery skips lost or unreadable entries ({skipped}); blocks may show older data");
        }
        _hasCountedSkipped = true;
        return Errno.None;
    }

    private void ApplyLeft(ulong index, LogEntryReader reader)
    {
        LogEntryBuffer entry = reader.Entry;
        if (entry.Kind != (byte)EntryKind.Data || !PgOpHeader.TryRead(entry.Header, BlocksPerObject, out PgOpHeader op))
        {
            return;
        }
        // The pages of a write may have been given to another object by a record that is lost.
        _isPayloadLost = reader.IsPlaced && (!reader.IsPayloadGood
            || !_shard.Objects.IsOwnPlace(entry.PayloadAt, op.Blocks));
        if (index > _sessions.Applied) { _sessions.SkipTo(index - 1); }
        _shard.Objects.History.Keeper.AreHolesLost = !Sabotage.Is(SabotageKind.LostBlockKeptAsHole);
        Apply(new AppliedEntry
        {
            Index = new LogIndex(index),
            Term = new Term(entry.Term),
            Header = entry.Header,
            PayloadBytes = entry.PayloadBytes,
            PayloadAt = entry.PayloadAt,
            Crcs = entry.Crcs,
        });
        _isPayloadLost = _shard.Objects.History.Keeper.AreHolesLost = false;
    }
}
