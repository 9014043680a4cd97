using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

internal sealed unsafe partial class ObjectStore
{
    /// <summary>Marks a collection in the dirty queue. Items without it are onodes.</summary>
    private const ulong CollectionTag = 1UL << 32;

    private readonly RingQueue<ulong> _dirty = new(256);
    private ulong _dirtied; // items ever put in the queue
    private ulong _lastSequence;
    private uint _staleTail = ChunkedSlab.None;

    /// <summary>The object that has been stale for longest.</summary>
    internal uint StaleHead { get; private set; } = ChunkedSlab.None;

    /// <summary>Onode.StaleSince of the object added last.</summary>
    internal ulong LastStale { get; private set; }

    internal void MarkDirty(uint number)
    {
        Onode* onode = _onodes[number];
        if (onode->Is(OnodeFlags.Dirty)) { return; }
        onode->Flags |= OnodeFlags.Dirty;
        Enqueue(number);
    }

    /// <summary>Appends the object to the stale list.</summary>
    internal void MarkStale(uint number)
    {
        Onode* onode = _onodes[number];
        if (onode->Is(OnodeFlags.Stale)) { return; }
        onode->Flags |= OnodeFlags.Stale;
        onode->StaleSince = ++LastStale;
        onode->NextStale = ChunkedSlab.None;
        onode->PrevStale = _staleTail;
        if (_staleTail != ChunkedSlab.None) { _onodes[_staleTail]->NextStale = number; }
        else { StaleHead = number; }
        _staleTail = number;
    }

    internal void UnlinkStale(uint number)
    {
        Onode* onode = _onodes[number];
        if (!onode->Is(OnodeFlags.Stale)) { return; }
        onode->Flags &= ~OnodeFlags.Stale;
        if (onode->NextStale != ChunkedSlab.None) { _onodes[onode->NextStale]->PrevStale = onode->PrevStale; }
        else { _staleTail = onode->PrevStale; }
        if (onode->PrevStale != ChunkedSlab.None) { _onodes[onode->PrevStale]->NextStale = onode->NextStale; }
        else { StaleHead = onode->NextStale; }
    }

    /// <summary>Adds the object's record (or its deletion) to the batch under construction.</summary>
    /// <returns>False: the batch is full.</returns>
    internal bool TryAddRecord(Onode* onode)
    {
        Span<byte> key = stackalloc byte[OnodeRecord.ObjectKeyBytes];
        OnodeRecord.WriteKey(new ObjectKey(onode->Group, onode->Image, onode->Index), key);
        if (!TryAddLostRecord(onode)) { return false; }
        if (!onode->Is(OnodeFlags.Exists) || onode->HomeVersion == 0) { return _records.TryDelete(key); }
        int bytes = Histories.WriteRecord(onode, _record);
        bytes += OnodeRecord.Write(
            new OnodeRecord.Header
            {
                Version = onode->HomeVersion,
                CrcPage = onode->Crcs.Page,
                CrcPageSum = onode->Crcs.Sum,
                Places = onode->Places,
            },
            new ReadOnlySpan<uint>(OnodeTable.Units(onode), _onodes.Slots),
            new ReadOnlySpan<ulong>(_onodes.Present(onode), _onodes.MapWords),
            _options.BlocksPerAu,
            _record.AsSpan(bytes),
            onode->Patches,
            WritesOnce);
        return _records.TryPut(key, _record.AsSpan(0, bytes));
    }

    /// <summary>True while a move home is running. The log may be full until the move ends. The move also waits for
    /// records that free space, so all records may then use the cleaner's room.</summary>
    internal bool CleanerWaits { get; set; }

    /// <summary>Commits the batch under construction.</summary>
    internal Errno CommitRecords(out ulong sequence)
    {
        Errno status = _records.Commit(_durable, CleanerWaits, out sequence);
        if (status is Errno.None) { _lastSequence = Math.Max(_lastSequence, sequence); }
        return status;
    }

    internal void MarkDirtyCollection(uint at)
    {
        Collection* collection = _onodes.Collections[at];
        if (collection->Dirty) { return; }
        collection->Dirty = true;
        Enqueue(at | CollectionTag);
    }

    private void Enqueue(ulong what)
    {
        _dirty.PushBack(what);
        _dirtied++;
        StartFlush();
    }

    /// <summary>Commits one batch of the dirty queue. If that empties the queue, all space dropped so far is freed with
    /// the batch.</summary>
    private Errno FlushSome(out ulong sequence, out int count)
    {
        int dropped = _blobs.DroppedCount;
        sequence = _lastSequence;
        count = 0;
        if (_dirty.Count > 0)
        {
            _records.Begin();
            while (count < _dirty.Count && TryAddDirty(_dirty[count])) { count++; }
            Errno status = CommitRecords(out sequence);
            if (status is not Errno.None) { return status; }
        }
        bool all = count == _dirty.Count;
        if (all) { _blobs.CommitDropped(dropped, sequence); }
        for (int i = 0; i < count; i++)
        {
            ulong what = _dirty.PopFront();
            if (what >= CollectionTag) { OnPurgeRecorded((uint)(what - CollectionTag)); }
            else { OnRecorded((uint)what); }
        }
        _statistics.RecordsWritten += count;
        return Errno.None;
    }

    private bool TryAddDirty(ulong what)
    {
        if (what >= CollectionTag) { return TryAddPurge(_onodes.Collections[(uint)(what - CollectionTag)]); }
        Onode* onode = _onodes[(uint)what];
        // The object is complete at home, and the record may say so.
        if (onode->OverlayCount == 0 && !onode->Is(OnodeFlags.Busy) && onode->Is(OnodeFlags.Exists)
            && (!onode->HidesBlocks || Sabotage.Is(SabotageKind.VersionBeyondPendingRows)))
        {
            onode->HomeVersion = onode->Version;
        }
        return TryAddRecord(onode);
    }

    private bool TryAddPurge(Collection* collection)
    {
        Span<byte> key = stackalloc byte[OnodeRecord.PurgeKeyBytes];
        Span<byte> value = stackalloc byte[OnodeRecord.PurgeValueBytes];
        OnodeRecord.WritePurge(new ImageKey(collection->Group, collection->Image), collection->PurgedAt, key, value);
        if (!LostRanges.TryAddRecord(collection)) { return false; }
        return collection->PurgedAt > 0 ? _records.TryPut(key, value) : _records.TryDelete(key);
    }

    private void OnRecorded(uint number)
    {
        Onode* onode = _onodes[number];
        onode->Flags &= ~OnodeFlags.Dirty;
        NoteRecorded(onode);
        if (onode->HomeVersion == onode->Version && onode->OverlayCount == 0) { UnlinkStale(number); }
        Settle(number);
    }

    /// <summary>Notes that the object's record, or its deletion, has been committed.</summary>
    internal static void NoteRecorded(Onode* onode)
    {
        bool kept = onode->Is(OnodeFlags.Exists) && onode->HomeVersion > 0;
        onode->Flags = kept ? onode->Flags | OnodeFlags.Recorded : onode->Flags & ~OnodeFlags.Recorded;
        NoteLostRecorded(onode);
    }

    private void OnPurgeRecorded(uint at)
    {
        Collection* collection = _onodes.Collections[at];
        collection->Dirty = false;
        collection->Recorded = collection->PurgedAt > 0;
        LostRanges.OnRecorded(collection);
        _onodes.Collections.RemoveIfIdle(at);
    }
}
