using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Label;

namespace Fastblock.Storage.Log;

// Operations of the log that the cleaner needs.
internal sealed partial class DiskLog
{
    private readonly List<(LogGroup Group, int Life, ulong Index, IndexEntry Copy)> _undurableCopies = [];

    private readonly LogCleaner _cleaner;
    private readonly AppendThrottle _pace;
    private readonly LogDemand _demand = new();

    /// <summary>Starts the cleaner. <paramref name="mover"/> is null where nothing refers to
    /// payload blocks (monitors).</summary>
    public void StartCleaner(ILogOwner owner, IBlockMover? mover)
    {
        _cleaner.Start(owner, mover);
        _cleaner.Wake();
    }

    /// <summary>Cleans all but the newest segment once, even if there is room. For tests and the simulator.</summary>
    public void CleanOnce()
    {
        CleanTo = _headSegment;
        _cleaner.Wake();
    }

    /// <summary>Segments before this one are cleaned even if there is room.</summary>
    internal ulong CleanTo { get; private set; }

    internal Reactor Reactor => _reactor;
    internal ShardLayout Layout => _layout;
    internal DiskLogOptions Options => _options;
    internal IKvLogClient KvClient => _kv;
    internal int SegmentCount => _segmentCount;
    internal int SegmentBytes => _segmentBytes;
    internal ulong OldestSegment => _startSegment;

    internal ulong HeadSegment => _headSegment;

    /// <summary>True if the oldest segment can be freed. The head itself never can.</summary>
    internal bool CanClean => _startSegment < _headSegment;

    internal int CleanBelow => _options.CleanBelowSegments > 0
        ? _options.CleanBelowSegments
        : Math.Max(_entryReserve + 2, _segmentCount / 2);

    /// <summary>Bytes that entries may take before they are refused, if they are packed perfectly.</summary>
    internal long EntryRoom =>
        ((long)Math.Max(0, FreeSegments - _entryReserve) * _segmentBytes) + _segmentBytes - _headOffset;

    /// <summary>Free space in bytes below which new entries are throttled to the cleaner's pace.</summary>
    internal long PacedRoom => (long)(CleanBelow - _entryReserve) / 2 * _segmentBytes;

    /// <summary>True if clients' entries must wait until the cleaner has made more room. Entries from other leaders are
    /// still accepted.</summary>
    public bool HoldsBackNewEntries => _pace.HoldsBack;

    internal AppendThrottle Pace => _pace;

    private readonly List<IRunnable> _paceWaiters = [];

    /// <summary>Runs <paramref name="waiter"/> once when <see cref="HoldsBackNewEntries"/> is false, after this
    /// iteration at the earliest.</summary>
    public void NotifyWhenPaceAllows(IRunnable waiter)
    {
        _demand.OnHeldBack(_reactor.NowNanos);
        _paceWaiters.Add(waiter);
    }

    private void TellPaceWaiters()
    {
        foreach (IRunnable waiter in _paceWaiters) { _reactor.Enqueue(waiter); }
        _paceWaiters.Clear();
    }

    /// <summary>Urgency when the cleaner begins.</summary>
    internal const int PressureAtFirst = 25;

    /// <summary>Urgency of cleaning in per cent of the greatest speed. Low while writers take so little room that there
    /// is plenty of time. Otherwise <see cref="PressureAtFirst"/> when the cleaner begins, and 100 when half of the
    /// space that it must keep free is gone, and new entries are throttled to its pace.</summary>
    internal int CleaningPressure
    {
        get
        {
            if (_pace.HoldsBack) { _demand.OnHeldBack(_reactor.NowNanos); }
            if (HoldsTooMuch) { return 100; }
            int half = Math.Max(1, (CleanBelow - _entryReserve) / 2);
            int free = Math.Clamp(FreeSegments - _entryReserve - half, 0, half);
            // What the cleaner itself writes is no demand. Somebody may wait for a pass that was asked for.
            long used = EverUsedBytes - _statistics.CleaningBytes;
            return _startSegment >= CleanTo && _demand.IsLow(_reactor.NowNanos, used, EntryRoom, _cleaner.Reads)
                ? LogDemand.PressureIfLow
                : 100 - (free * (100 - PressureAtFirst) / half);
        }
    }

    /// <summary>Log space that was ever used, counted on around the ring.</summary>
    private long EverUsedBytes => ((long)_headSegment * _segmentBytes) + _headOffset;

    /// <summary>True if this many bytes of copies fit, and leave a segment for the rest of the pass. They come from one
    /// segment, so about one holds them.</summary>
    internal bool FitsCopies(long bytes) => FreeSegments >= 2
        || bytes <= Math.Max(0, _segmentBytes - _headOffset - ((long)_largestRecordBlocks * Units.BlockBytes));

    /// <summary>Begins the next segment, so that the present head can be cleaned.</summary>
    /// <returns>None, or Again.</returns>
    internal Errno TryLeaveHead() => BeginBatch(0, 0, LogRoom.Entry, speaksForEnough: true);

    internal int ReadersOf(ulong segment) => _segments[PlaceOf(segment)].Readers;

    internal void CopySpansOf(ulong segment, List<SegmentState.Span> into)
    {
        into.Clear();
        into.AddRange(_segments[PlaceOf(segment)].Spans);
    }

    internal LogRange RangeOf(ulong segment) =>
        new(new LogLocation(_logOffset + RegionOffset(segment)), _segmentBytes / Units.BlockBytes);

    internal bool IsLiveIn(ulong segment, LogGroup group, int life, ulong index) =>
        !group.IsRemoved && group.Life == life && group.Holds(index) && IsIn(in group[index], segment);

    /// <summary>Greatest index of the span that is live in the segment; 0 = none.</summary>
    internal ulong LastLiveIn(ulong segment, in SegmentState.Span span) =>
        LastLiveIn(segment, span.Group, span.Group.Life, span.Last, span.First);

    /// <summary>Greatest index up to <paramref name="last"/> that is live in the segment; 0 = none.</summary>
    internal ulong LastLiveIn(ulong segment, LogGroup group, int life, ulong last, ulong first = 0)
    {
        ulong end = Math.Max(first, group.BaseIndex + 1);
        for (ulong index = Math.Min(last, group.LastIndex); index >= end; index--)
        {
            if (IsLiveIn(segment, group, life, index)) { return index; }
        }
        return 0;
    }

    /// <summary>Upper bound of the log space that copying the entry takes.</summary>
    internal long CopyBytes(LogGroup group, ulong index)
    {
        ref IndexEntry entry = ref group[index];
        long payload = IsPlaced(in entry) ? 0 : (long)entry.PayloadBlocks * Units.BlockBytes;
        return LogRecord.EntrySize(entry.HeaderBytes, entry.PayloadBlocks) + payload;
    }

    /// <summary>Gets the payload of an entry that lies outside the segment.</summary>
    internal bool TryGetRangeElsewhere(ulong segment, LogGroup group, ulong index, out LogRange range)
    {
        range = default;
        if (!group.Holds(index)) { return false; }
        ref IndexEntry entry = ref group[index];
        if (entry.PayloadBlocks == 0 || (IsIn(in entry, segment) && !IsPlaced(in entry))) { return false; }
        range = new LogRange(LocationOf(entry.PayloadBlock), entry.PayloadBlocks);
        return true;
    }

    /// <summary>Like <see cref="ReadAsync"/>, but delivers the payload even with BadMessage. Damaged blocks are copied
    /// as they are, and unreadable ones as zeros. Their checksums expose both.</summary>
    internal async ReactorTask<Errno> ReadForCopyAsync(PgId group, ulong index, LogEntryBuffer into)
    {
        bool stays = _groups.TryGetValue(group, out LogGroup? known) && known.Holds(index) && IsPlaced(in known[index]);
        Errno status = Errno.Again;
        if (stays && TakesPayloadIn(known!, index))
        {
            // A payload that cannot be read stays where it is.
            status = await ReadAsync(group, index, withPayload: true, into, BufferUse.Cleaning);
        }
        if (status is Errno.None or Errno.NoBuffers) { return status; }
        status = await ReadAsync(group, index, withPayload: !stays, into, BufferUse.Cleaning);
        if (stays) { return status is Errno.BadMessage ? Errno.NotFound : status; } // the record itself is damaged
        if (status is not (Errno.BadMessage or Errno.Io) || !_groups.TryGetValue(group, out LogGroup? state)
            || !state.Holds(index))
        {
            return status;
        }
        IndexEntry entry = state[index];
        status = await ReadFromDeviceAsync(group, index, entry, withPayload: false, verifyPayload: false,
            into, BufferUse.Cleaning);
        if (status is Errno.None && entry.PayloadBlocks > 0)
        {
            status = await ReadBlocksAsync(LocationOf(entry.PayloadBlock), entry.PayloadBlocks, into);
        }
        return status is Errno.None ? Errno.BadMessage : status;
    }

    /// <summary>Reads the readable blocks of a payload. The others become zeros.</summary>
    /// <returns>None, or NoBuffers.</returns>
    private async ReactorTask<Errno> ReadBlocksAsync(LogLocation at, int blocks, LogEntryBuffer into)
    {
        PooledBuffer? payload = _reactor.Buffers.TryRent(blocks * Units.BlockBytes, BufferUse.Cleaning);
        if (payload is null) { return Errno.NoBuffers; }
        into.SetPayload(payload, 0);
        for (int offset = 0; offset < blocks * Units.BlockBytes; offset += Units.BlockBytes)
        {
            Errno status = await _device.ReadAsync(at.DeviceOffset + offset, payload, offset, Units.BlockBytes);
            if (status is not Errno.None) { payload.Span(offset, Units.BlockBytes).Clear(); }
        }
        return Errno.None;
    }

    /// <summary>Appends a copy of an entry that was read from the segment, if it is still live there.</summary>
    /// <param name="read">Status of the read. BadMessage marks the copy as damaged.</param>
    internal Errno TryAppendCopy(ulong segment, LogGroup group, ulong index, LogEntryBuffer entry, Errno read)
    {
        if (!IsLiveIn(segment, group, group.Life, index) || group[index].Term != entry.Term || entry.Index != index)
        {
            return Errno.None;
        }
        bool stays = IsPlaced(in group[index]) && (entry.Payload is null || !TakesPayloadIn(group, index));
        EntryRecord record = new()
        {
            Group = group.Id,
            Incarnation = group.Incarnation,
            Index = index,
            Term = entry.Term,
            Kind = entry.Kind,
            Header = entry.Header,
            Crcs = entry.Crcs,
            PlacedAt = stays ? entry.PayloadAt : default,
        };
        int payloadBytes = stays ? 0 : entry.PayloadBytes;
        LogRecordFlags flags = LogRecordFlags.Copy
            | (read is Errno.BadMessage ? LogRecordFlags.BadPayload : LogRecordFlags.None);
        Errno status = Append(in record, flags, entry.Payload, entry.PayloadOffset, payloadBytes, LogRoom.Cleaning,
            out IndexEntry copy);
        if (status is not Errno.None) { return status; }
        if (stays) { copy.PayloadTicket = group[index].PayloadTicket; }
        _undurableCopies.Add((group, group.Life, index, copy));
        AddSpan(group, index, _headSegment);
        _statistics.CopiedEntries++;
        _statistics.CopiedBytes += payloadBytes;
        _statistics.CleaningBytes += payloadBytes;
        return Errno.None;
    }

    /// <summary>Points the index to the copies once they are durable. Not earlier, because an entry is read where the
    /// index says.</summary>
    /// <param name="leftPlaces">Gets the places outside the log that entries have left.</param>
    internal void SwitchToCopies(ulong segment, List<LogRange> leftPlaces)
    {
        foreach ((LogGroup group, int life, ulong index, IndexEntry copy) in _undurableCopies)
        {
            if (!IsLiveIn(segment, group, life, index) || group[index].Term != copy.Term) { continue; }
            IndexEntry old = group[index];
            group[index] = copy;
            if (!IsPlaced(in old) || IsPlaced(in copy)) { continue; }
            Reached.Mark("log: payload taken into the log");
            group.PlacedEntries--;
            leftPlaces.Add(new LogRange(LocationOf(old.PayloadBlock), old.PayloadBlocks));
            _places!.OnPayloadCopied(LocationOf(old.PayloadBlock), old.PayloadBlocks);
        }
        _undurableCopies.Clear();
    }

    private (ulong Segment, ulong Batch, uint Chain, ulong Durable) _newStart;
    private Func<ShardSuperblock, ShardSuperblock>? _moveStart; // made once

    private ShardSuperblock MoveStart(ShardSuperblock old) => old with
    {
        StartSegment = _newStart.Segment,
        StartBatch = _newStart.Batch,
        StartChain = _newStart.Chain,
        DurableBatch = _newStart.Durable,
    };

    internal Errno CopyPairs(ulong segment, out bool more) => _kv.CopyForward(segment, out more);

    internal void CopyGroupsWithBaseIn(ulong segment, List<LogGroup> into)
    {
        into.Clear();
        foreach (PgId id in _groupIds)
        {
            if (_groups[id].BaseSegment == segment) { into.Add(_groups[id]); }
        }
    }

    /// <summary>Records that the group's entries up to <paramref name="upTo"/> are gone,
    /// and drops them from memory.</summary>
    internal Errno TryAppendBase(LogGroup group, int life, ulong upTo)
    {
        // reset or removed meanwhile
        if (group.IsRemoved || group.Life != life || upTo < group.BaseIndex) { return Errno.None; }
        upTo = Math.Min(upTo, group.LastIndex);
        bool known = group.TryGetTerm(upTo, out ulong term);
        Invariant.Require(known);
        Errno status = AppendGroup(LogRecordKind.SnapshotMetadata, group.Id, group.Incarnation,
            upTo, term, LogRoom.Cleaning, null);
        if (status is not Errno.None) { return status; }
        LetPlacesGo(group, 0, upTo);
        group.DropUpTo(upTo, term);
        group.BaseSegment = _headSegment;
        return Errno.None;
    }

    /// <summary>Frees the oldest segment (steps 6 and 7). Everything that was live
    /// in it is durable elsewhere.</summary>
    internal async ReactorTask<Errno> FreeOldestAsync()
    {
        ulong next = _startSegment + 1;
        int place = PlaceOf(next);
        if (place == 0) { Reached.Mark("log: wrapped"); }
        Invariant.Require(_segments[place].FirstBatch != 0);
        Errno sealedNow = await WaitDurableAsync(_segments[place].FirstBatch); // makes the chain value known
        if (sealedNow is not Errno.None) { return sealedNow; }
        _newStart = (next, _segments[place].FirstBatch, _segments[place].FirstChain, DurableSequence);
        Errno status = await _layout.UpdateAsync(_moveStart ??= MoveStart);
        if (status is not Errno.None)
        {
            Fail(status); // without its superblock a log cannot continue
            return status;
        }
        _startSegment = next;
        _recentHeaderBlock = uint.MaxValue;
        _statistics.SegmentsFreed++;
        TellRoom();
        return Errno.None;
    }
}
