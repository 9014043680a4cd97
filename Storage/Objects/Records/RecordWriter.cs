using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Records;

// Background records. Every object that gave up space or was removed is in the dirty queue. One task writes the records
// of everything that is dirty, waits until they are durable, and repeats this while there are more. So a burst of
// discards shares its log writes. Dropped units become free once the records are durable (SpaceAllocator).
//
// Such a record keeps the object's old version unless nothing of the object is in the overlay. It may leave out
// blocks that were discarded after that version, because their discard is replayed. It never adds a block.

/// <summary>Writes the records of objects and collections: in the background, or in the batch of a move or a repair.
/// <para>Invariant: an onode or a collection is in the queue once while it is marked as dirty, and otherwise not.
/// </para></summary>
/// <param name="onRecorded">Called with each onode that has left the queue, and may now be dropped.</param>
internal sealed class RecordWriter(
    Reactor reactor, IObjectRecords records, DurabilityGate durable, OnodeTable onodes, StaleList stale,
    SpaceAllocator space, LostMarks marks, LostRanges ranges, int blocksPerUnit, Action<uint> onRecorded) : IRunnable
{
    /// <summary>Marks a collection in the dirty queue. Items without it are onodes.</summary>
    private const ulong CollectionTag = 1UL << 32;

    private readonly byte[] _record = new byte[OnodeRecord.MaxBytes(onodes.Slots, onodes.Blocks)];
    private readonly RingQueue<ulong> _dirty = new(256);
    private readonly RecordGate _recorded = new();
    private ulong _dirtied; // items ever put in the queue
    private ulong _lastSequence;
    private bool _flushing;

    /// <summary>True while a move home is running. The log may be full until the move ends. The move also waits for
    /// records that free space, so all records may then use the cleaner's room.</summary>
    public bool CleanerWaits { get; set; }

    /// <summary>Number of records written or deleted since the store was opened.</summary>
    public long Written { get; private set; }

    /// <summary>Tells whether a refused commit may be repeated: None = wait and try
    /// again; anything else is final.</summary>
    public static Errno Permanent(Errno status) =>
        status is Errno.Again or Errno.NoSpace or Errno.NoBuffers or Errno.Busy ? Errno.None : status;

    public unsafe void MarkDirty(uint number)
    {
        Onode* onode = onodes[number];
        if (onode->Is(OnodeFlags.Dirty)) { return; }
        onode->Flags |= OnodeFlags.Dirty;
        Enqueue(number);
    }

    public unsafe void MarkDirtyCollection(uint at)
    {
        Collection* collection = onodes.Collections[at];
        if (collection->Dirty) { return; }
        collection->Dirty = true;
        Enqueue(at | CollectionTag);
    }

    /// <summary>Drops pages that nothing refers to once everything recorded by now is durable.</summary>
    public void Drop(PageRun run)
    {
        space.Drop(run);
        StartFlush();
    }

    /// <summary>Makes later flushes, and the pages that they free, wait for this batch of the log.</summary>
    public void DependOn(ulong sequence) => _lastSequence = Math.Max(_lastSequence, sequence);

    /// <summary>Completes when everything that was removed or freed before the call is
    /// durable. Io = the log failed.</summary>
    public async ReactorTask<Errno> FlushAsync()
    {
        Errno status = await _recorded.WaitAsync(_dirtied);
        return status is Errno.None ? await durable.WaitAsync(_lastSequence) : status;
    }

    /// <summary>Adds the object's record (or its deletion) to the batch under construction.</summary>
    /// <returns>False: the batch is full.</returns>
    public unsafe bool TryAddRecord(Onode* onode)
    {
        Span<byte> key = stackalloc byte[OnodeRecord.ObjectKeyBytes];
        OnodeRecord.WriteKey(new ObjectKey(onode->Group, onode->Image, onode->Index), key);
        if (!marks.TryAddRecord(onode)) { return false; }
        if (!onode->Is(OnodeFlags.Exists) || onode->HomeVersion == 0) { return records.TryDelete(key); }
        int bytes = Histories.WriteRecord(onode, _record);
        bytes += OnodeRecord.Write(
            new OnodeRecord.Header
            {
                Version = onode->HomeVersion,
                CrcPage = onode->Crcs.Page,
                CrcPageSum = onode->Crcs.Sum,
                Places = onode->Places,
            },
            new ReadOnlySpan<uint>(OnodeTable.Units(onode), onodes.Slots),
            new ReadOnlySpan<ulong>(onodes.Present(onode), onodes.MapWords),
            blocksPerUnit,
            _record.AsSpan(bytes),
            onode->Patches);
        return records.TryPut(key, _record.AsSpan(0, bytes));
    }

    /// <summary>Commits the batch under construction.</summary>
    public Errno Commit(out ulong sequence)
    {
        Errno status = records.Commit(durable, CleanerWaits, out sequence);
        if (status is Errno.None) { DependOn(sequence); }
        return status;
    }

    /// <summary>Notes that the object's record, or its deletion, has been committed.</summary>
    public unsafe void NoteRecorded(Onode* onode)
    {
        bool kept = onode->Is(OnodeFlags.Exists) && onode->HomeVersion > 0;
        onode->Flags = kept ? onode->Flags | OnodeFlags.Recorded : onode->Flags & ~OnodeFlags.Recorded;
        LostMarks.NoteRecorded(onode);
        Written++;
    }

    void IRunnable.Run() => FlushLoopAsync().Start();

    private void Enqueue(ulong what)
    {
        _dirty.PushBack(what);
        _dirtied++;
        StartFlush();
    }

    private void StartFlush()
    {
        if (_flushing) { return; }
        _flushing = true;
        // Deferred, because the rest of this loop iteration may add more.
        reactor.Enqueue(this);
    }

    private async ReactorTask FlushLoopAsync()
    {
        if (Sabotage.Is(SabotageKind.ExtentReusedEarly)) { await reactor.Delay(Units.NanosPerSecond); }
        while (_dirty.Count > 0 || space.HasDropped)
        {
            Errno status = FlushSome(out ulong sequence, out int count);
            if (Permanent(status) is Errno.None && status is not Errno.None)
            {
                await reactor.Delay(ObjectStore.RetryNanos);
                continue;
            }
            if (status is Errno.None)
            {
                _recorded.Advance(count);
                status = await durable.WaitAsync(sequence);
                // the log has already reported that batch, and may have nothing more to report
                space.Advance(durable.Durable);
            }
            if (status is not Errno.None)
            {
                _recorded.Fail(status); // the log has failed: this shard records nothing more
                return;
            }
        }
        _flushing = false;
    }

    /// <summary>Commits one batch of the dirty queue. If that empties the queue, all space dropped so far is freed with
    /// the batch.</summary>
    private Errno FlushSome(out ulong sequence, out int count)
    {
        int dropped = space.DroppedCount;
        sequence = _lastSequence;
        count = 0;
        if (_dirty.Count > 0)
        {
            records.Begin();
            while (count < _dirty.Count && TryAddDirty(_dirty[count])) { count++; }
            Errno status = Commit(out sequence);
            if (status is not Errno.None) { return status; }
        }
        bool all = count == _dirty.Count;
        if (all) { space.CommitDropped(dropped, sequence); }
        for (int i = 0; i < count; i++)
        {
            ulong what = _dirty.PopFront();
            if (what >= CollectionTag) { OnPurgeRecorded((uint)(what - CollectionTag)); }
            else { OnRecorded((uint)what); }
        }
        return Errno.None;
    }

    private unsafe bool TryAddDirty(ulong what)
    {
        if (what >= CollectionTag) { return TryAddPurge(onodes.Collections[(uint)(what - CollectionTag)]); }
        Onode* onode = onodes[(uint)what];
        // The object is complete at home, and the record may say so.
        if (onode->OverlayCount == 0 && !onode->Is(OnodeFlags.Busy) && onode->Is(OnodeFlags.Exists)
            && (!onode->HidesBlocks || Sabotage.Is(SabotageKind.VersionBeyondPendingRows)))
        {
            onode->HomeVersion = onode->Version;
        }
        return TryAddRecord(onode);
    }

    private unsafe bool TryAddPurge(Collection* collection)
    {
        Span<byte> key = stackalloc byte[OnodeRecord.PurgeKeyBytes];
        Span<byte> value = stackalloc byte[OnodeRecord.PurgeValueBytes];
        OnodeRecord.WritePurge(new ImageKey(collection->Group, collection->Image), collection->PurgedAt, key, value);
        if (!ranges.TryAddRecord(collection)) { return false; }
        return collection->PurgedAt > 0 ? records.TryPut(key, value) : records.TryDelete(key);
    }

    private unsafe void OnRecorded(uint number)
    {
        Onode* onode = onodes[number];
        Invariant.Require(onode->Is(OnodeFlags.Dirty));
        onode->Flags &= ~OnodeFlags.Dirty;
        NoteRecorded(onode);
        if (onode->HomeVersion == onode->Version && onode->OverlayCount == 0) { stale.Remove(number); }
        onRecorded(number);
    }

    private unsafe void OnPurgeRecorded(uint at)
    {
        Collection* collection = onodes.Collections[at];
        Invariant.Require(collection->Dirty);
        collection->Dirty = false;
        collection->Recorded = collection->PurgedAt > 0;
        ranges.OnRecorded(collection);
        onodes.Collections.RemoveIfIdle(at);
        Written++;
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
