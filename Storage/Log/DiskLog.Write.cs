using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Label;

namespace Fastblock.Storage.Log;

// Writes: gathered during an iteration, sealed and handed to the device at its end, reported strictly in order.
//
//   _free -> _open (gathers) -> _queue: [ in flight or done | waiting ] -> reported -> _free
internal sealed partial class DiskLog
{
    private readonly Stack<LogWrite> _free = new();
    private readonly RingQueue<LogWrite> _queue = new();
    private readonly DurableGate _durable;
    private readonly CallbackTimer _sealTimer;
    private LogWrite? _open;
    private LogPrewriter? _prewriter;

    /// <summary>The newest batches, which later ones repeat.</summary>
    internal LogEchoes Echoes { get; } = new();
    private int _slotsMade;
    private int _submitted;
    /// <summary>Bytes in flight at which small writes begin to wait: 16 blocks.</summary>
    private const int PlentyBytes = 16 * Units.BlockBytes;

    /// <summary>Size below which a write is small: the header and eight blocks.</summary>
    private const int SmallBytes = 9 * Units.BlockBytes;

    private int _inFlight;
    private long _bytesInFlight;
    private uint _chain;
    private ulong _generation;
    private Errno _failure;

    /// <summary>True if the newest batch that was handed to the device has no records.</summary>
    private bool _endsEmpty;
    private long _lastActivityNanos;
    private bool _closed;

    /// <summary>Times that the device took to make the last small writes durable.</summary>
    public RecentDurations SmallWrites { get; } = new();

    /// <summary>Newest durable batch. Everything before it is durable, too.</summary>
    public ulong DurableSequence { get; private set; }

    /// <summary>The newest batch begun, durable or not.</summary>
    public ulong LastSequence => _nextSequence - 1;

    /// <summary>None as long as every write has succeeded.</summary>
    public Errno Failure => _failure;

    /// <summary>Called once when the log has failed, also by a write that has no listener.</summary>
    public Action<Errno>? OnFailed { get; set; }

    /// <summary>Prewrites free segments from now on. The log must have its storage reserved.</summary>
    public void StartPrewriting() => _prewriter ??= new LogPrewriter(_reactor, _layout, _options.WritesPerPrewrite);

    /// <summary>Group commit: hands the gathered records to the device. If enough is in flight, the log keeps
    /// gathering.</summary>
    public void OnIterationEnd()
    {
        if (_paceWaiters.Count > 0 && !_pace.HoldsBack) { TellPaceWaiters(); }
        while (_inFlight < _options.MaxWritesInFlight && _failure is Errno.None && !AwaitsFlush)
        {
            if (_submitted == _queue.Count)
            {
                if (_open is null || IsTooSmall(_open)) { return; }
                CloseOpenWrite();
            }
            // The record of a large write follows its payload, so that a replay need not check that.
            if (_queue[_submitted].PayloadsUnderWay > 0) { return; }
            if (_prewriter?.Holds(_queue[_submitted].SegmentNumber) is true) { return; }
            SubmitNext();
            _prewriter?.OnWrite(_headSegment, FreeSegments);
        }
    }

    /// <summary>True while a write is in flight that ends with a flush. The kernel sends one flush at a time, so a
    /// further write would only make batches smaller and flushes more.</summary>
    private bool AwaitsFlush => _submitted > 0 && _queue[_submitted - 1] is { IsDone: false, EndsWithFlush: true };

    /// <summary>True if the write should wait for more records, or until less is in flight. Each
    /// write costs a block for its header. While plenty is in flight, a small one would not be
    /// durable before the others anyway.</summary>
    private bool IsTooSmall(LogWrite write) =>
        _inFlight >= 2 && _bytesInFlight >= PlentyBytes && write.TotalBytes < SmallBytes;

    /// <summary>Completes when everything up to <paramref name="sequence"/> is durable,
    /// or with the log's failure.</summary>
    public ReactorTask<Errno> WaitDurableAsync(ulong sequence) => _durable.WaitAsync(sequence);

    /// <summary>Stops the cleaner, waits for the writes in flight, and notes the clean end on the
    /// device. Appends fail afterwards.</summary>
    public async ReactorTask<Errno> CloseAsync()
    {
        await _cleaner.StopAsync();
        Errno status = await WaitDurableAsync(LastSequence);
        if (status is Errno.None && _options.Echoes && !_endsEmpty && TrySeal())
        {
            status = await WaitDurableAsync(LastSequence);
        }
        _reactor.Disarm(_sealTimer);
        if (status is Errno.None)
        {
            ulong durable = DurableSequence;
            ulong seal = _endsEmpty ? durable : 0;
            _failure = Errno.ShutDown;
            status = await _layout.UpdateAsync(old => old with
            {
                DurableBatch = durable,
                SealBatch = seal,
                Flags = old.Flags | SuperblockFlags.CleanEnd,
            });
        }
        while (_prewriter is { IsRunning: true }) { await _reactor.Delay(Units.NanosPerMilli); }
        Detach();
        return status;
    }

    /// <summary>Ends the log's life in memory without a write, as a crash would. For tests and for a failed log. The
    /// device must have no request of the log left. Does nothing after <see cref="CloseAsync"/>.</summary>
    public void Abandon()
    {
        if (_closed) { return; }
        _failure = Errno.ShutDown;
        _reactor.Disarm(_sealTimer);
        Detach();
    }

    internal void OnWriteCompleted(LogWrite ended)
    {
        _inFlight--;
        _bytesInFlight -= ended.TotalBytes;
        if (ended.TotalBytes < SmallBytes) { SmallWrites.Add(_reactor.NowNanos - ended.SubmittedNanos); }
        _lastActivityNanos = _reactor.NowNanos;
        while (_queue.Count > 0 && _submitted > 0 && _queue[0].IsDone)
        {
            LogWrite write = _queue.PopFront();
            _submitted--;
            if (write.Status is not Errno.None || _failure is not Errno.None)
            {
                Fail(write.Status is Errno.None ? _failure : write.Status);
                write.TellFailed(_failure);
                continue;
            }
            DurableSequence = write.LastSequence;
            _cache.OnDurable(write.CacheHeaderEnd, write.CachePayloadEnd);
            write.TellDurable();
            _free.Push(write);
            _durable.OnProgress();
        }
        if (_roomWaiters.Count > 0 && FreeSlots > 0) { TellRoom(); }
        if (_options.SealAfterNanos > 0 && !_sealTimer.IsArmed && !_closed)
        {
            _reactor.Arm(_sealTimer, _reactor.NowNanos + _options.SealAfterNanos);
        }
    }

    /// <summary>Takes a segment's first batch from recovery. The superblock needs it when the
    /// segment becomes the oldest.</summary>
    internal void NoteSegment(ulong segment, ulong firstBatch, uint chain)
    {
        ref SegmentState state = ref _segments[PlaceOf(segment)];
        (state.FirstBatch, state.FirstChain) = (firstBatch, chain);
    }

    /// <summary>Lets the log continue at the given place after recovery.</summary>
    internal void OnRecovered(ulong start, ulong head, int headOffset, ulong nextSequence, uint chain, ulong generation)
    {
        (_startSegment, _headSegment, _headOffset) = (start, head, headOffset);
        (_nextSequence, _chain, _generation) = (nextSequence, chain, generation);
        DurableSequence = nextSequence - 1;
    }

    /// <summary>Number of writes that may be begun.</summary>
    private int FreeSlots => _free.Count + _options.WriteSlots - _slotsMade;

    private LogWrite TakeSlot()
    {
        if (_free.TryPop(out LogWrite? free)) { return free; }
        _slotsMade++;
        return new LogWrite(this, _hashedRequests);
    }

    private void CloseOpenWrite()
    {
        if (_open is null) { return; }
        _open.CacheHeaderEnd = _cache.HeaderEnd;
        _open.CachePayloadEnd = _cache.PayloadEnd;
        _queue.PushBack(_open);
        _open = null;
    }

    private void SubmitNext()
    {
        LogWrite write = _queue[_submitted];
        ref SegmentState segment = ref _segments[PlaceOf(write.SegmentNumber)];
        if (segment.FirstBatch == write.FirstSequence) { segment.FirstChain = _chain; }
        BatchHeader common = new()
        {
            Store = _layout.Label.Device,
            Shard = _layout.Shard,
            DurableThrough = DurableSequence,
            Generation = _generation,
        };
        _chain = write.Seal(common, _chain, _options.Echoes ? Echoes : null);
        _endsEmpty = write.Last.Records == 0;
        _submitted++;
        _inFlight++;
        _bytesInFlight += write.TotalBytes;
        _statistics.Writes++;
        _statistics.Batches += write.BatchCount;
        _statistics.BytesWritten += write.LengthBytes;
        write.SubmittedNanos = _reactor.NowNanos;
        write.Submit(_device);
    }

    /// <summary>Stops the log after a failed write. What was not durable is lost, and the order of the
    /// log can no longer be kept.</summary>
    private void Fail(Errno status)
    {
        if (_failure is not Errno.None) { return; }
        _failure = status;
        // Writes that the device still has tell their listeners when they complete. These were never submitted.
        for (int i = _submitted; i < _queue.Count; i++) { _queue[i].TellFailed(status); }
        _open?.TellFailed(status);
        _durable.OnProgress();
        TellRoom();
        OnFailed?.Invoke(status);
    }

    private void TellRoom()
    {
        foreach (IRunnable waiter in _roomWaiters) { _reactor.Enqueue(waiter); }
        _roomWaiters.Clear();
    }

    /// <summary>Writes an empty batch when nothing has been appended for a while. It says that everything before it is
    /// durable. Without it, bit rot in the very last batches would look like a torn tail, and acknowledged entries
    /// would be cut off.</summary>
    private void OnSealTimer(long nowNanos)
    {
        if (_failure is not Errno.None || _closed) { return; }
        bool idle = _open is null && _queue.IsEmpty && DurableSequence == LastSequence;
        if (idle && _endsEmpty) { return; }
        if (!idle || nowNanos - _lastActivityNanos < _options.SealAfterNanos)
        {
            _reactor.Arm(_sealTimer, nowNanos + _options.SealAfterNanos);
            return;
        }
        if (!TrySeal()) { _reactor.Arm(_sealTimer, nowNanos + _options.SealAfterNanos); }
    }

    /// <summary>Writes batches without records until the last one with records is repeated. One is enough, unless
    /// the repeated ones are large.</summary>
    /// <returns>False: there is no room now.</returns>
    private bool TrySeal()
    {
        for (int left = _options.Echoes ? Echoes.BatchesToCover(LastSequence) : 1; left > 0; left--)
        {
            if (BeginBatch(0, 0, LogRoom.Metadata) is not Errno.None) { return false; }
        }
        return true;
    }

    private void Detach()
    {
        _closed = true;
        _reactor.RemoveIterationHook(this);
        FreeMemory();
    }

    internal void FreeMemory()
    {
        _reactor.Buffers.RemoveReclaimer(_reclaim);
        _cache.Dispose();
        foreach (LogWrite write in _free) { write.FreeMemory(); }
        _free.Clear();
        while (_placedWrites.TryPop(out PlacedWrite? write)) { write.Dispose(); }
        while (_hashedRequests.TryPop(out HashedWrites.Request? request)) { request.Dispose(); }
    }

    /// <summary>Lets tasks wait until records are durable.</summary>
    private sealed class DurableGate(DiskLog log) : Gate
    {
        protected override Errno Failure => log._failure;

        protected override bool IsReached(ulong target) => target <= log.DurableSequence;

        public void OnProgress() => Wake();
    }
}
