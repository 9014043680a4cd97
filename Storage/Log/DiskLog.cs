using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Label;

namespace Fastblock.Storage.Log;

/// <summary>The log of one shard, shared by all its groups and by its key-value store. One reactor's thread only.
/// <para>A ring of segments; each holds whole, consecutive batches. All records that arrive in one loop iteration
/// are written together (group commit), straight from the buffers that brought the payloads. Several writes may
/// be in flight at once; they are reported in order. A batch carries the checksum of the header before it, so
/// that the log is a chain. It also names the newest batch that was known to be durable when it was written. That
/// tells damage from a torn tail.</para>
/// <para>Files: this one appends; DiskLog.Write.cs hands writes to the device and reports them;
/// DiskLog.Read.cs reads entries; DiskLog.Damage.cs knows what is lost; LogCleaner frees the oldest segment;
/// LogRecovery replays.</para></summary>
[SuppressMessage("Design",
    "CA1001", Justification = "Close and Abandon free everything; a log lives as long as its process.")]
internal sealed partial class DiskLog : IIterationHook
{
    private readonly Reactor _reactor;
    private readonly ShardLayout _layout;
    private readonly IBlockDevice _device;
    private readonly DiskLogOptions _options;
    private readonly IKvLogClient _kv;
    private readonly long _logOffset;
    private readonly int _segmentBytes;
    private readonly int _segmentCount;
    private readonly SegmentState[] _segments;
    private readonly Dictionary<PgId, LogGroup> _groups = [];
    private readonly List<PgId> _groupIds = [];
    private readonly StrongBox<long> _indexBytes = new();
    private readonly EntryCache _cache;
    private readonly Action _reclaim;
    private readonly List<IRunnable> _roomWaiters = [];
    private LogStatistics _statistics;
    private ulong _startSegment;
    private ulong _headSegment;
    private int _headOffset;

    /// <summary>Bytes of payloads outside the log whose records lie in the head segment. They count as if they lay
    /// there, too. So the log never refers to more data than it could hold, and the old contents that they replace are
    /// freed just as soon.</summary>
    private long _headPlacedBytes;
    private int _largestRecordBlocks;
    private bool _headIsReserve;
    private int _entryReserve = LogLimits.EntryReserveSegments;
    private ulong _nextSequence = 1;

    internal DiskLog(Reactor reactor, ShardLayout layout, DiskLogOptions options, IKvLogClient kv)
    {
        Invariant.Require(options.MaxWritesInFlight >= 2);
        Invariant.Require(options.WriteSlots > options.MaxWritesInFlight);
        Invariant.Require(options.HeaderCacheBytes >= 4 * LogLimits.MaxHeaderBytes);
        _reactor = reactor;
        _layout = layout;
        _device = layout.Part;
        _options = options;
        _kv = kv;
        Hash = new PayloadHash(layout.Label.Device);
        _logOffset = layout.LogOffset;
        _segmentBytes = layout.SegmentBytes;
        _segmentCount = layout.Superblock.SegmentCount;
        _segments = new SegmentState[_segmentCount];
        for (int i = 0; i < _segmentCount; i++) { _segments[i] = new SegmentState(); }
        _cache = new EntryCache(options.HeaderCacheBytes, options.CacheEntries, options.CacheBytes);
        _reclaim = _cache.DropIdle;
        reactor.Buffers.AddReclaimer(_reclaim);
        _sealTimer = new CallbackTimer(OnSealTimer);
        _cleaner = new LogCleaner(this);
        _pace = new AppendThrottle(this, _cleaner);
        _durable = new DurableGate(this);
    }

    /// <summary>Replays what the shard's part holds, cuts the torn tail and makes the log ready for appends. Nothing is
    /// written before the replay has ended, so that a crash during the replay changes nothing.</summary>
    /// <returns>None, or Io if the log cannot be used at all. Damage is only reported to the sink: the log still
    /// opens.</returns>
    public static async ReactorTask<LogOpenResult> OpenAsync(
        Reactor reactor, ShardLayout layout, DiskLogOptions options, IReplaySink sink, IKvLogClient kv)
    {
        DiskLog log = new(reactor, layout, options, kv);
        using LogRecovery recovery = new(log, sink);
        Errno status = await recovery.RunAsync(readOnly: false);
        if (status is not Errno.None)
        {
            log.FreeMemory();
            return new LogOpenResult(status,
                null, $"the log of shard {layout.Shard} cannot be opened: {ErrnoText.Of(status)}");
        }
        reactor.AddIterationHook(log, HookStage.Storage);
        log.CoverEnd();
        kv.OnLogOpened(log);
        return new LogOpenResult(Errno.None, log, "");
    }

    /// <summary>Writes the first batch of this opening where the replay ended. A torn batch may lie there. If the next
    /// record went to the next segment, the torn batch would stay, and a later opening would take it for part of the
    /// log.</summary>
    private void CoverEnd()
    {
        if (_headOffset == _segmentBytes) { return; }
        Errno status = Begin(0, 0, LogRoom.Cleaning);
        Invariant.Require(status is Errno.None);
    }

    /// <summary>Replays as <see cref="OpenAsync"/> does but writes nothing, not even the superblock. For tools. The
    /// log answers questions and refuses appends; end it with <see cref="Abandon"/>.</summary>
    public static async ReactorTask<LogOpenResult> ReplayReadOnlyAsync(
        Reactor reactor, ShardLayout layout, IReplaySink sink, IKvLogClient kv)
    {
        DiskLog log = new(reactor, layout, new DiskLogOptions(), kv);
        using LogRecovery recovery = new(log, sink);
        Errno status = await recovery.RunAsync(readOnly: true);
        log._failure = Errno.ReadOnly;
        return new LogOpenResult(status, log, "");
    }

    /// <summary>Appends one entry to the batch that is written at the end of this loop iteration. The payload buffer is
    /// retained until it is written (and a while longer, as a cache).</summary>
    /// <param name="payload">Whole, block-aligned blocks from <paramref name="payloadOffset"/> on;
    /// null when there are none.</param>
    /// <param name="listener">Told when the entry is durable; may be null.</param>
    /// <param name="sequence">Number that <see cref="ILogListener.OnLogDurable"/> will report.</param>
    /// <param name="payloadAt">Location of the payload, readable once the entry is durable. The cleaner may move the
    /// payload: ask <see cref="TryGetPayloadAt"/> when the location is needed later.</param>
    /// <returns>None; NoSpace = the log is full until segments are cleaned; Again = too many writes are in flight
    /// (both: <see cref="NotifyWhenRoom"/>); Stale = another incarnation, or no such group; Invalid = gap or
    /// limits; Io = the log has failed.</returns>
    public Errno TryAppendEntry(in EntryRecord record, PooledBuffer? payload, int payloadOffset, int payloadBytes,
        ILogListener? listener, out ulong sequence, out LogLocation payloadAt)
    {
        sequence = 0;
        payloadAt = default;
        if (!_groups.TryGetValue(record.Group, out LogGroup? group) || group.Incarnation != record.Incarnation)
        {
            return Errno.Stale;
        }
        if (record.Index <= group.BaseIndex || record.Index > group.LastIndex + 1) { return Errno.Invalid; }
        if (!IsSound(in record, payload, payloadOffset, payloadBytes)) { return Errno.Invalid; }
        if (record.Index <= group.LastIndex && HasUnprovenPayloads(group)) { return Errno.Again; }
        Errno status = Append(in record, LogRecordFlags.None, payload, payloadOffset, payloadBytes, LogRoom.Entry,
            out IndexEntry entry);
        if (status is not Errno.None) { return status; }
        TruncateLog(group, record.Index);
        group.Push(in entry);
        if (IsPlaced(in entry)) { group.PlacedEntries++; }
        if (KindOf(in record, payloadBytes) is LogPayloadKind.Hashed) { group.LastHashedBatch = LastSequence; }
        AddSpan(group, record.Index, _headSegment);
        if (listener is not null) { _open!.AddListener(listener); }
        sequence = _open!.LastSequence;
        payloadAt = LocationOf(entry.PayloadBlock);
        _statistics.Entries++;
        _statistics.PayloadBytes += payloadBytes;
        return Errno.None;
    }

    /// <summary>Appends an atomic key-value record; for the key-value store.</summary>
    /// <param name="segment">Segment of the record. The record is live there until it is
    /// superseded or copied forward.</param>
    public Errno TryAppendKv(ReadOnlySpan<byte> operations, bool cleaning, ILogListener? listener, out ulong sequence,
        out ulong segment)
    {
        sequence = 0;
        segment = 0;
        if (operations.Length is 0 or > LogLimits.MaxKvRecordBytes || operations.Length % 8 != 0)
        {
            return Errno.Invalid;
        }
        int bytes = LogRecord.KvSize(operations.Length);
        Errno status = Begin(bytes, 0, cleaning ? LogRoom.Cleaning : LogRoom.Metadata);
        if (status is not Errno.None) { return status; }
        LogRecord.WriteKv(_open!.AddRecord(bytes), operations);
        if (listener is not null) { _open.AddListener(listener); }
        sequence = _open.LastSequence;
        segment = _headSegment;
        _statistics.KvRecords++;
        return Errno.None;
    }

    /// <summary>Creates the group, or drops all its entries: its log restarts after the base. The incarnation must not
    /// decrease (Stale).</summary>
    public Errno TryAppendReset(PgId group, ulong incarnation, ulong baseIndex, ulong baseTerm, ILogListener? listener,
        out ulong sequence)
    {
        sequence = 0;
        if (baseIndex >= LogLimits.EndOfIndexes) { return Errno.Invalid; }
        bool exists = _groups.TryGetValue(group, out LogGroup? state);
        if (exists && incarnation < state!.Incarnation) { return Errno.Stale; }
        if (exists && HasUnprovenPayloads(state!)) { return Errno.Again; }
        Errno status = AppendGroup(LogRecordKind.GroupReset, group, incarnation, baseIndex, baseTerm,
            LogRoom.Metadata, listener);
        if (status is not Errno.None) { return status; }
        if (exists)
        {
            LetPlacesGo(state!, 0, state!.LastIndex);
            state.Reset(incarnation, baseIndex, baseTerm);
        }
        else { state = AddGroup(group, incarnation, baseIndex, baseTerm); }
        state.IsDamaged = false;
        state.BaseSegment = _headSegment;
        sequence = _open!.LastSequence;
        return Errno.None;
    }

    /// <summary>Removes the group and all its entries. NotFound = there is none.</summary>
    public Errno TryAppendRemove(PgId group, ILogListener? listener, out ulong sequence)
    {
        sequence = 0;
        if (!_groups.TryGetValue(group, out LogGroup? state)) { return Errno.NotFound; }
        if (HasUnprovenPayloads(state)) { return Errno.Again; }
        Errno status = AppendGroup(LogRecordKind.GroupRemove, group, state.Incarnation,
            0, 0, LogRoom.Metadata, listener);
        if (status is not Errno.None) { return status; }
        LetPlacesGo(state, 0, state.LastIndex);
        RemoveGroup(state);
        sequence = _open!.LastSequence;
        return Errno.None;
    }

    /// <summary>Runs <paramref name="waiter"/> once when an append that was refused may succeed.</summary>
    public void NotifyWhenRoom(IRunnable waiter) => _roomWaiters.Add(waiter);

    /// <summary>True if a small entry would be accepted now.</summary>
    public bool HasRoomForEntries => _failure is Errno.None && FreeSlots > 0 && !IsAtReserve;

    /// <summary>True if entries get no further segment until the cleaner has freed one.</summary>
    public bool IsAtReserve => FreeSegments <= _entryReserve;

    /// <summary>True if key-value items of this many bytes would all be accepted now, without using the space that is
    /// reserved for metadata and cleaning. The items are appended as records that the log repeats
    /// (<see cref="LogEchoes"/>).</summary>
    public bool HasRoomToSpread(int bytes)
    {
        // Two neighbours fill more than one record, and a larger item has one of its own.
        int blocks = 2 + (3 * bytes / LogEchoes.MaxKvBytes);
        int segments = 1 + (2 * blocks * Units.BlockBytes / _segmentBytes);
        int most = Math.Min(LogWrite.StagingBlocks, _options.MaxWriteBytes / Units.BlockBytes);
        int blocksPerWrite = Math.Max(1, most / 2);
        return _failure is Errno.None && FreeSegments > LogLimits.MetadataReserveSegments + segments
            && FreeSlots > segments + (blocks / blocksPerWrite);
    }

    /// <summary>Ids of all groups, in order of id. Do not keep it across a reset or removal.</summary>
    public IReadOnlyList<PgId> Groups => _groupIds;

    public bool TryGetGroup(PgId group, out LogGroupInfo info)
    {
        bool found = _groups.TryGetValue(group, out LogGroup? state);
        info = found ? state!.Info : default;
        return found;
    }

    /// <summary>Term of an entry that the log holds, or of the group's base.</summary>
    public bool TryGetTerm(PgId group, ulong index, out ulong term)
    {
        term = 0;
        return _groups.TryGetValue(group, out LogGroup? state) && state.TryGetTerm(index, out term);
    }

    /// <summary>Gets the current location of an entry's payload. False = the entry is not in
    /// the log, or has no payload.</summary>
    public bool TryGetPayloadAt(PgId group, ulong index, out LogLocation at)
    {
        at = default;
        if (!_groups.TryGetValue(group, out LogGroup? state) || !state.Holds(index)) { return false; }
        ref IndexEntry entry = ref state[index];
        at = LocationOf(entry.PayloadBlock);
        return entry.PayloadBlocks > 0;
    }

    public LogStatistics Statistics => _statistics;

    /// <summary>Memory that the index of all entries takes, in bytes.</summary>
    public long IndexBytes => _indexBytes.Value;

    public long TotalBytes => (long)_segmentCount * _segmentBytes;
    public long UsedBytes => ((long)(_headSegment - _startSegment) * _segmentBytes) + _headOffset;

    /// <summary>Number of empty segments.</summary>
    public int FreeSegments => _segmentCount - 1 - (int)(_headSegment - _startSegment);

    /// <summary>Makes sure that a record fits into the open batch, opening what is needed.</summary>
    /// <param name="placedBytes">Bytes of a payload that goes outside the log.</param>
    private Errno Begin(int recordBytes, int payloadBytes, LogRoom room, int placedBytes = 0)
    {
        if (_failure is not Errno.None) { return Errno.Io; }
        int max = _options.MaxWriteBytes;
        if (_headIsReserve && FreeSegments < HeadReserve(room)) { return RefuseFull(); }
        bool speaksForEnough = placedBytes > 0 && _headPlacedBytes > 0
            && _headPlacedBytes + placedBytes > _segmentBytes;
        if (_open is not null && !speaksForEnough && _headOffset + payloadBytes <= _segmentBytes
            && _open.HasRoomInBatch(recordBytes, payloadBytes, max))
        {
            return Errno.None;
        }
        return BeginBatch(recordBytes, payloadBytes, room, speaksForEnough);
    }

    private Errno BeginBatch(int recordBytes, int payloadBytes, LogRoom room, bool speaksForEnough = false)
    {
        int max = _options.MaxWriteBytes;
        int headerBlocks = (int)Units.BlocksRoundedUp(BatchHeader.SizeBytes + recordBytes);
        int bytes = (headerBlocks * Units.BlockBytes) + payloadBytes;
        if (bytes > _segmentBytes) { return Errno.Invalid; }
        NoteRecordSize(bytes / Units.BlockBytes);
        bool crosses = speaksForEnough || _headOffset + bytes > _segmentBytes;
        if (crosses && FreeSegments <= Reserve(room)) { return RefuseFull(); }
        if (_open is null || crosses || !_open.HasRoomForBatch(headerBlocks, payloadBytes, max))
        {
            if (FreeSlots == 0) { return Errno.Again; }
            CloseOpenWrite();
            if (crosses)
            {
                EnterNextSegment();
                _headIsReserve = room is not LogRoom.Entry;
            }
            _open = TakeSlot();
            _open.Begin(_logOffset + RegionOffset(_headSegment) + _headOffset, _headSegment);
        }
        if (_headOffset == 0) { _segments[PlaceOf(_headSegment)].FirstBatch = _nextSequence; }
        _open.AddBatch(_nextSequence++, RegionOffset(_headSegment) + _headOffset, headerBlocks);
        _headOffset += headerBlocks * Units.BlockBytes;
        if (room is LogRoom.Cleaning) { _statistics.CleaningBytes += headerBlocks * Units.BlockBytes; }
        return Errno.None;
    }

    private Errno RefuseFull()
    {
        Reached.Mark("log: full");
        _statistics.Refused++;
        _cleaner.Wake();
        return Errno.NoSpace;
    }

    private int Reserve(LogRoom room) => room switch
    {
        LogRoom.Entry => Sabotage.Is(SabotageKind.NoLogReserve) ? 0 : _entryReserve,
        LogRoom.Metadata => _cleaner.IsCleaning ? LogLimits.CleaningMetadataReserveSegments
            : LogLimits.MetadataReserveSegments,
        _ => 0,
    };

    /// <summary>Free segments that a record needs to share a head that was taken from a reserve. That head still
    /// belongs to the reserve: the record would fill what the cleaner needs.</summary>
    private static int HeadReserve(LogRoom room) => room switch
    {
        LogRoom.Entry => Sabotage.Is(SabotageKind.NoLogReserve) ? 0 : LogLimits.MetadataReserveSegments,
        LogRoom.Metadata => LogLimits.CleaningMetadataReserveSegments,
        _ => 0,
    };

    private void EnterNextSegment()
    {
        _headSegment++;
        _headOffset = 0;
        _headPlacedBytes = 0;
        ref SegmentState segment = ref _segments[PlaceOf(_headSegment)];
        segment.FirstBatch = 0;
        segment.FirstChain = 0;
        segment.Spans.Clear();
        _cleaner.Wake();
    }

    /// <summary>Adapts the reserve to the largest record. A log full of entries that must stay still has to be
    /// rewritten all the way round, for the sake of the metadata. Each rewritten segment can waste nearly one record's
    /// size at its end, so that much is kept free from the start.</summary>
    internal void NoteRecordSize(int blocks)
    {
        if (blocks <= _largestRecordBlocks) { return; }
        _largestRecordBlocks = blocks;
        long lost = (long)(_segmentCount - LogLimits.EntryReserveSegments) * blocks * Units.BlockBytes;
        int reserve = LogLimits.EntryReserveSegments + (int)((lost + _segmentBytes - 1) / _segmentBytes);
        // Records nearly as large as a segment would reserve the whole log, and no entry would ever be taken.
        _entryReserve = Math.Min(reserve, _segmentCount - 2);
    }

    private unsafe Errno Append(in EntryRecord record, LogRecordFlags flags, PooledBuffer? payload, int payloadOffset,
        int payloadBytes, LogRoom room, out IndexEntry entry)
    {
        entry = default;
        int recordBytes = LogRecord.EntrySize(record.Header.Length, record.Crcs.Length);
        if (!_cache.HasRoom(record.Header.Length + (record.Crcs.Length * sizeof(uint)), payloadBytes > 0))
        {
            return Errno.Again;
        }
        LogPayloadKind kind = KindOf(in record, payloadBytes);
        bool isPlaced = kind is not LogPayloadKind.Inline;
        int inlineBytes = isPlaced ? 0 : payloadBytes;
        Errno status = Begin(recordBytes, inlineBytes, room, payloadBytes - inlineBytes);
        if (status is not Errno.None) { return status; }
        ref LogWrite.Batch batch = ref _open!.Last;
        long batchBlock = batch.OwnOffset / Units.BlockBytes;
        int payloadAt = batch.HeaderBlocks + batch.PayloadBlocks;
        entry = new IndexEntry
        {
            Term = record.Term,
            BatchBlock = (uint)batchBlock,
            PayloadBlock = isPlaced ? BlockOf(record.PlacedAt) : payloadBytes > 0 ? (uint)(batchBlock + payloadAt) : 0,
            RecordUnits = (ushort)((BatchHeader.SizeBytes + batch.RecordBytes) / 8),
            HeaderBytes = (ushort)record.Header.Length,
            PayloadBlocks = (ushort)record.Crcs.Length,
            Kind = record.Kind,
            HeaderBlocksAndDamage = (byte)batch.HeaderBlocks,
            HeaderTicket = _cache.AddHeader(record.Header,
                System.Runtime.InteropServices.MemoryMarshal.AsBytes(record.Crcs)),
        };
        LogRecord.WriteEntry(_open.AddRecord(recordBytes), in record,
            flags, isPlaced ? RegionBlockOf(record.PlacedAt) : payloadAt, kind);
        if (inlineBytes > 0)
        {
            _open.AddPayload(payload!.Pointer + payloadOffset, payloadBytes);
            _headOffset += payloadBytes;
        }
        _headPlacedBytes += payloadBytes - inlineBytes;
        if (kind is LogPayloadKind.Hashed)
        {
            _open.AddHashed(record.PlacedAt, payload!.Pointer + payloadOffset, payloadBytes);
        }
        else if (isPlaced && payloadBytes > 0) { Place(record.PlacedAt, payload!, payloadOffset, payloadBytes); }
        if (payloadBytes > 0) { entry.PayloadTicket = _cache.AddPayload(payload!, payloadOffset); }
        if ((flags & LogRecordFlags.BadPayload) != 0) { entry.HeaderBlocksAndDamage |= IndexEntry.DamageBit; }
        return Errno.None;
    }

    private static bool IsSound(in EntryRecord record, PooledBuffer? payload, int offset, int bytes)
    {
        if (record.Header.Length > LogLimits.MaxHeaderBytes || record.Index >= LogLimits.EndOfIndexes) { return false; }
        if (bytes < 0 || bytes % Units.BlockBytes != 0 || bytes > LogLimits.MaxPayloadBytes
            || record.Crcs.Length != bytes / Units.BlockBytes)
        {
            return false;
        }
        return bytes == 0
            || (payload is not null && offset >= 0 && offset % Units.BlockBytes == 0
                && bytes <= payload.Capacity - offset);
    }

    private Errno AppendGroup(LogRecordKind kind, PgId group, ulong incarnation, ulong index, ulong term, LogRoom room,
        ILogListener? listener)
    {
        Errno status = Begin(LogRecord.GroupBytes, 0, room);
        if (status is not Errno.None) { return status; }
        LogRecord.WriteGroup(_open!.AddRecord(LogRecord.GroupBytes), kind, group, incarnation, index, term);
        if (listener is not null) { _open.AddListener(listener); }
        return Errno.None;
    }

    internal LogGroup AddGroup(PgId id, ulong incarnation, ulong baseIndex, ulong baseTerm)
    {
        LogGroup group = new(id, incarnation, baseIndex, baseTerm, _indexBytes);
        _groups.Add(id, group);
        _groupIds.Insert(~_groupIds.BinarySearch(id), id);
        return group;
    }

    internal void RemoveGroup(LogGroup group)
    {
        group.Remove();
        bool removed = _groups.Remove(group.Id) && _groupIds.Remove(group.Id);
        Invariant.Require(removed);
    }

    internal LogGroup? FindGroup(PgId id) => _groups.GetValueOrDefault(id);

    /// <summary>Notes that the segment holds the entry, for the cleaner.</summary>
    internal void AddSpan(LogGroup group, ulong index, ulong segment)
    {
        List<SegmentState.Span> spans = _segments[PlaceOf(segment)].Spans;
        if (group.SpanSegment != segment)
        {
            group.SpanSegment = segment;
            group.SpanItem = spans.Count;
            spans.Add(new SegmentState.Span { Group = group, First = index, Last = index });
            return;
        }
        SegmentState.Span span = spans[group.SpanItem];
        span.First = Math.Min(span.First, index);
        span.Last = Math.Max(span.Last, index);
        spans[group.SpanItem] = span;
    }

    private int PlaceOf(ulong segment) => (int)(segment % (ulong)_segmentCount);

    /// <summary>Start of a segment in the log region, in bytes.</summary>
    private long RegionOffset(ulong segment) => (long)PlaceOf(segment) * _segmentBytes;

    internal LogLocation LocationOfBlock(uint block) => LocationOf(block);

    private LogLocation LocationOf(uint block) => new(_logOffset + ((long)block * Units.BlockBytes));

    private int PlaceOfBlock(uint block) => (int)((long)block * Units.BlockBytes / _segmentBytes);

    /// <summary>True if the entry's record lies in the segment. So does its payload, unless that lies outside the
    /// log.</summary>
    private bool IsIn(in IndexEntry entry, ulong segment) => PlaceOfBlock(entry.BatchBlock) == PlaceOf(segment);
}
