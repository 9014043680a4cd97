using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Storage.Log;

/// <summary>One device write of the log: one or more whole, consecutive batches. Gathers records during an iteration,
/// is sealed when it is handed to the device, and is reused once its outcome has been reported. Its header blocks are
/// its own memory. Payloads go to the device straight from the buffers that brought them.</summary>
internal sealed unsafe class LogWrite : IoRequest
{
    /// <summary>Header blocks of all batches: one of the largest size, or many small ones.</summary>
    internal const int StagingBlocks = LogLimits.MaxBatchHeaderBlocks + 15;

    public struct Batch
    {
        public ulong Sequence;
        public long OwnOffset;
        public int Staging;
        public int HeaderBlocks;
        public int RecordBytes;
        public int PayloadBlocks;
        public int Records;
        public ulong PayloadHash;
    }

    private readonly DiskLog _log;
    private readonly AlignedMemory _staging = new(StagingBlocks * Units.BlockBytes);
    private readonly List<(ILogListener Listener, ulong Sequence)> _listeners = new(64);
    private readonly Batch[] _batches = new Batch[StagingBlocks];
    private int _stagingUsed;

    private readonly HashedWrites _hashed;
    private IBlockDevice? _device;
    private bool _isUnderWay; // the header blocks and inline payloads are at the device
    private bool _needsFlush;

    /// <param name="pool">Requests for payloads in the data region, shared by all writes of the log.</param>
    public LogWrite(DiskLog log, Stack<HashedWrites.Request> pool)
    {
        _log = log;
        _hashed = new HashedWrites(this, pool);
    }

    /// <summary>Bytes for the log, and of the payloads that go to the data region at the same time.</summary>
    public int TotalBytes => LengthBytes + _hashed.Bytes;

    /// <summary>True if a flush makes the submitted write durable.</summary>
    public bool EndsWithFlush { get; private set; }

    public int BatchCount { get; private set; }
    public ulong SegmentNumber { get; private set; }

    /// <summary>True when the device has completed the write. Completed writes are reported in order.</summary>
    public bool IsDone { get; set; }

    public Errno Status { get; set; }

    /// <summary>Time of the iteration that handed the write to the device.</summary>
    public long SubmittedNanos { get; set; }

    /// <summary>Number of payloads that are still being written outside the log. This write goes to the device after
    /// them.</summary>
    public int PayloadsUnderWay { get; set; }

    /// <summary>Ends of the cache's rings when the write was sealed.</summary>
    public ulong CacheHeaderEnd { get; set; }

    public ulong CachePayloadEnd { get; set; }
    public ulong LastSequence => _batches[BatchCount - 1].Sequence;
    public ulong FirstSequence => _batches[0].Sequence;

    /// <summary>Prepares the write for new batches.</summary>
    public void Begin(long deviceOffset, ulong segment)
    {
        Prepare(IoKind.Write, deviceOffset);
        SegmentNumber = segment;
        BatchCount = 0;
        _stagingUsed = 0;
        _listeners.Clear();
        _hashed.Clear();
        IsDone = false;
        Status = Errno.None;
        Invariant.Require(PayloadsUnderWay == 0);
    }

    /// <summary>True if a batch with one record of this size can be added. Payloads for the data region do not count
    /// towards <paramref name="maxBytes"/>, so that they share one flush. The segment's size bounds them.</summary>
    public bool HasRoomForBatch(int headerBlocks, int payloadBytes, int maxBytes) =>
        _stagingUsed + headerBlocks <= StagingBlocks && SegmentCount + 2 <= MaxSegments
        && (BatchCount == 0 || LengthBytes + (headerBlocks * Units.BlockBytes) + payloadBytes <= maxBytes);

    /// <summary>True if the last batch can take another record of this size.</summary>
    public bool HasRoomInBatch(int recordBytes, int payloadBytes, int maxBytes)
    {
        if (BatchCount == 0) { return false; }
        ref Batch batch = ref _batches[BatchCount - 1];
        int room = batch.HeaderBlocks == 1 ? LogEchoes.MaxBytes : batch.HeaderBlocks * Units.BlockBytes;
        return BatchHeader.SizeBytes + batch.RecordBytes + recordBytes <= room
            && (payloadBytes == 0 || (SegmentCount < MaxSegments && LengthBytes + payloadBytes <= maxBytes));
    }

    public ref Batch Last => ref _batches[BatchCount - 1];

    public void AddBatch(ulong sequence, long ownOffset, int headerBlocks)
    {
        int staging = _stagingUsed * Units.BlockBytes;
        int bytes = headerBlocks * Units.BlockBytes;
        _batches[BatchCount++] = new Batch
        {
            Sequence = sequence,
            OwnOffset = ownOffset,
            Staging = staging,
            HeaderBlocks = headerBlocks,
        };
        _stagingUsed += headerBlocks;
        _staging.Span(staging, bytes).Clear(); // nothing of an earlier write may reach the disk
        bool added = TryAddSegment(_staging.Pointer + staging, bytes);
        Invariant.Require(added);
    }

    /// <summary>Makes room for one more record in the last batch.</summary>
    /// <returns>The record's bytes, zeroed, to be filled at once.</returns>
    public Span<byte> AddRecord(int bytes)
    {
        ref Batch batch = ref Last;
        Span<byte> record = _staging.Span(batch.Staging + BatchHeader.SizeBytes + batch.RecordBytes, bytes);
        batch.RecordBytes += bytes;
        batch.Records++;
        return record;
    }

    public void AddPayload(byte* memory, int bytes)
    {
        bool added = TryAddSegment(memory, bytes);
        Invariant.Require(added);
        Last.PayloadBlocks += bytes / Units.BlockBytes;
        Last.PayloadHash = _log.Hash.Add(Last.PayloadHash, new ReadOnlySpan<byte>(memory, bytes));
    }

    /// <summary>Adds a payload that goes to the data region at the same time as the last batch.</summary>
    public void AddHashed(LogLocation at, byte* memory, int bytes)
    {
        _hashed.Add(at, memory, bytes);
        Last.PayloadHash = _log.Hash.Add(Last.PayloadHash, new ReadOnlySpan<byte>(memory, bytes));
    }

    /// <summary>Hands the sealed write to the device. Several requests share one flush, after all have ended.</summary>
    public void Submit(IBlockDevice device)
    {
        (_device, _isUnderWay) = (device, true);
        bool isDurable = !Sabotage.Is(SabotageKind.FlushSkipped);
        bool arePayloadsDurable = isDurable && !Sabotage.Is(SabotageKind.BatchDurableBeforePayloads);
        _needsFlush = _hashed.Bytes > 0 && device.HasWriteCache && arePayloadsDurable;
        (Durable, EndsWithFlush) = (isDurable && !_needsFlush, _needsFlush);
        _hashed.Submit(device, arePayloadsDurable && !_needsFlush);
        device.Submit(this);
    }

    /// <summary>Called when one of the write's requests has ended.</summary>
    public void OnPartEnded(Errno status)
    {
        if (Status is Errno.None) { Status = status; }
        if (_isUnderWay || _hashed.UnderWay > 0) { return; }
        if (_needsFlush && Status is Errno.None)
        {
            _needsFlush = false;
            _hashed.Flush(_device!);
            return;
        }
        IsDone = true;
        _log.OnWriteCompleted(this);
    }

    /// <summary>Adds a listener for the last batch, once.</summary>
    public void AddListener(ILogListener listener)
    {
        ulong sequence = Last.Sequence;
        // A handful of owners share a log, so the last few listeners contain nearly every repetition.
        for (int i = _listeners.Count - 1; i >= 0 && i >= _listeners.Count - 4; i--)
        {
            if (_listeners[i].Sequence == sequence && ReferenceEquals(_listeners[i].Listener, listener)) { return; }
        }
        _listeners.Add((listener, sequence));
    }

    /// <summary>Writes all batch headers, which say what is durable now.</summary>
    /// <param name="echoes">Null = batches are not repeated.</param>
    /// <returns>The new chain value.</returns>
    public uint Seal(BatchHeader common, uint chain, LogEchoes? echoes)
    {
        for (int i = 0; i < BatchCount; i++)
        {
            ref Batch batch = ref _batches[i];
            BatchHeader header = common with
            {
                Chain = chain,
                Sequence = batch.Sequence,
                OwnOffset = batch.OwnOffset,
                Segment = SegmentNumber,
                RecordBytes = batch.RecordBytes,
                HeaderBlocks = batch.HeaderBlocks,
                PayloadBlocks = batch.PayloadBlocks,
                RecordCount = batch.Records,
                PayloadHash = batch.PayloadHash,
            };
            Span<byte> blocks = _staging.Span(batch.Staging, batch.HeaderBlocks * Units.BlockBytes);
            int end = BatchHeader.SizeBytes + batch.RecordBytes;
            echoes?.Fill(blocks[end..], batch.Sequence);
            chain = header.Seal(blocks);
            echoes?.Keep(batch.Sequence, blocks[..end]);
        }
        return chain;
    }

    public void TellDurable()
    {
        for (int i = 0; i < _listeners.Count; i++)
        {
            (ILogListener listener, ulong sequence) = _listeners[i];
            listener.OnLogDurable(sequence);
        }
        _listeners.Clear();
    }

    public void TellFailed(Errno status)
    {
        for (int i = 0; i < _listeners.Count; i++) { _listeners[i].Listener.OnLogFailed(status); }
        _listeners.Clear();
    }

    public void FreeMemory()
    {
        _staging.Dispose();
        Dispose();
    }

    protected override void OnCompleted(Errno status)
    {
        _isUnderWay = false;
        OnPartEnded(status);
    }
}
