using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Xunit;

namespace Fastblock.Tests.Unit.Limits;

/// <summary>Goal: the writers of an image get parts of its limits that follow their needs.</summary>
public sealed class LimitSharesTests
{
    private static readonly IoLoad Hungry = new() { Writes = 10, Throttled = 10 };

    [Fact]
    public void Equal_writers_get_equal_parts()
    {
        Assert.Equal([50, 50], Percents(Hungry, null));
        Assert.Equal([50, 50], Percents(new IoLoad(), new IoLoad()));
    }

    [Fact]
    public void An_idle_writer_keeps_enough_to_begin() => Assert.Equal([2, 98], Percents(new IoLoad(), Hungry));

    [Fact]
    public void A_modest_writer_gets_more_than_it_uses_of_any_limit()
    {
        Assert.Equal([27, 73], Percents(new IoLoad { Reads = 120, Writes = 80 }, Hungry));
        Assert.Equal([27, 73], Percents(new IoLoad { Writes = 1, WriteBytes = 200_000 }, Hungry));
    }

    [Fact]
    public void No_writer_keeps_more_than_an_equal_part_from_one_that_waits() =>
        Assert.Equal([50, 50], Percents(new IoLoad { Reads = 900 }, Hungry));

    [Theory]
    [InlineData(16, 0.0625)]
    [InlineData(1, 0.9625)]
    public void Writers_that_begin_together_never_hold_more_than_all(int busy, double ofFirst)
    {
        ImageLoads.Entry?[] all = new ImageLoads.Entry?[16];
        for (int renewal = 0; renewal < 5 * all.Length; renewal++)
        {
            int writer = renewal % all.Length;
            all[writer] = new(default, 1, "");
            all[writer]!.Take(renewal >= 3 * all.Length && writer < busy ? Hungry : new IoLoad(), 0);
            _ = LimitShares.Grant(ThrottleTests.Of((LimitKind.Iops, 1000)), writer, all);
            Assert.InRange(all.Sum(one => one?.Share ?? 0), 0, 1.001);
        }
        Assert.Equal(ofFirst, all[0]!.Share, tolerance: 1e-6);
    }

    private static int[] Percents(params IoLoad?[] loads) => Array.ConvertAll(
        LimitShares.Divide(ThrottleTests.Of((LimitKind.Iops, 1000), (LimitKind.WriteBytes, 1_000_000)), loads),
        part => (int)Math.Round(part * 100));
}
