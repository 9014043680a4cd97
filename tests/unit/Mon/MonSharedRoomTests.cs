using System;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli;
using Fastblock.Roles.Shared.Cluster;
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

    /// <summary>Four files of 1,100 MiB lie on 1,300 MiB, and their logs of 100 MiB are not allocated. Each OSD takes
    /// data until 100 MiB are left.</summary>
    [Theory]
    [InlineData(0, false)]
    [InlineData(250, false)]
    [InlineData(256, true)]
    [InlineData(280, true)]
    public void The_sum_is_what_the_osds_take_and_the_warning_follows_it(long used, bool isNearFull)
    {
        for (uint osd = 0; osd < 4; osd++) { Report(osd, source: 7, wanted: 1100 - used, 1300 - (4 * used), used); }
        DfResult df = _mon.Do(new ControlRequest { Df = new DfRequest() }).DfResult;
        Assert.Equal((1200, isNearFull), (df.SizeBytes / Units.MiB, _mon.HasHealth("OSD_NEARFULL")));
    }

    [Fact]
    public void The_sums_leave_out_an_osd_that_is_down_and_out()
    {
        for (uint osd = 0; osd < 4; osd++) { Report(osd, source: 0, wanted: 0, free: 0, used: 100); }
        _ = _mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { 3 } } });
        Assert.Equal(4000 * Units.MiB, _mon.Do(new ControlRequest { Df = new DfRequest() }).DfResult.SizeBytes);
        _ = _mon.Do(new ControlRequest
        {
            OsdStop = new OsdStopRequest
            {
                Id = 3,
                DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(3)),
                Boots = _mon.HeartbeatOf(3).Boots,
            },
        });
        StatusResult status = _mon.Do(new ControlRequest { Status = new StatusRequest() }).StatusResult;
        DfResult df = _mon.Do(new ControlRequest { Df = new DfRequest() }).DfResult;
        Assert.Equal((3000 * Units.MiB, 300 * Units.MiB), (df.SizeBytes, df.UsedBytes));
        Assert.Equal((df.SizeBytes, df.UsedBytes), (status.SizeBytes, status.UsedBytes));
        using StringWriter text = new();
        DfCommand.WriteText(text, df);
        Assert.Matches(@"osd\.2 .* 0\nosd\.3 .* down and out, not counted\n", text.ToString());
    }

    [Theory]
    [InlineData(3, true)]
    [InlineData(4, false)]
    public void Health_says_when_the_file_system_of_a_full_osd_has_nothing_left(long free, bool isSaid)
    {
        Report(0, source: 7, wanted: 700, free, used: 300);
        Assert.Equal(isSaid, _mon.Health().Items.Single(item => item.Code == "OSD_FULL").Details[0]
            .Contains("its file system has no free space", StringComparison.Ordinal));
    }

    [Fact]
    public void Health_names_the_file_system_that_makes_an_osd_full()
    {
        Report(0, source: 7, wanted: 700, free: 5, used: 300);
        Assert.EndsWith("its sparse file may grow by 700 MiB, but its file system has only 5 MiB free",
            _mon.Health().Items.Single(item => item.Code == "OSD_FULL").Details[0], StringComparison.Ordinal);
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
