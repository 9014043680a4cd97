using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Storage.Objects.Move;

// Moving home. A batch is a set of objects. All blocks of an object move together, so that its record can say
// "version v, everything up to v is home".
//
//   1 choose     objects with blocks in the ranges, and stale ones; note version and overlay entries; mark them busy
//   2 place      a unit for every slot that has none (they were promised)
//   3 copy       log -> memory, CRC checked -> home, sorted by home address, neighbours in one request
//   4 checksums  a new page each: the old one with the moved blocks' CRCs, written elsewhere
//   5 flush      data and pages are durable
//   6 record     one or more atomic batches: version, units, blocks, page. The old page is dropped with it.
//   7 settle     after the records are durable: drop overlay entries that still point to the moved place; not busy
//
// Blocks may overwrite older contents in place. From step 3 to 7 the overlay has an entry for each of them, so no read
// that began after step 1 looks at home. Step 3 begins only when all reads that began before step 1 have ended
// (ReadPins).
//
// After a crash before the record of step 6 is durable, the object still has its old record. All entries above
// the old version are still in the log, because no segment is freed before MoveHomeAsync ends. So a replay
// puts the overlay entries back in front of whatever is at home. Everything that the new record names is
// durable before the record is appended.
//
// Changes during a move: a newer write of a block replaces its overlay entry, and step 7 leaves that entry alone. A
// discard removes the entry, and step 6 then does not record the block. A removed object is skipped. A block that
// does not match its CRC moves as it is, with the CRC that it should have. It stays an error at home, where it can be
// repaired, and does not hold up the log.

/// <summary>Moves blocks from the log to their homes when the log's cleaner asks for it. One batch at a time.</summary>
internal sealed partial class ObjectMover : IBlockMover, IDisposable
{
    /// <summary>Pause without pressure, as a multiple of the time that the preceding work took.</summary>
    private const int LongestPause = 4;

    /// <summary>Maximum pause. After a device has hung for seconds, the move must not pause even longer. The pressure
    /// is checked again soon.</summary>
    private const long LongestPauseNanos = 20 * Units.NanosPerMilli;

    /// <summary>Total waiting time after which a move asks for no more checksum pages of other replicas. The log's
    /// cleaner waits for the move, and clients that write wait for the cleaner.</summary>
    private const long PagesNanos = Units.NanosPerSecond;

    /// <summary>Maximum number of times that an unreadable checksum page is read again. A short pause may be enough.
    /// Without the page this replica cannot tell whether the blocks that stay at home are intact.</summary>
    private const int PageRereads = 4;

    private const long PageRereadNanos = 10 * Units.NanosPerMilli;

    private readonly ObjectStore _store;
    private readonly Reactor _reactor;
    private readonly ObjectStoreOptions _options;
    private readonly IoGroup _io;
    private readonly Action<MoveIo> _verifyMoved;
    private Func<int>? _pressure;
    private bool _running;
    private long _toMove;
    private long _moved;
    private long _waitedForPages;

    public ObjectMover(ObjectStore store)
    {
        _store = store;
        _reactor = store.Reactor;
        _options = store.Options;
        _io = new IoGroup(store.Device, store, requests: Math.Max(_options.MoveChunkBlocks, _options.MoveObjects));
        _verifyMoved = VerifyMoved;
        AllocateBuffers();
    }

    /// <summary>Counts as if all blocks in the overlay had to move. If fewer must, the move is short.</summary>
    public int Progress => (int)Math.Min(AppendThrottle.Whole, _moved * AppendThrottle.Whole / Math.Max(1, _toMove));

    public long Reads => _store.Statistics.Reads;

    /// <inheritdoc/>
    public ReactorTask<Errno> MoveHomeAsync(IReadOnlyList<LogRange> ranges, Func<int>? pressure = null) =>
        MoveAsync(ranges, default, pressure);

    /// <summary>Moves home everything that the log holds of a group's objects. The group must
    /// take no entries meanwhile.</summary>
    /// <returns>The same as the other overload; Busy = a move is already running.</returns>
    public ReactorTask<Errno> MoveHomeAsync(PgId group) => MoveAsync(null, group, null);

    /// <param name="ranges">Null = the whole <paramref name="group"/>.</param>
    private async ReactorTask<Errno> MoveAsync(IReadOnlyList<LogRange>? ranges, PgId group, Func<int>? pressure)
    {
        if (_running) { return Errno.Busy; }
        _running = true;
        _pressure = pressure;
        _store.CleanerWaits = true;
        (_moved, _toMove, _emptyRanges) = (0, _store.Overlay.Count, 0);
        _waitedForPages = 0;
        Errno status = await MoveAllAsync(ranges, group);
        if (status is Errno.None) { status = await _store.FlushAsync(); }
        // Waits for reads that began while the overlay still pointed into the ranges.
        if (status is Errno.None) { status = await _store.Reads.WaitAsync(_store.Blobs.Pins.Now); }
        _running = false;
        _moved = 0;
        _store.CleanerWaits = false;
        return status;
    }

    private async ReactorTask<Errno> MoveAllAsync(IReadOnlyList<LogRange>? ranges, PgId group)
    {
        ulong staleUpTo = _store.LastStale;
        while (true)
        {
            bool blocked = ranges is null ? !ChooseOf(group, staleUpTo) : !Choose(ranges, staleUpTo);
            if (_objectCount == 0)
            {
                if (!blocked) { return Errno.None; }
                // The objects that are left are being installed or repaired, which ends by itself.
                await _reactor.Delay(ObjectStore.RetryNanos);
                continue;
            }
            Errno status = await MoveBatchAsync();
            EndBatch(status is Errno.None);
            if (status is not Errno.None) { return status; }
        }
    }

    private async ReactorTask<Errno> MoveBatchAsync()
    {
        ulong stamp = _store.Blobs.Pins.Now;
        while (!TryPlace())
        {
            // The units were promised, but some of them are still being freed.
            if (!_store.HasSpaceComing) { return Errno.NoSpace; }
            Errno flushed = await _store.FlushAsync();
            if (flushed is not Errno.None) { return flushed; }
            await _reactor.Delay(ObjectStore.RetryNanos);
        }
        Errno status = await _store.WaitForEarlyAsync();
        if (status is Errno.None) { status = await _store.Reads.WaitAsync(stamp); }
        if (status is not Errno.None) { return status; }
        SortByHome();
        _moved += _moveCount - _copyCount;
        for (int first = 0; first < _copyCount; first += _options.MoveChunkBlocks)
        {
            int count = Math.Min(_options.MoveChunkBlocks, _copyCount - first);
            long started = _reactor.Clock.NowNanos;
            bool isMemory = TryFindContents(first, count);
            if (!isMemory) { await ReadChunkAsync(first, count); }
            PrepareHomeWrites(first, count);
            status = await _io.RunAsync(AtOnce, isMemory ? _verifyMoved : null);
            if (status is not Errno.None) { return status; }
            _moved += count;
            await StepBackAsync(started);
        }
        status = await WriteCrcPagesAsync();
        if (status is not Errno.None) { return status; }
        if (_moveCount > 0)
        {
            _io.Begin();
            _ = _io.Add(IoKind.Flush, 0);
            status = await _io.RunAsync();
            if (status is not Errno.None) { return status; }
        }
        return await RecordAsync();
    }

    /// <summary>Reads moves [first, first + count) from the log. Unreadable blocks become zeros, which do
    /// not match their checksums.</summary>
    private async ReactorTask ReadChunkAsync(int first, int count)
    {
        PrepareLogReads(first, count);
        Errno status = await _io.RunAsync(AtOnce);
        if (status is not Errno.None) { await ReadSinglyAsync(first, count); }
        VerifyChunk(first, count);
    }

    private async ReactorTask ReadSinglyAsync(int first, int count)
    {
        for (int i = first; i < first + count; i++)
        {
            PrepareLogReads(i, 1, first);
            Errno status = await _io.RunAsync();
            if (status is not Errno.None) { ClearBlock(i - first); }
        }
    }

    private async ReactorTask<Errno> WriteCrcPagesAsync()
    {
        PrepareOldPageReads();
        Errno status = await _io.RunAsync();
        if (status is not Errno.None) { await ReadPagesAgainAsync(); }
        await ReplaceLostPagesAsync();
        MakeCrcPages();
        while (!TryPlacePages())
        {
            if (!_store.HasSpaceComing) { return Errno.NoSpace; }
            Errno flushed = await _store.FlushAsync();
            if (flushed is not Errno.None) { return flushed; }
            await _reactor.Delay(ObjectStore.RetryNanos);
        }
        long started = _reactor.Clock.NowNanos;
        PreparePageWrites();
        status = await _io.RunAsync(AtOnce);
        if (status is Errno.None) { await StepBackAsync(started); }
        return status;
    }

    private async ReactorTask ReadPagesAgainAsync()
    {
        // Half of the time is left to ask other replicas if this fails.
        for (int i = 0; i < PageRereads && _waitedForPages < PagesNanos / 2; i++)
        {
            await _reactor.Delay(PageRereadNanos);
            _waitedForPages += PageRereadNanos;
            PrepareUnreadPageReads();
            if (await _io.RunAsync() is Errno.None) { return; }
        }
        ClearUnreadPages();
    }

    /// <summary>Replaces damaged checksum pages, which say nothing about the blocks that stay, with those of other
    /// replicas. If no replica answers in time, the damaged page is kept as it is. Blocks with wrong entries are then
    /// unreadable until they are repaired, and the others are saved.</summary>
    private async ReactorTask ReplaceLostPagesAsync()
    {
        for (int i = 0; i < _objectCount; i++)
        {
            if (!IsPageLost(i) || _store.ChecksumSource is null || _waitedForPages >= PagesNanos) { continue; }
            (PgId group, ObjectId obj) = NameOf(i);
            long started = _reactor.NowNanos;
            ulong version = await _store.ChecksumSource.FetchChecksumsAsync(group, obj, _fetchedCrcs);
            _waitedForPages += _reactor.NowNanos - started;
            TakeFetchedPage(i, version);
        }
    }

    private int Pressure => _pressure?.Invoke() ?? 100;

    private int AtOnce => Math.Max(1, _options.MoveRequestsMax * Pressure / 100);

    /// <summary>Leaves the device and the core to clients after work that held them up. The pause is a multiple of
    /// the time that the work took.</summary>
    private async ReactorTask StepBackAsync(long startedNanos)
    {
        int pressure = Pressure;
        if (pressure >= 100) { return; }
        long pause = (_reactor.Clock.NowNanos - startedNanos) * LongestPause * (100 - pressure) / 100;
        await _reactor.Delay(Math.Min(pause, LongestPauseNanos));
    }

    private async ReactorTask<Errno> RecordAsync()
    {
        SwitchToHome();
        ulong last = 0;
        for (int done = 0; done < _objectCount;)
        {
            Errno status = RecordSome(done, out int next, out ulong sequence);
            if (status is Errno.None)
            {
                done = next;
                last = Math.Max(last, sequence);
                continue;
            }
            if (ObjectStore.Permanent(status) is not Errno.None) { return status; }
            await _reactor.Delay(ObjectStore.RetryNanos);
        }
        return await _store.Durability.WaitAsync(last);
    }
}
