using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Label;

namespace Fastblock.Storage.Log;

// Losses of the log. A replay meets the same gap again until its segment is freed, so acknowledged gaps
// are remembered. Each gap has a record in the log itself, so there may be any number of them. The record lies after
// its gap, and segments are freed oldest first. So it exists for as long as the gap can be met, and never has to be
// copied.
internal sealed partial class DiskLog
{
    private IReadOnlyList<(ulong First, ulong Last)> _gaps = [];

    /// <summary>True if lost records were found, in this opening or an earlier one, and the
    /// damage is not acknowledged yet.</summary>
    public bool IsDamaged => (_layout.Superblock.Flags & SuperblockFlags.LogDamaged) != 0;

    /// <summary>Newest batch that this opening has reported as lost; 0 = none. The highest number if an earlier opening
    /// has left its damage unacknowledged: a lost tail cannot be found twice.</summary>
    public ulong LastLostBatch { get; internal set; }

    /// <summary>True if a tail with records was cut off, in this opening or an earlier one, and that is not
    /// acknowledged yet.</summary>
    public bool HasCutTail => (_layout.Superblock.Flags & SuperblockFlags.TailCut) != 0;

    /// <summary>True if <see cref="IReplaySink.OnCutRecord"/> has got all records of that tail.</summary>
    public bool IsCutTailKnown { get; internal set; }

    /// <summary>Last batch of the tail that this opening has cut off; 0 = none.</summary>
    public ulong LastCutBatch { get; internal set; }

    /// <summary>Removes the mark of a cut tail, after the owners have logged what it means for them.</summary>
    /// <returns>None, or Io.</returns>
    public async ReactorTask<Errno> AcknowledgeCutTailAsync()
    {
        ulong last = LastSequence;
        Errno status = await WaitDurableAsync(last);
        if (status is not Errno.None) { return status; }
        // Their records end the log. Without this proof, the next opening could cut them off in turn.
        return await _layout.UpdateAsync(old => old with
        {
            Flags = old.Flags & ~SuperblockFlags.TailCut,
            DurableBatch = Math.Max(old.DurableBatch, last),
        });
    }

    /// <summary>Acknowledges the damage, after the owners have durably noted which groups are affected. The gaps are
    /// remembered in the log, and then the mark on the device is removed, so that only new gaps count. After a crash
    /// in between the acknowledgement is simply repeated.</summary>
    /// <returns>None; NoSpace = the log is full to the last block; Io.</returns>
    public async ReactorTask<Errno> AcknowledgeDamageAsync()
    {
        foreach ((ulong first, ulong last) in _gaps)
        {
            Errno status;
            while ((status = TryAppendLostBatches(first, last)) is Errno.Again)
            {
                await _reactor.Delay(Units.NanosPerMilli);
            }
            if (status is not Errno.None) { return status; }
        }
        Errno durable = await WaitDurableAsync(LastSequence);
        if (durable is not Errno.None) { return durable; }
        _gaps = [];
        return await _layout.UpdateAsync(static old => old with { Flags = old.Flags & ~SuperblockFlags.LogDamaged });
    }

    private Errno TryAppendLostBatches(ulong first, ulong last)
    {
        Errno status = Begin(LogRecord.LostBatchesBytes, 0, LogRoom.Cleaning);
        if (status is Errno.None)
        {
            LogRecord.WriteLostBatches(_open!.AddRecord(LogRecord.LostBatchesBytes), first, last);
        }
        return status;
    }

    /// <summary>True for a bad payload that the log has dropped, replaced or copied since. Each replay meets it until
    /// its segment is freed.</summary>
    public bool HasOutlived(LogCorruption found) => found is { Kind: LogCorruptionKind.BadPayload, Group: { } group }
        && !(TryGetPayloadAt(group, found.Index, out LogLocation at) && at.DeviceOffset == found.DeviceOffset);

    /// <summary>Number of the group's entries that are known to be lost.</summary>
    public ulong CountLost(PgId group)
    {
        ulong count = 0;
        if (!_groups.TryGetValue(group, out LogGroup? state)) { return 0; }
        for (ulong index = state.BaseIndex + 1; index <= state.LastIndex; index++)
        {
            count += state[index].IsLost ? 1UL : 0;
        }
        return count;
    }

    /// <summary>Upper bound of the terms that groups of this log were ever in. It also holds for terms and
    /// votes whose records are lost.</summary>
    public ulong TermCeiling => _layout.Superblock.TermCeiling;

    /// <summary>Lets groups go up to this term. Each update of the superblock writes only one of its
    /// two pairs of copies, so this needs two. Damage may destroy the newest pair, and the one
    /// before it must not promise less.</summary>
    public async ReactorTask<Errno> RaiseTermCeilingAsync(ulong ceiling)
    {
        Errno status = Errno.None;
        for (int pair = 0; pair < 2 && status is Errno.None; pair++)
        {
            status = await _layout.UpdateAsync(old => old with { TermCeiling = Math.Max(old.TermCeiling, ceiling) });
        }
        return status;
    }

    /// <summary>Stores the runs of lost batches that recovery found in the middle of the log and that are not
    /// acknowledged.</summary>
    internal void NoteGaps(IReadOnlyList<(ulong First, ulong Last)> gaps) => _gaps = gaps;
}
