using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Move;

// Moving home. A batch is a set of objects. All blocks of an object move together, so that its record can say
// "version v, everything up to v is home".
//
//   1 choose     objects with blocks in the ranges, and stale ones; note version and overlay entries; mark them busy
//   2 tables     objects that would have too many patches fold: their checksum page and place page are read
//   3 copy       blocks that cannot stay: log -> memory, CRC checked -> a fresh page, or the block's own (BlockCopier)
//   4 fold       new tables with the patches and the moved blocks, written elsewhere (ObjectFold)
//   5 flush      copies and tables are durable; not needed if there are none
//   6 record     one or more atomic batches: version, slots, blocks, tables, patches. Replaced pages go with it.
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

    /// <summary>Objects that need no new tables cost only their records. A batch has this many times as many.</summary>
    private const int CheapShare = 16;

    /// <summary>Pause between two looks at whether another task's batch has ended.</summary>
    private const long TurnNanos = 200 * Units.NanosPerMicro;

    private readonly ObjectStore _store;
    private readonly Reactor _reactor;
    private readonly ObjectStoreOptions _options;
    private readonly IoGroup _io;
    private readonly BlockCopier _copier;
    private readonly KeepMover _keeps;
    private readonly uint _dataFrom; // the data region's first block on the device
    private MoveKind _kind;
    private int _waiting; // moves home that wait for the end of another kind of move
    private bool _isUrged; // clients wait for one of those
    private int _ahead; // batches that go before those of the running move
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
        _io = new IoGroup(store.Device, store, requests: _options.MoveObjects);
        _dataFrom = (uint)(_options.DataOffset / Units.BlockBytes);
        _objects = new MovingObject[_options.MoveObjects * CheapShare];
        _moves = new BlockMove[(_options.MoveBlocks * CheapShare / 2) + _options.BlocksPerObject];
        _entries = new ulong[_options.BlocksPerObject];
        _copier = new BlockCopier(store, _moves, OnDamaged);
        _keeps = new KeepMover(store);
        _placeReads = new PlacePageReads(store, _options.MoveObjects);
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

    /// <summary>The same, but waits for the end of a running move. The log's cleaner then waits in turn, and so do
    /// writers if the log is full: use it for nothing more.</summary>
    public async ReactorTask<Errno> MoveHomeInTurnAsync(PgId group)
    {
        Errno status;
        while ((status = await MoveHomeAsync(group)) is Errno.Busy) { await _reactor.Delay(Units.NanosPerMilli); }
        return status;
    }

    /// <summary>Moves one batch home at full speed, between two batches of a running move. Clients wait for it.
    /// </summary>
    /// <param name="onodes">Numbers of objects. Those that are busy, or do not fit, stay in the list.</param>
    /// <returns>None; NoSpace; ShutDown; Io.</returns>
    public async ReactorTask<Errno> MoveAheadAsync(List<uint> onodes)
    {
        Errno status = await _store.Rebuild.WaitAsync();
        if (status is not Errno.None) { return status; }

        // Records would use up the room that the cleaner needs for its own.
        while (_running && !_store.Records.HasRoomToSpare) { await _reactor.Delay(TurnNanos); }
        for (_ahead++; _objectCount > 0;) { await _reactor.Delay(TurnNanos); }
        long moved = _moved;
        if (!_running) { _waitedForPages = 0; }
        ChooseUnhomed(onodes);
        if (_objectCount > 0) { status = await MoveBatchAsync(); }
        EndBatch(status is Errno.None);
        (_ahead, _moved) = (_ahead - 1, _running ? moved : 0);
        return status;
    }

    /// <summary>Moves objects for another purpose than freeing the log. Only folds take several at once.</summary>
    /// <param name="onodes">Numbers of the objects. Those that are gone or busy are left out.</param>
    /// <returns>None; Busy = another move is running or waiting, or this one has given way to it; NoSpace; BadMessage =
    /// an object is damaged, and is left to its repair; Io.</returns>
    public async ReactorTask<Errno> TidyAsync(List<uint> onodes, MoveKind kind)
    {
        Invariant.Require(kind is MoveKind.Fold || (kind is not MoveKind.Home && onodes.Count == 1));
        if (_running || _waiting > 0 || _ahead > 0 || _store.Blobs.IsIncomplete) { return Errno.Busy; }
        // The log's cleaner may begin to wait at any time, so the records may use its room. That must stay the
        // exception.
        if (!_store.Records.HasRoomToSpare) { return Errno.NoSpace; }
        (_running, _kind, _pressure, _store.Writer.CleanerWaits, _waitedForPages) = (true, kind, null, true, 0);
        (_moved, _toMove, _isUrged, _gatheredSlots) = (0, long.MaxValue, false, 0);
        ChooseThese(onodes);
        Errno status = _objectCount == 0 ? Errno.None : await MoveBatchAsync();
        if (status is Errno.None) { _store.Counters.SlotsGathered += _gatheredSlots; }
        EndBatch(status is Errno.None);
        (_running, _kind, _store.Writer.CleanerWaits, _moved) = (false, MoveKind.Home, false, 0);
        return status is Errno.NotFound ? Errno.None : status;
    }

    /// <summary>Like the other overload, for one object.</summary>
    public async ReactorTask<Errno> TidyAsync(PgId group, ObjectId obj, MoveKind kind)
    {
        uint number = _store.Onodes.Find(new ObjectKey(group, obj));
        return number == ChunkedSlab.None ? Errno.None : await TidyAsync([number], kind);
    }

    public void Stop() => _store.Rebuild.Stop();

    public void Dispose()
    {
        _io.Dispose();
        _copier.Dispose();
        _keeps.Dispose();
        _placeReads.Dispose();
        foreach (ObjectFold fold in _folds) { fold.Dispose(); }
    }

    /// <param name="ranges">Null = the whole <paramref name="group"/>.</param>
    private async ReactorTask<Errno> MoveAsync(IReadOnlyList<LogRange>? ranges, PgId group, Func<int>? pressure)
    {
        for (_waiting++; _kind is not MoveKind.Home; await _reactor.Delay(ObjectStore.RetryNanos))
        {
            _isUrged |= pressure is null || pressure() >= 100;
        }
        _waiting--;
        if (_running) { return Errno.Busy; }
        _running = true;
        _pressure = pressure;
        _store.Writer.CleanerWaits = true;
        (_moved, _toMove, _emptyRanges) = (0, _store.Overlay.Count, 0);
        _waitedForPages = 0;
        Errno status = await _store.Rebuild.WaitAsync();
        if (status is Errno.None) { status = await MoveAllAsync(ranges, group); }
        // A discard meanwhile may have taken a block out of the ranges. Its entry there still stands for a pending row.
        if (status is Errno.None && _store.History.Count > 0 && !Sabotage.Is(SabotageKind.EntryOfPendingRowDropped))
        {
            status = await MoveAllAsync(ranges, group);
        }
        if (status is Errno.None) { status = await _store.Writer.FlushAsync(); }
        // Waits for reads that began while the overlay still pointed into the ranges.
        if (status is Errno.None) { status = await _store.Reads.WaitAsync(_store.Blobs.Pins.Now); }
        _running = false;
        _moved = 0;
        _store.Writer.CleanerWaits = false;
        return status;
    }

    private async ReactorTask<Errno> MoveAllAsync(IReadOnlyList<LogRange>? ranges, PgId group)
    {
        ulong staleUpTo = _store.Stale.Newest;
        while (true)
        {
            while (_ahead > 0) { await _reactor.Delay(TurnNanos); }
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

    /// <returns>None; NotFound = the batch has another purpose, and its object needs no move; or an error.</returns>
    private async ReactorTask<Errno> MoveBatchAsync()
    {
        ulong stamp = _store.Blobs.Pins.Now;
        Errno status = _foldCount == 0 ? Errno.None : await ReadTablesAsync();
        if (status is not Errno.None) { return status; }
        if (_kind is not (MoveKind.Home or MoveKind.Fold) && !TryAddBlocksAtHome()) { return Errno.NotFound; }
        while (status is Errno.None && !TryPlace()) { status = await _store.WaitForSpaceAsync(); }
        if (status is Errno.None) { status = await _store.Early.WaitAsync(); }
        if (status is Errno.None) { status = await _store.Reads.WaitAsync(stamp); }
        if (status is not Errno.None) { return status; }

        _copier.Begin(_moveCount);
        _hasDamage = false;
        bool mustFlush = _copier.Left > 0 || _foldCount > 0 || _keeps.CopyCount > 0;
        _moved += _moveCount - _copier.Left;
        while (_copier.Left > 0)
        {
            if (GivesWay()) { return Errno.Busy; }
            (long started, int left) = (_reactor.Clock.NowNanos, _copier.Left);
            status = await _copier.CopyChunkAsync(AtOnce, mustRead: IsOptional);
            if (status is not Errno.None) { return status; }
            if (_hasDamage && IsOptional) { return Errno.BadMessage; }
            _moved += left - _copier.Left;
            await StepBackAsync(started);
        }

        if (!_keeps.IsEmpty)
        {
            status = await _keeps.CopyAsync(AtOnce);
            if (status is Errno.None) { status = await _keeps.WriteRootsAsync(mayGiveUp: !IsOptional); }
        }
        if (status is Errno.None && _foldCount > 0) { status = await WriteTablesAsync(); }
        if (status is Errno.None && mustFlush && !Sabotage.Is(SabotageKind.MoveRecordedUnflushed))
        {
            _io.Begin();
            _ = _io.Add(IoKind.Flush, 0);
            status = await _io.RunAsync();
        }
        return status is Errno.None ? await RecordAsync() : status;
    }

    /// <summary>True if nothing waits for the move. It then leaves a damaged object as it is, since the damage may
    /// pass.</summary>
    private bool IsOptional => _kind is MoveKind.Gather or MoveKind.Compact;

    private async ReactorTask<Errno> ReadTablesAsync()
    {
        PrepareTableReads();
        ReactorTask<Errno> places = _placeReads.RunAsync();
        if (await _io.RunAsync() is not Errno.None) { await ReadPagesAgainAsync(); }
        Errno status = await places;
        if (status is not Errno.None) { return status; }
        bool areCrcsGood = await ReplaceLostPagesAsync();
        return (OpenFolds() && areCrcsGood) || !IsOptional ? Errno.None : Errno.BadMessage;
    }

    private async ReactorTask<Errno> WriteTablesAsync()
    {
        CloseFolds();
        Errno status = Errno.None;
        while (status is Errno.None && !TryPlaceTables()) { status = await _store.WaitForSpaceAsync(); }
        if (status is not Errno.None) { return status; }
        long started = _reactor.Clock.NowNanos;
        PrepareTableWrites();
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
    /// replicas. The blocks whose entries no replica supplies in time are unreadable until they are repaired or
    /// salvaged.</summary>
    /// <returns>False if a damaged page is kept.</returns>
    private async ReactorTask<bool> ReplaceLostPagesAsync()
    {
        int kept = 0;
        for (int i = 0; i < _objectCount; i++)
        {
            if (!IsPageLost(i)) { continue; }
            (PgId group, ObjectId obj) = NameOf(i);
            long started = _reactor.NowNanos;
            ulong version = _store.ChecksumSource is null || _waitedForPages >= PagesNanos ? 0
                : await _store.ChecksumSource.FetchChecksumsAsync(group, obj, _fetchedCrcs);
            _waitedForPages += _reactor.NowNanos - started;
            bool isUsable = IsFetchedPageUsable(i, version);
            if (!isUsable || CrcPageFormat.HasUnknown(_fetchedCrcs.AsSpan(0, _options.BlocksPerObject)))
            {
                kept++;
                ReportKeptPage(i);
                if (IsOptional || Sabotage.Is(SabotageKind.StaleChecksumKept)) { continue; }
                if (isUsable) { KeepOnlyGaps(i); }
                using SuspectChecksums suspects = new(_store, _objects[i].Onode, PlacesOf(i));
                await suspects.SiftAsync(_objects[i].Fold!);
            }
            if (isUsable) { TakeFetchedPage(i); }
        }
        return kept == 0;
    }

    private int Pressure => _ahead > 0 ? 100 : _pressure?.Invoke() ?? 100;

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
        if (Sabotage.Is(SabotageKind.ReplacedPageFreedEarly))
        {
            EndFolds(isRecorded: true);
            await _reactor.Delay(Units.NanosPerMilli);
        }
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
            if (RecordWriter.Permanent(status) is not Errno.None) { return status; }
            await _reactor.Delay(ObjectStore.RetryNanos);
        }
        EndFolds(isRecorded: true);
        return await _store.Durability.WaitAsync(last);
    }
}
