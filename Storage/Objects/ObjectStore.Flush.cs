using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Objects;

// Background records. Every object that gave up space or was removed is in the dirty queue. One task writes the records
// of everything that is dirty, waits until they are durable, and repeats this while there are more. So a burst of
// discards shares its log writes. Dropped units become free once the records are durable (SpaceAllocator).
//
// Such a record keeps the object's old version unless nothing of the object is in the overlay. It may leave out
// blocks that were discarded after that version, because their discard is replayed. It never adds a block.
internal sealed partial class ObjectStore
{
    /// <summary>Pause before another attempt on a full log.</summary>
    internal const long RetryNanos = Units.NanosPerMilli;

    private readonly FlushStarter _flushStarter = new();
    private readonly RecordGate _recorded = new();
    private bool _flushing;

    /// <summary>Completes when everything that was removed or freed before the call is
    /// durable. Io = the log failed.</summary>
    public async ReactorTask<Errno> FlushAsync()
    {
        Errno status = await _recorded.WaitAsync(_dirtied);
        return status is Errno.None ? await _durable.WaitAsync(_lastSequence) : status;
    }

    /// <summary>Tells whether a refused commit may be repeated: None = wait and try
    /// again; anything else is final.</summary>
    internal static Errno Permanent(Errno status) =>
        status is Errno.Again or Errno.NoSpace or Errno.NoBuffers or Errno.Busy ? Errno.None : status;

    /// <summary>True if space that was given up has yet to become free.</summary>
    internal bool HasSpaceComing =>
        _blobs.HasDropped || _blobs.HasLeaving || _blobs.LeavingAus > 0 || Scattered.IsFreeing || _gone.Pages > 0
        || History.Remover.IsRunning;

    /// <summary>Waits for pages that were promised, but are still being freed.</summary>
    internal async ReactorTask<Errno> WaitForSpaceAsync()
    {
        if (!HasSpaceComing) { return Errno.NoSpace; }
        Errno status = await FlushAsync();
        if (status is Errno.None) { await _reactor.Delay(RetryNanos); }
        return IsDisposed ? Errno.ShutDown : status;
    }

    private void StartFlush()
    {
        if (_flushing) { return; }
        _flushing = true;
        // Deferred, because the rest of this loop iteration may add more.
        _flushStarter.Store = this;
        _reactor.Enqueue(_flushStarter);
    }

    private async ReactorTask FlushLoopAsync()
    {
        if (Sabotage.Is(SabotageKind.ExtentReusedEarly)) { await _reactor.Delay(Units.NanosPerSecond); }
        while (_dirty.Count > 0 || _blobs.HasDropped)
        {
            Errno status = FlushSome(out ulong sequence, out int count);
            if (Permanent(status) is Errno.None && status is not Errno.None)
            {
                await _reactor.Delay(RetryNanos);
                continue;
            }
            if (status is Errno.None)
            {
                _recorded.Advance(count);
                status = await _durable.WaitAsync(sequence);
                // the log has already reported that batch, and may have nothing more to report
                _blobs.Advance(_durable.Durable);
            }
            if (status is not Errno.None)
            {
                _recorded.Fail(status); // the log has failed: this shard records nothing more
                return;
            }
        }
        _flushing = false;
    }

    /// <summary>Continues the deletion of groups that <see cref="DeleteGroup"/> has not finished. Objects that a step
    /// has removed leave the tables with their records, so that the next step does not meet them again.</summary>
    private async ReactorTask DeleteGroupsAsync()
    {
        while (_deleting.Count > 0)
        {
            Errno status = await FlushAsync();
            if (status is not Errno.None) { return; }
            await _reactor.Delay(DeletionPauseNanos);
            if (!TryDeleteSome(_deleting[0])) { _deleting.RemoveAt(0); }
        }
    }

    private sealed class FlushStarter : IRunnable
    {
        public ObjectStore? Store { get; set; }

        public void Run() => Store!.FlushLoopAsync().Start();
    }

    /// <summary>Counts the items of the dirty queue that have been recorded.</summary>
    private sealed class RecordGate : Gate
    {
        private ulong _count;
        private Errno _failure;

        protected override Errno Failure => _failure;

        public void Advance(int count)
        {
            _count += (ulong)count;
            Wake();
        }

        public void Fail(Errno status)
        {
            _failure = status;
            Wake();
        }

        protected override bool IsReached(ulong target) => target <= _count;
    }
}
