using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Bands;

/// <summary>Goal: banded images fill shards evenly. Method: the monitors place a pool on devices of 7.68 TB. Images of
/// log-normal sizes fill it to 70 %, and one in 20 may have grown since it got its band.</summary>
public sealed class BandBalanceTests
{
    private const long DeviceBytes = 7_680_000_000_000;
    private const double FullPercent = 70;

    [Theory]
    [InlineData(30, 1024, 10_000, 16)]
    [InlineData(100, 4096, 50_000, 16)]
    [InlineData(500, 8192, 200_000, 1)]
    public void The_fullest_shard_is_within_four_points_of_the_mean(int osds, int pgs, int images, int growth) =>
        Assert.InRange(PointsAboveMean(osds, pgs, images, growth), 0, 4);

    /// <summary>A known limit (docs/design/bands.md, "Balance").</summary>
    [Theory]
    [InlineData(8192, 4.54)]
    [InlineData(16_384, 4.02)]
    public void Grown_images_on_500_OSDs_miss_that_goal(int pgs, double points) =>
        Assert.Equal(points, PointsAboveMean(500, pgs, 200_000, growth: 16), precision: 2);

    private static double PointsAboveMean(int osds, int pgs, int images, int growth)
    {
        ClusterMap map = Place(osds, pgs);
        (BandRule rule, Random random) = (new(map, map.Pools.Single()), new(1));
        double[] sizes = [.. Enumerable.Range(0, images).Select(i => GrowthOf(i)
            * Math.Exp(Math.Sqrt(-2 * Math.Log(1 - random.NextDouble())) * double.CosPi(2 * random.NextDouble())))];
        double unit = osds * DeviceBytes * FullPercent / 100 / 3 / sizes.Sum();
        double[] bytes = new double[pgs];
        for (int i = 0; i < images; i++)
        {
            Band band = rule.For((long)(sizes[i] * unit / GrowthOf(i)));
            ImageId image = band.IdOf(Band.FirstSerial + (ulong)i);
            for (uint strand = 0; strand < band.Strands; strand++)
            {
                bytes[PgRange.OfStrand(image, strand, PgRange.DepthOf(pgs)).Number] += sizes[i] * unit / band.Strands;
            }
        }
        double fullest = map.Pgs.SelectMany(pg => pg.Members, (pg, member) => (Pg: pg, member.Osd))
            .GroupBy(one => (one.Osd, map.ShardOf(one.Pg, one.Osd)), one => bytes[one.Pg.Id.Number])
            .Max(shard => shard.Sum());
        return (100 * fullest / (DeviceBytes / 2)) - FullPercent;

        int GrowthOf(int image) => image % 20 == 0 ? growth : 1;
    }

    private static ClusterMap Place(int osds, int pgs)
    {
        MonFixture mon = new();
        for (uint id = 0; id < osds; id++)
        {
            OsdNewRequest osd = new(MonFixture.NewOsd(id, $"host{id / 5}")) { SizeBytes = DeviceBytes };
            _ = mon.Do(new() { OsdNew = osd });
            OsdBootRequest boot = new(MonFixture.BootOf(id)) { SizeBytes = DeviceBytes };
            boot.PublicAddress = boot.ClusterAddress = $"10.0.0.1:{7000 + id}";
            Assert.Equal(ControlStatus.StatusOk, mon.Do(new() { OsdBoot = boot }).Status);
        }
        _ = mon.Do(new() { PoolCreate = new() { Name = "vol", PgCount = (uint)pgs } });
        return mon.Map;
    }
}
