using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects.History;

/// <summary>The room in the log and in memory that docs/performance.md states, with objects of the real size. Each
/// block moves home alone, as in a large store.</summary>
public sealed class HistoryCostTests(ITestOutputHelper output)
{
    private const int Objects = 8;
    private const int Blocks = 1024;

    [Fact]
    public void Twenty_four_snapshots_of_27_changes_take_little_log_and_memory()
    {
        (long log, long memory, long pages) = Measure(withSnapshots: true);
        (long plainLog, long plainMemory, long plainPages) = Measure(withSnapshots: false);
        output.WriteLine($"log {log - plainLog}, memory {memory - plainMemory}, tables {pages} and {plainPages}");
        Assert.InRange(log - plainLog, 32, 120);
        Assert.InRange(memory - plainMemory, 200, 1000);
        Assert.InRange(pages, plainPages, plainPages * 7 / 4);
    }

    /// <returns>For each object: its most bytes of log and of memory under the last snapshot, and the tables that were
    /// written.</returns>
    private static (long Log, long Memory, long Pages) Measure(bool withSnapshots)
    {
        using BufferPool buffers = new([(Units.BlockBytes, 1)]);
        Reactor reactor = new(0, new ManualClock(), new Prng(1), new NullEventSource(), buffers);
        const long LogBytes = 4 * Units.MiB, DataBytes = Objects * 10 * Units.MiB;
        using MemoryDevice device = new(reactor, LogBytes + DataBytes);
        TestRecords records = new();
        using ObjectStore store = new(reactor, device, records, new ObjectStoreOptions
        {
            DataOffset = LogBytes,
            DataBytes = DataBytes,
            LogBytes = LogBytes,
            SegmentBytes = LogBytes,
        });
        using ObjectMover mover = new(store);
        uint[] crcs = new uint[Blocks];
        Array.Fill(crcs, store.ZeroBlockCrc);
        (ulong version, long log, long memory) = (0, 0, 0);
        WriteAll(0, Blocks, 0);
        for (int i = 0; i < 24 * 27; i++)
        {
            WriteAll(i * 389 % Blocks, 1, withSnapshots ? (ulong)(i / 27) + 1 : 0);
            if (i < 23 * 27) { continue; }
            long bytes = 0;
            foreach (byte[] value in records.Durable.Values) { bytes += value.Length; }
            long counts = store.History.Catalog.CountsOf(1, 1) is { } all ? MemoryMarshal.AsBytes(all.Lines).Length : 0;
            (log, memory) = (Math.Max(log, bytes), Math.Max(memory, bytes + store.History.MemoryBytes + counts));
        }
        ObjectStoreStatistics done = store.Statistics;
        long pages = done.CrcPagesWritten + done.PlacePagesWritten + done.HistoryPagesWritten;
        return (log / Objects, memory / Objects, pages / Objects);

        void WriteAll(int first, int blocks, ulong stamp)
        {
            for (uint index = 0; index < Objects; index++)
            {
                store.ApplyWrite(
                    new ObjectChange(new PgId(1), HistoryWorld.Obj(index), ++version, first, blocks, stamp),
                    new LogLocation(0), crcs.AsSpan(0, blocks));
            }
            ReactorTask<Errno> move = mover.MoveHomeAsync(new PgId(1));
            for (int turns = 0; !move.IsCompleted; turns++)
            {
                Assert.True(turns < 100_000);
                _ = reactor.RunOnce();
                records.Pump(1);
            }
            Assert.Equal(Errno.None, move.TakeResult());
        }
    }
}
