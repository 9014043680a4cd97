using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Log;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Log;

/// <summary>Goal: a log whose oldest segments are full of entries that must stay keeps taking metadata.</summary>
public sealed class CleanerReserveTests : IDisposable
{
    private const int SegmentBytes = 64 * 1024;

    private readonly LogWorld _world = new(seed: 1, segments: 16, SegmentBytes)
    {
        PayloadChance = 1_000_000,
        MaxBlocks = 6,
        TestCuts = false,
    };

    public CleanerReserveTests()
    {
        Assert.True(_world.TryOpenAndCheck(startCleaner: false));
        _world.Append(0); // creates the group
        _ = _world.Stuck.Add(0);
        while (_world.LastStatus is not Errno.NoSpace)
        {
            for (int i = 0; i < 8; i++) { _world.Append(0); }
            _world.Iterate(50);
        }
    }

    private DiskLog Log => _world.Log!;

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(3, true)]
    [InlineData(2, false)]
    public void Metadata_stays_out_of_the_cleaners_segments(int free, bool isTaken)
    {
        while (Log.FreeSegments > free) { Assert.Equal(Errno.None, Commit(cleaning: true)); }
        Assert.Equal(isTaken ? Errno.None : Errno.NoSpace, Commit(cleaning: false));
    }

    /// <summary>Older versions let metadata fill the log that far.</summary>
    [Fact]
    public void Two_free_segments_are_enough_to_recover()
    {
        while (Log.TotalBytes - Log.UsedBytes > 2 * SegmentBytes) { Assert.Equal(Errno.None, Commit(cleaning: true)); }
        Log.StartCleaner(_world, null);
        for (int i = 0; i < 1000 && Log.FreeSegments < 4; i++) { _world.Iterate(50); }
        Assert.Equal(Errno.None, Commit(cleaning: false));
        _world.Check();
    }

    /// <summary>Writes a batch that leaves no live pair.</summary>
    private Errno Commit(bool cleaning)
    {
        KvBatch batch = new();
        Assert.True(batch.TryPut("gone"u8, "x"u8) && batch.TryDelete("gone"u8));
        Errno status = _world.Kv.Commit(batch, null, out _, cleaning);
        _world.Iterate(10);
        return status;
    }
}
