using System;
using Fastblock.Storage.Label;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Label;

/// <summary>The runs of a log tell its own past from that of a later copy.</summary>
public sealed class ShardRunsTests
{
    /// <summary>Run 11 has batches 100 to 199, run 12 ended in damage, run 13 is the present one.</summary>
    private static readonly ShardRuns Runs = new ShardRuns { Line = 2, Restored = 1 }
        .Begin(11, 100, followsDamage: false).Begin(12, 200, followsDamage: false).Begin(13, 300, followsDamage: true);

    [Theory]
    [InlineData(2, 11, 199, false)]
    [InlineData(2, 11, 200, true)] // the run had ended here
    [InlineData(2, 12, 350, false)] // lost with the damage, which has its own cure
    [InlineData(2, 13, 320, false)]
    [InlineData(2, 13, 321, true)] // never told
    [InlineData(2, 99, 100, true)]
    [InlineData(2, 99, 99, false)] // before the oldest run
    [InlineData(3, 99, 99, true)] // told after the device was emptied, and this is a copy from before
    [InlineData(3, 11, 150, true)]
    [InlineData(1, 99, 500, false)] // void
    [InlineData(2, 0, 500, false)] // none
    [InlineData(uint.MaxValue, 99, 500, false)] // no line could follow
    public void A_position_is_foreign_unless_the_device_was_there(uint line, ulong run, ulong batch, bool isForeign) =>
        Assert.Equal(isForeign, Runs.IsForeign(new LogPosition(line, run, batch), toldBatch: 320));

    [Fact]
    public void A_witness_that_missed_many_starts_raises_no_alarm()
    {
        ShardRuns runs = new();
        for (ulong id = 1; id <= 200; id++) { runs = runs.Begin(id, id * 10, followsDamage: false); }
        Assert.Equal(ShardRuns.MaxRuns, runs.Count);
        for (ulong id = 1; id < 200; id++)
        {
            Assert.False(runs.IsForeign(new LogPosition(0, id, (id * 10) + 9), toldBatch: 0));
        }
        Assert.True(runs.IsForeign(new LogPosition(0, 199, 2000), toldBatch: 0));
    }

    [Fact]
    public void The_bytes_are_those_of_the_manual()
    {
        const string Expected = "02000000" + "01000000" + "03000000" + "00000000"
            + "0B00000000000000" + "6400000000000000" + "0C00000000000000" + "C800000000000000"
            + "0D00000000000000" + "2C01000000000080";
        byte[] block = new byte[4096];
        new ShardSuperblock { Runs = Runs }.Write(block, 0);
        Assert.Equal(Expected, Convert.ToHexString(block.AsSpan(312, Expected.Length / 2)));
        byte[] again = new byte[Expected.Length / 2];
        ShardRuns.Read(block.AsSpan(312))!.Write(again);
        Assert.Equal(Expected, Convert.ToHexString(again));
        block[312 + 8] = ShardRuns.MaxRuns + 1;
        Assert.Null(ShardRuns.Read(block.AsSpan(312)));
    }
}
