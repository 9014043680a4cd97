using System;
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

    private static int[] Percents(params IoLoad?[] loads) => Array.ConvertAll(
        LimitShares.Divide(ThrottleTests.Of((LimitKind.Iops, 1000), (LimitKind.WriteBytes, 1_000_000)), loads),
        part => (int)Math.Round(part * 100));
}
