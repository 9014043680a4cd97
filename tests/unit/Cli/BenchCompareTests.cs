using System.Collections.Generic;
using System.Globalization;
using Fastblock.Roles.Bench.Compare;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>Goal: 'bench compare' is fair, and advises the other way only where it pays.</summary>
public sealed class BenchCompareTests
{
    [Fact]
    public void The_ways_take_turns_at_being_first_and_the_median_counts()
    {
        Comparison comparison = new("TCP", "RDMA");
        List<int> order = [];
        Queue<int>[] rates = [new([100, 1, 9000]), new([5, 9000, 300])];
        comparison.Measure("load", 3, way =>
        {
            order.Add(way);
            return Result(rates[way].Dequeue(), 2);
        });
        Assert.Equal([0, 1, 1, 0, 0, 1], order);
        Assert.Equal("RDMA (RDMA has 3.00 times the IOPS, for 1.00 times the processor time)", comparison.Advice);
    }

    [Theory]
    [InlineData(111, 111, 30, true)]
    [InlineData(105, 105, 10, false)]
    [InlineData(100, 100, 5, true)]
    [InlineData(80, 80, 5, false)]
    [InlineData(200, 50, 10, false)]
    public void The_other_way_pays_by_speed_or_by_processor_time(int first, int second, int cpu, bool pays)
    {
        Comparison comparison = new("io_uring", "SPDK");
        foreach (int iops in (int[])[first, second])
        {
            comparison.Measure("load", 1, way => way == 0 ? Result(100, 10) : Result(iops, cpu));
        }
        Assert.StartsWith(pays ? "SPDK (" : "io_uring (", comparison.Advice);
    }

    private static string Result(int iops, int cpu) => string.Create(CultureInfo.InvariantCulture,
        $$$"""{"iops": {{{iops}}}, "cpu_us_per_op": {{{cpu}}}, "lat_us": {"p50": 1, "p99": 2}}""");
}
