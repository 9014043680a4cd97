using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Fsck;
using Fastblock.Roles.Migration;
using Fastblock.Storage.Device;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>The object store as in production: on the real log, key-value store and cleaner, on a device that can
/// lose its power. One replica: what is durable is committed some time later, or replaced by a newer leader's
/// entries. After a crash the log must hold just what it held when its newest batch was written, and that must be all
/// that was reported durable.</summary>
internal sealed partial class LoggedObjectWorld : ILogOwner, ILogListener, IReplaySink, IDirectPayloads, IDisposable
{
    private const int SegmentBytes = 64 * 1024;

    private readonly LoggedGroup[] _groups;
    private readonly ManualClock _clock = new();
    private readonly List<IDisposable> _ofAllRuns = [];
    private readonly BufferPool _buffers = new([(4096, 128), (64 * 1024, 128), (256 * 1024, 32)], poison: true);
    private readonly KvBatch _batch = new();
    private readonly LogEntryBuffer _entry = new();
    private readonly DeviceLabel _label;
    private ulong _durable;
    private ulong _stamp;
    private ObjectTidier? _tidier;

    public LoggedObjectWorld(ulong seed, int segments = 10, int dataBytes = 768 * 1024, int groups = 3)
    {
        Prng = new Prng(seed);
        _groups = new LoggedGroup[groups];
        for (int g = 0; g < groups; g++) { _groups[g] = new LoggedGroup(); }
        Reactor = new Reactor(0, _clock, Prng.Fork(), new NullEventSource(), _buffers);
        long part = (128 * 1024) + (segments * SegmentBytes) + dataBytes;
        Device = new CrashDevice(Reactor, Prng.Fork(), (2 * 64 * 1024) + part) { HasWriteCache = seed % 2 == 1 };
        LabelResult made = Run(LabelledDevice.FormatAsync(Reactor, Device, new FormatOptions
        {
            Cluster = new Guid(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11),
            Kind = NodeKind.Osd,
            NodeId = 7,
            Device = new Guid((int)seed, 9, 9, 4, 5, 6, 7, 8, 9, 10, 11),
            SegmentBytes = SegmentBytes,
            LogBytes = segments * SegmentBytes,
        }));
        Assert.Equal((LabelStatus.Ok, ""), (made.Status, made.Text));
        _label = made.Label!;
    }

    public Prng Prng { get; }
    public Reactor Reactor { get; private set; }
    public CrashDevice Device { get; private set; }
    public DiskLog? Log { get; private set; }
    public KvStore Kv { get; private set; } = new();
    public ObjectStore? Store { get; private set; }
    public ObjectMover? Mover { get; private set; }
    public int Objects { get; set; } = 4;
    public int Groups => _groups.Length;

    /// <summary>The snapshot that new entries follow; 0 = none.</summary>
    public ulong NewestSnapshot { get; set; }

    /// <summary>Rows of a full sheet. So few give small histories many sheets.</summary>
    public int SheetRows { get; init; } = 20;

    /// <summary>True if background work has to spare clients.</summary>
    public bool IsBusy { get; init; }

    /// <inheritdoc cref="ObjectWorld.IsRoomShort"/>
    public bool IsRoomShort { get; init; }

    /// <summary>Blocks of an object. With more than 32, patches are folded although there is room.</summary>
    public int BlocksPerObject { get; init; } = 16;

    /// <summary>True if an idle log writes a batch that proves the earlier ones.</summary>
    public bool Seals { get; init; } = true;

    /// <summary>True if each written block ends in its own CRC-32C, so that all have the same checksum.</summary>
    public bool HasEqualCrcs { get; init; }

    /// <summary>Group that releases no entry, like a replica that waits for a state transfer; -1 = none.</summary>
    public int StuckGroup { get; set; } = -1;

    /// <summary>Gets the index of each entry that is lost or damaged; null = that is a failure.</summary>
    public List<ulong>? Losses { get; init; }

    /// <summary>Called in each opening, before the groups are replayed and the pages in use are rebuilt.</summary>
    public Action? OnLoaded { get; set; }

    public long Refused { get; private set; }

    /// <summary>How many steps begin with a new leader.</summary>
    public int LeaderPercent { get; set; } = 5;

    /// <summary>Writes that got a place of their own.</summary>
    public long Placed { get; private set; }

    /// <summary>Those of them that a newer leader did not have.</summary>
    public long PlacedAndCutOff { get; private set; }

    /// <summary>Where the data region lies on the device; once a check has been run.</summary>
    public int DataStart { get; private set; }

    public int DataEnd { get; private set; }

    /// <returns>Null when the power went before the end.</returns>
    public ShardLayout? OpenLayout()
    {
        DevicePartition part = new(Reactor, Device, _label.PartOffset(0), _label.PartBytes);
        ShardLayoutResult shard = Run(ShardLayout.OpenAsync(Reactor, part, _label, 0));
        if (Device.IsCut) { return null; }
        Assert.Equal((LabelStatus.Ok, ""), (shard.Status, shard.Text));
        return shard.Layout;
    }

    /// <returns>False when the power went before the end.</returns>
    public bool TryOpen()
    {
        Kv.Dispose();
        Kv = new KvStore();
        if (OpenLayout() is not { } layout) { return false; }
        _ = Run(ShardMigration.RunAsync(layout));
        if (Device.IsCut) { return false; }
        DiskLogOptions options = new()
        {
            HashedBelowBytes = 4 * Units.BlockBytes,
            MaxWritesInFlight = 3,
            WriteSlots = 6,
            WritesPerPrewrite = 2,
            MaxWriteBytes = 32 * 1024,
            CacheBytes = 64 * 1024,
            CacheEntries = 64,
            HeaderCacheBytes = 32 * 1024,
            SealAfterNanos = Seals ? 2_000_000 : 0,
        };
        LogOpenResult opened = Run(DiskLog.OpenAsync(Reactor, layout, options, this, Kv));
        if (Device.IsCut) { return false; }
        Assert.Equal(Errno.None, opened.Status);
        Log = opened.Log!;
        ulong end = Log.DurableSequence;
        Assert.True(end >= _durable, $"durable {_durable}, found {end}");
        _durable = end;
        Store = new ObjectStore(Reactor, layout, Kv, OptionsFor(layout));
        if (IsRoomShort) { Store.Budget.KeptFree = Store.Blobs.Geometry.PageCount; }
        Mover = new ObjectMover(Store);
        _ofAllRuns.AddRange([Store, Mover]);
        Assert.Equal(0, Store.Load().Damaged);
        Log.UsePlaces(this);
        OnLoaded?.Invoke();
        if (Device.IsCut) { return false; }
        for (int g = 0; g < _groups.Length; g++)
        {
            _groups[g].Restart(end);
            if (!TryReplay(g)) { return false; }
        }
        Store.Rebuild.Start();
        _tidier = new ObjectTidier(Store, Mover);
        Store.OnRoomWanted = Tend;
        Log.StartCleaner(this, Mover);
        Log.StartPrewriting();
        return true;
    }

    private ObjectStoreOptions OptionsFor(ShardLayout layout) => ObjectStoreOptions.For(layout) with
    {
        AuBytes = 8192,
        ObjectBytes = BlocksPerObject * Units.BlockBytes,
        IdleNanos = IsBusy ? long.MaxValue : 0,
        IdleRequestsPerSecond = int.MaxValue,
        CrcCacheBytes = 4 * Units.BlockBytes,
        ReserveAus = 12,
        SheetRows = SheetRows,
        MoveObjects = 3,
        MoveBlocks = 8,
        MoveChunkBlocks = 5,
        TrimPauseNanos = Units.NanosPerMilli,
        TrimSpareRounds = 1,
    };

    /// <summary>Checks the device as <c>fsck</c> does; between a crash and the next opening.</summary>
    public List<InspectRow> Fsck()
    {
        Assert.Null(Log);
        int writes = Device.Writes;
        List<InspectRow> rows = [];
        Assert.True(Run(FsckAsync(rows)));
        Assert.Equal(writes, Device.Writes);
        return rows;
    }

    /// <summary>Lists the log as <c>inspect --records</c> does.</summary>
    public List<InspectRow> InspectLog()
    {
        List<InspectRow> rows = [];
        Assert.True(Run(InspectAsync()));
        return rows;

        async ReactorTask<bool> InspectAsync()
        {
            DevicePartition part = new(Reactor, Device, _label.PartOffset(0), _label.PartBytes);
            rows.AddRange(await LabelInspector.SuperblocksAsync(part));
            ShardLayoutResult shard = await ShardLayout.OpenAsync(Reactor, part, _label, 0);
            await LogInspector.BatchesAsync(shard.Layout!, withRecords: true, rows.Add);
            return true;
        }
    }

    private async ReactorTask<bool> FsckAsync(List<InspectRow> rows)
    {
        DevicePartition part = new(Reactor, Device, _label.PartOffset(0), _label.PartBytes);
        ShardLayoutResult shard = await ShardLayout.OpenAsync(Reactor, part, _label, 0);
        DataStart = (int)(_label.PartOffset(0) + shard.Layout!.DataOffset);
        DataEnd = DataStart + (int)shard.Layout.DataBytes;
        using KvStore kv = new();
        LogCheck found = await LogInspector.CheckAsync(Reactor, shard.Layout!, kv, rows.Add);
        if (found.IsSound)
        {
            await ObjectCheck.RunAsync(Reactor, shard.Layout!, kv, found.Log!, OptionsFor(shard.Layout!), rows.Add);
        }
        found.Log?.Abandon();
        return found.IsSound;
    }

    public void Step()
    {
        int g = Prng.Below(_groups.Length);
        if (Prng.Below(100) < LeaderPercent) { ChangeLeader(g); }
        switch (Prng.Below(10))
        {
            case < 6: Write(g); break;
            case < 7: Discard(g); break;
            default: break;
        }
        if (Prng.Below(50) == 0) { Tend(); }
        Iterate(Prng.Below(4));
        if (Prng.Below(3) == 0) { CommitSome(Prng.Below(_groups.Length)); }
    }

    /// <summary>Offset of a place on the device.</summary>
    public int OffsetOf(LogLocation at) => (int)(_label.PartOffset(0) + at.DeviceOffset);

    /// <summary>True if the offset on the device lies in the data region.</summary>
    public bool IsData(long offset) => offset >= _label.PartOffset(0) + Store!.Options.DataOffset;

    public void Sleep(long nanos) => _clock.NowNanos += nanos;

    /// <summary>Iterates until the condition holds, or the power has gone.</summary>
    public void RunUntil(Func<bool> condition)
    {
        for (int i = 0; !Device.IsCut && !condition(); i++)
        {
            Assert.True(i < 20_000, "the condition never holds");
            Iterate(1);
        }
    }

    /// <summary>Does what a shard does with each report.</summary>
    public void Tend()
    {
        Log!.WakeCleaner();
        _tidier!.Look();
        Store!.History.Trimmer.Look();
        Store.History.Leaks.Look();
    }

    /// <summary>Reads all and compares with what was applied.</summary>
    public void Check()
    {
        Store!.CheckInvariants();
        Assert.Equal(Log!.CountPlacedBytes(), Store.CountLoggedBytes());
        PooledBuffer buffer = TestRead.Rent(_buffers, BlocksPerObject);
        TestRead read = new();
        for (int g = 0; g < _groups.Length; g++)
        {
            for (uint o = 0; o < Objects; o++)
            {
                ObjectId obj = new(new ImageId(1), o);
                read.Begin();
                read.Prepare(new PgId((ulong)g), obj, 0, BlocksPerObject, buffer);
                ulong[] expected = _groups[g].Expected(obj, BlocksPerObject);
                Store.Read(read);
                for (int i = 0; !read.IsDone; i++)
                {
                    Assert.True(i < 10_000);
                    Iterate(1);
                    if (Device.IsCut) { return; }
                }
                Assert.Equal(Errno.None, read.Result);
                for (int b = 0; b < BlocksPerObject; b++)
                {
                    Assert.Equal(expected[b], MemoryMarshal.Read<ulong>(read.Block(b)));
                }
            }
        }
        buffer.Release();
    }

    public void Iterate(int count)
    {
        for (int i = 0; i < count; i++)
        {
            _clock.NowNanos += 50_000;
            _ = Reactor.RunOnce();
        }
    }

    public void Crash(bool onlyProcess)
    {
        Log?.Abandon();
        Log = null;
        _entry.Clear();
        Reactor = new Reactor(0, _clock, Prng.Fork(), new NullEventSource(), _buffers);
        bool hasWriteCache = Device.HasWriteCache;
        Device = Device.Restart(Reactor, onlyProcess);
        Device.HasWriteCache = hasWriteCache;
    }

    public async ReactorTask<ulong> ReleaseUpToAsync(PgId group, ulong upTo)
    {
        ulong applied = _groups[group.Value].Applied;
        if ((long)group.Value == StuckGroup) { return AppliedOnDisk(group); }
        if (applied <= AppliedOnDisk(group)) { return applied; }
        _batch.Clear();
        byte[] value = BitConverter.GetBytes(applied);
        Assert.True(_batch.TryPut(AppliedKey(group), value));
        if (Kv.Commit(_batch, null, out ulong sequence) is not Errno.None) { return AppliedOnDisk(group); }
        return await Log!.WaitDurableAsync(sequence) is Errno.None ? applied : 0;
    }

    public void OnLogDurable(ulong sequence) => _durable = sequence;

    public void OnLogFailed(Errno status) { }

    public void OnEntry(in ReplayedEntry entry) { }

    public void OnGroupReset(PgId group, ulong incarnation, ulong baseIndex, ulong baseTerm) { }

    public void OnEntryLost(PgId group, ulong index)
    {
        Assert.True(Losses is not null, "an entry was lost");
        Losses.Add(index);
    }

    public Errno SaveLosses() => Errno.None;

    public void OnCorruption(in LogCorruption corruption)
    {
        Assert.True(Losses is not null && corruption.Kind is LogCorruptionKind.BadPayload, corruption.ToString());
        Losses.Add(corruption.Index);
    }

    ILogListener IDirectPayloads.Durability => Places.Durability;

    bool IDirectPayloads.AreTooManyHeld => Places.AreTooManyHeld;

    private IDirectPayloads Places => Store!;

    void IDirectPayloads.OnEntryFound(LogLocation at, int blocks) => Places.OnEntryFound(at, blocks);

    void IDirectPayloads.OnEntryGone(LogLocation at, int blocks, ulong sequence) =>
        Places.OnEntryGone(at, blocks, sequence);

    void IDirectPayloads.OnPayloadCopied(LogLocation at, int blocks)
    {
        foreach (LoggedGroup group in _groups) { group.LeavePlace(at); }
        Places.OnPayloadCopied(at, blocks);
    }

    public void Dispose()
    {
        Log?.Abandon();
        Kv.Dispose();
        _ofAllRuns.ForEach(part => part.Dispose());
        _buffers.Dispose();
    }

    public T Run<T>(ReactorTask<T> task)
    {
        for (int i = 0; !task.IsCompleted; i++)
        {
            Assert.True(i < 200_000, "the task does not end");
            Iterate(1);
            if (!Device.IsCut) { continue; }
            task.Forget();
            return default!;
        }
        return task.TakeResult();
    }

    private static byte[] AppliedKey(PgId group) => Encoding.ASCII.GetBytes($"applied/{group.Value}");

    private ulong AppliedOnDisk(PgId group) =>
        Kv.TryGet(AppliedKey(group), out ReadOnlySpan<byte> value) ? MemoryMarshal.Read<ulong>(value) : 0;
}
