using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Tests.Sim.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Room;

/// <summary>Goal: an OSD whose sparse file cannot grow to its size does not fill its file system by itself.</summary>
public sealed class SparseDeviceTests : IDisposable
{
    private readonly OnePg _pg = new(seed: 2);
    private ulong _sequence;

    private OsdNode Sparse => _pg.Followers[0];
    private long HostFreeBytes => Sparse.Disk.MeasureRoom().FreeBytes;

    [Fact]
    public void Copies_take_the_storage_that_earlier_ones_have_freed()
    {
        WriteAll();
        Sparse.Disk.LeaveFree(16 * Units.MiB);
        _pg.World.RunFor(2 * Units.NanosPerSecond);
        for (int copy = 0; copy < 4; copy++)
        {
            _pg.World.Network.Isolate(Sparse.Host);
            WriteAll();
            _pg.Do(Sparse, shard => shard.Host.OnEntryLost(OneShard.Pg, 1));
            _pg.World.Network.HealAll();
            _pg.Until("it has the state", () =>
            {
                Assert.False(OnePg.ShardOf(Sparse).Space.IsHostFull, "it has filled its file system");
                return OnePg.GroupOn(Sparse) is { IsRecovering: false, IsCorrupted: false } group
                    && group.Applied == OnePg.GroupOn(_pg.Leader).Applied;
            });
        }
        Assert.InRange(HostFreeBytes, 4 * Units.MiB, long.MaxValue);
    }

    [Fact]
    public void A_start_gives_back_what_the_last_run_has_freed_and_keeps_the_rest()
    {
        WriteAll();
        for (int i = 0; i < 6; i++) { WriteAll(step: 3); }
        Assert.Equal(DataStatus.Ok, _pg.Ask(1 + ++_sequence, shard => _pg.Client.DiscardObject(shard, _sequence)));
        _pg.Do(Sparse, shard => shard.SharedLog.CleanOnce());
        _pg.World.RunFor(2 * Units.NanosPerSecond);
        long freed = OnePg.ShardOf(Sparse).Objects.Blobs.FreedAus * 64 * Units.KiB;
        Assert.InRange(freed, 2 * Units.MiB, long.MaxValue);
        Sparse.Host.Kill();
        Sparse.Disk.LeaveFree(8 * Units.MiB);
        Sparse.Start();
        _pg.World.RunFor(4 * Units.NanosPerSecond);
        Assert.InRange(HostFreeBytes, (8 * Units.MiB) + (freed / 2), long.MaxValue);
        _pg.Scrub();
        Assert.Equal(0, OnePg.ShardOf(Sparse).Objects.Counters.BadBlocks);
    }

    /// <summary>A known limit of files that are not allocated in advance.</summary>
    [Fact]
    public void A_write_into_a_file_system_that_others_have_filled_holds_up_the_log()
    {
        Sparse.Disk.LeaveFree(0);
        Assert.Equal(DataStatus.Ok, _pg.Ask(2, shard => _pg.Client.WriteBlocks(shard, 1, 16)));
        _pg.World.RunFor(Units.NanosPerSecond);
        ulong durable = OnePg.ShardOf(Sparse).SharedLog.DurableSequence;
        Assert.Equal(DataStatus.Ok, _pg.Ask(3, shard => _pg.Client.DiscardObject(shard, 2)));
        _pg.World.RunFor(5 * Units.NanosPerSecond);
        Assert.Equal(durable, OnePg.ShardOf(Sparse).SharedLog.DurableSequence);
        Sparse.Disk.LeaveFree(long.MaxValue);
        _pg.Until("the log goes on", () => OnePg.ShardOf(Sparse).SharedLog.DurableSequence > durable);
    }

    public void Dispose() => _pg.Dispose();

    /// <summary>Writes the blocks of the image, or each of several.</summary>
    private void WriteAll(uint step = 1)
    {
        const uint PerObject = OneClient.ObjectBytes / Units.BlockBytes;
        for (uint block = 0; block < 2 * PerObject; block += step)
        {
            (_pg.Client.ObjectIndex, _pg.Client.LowestUnfinished) = (block / PerObject, ++_sequence);
            Assert.Equal(DataStatus.Ok, _pg.Ask(1 + _sequence,
                shard => _pg.Client.Write(shard, _sequence, Units.BlockBytes, block % PerObject)));
        }
    }
}
