using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Sparse OSD devices on one file system: each OSD reports all that is free there.</summary>
public sealed class MonSharedRoomTests
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(4);

    [Theory]
    [InlineData(600, 600, 600)]
    [InlineData(1000, 1000, 200)] // each alone would fit
    [InlineData(2000, 2000, 0)]
    public void The_sums_count_its_free_space_once(long firstFree, long secondFree, long countedTwice)
    {
        Report(0, source: 7, wanted: 600, firstFree);
        Report(1, source: 7, wanted: 600, secondFree);
        Report(2, source: 8, wanted: 900, free: 100);
        Report(3, source: 0, wanted: 0, free: 0);
        long expected = (4 * 1000) - 800 - countedTwice;
        StatusResult status = _mon.Do(new ControlRequest { Status = new StatusRequest() }).StatusResult;
        DfResult df = _mon.Do(new ControlRequest { Df = new DfRequest() }).DfResult;
        Assert.Equal((expected, expected), (status.SizeBytes / Units.MiB, df.SizeBytes / Units.MiB));
        Assert.Equal(1000, df.Osds[0].SizeBytes / Units.MiB);
    }

    [Fact]
    public void What_is_used_is_never_more_than_the_sum()
    {
        for (uint osd = 0; osd < 4; osd++) { Report(osd, source: 7, wanted: long.MaxValue, free: 0, used: 900); }
        Report(0, source: 7, wanted: 0, free: long.MinValue, used: 900);
        StatusResult status = _mon.Do(new ControlRequest { Status = new StatusRequest() }).StatusResult;
        Assert.InRange(status.SizeBytes, status.UsedBytes, 4000 * Units.MiB);
    }

    /// <summary>Three replicas of each byte land on the file system, which is full at 95 %.</summary>
    [Theory]
    [InlineData(600, 190)]
    [InlineData(1500, 475)]
    [InlineData(9000, 1266)] // the devices are the limit
    public void Max_avail_counts_its_free_space_once(long free, long available)
    {
        _ = _mon.WithPool();
        for (uint osd = 0; osd < 4; osd++) { Report(osd, source: 7, wanted: 1000, free); }
        DfResult df = _mon.Do(new ControlRequest { Df = new DfRequest() }).DfResult;
        Assert.InRange(df.Pools[0].AvailableBytes / Units.MiB, available - 1, available);
    }

    /// <summary>In MiB. The OSD leaves out what it cannot get, as the product does.</summary>
    private void Report(uint osd, ulong source, long wanted, long free, long used = 0)
    {
        OsdHeartbeatRequest beat = _mon.HeartbeatOf(osd);
        bool isSane = wanted is >= 0 and < 1 << 20 && free >= 0;
        (beat.SizeBytes, beat.UsedBytes) = ((1000 - (isSane && wanted > free ? wanted - free : 0)) * Units.MiB,
            used * Units.MiB);
        (beat.RoomSource, beat.RoomWantedBytes, beat.RoomFreeBytes) = isSane
            ? (source, wanted * Units.MiB, free * Units.MiB) : (source, wanted, free);
        _ = _mon.Do(new ControlRequest { OsdHeartbeat = beat });
    }
}
