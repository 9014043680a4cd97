using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

// An object's block is in one of three places, looked for in this order:
//
//   overlay   in the log, or in the pages that its entry names; the table in memory says where
//   home      in a page of the data region. A patch in the object's record has page and CRC. Otherwise the slot's unit
//             or the object's place page says where, and its checksum page has the CRC.
//   hole      nowhere: zeros
//
//   ApplyWrite:    -> overlay    in memory only, no device write
//   ApplyDiscard:  -> hole       in memory; a record follows in the background
//   move home:     overlay -> copied, unless it stays -> flushed -> record durable -> home    (ObjectMover.cs)
//
// Durability: an entry in the log is the durable form of a change until the object's record holds it. A record
// with version v says "everything up to Raft index v is home". A replay skips entries up to v and applies newer
// ones again, in order, which rebuilds the overlay. The log keeps an entry until the record covers it. Before a
// segment is freed, all objects that have blocks in it are moved home completely, and so are all objects whose newest
// change is a discard (MoveHomeAsync).
//
// A record may at any time drop blocks that were discarded after its version. Their discard is
// still in the log and is replayed, so the result is the same. That is how space is freed without waiting for the
// cleaner (RecordWriter.cs).
//
// The files of this class hold the steps that change several tables together: applying, allocating, installing,
// deleting and loading.

/// <summary>The objects of one shard. Applying is memory-only and synchronous: the data stays where the log put it
/// until the log's cleaner moves it home. One reactor's thread only.</summary>
internal sealed partial class ObjectStore : IRepairOwner, IRunnable, IDisposable
{
    /// <summary>Pause before another attempt on a full log.</summary>
    internal const long RetryNanos = Units.NanosPerMilli;

    private readonly Reactor _reactor;
    private readonly IBlockDevice _device;
    private readonly IObjectRecords _records;
    private readonly ObjectStoreOptions _options;
    private readonly OnodeTable _onodes;
    private readonly OverlayTable _overlay;
    private readonly SpaceAllocator _blobs;
    private readonly SpaceReservations _reservations;
    private readonly CrcPageCache _crcPages;
    private readonly DurabilityGate _durable = new();
    private readonly ReadGate _reads;
    private readonly ObjectReader _reader;

    /// <param name="device">The shard's part; log locations and the data region are offsets on it.</param>
    /// <param name="records">Record store, which is already open: <see cref="Load"/> reads it.</param>
    public ObjectStore(Reactor reactor, IBlockDevice device, IObjectRecords records, ObjectStoreOptions options)
    {
        Invariant.Require(options.ObjectBytes % options.AuBytes == 0);
        Invariant.Require(options.BlocksPerObject <= CrcPageFormat.MaxBlocks);
        Invariant.Require(options.SlotsPerObject <= PagedRecord.MaxSlots);
        _reactor = reactor;
        _device = device;
        _records = records;
        _options = options;
        BlobGeometry geometry = new(options.DataOffset, options.DataBytes, options.AuBytes);
        _blobs = new SpaceAllocator(geometry,
            new DeviceTrimmer(reactor, device, new DiscardPolicy(this), options.TrimPauseNanos,
                options.TrimSpareRounds));
        LoadWatch = new LoadWatch(this);
        Held = new HeldPages(geometry, run => Writer!.Drop(run)); // the writer is made below
        long objects = Math.Min(options.DataBytes / options.ObjectBytes, 1 << 20);
        _onodes = new OnodeTable(options.SlotsPerObject, options.BlocksPerObject, (int)Math.Max(objects, 64));
        _overlay = new OverlayTable(_onodes, options.SegmentBytes, in geometry, Held);
        _reservations = new SpaceReservations(_onodes, _overlay, options);
        Budget = new PageBudget(_blobs, _reservations, _onodes, Held, options);
        Scattered = new ScatteredPages(this);
        Rebuild = new PageRebuild(this);
        _gone = new GoneEntries(this);
        _prewriter = new UnitPrewriter(reactor, device, _blobs, Budget);
        Hot = new HotObjects(_onodes);
        _crcPages = new CrcPageCache(options.CrcCacheBytes);
        _reads = new ReadGate(_blobs.Pins);
        _reader = new ObjectReader(this);
        History = new Histories(this);
        LostRanges = new LostRanges(this);
        Flushes = new SharedFlush(device, this);
        _durable.OnProgress = this;
        ZeroBlockCrc = Crc32C.Compute(new byte[Units.BlockBytes]);
        Early = new EarlyWrites(_durable, device, options.EarlyBlocksMax);
        Stale = new StaleList(_onodes);
        LostMarks = new LostMarks(_onodes, _overlay, records, OnodeRecord.MaxBytes(_onodes.Slots, _onodes.Blocks));
        Images = new ImageObjects(_onodes, LostRanges);
        Locator = new BlockLocator(_onodes, _overlay, _blobs, _crcPages, LostMarks, options.BlocksPerAu, ZeroBlockCrc);
        Refused = new RefusedRecords(reactor, records, _durable);
        Writer = new RecordWriter(
            reactor, records, _durable, _onodes, Stale, _blobs, LostMarks, LostRanges, options.BlocksPerAu, Settle);
        Repair = new ObjectRepair(
            reactor, new IoGroup(device, this), _onodes, Locator, _blobs, _crcPages, records, Writer, _durable, this);
    }

    /// <summary>Creates a store on a shard's part and its key-value store.</summary>
    public ObjectStore(Reactor reactor, ShardLayout layout, KvStore kv, ObjectStoreOptions? options = null)
        : this(reactor, layout.Part, new KvObjectRecords(kv), options ?? ObjectStoreOptions.For(layout)) { }

    /// <summary>CRC-32C of a hole: of 4096 zeros.</summary>
    public uint ZeroBlockCrc { get; }

    public ObjectStoreOptions Options => _options;

    public LoadWatch LoadWatch { get; }

    /// <summary>Counters since the store was opened.</summary>
    public ref readonly ObjectStoreStatistics Statistics => ref _statistics;

    private ObjectStoreStatistics _statistics;

    /// <summary>Number of objects in memory, including those that are only reserved or being deleted.</summary>
    public int ObjectCount => _onodes.Count;

    /// <summary>Number of blocks that are only in the log.</summary>
    public int OverlayBlocks => _overlay.Count;

    /// <summary>Size of the data region in bytes.</summary>
    public long TotalBytes => _blobs.Geometry.SizeBytes;

    /// <summary>Bytes of the units that have a page in use, including those that are being freed.</summary>
    public long UsedBytes => TotalBytes - ((long)_blobs.FreeAus * _options.AuBytes);

    /// <summary>Bytes that data takes, wherever it lies at the moment: allocated, or promised to
    /// data that is still in the log.</summary>
    public long HeldBytes => Budget.TakenBytes - ReplacingBytes;

    /// <summary>Bytes that are stored twice until the open installations end.</summary>
    public long ReplacingBytes => Budget.Replacing * Units.BlockBytes;

    /// <summary>Bytes of the single pages that objects own for their data.</summary>
    public long ScatteredBytes => (Scattered.Count + _onodes.PatchCount) * Units.BlockBytes;

    /// <summary>Bytes promised to writes that are not home yet, plus the fixed reserve.</summary>
    public long ReservedBytes => ((long)_reservations.Aus + _options.EffectiveReserveAus) * _options.AuBytes;

    /// <summary>Bytes that new writes can still get.</summary>
    public long FreeBytes => Math.Max(0, Budget.AvailableBytes);

    /// <summary>True if more is promised to writes than is free, the reserve apart.</summary>
    public bool IsOverbooked => Budget.AvailableBytes < 0;

    /// <summary>Called when a write must wait until entries or patches give pages back. Null = none.</summary>
    public Action? OnRoomWanted { get; set; }

    /// <summary>Source of checksums for an object whose page is damaged; null = none.</summary>
    public IChecksumSource? ChecksumSource { get; set; }

    /// <summary>Receives blocks that a move home found damaged. They lie at home when
    /// the move ends. Null = none.</summary>
    public IObjectDamageSink? DamageSink { get; set; }

    /// <summary>Called when the device failed a write or a flush of the data region, so that the data
    /// is not durable. Null = none.</summary>
    public Action<Errno>? OnWriteFailed { get; set; }

    /// <summary>Counts the free space.</summary>
    public PageBudget Budget { get; }

    /// <summary>What snapshots need of the objects' former contents.</summary>
    public Histories History { get; }

    public LostRanges LostRanges { get; }
    public LostMarks LostMarks { get; }
    public EarlyWrites Early { get; }
    public HotObjects Hot { get; }
    public ImageObjects Images { get; }
    public BlockLocator Locator { get; }
    public RecordWriter Writer { get; }
    public RefusedRecords Refused { get; }
    public ObjectRepair Repair { get; }

    /// <summary>Marks scattered pages after a start; see <see cref="Load"/>.</summary>
    public PageRebuild Rebuild { get; }

    /// <summary>True if every move home folds the patches, since the data region or the log is short of room, or
    /// since they take too much memory.</summary>
    internal bool FoldsEarly => Budget.AreTooManyPatches || _records.AreCrowded
        || _records.ObjectBytes + _onodes.PatchBytes > (_onodes.Count * ObjectStoreOptions.MeanRecordBytesMax)
            + (History.Count * ObjectStoreOptions.MeanHistoryBytesMax);

    /// <summary>Number of changes of an object's <see cref="GatherHint"/> that call for another look.</summary>
    internal long GatherChanges { get; set; }

    /// <summary>True after <see cref="Dispose"/>. Background work checks it after each wait.</summary>
    internal bool IsDisposed { get; private set; }

    internal HeldPages Held { get; }
    internal ScatteredPages Scattered { get; }
    internal StaleList Stale { get; }
    internal OnodeTable Onodes => _onodes;
    internal OverlayTable Overlay => _overlay;
    internal SpaceAllocator Blobs => _blobs;
    internal SpaceReservations Reservations => _reservations;
    internal CrcPageCache CrcPages => _crcPages;
    internal DurabilityGate Durability => _durable;
    internal ReadGate Reads => _reads;
    internal IObjectRecords Records => _records;
    internal IBlockDevice Device => _device;
    internal Reactor Reactor => _reactor;
    internal ref ObjectStoreStatistics Counters => ref _statistics;

    /// <inheritdoc cref="ObjectReader.Read"/>
    public void Read(ObjectRead read)
    {
        if (read.Snapshot == 0) { _reader.Read(read); }
        else { History.Reader.ReadAsync(read, _reader).Start(); }
    }

    /// <summary>Waits for a buffer for background reads.</summary>
    public async ReactorTask<PooledBuffer> RentAsync(int blocks)
    {
        PooledBuffer? buffer;
        while ((buffer = _reactor.Buffers.TryRent(blocks * Units.BlockBytes, BufferUse.ReadBack)) is null)
        {
            await _reactor.Delay(RetryNanos);
        }
        return buffer;
    }

    /// <summary>Usage of every image with objects in the group, ordered by image.</summary>
    public unsafe void GetUsage(PgId group, List<ImageUsage> into)
    {
        into.Clear();
        for (uint at = _onodes.Collections.FirstOfGroup(group.Value); at != ChunkedSlab.None;)
        {
            Collection* collection = _onodes.Collections[at];
            if (collection->Objects > 0)
            {
                into.Add(new ImageUsage(
                    group, new ImageId(collection->Image), collection->Objects, collection->Aus * _options.AuBytes)
                { KeptBytes = collection->KeptPages * Units.BlockBytes });
            }
            at = collection->NextInGroup;
        }
        into.Sort(static (a, b) => a.Image.Value.CompareTo(b.Image.Value));
    }

    /// <summary>Bytes that the group's objects hold or have been promised, with their histories.</summary>
    public long UsedBytesOf(PgId group) => UsedBytesOf(group, out _);

    /// <inheritdoc cref="UsedBytesOf(PgId)"/>
    /// <param name="keptBytes">The part of the histories.</param>
    public unsafe long UsedBytesOf(PgId group, out long keptBytes)
    {
        long aus = keptBytes = 0;
        for (uint at = _onodes.Collections.FirstOfGroup(group.Value); at != ChunkedSlab.None;)
        {
            Collection* collection = _onodes.Collections[at];
            aus += collection->Aus;
            keptBytes += collection->KeptPages * Units.BlockBytes;
            at = collection->NextInGroup;
        }
        return (aus * _options.AuBytes) + keptBytes;
    }

    public unsafe long CountObjects(PgId group)
    {
        long count = 0;
        for (uint at = _onodes.Collections.FirstOfGroup(group.Value); at != ChunkedSlab.None;)
        {
            count += _onodes.Collections[at]->Objects;
            at = _onodes.Collections[at]->NextInGroup;
        }
        return count;
    }

    public void Dispose()
    {
        IsDisposed = true;
        _prewriter.Stop();
        while (_installs.TryPop(out ObjectInstall? install)) { install.Dispose(); }
        Flushes.Dispose();
        Repair.Dispose();
        History.Dispose();
        _overlay.Dispose();
        _onodes.Dispose();
        Held.Dispose();
        Scattered.Dispose();
        _blobs.Dispose();
        _crcPages.Dispose();
        _reader.Dispose();
    }

    /// <summary>True if space that was given up has yet to become free.</summary>
    internal bool HasSpaceComing =>
        _blobs.HasDropped || _blobs.HasLeaving || _blobs.LeavingAus > 0 || Scattered.IsFreeing || _gone.Pages > 0
        || History.Remover.IsRunning;

    /// <summary>Waits for pages that were promised, but are still being freed.</summary>
    internal async ReactorTask<Errno> WaitForSpaceAsync()
    {
        if (!HasSpaceComing) { return Errno.NoSpace; }
        Errno status = await Writer.FlushAsync();
        if (status is Errno.None) { await _reactor.Delay(RetryNanos); }
        return IsDisposed ? Errno.ShutDown : status;
    }

    /// <summary>Reports the first block of these slots that has lost its place. Its repair finds the others.</summary>
    internal unsafe void ReportLostPlaces(Onode* onode, ulong slots)
    {
        int block = Locator.FindLostPlace(onode, slots);
        if (block < 0) { return; }
        ObjectId obj = new(new ImageId(onode->Image), onode->Index);
        DamageSink?.OnDamage(new PgId(onode->Group), obj, ObjectDamage.BadPlacePage, block);
    }

    /// <summary>Called after a pin has ended, which may free space.</summary>
    internal void OnReadEnded()
    {
        if (_blobs.HasLeaving) { _blobs.Advance(_durable.Durable); }
        if (_reads.Waiting > 0) { _reads.OnReadEnded(); }
    }

    uint IRepairOwner.TryAllocateCrcPage() => Budget.Free >= 0 ? TryAllocatePages(1) : BlobGeometry.None;

    unsafe void IRepairOwner.OnCrcPageReplaced(Onode* onode, TablePage old)
    {
        FreeTable(old);
        History.OnChecksumsReplaced(onode);
    }

    /// <summary>Called when more of the log is durable, which may free space.</summary>
    void IRunnable.Run() => _blobs.Advance(_durable.Durable);
}
