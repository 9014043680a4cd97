using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: health warns before records fill a log or the memory, and names the figures.</summary>
public sealed class RecordHealthTests
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(6, perHost: 2).WithPool();

    [Fact]
    public void The_fullest_shard_is_named_before_it_refuses_images()
    {
        ShardRecords records = new()
        {
            LogBytes = 64 * Units.MiB,
            RecordBytes = 12 * Units.MiB,
            SessionBytes = 10 * Units.MiB,
            Sessions = 127_000,
        };
        Tell(1, records);
        Assert.False(_mon.HasHealth("OSD_RECORDS"));
        records.RecordBytes++;
        Tell(1, records);
        Assert.Equal("osd.1, shard 1: 12 MiB of records, with 10 MiB in 127000 sessions; new images are refused from "
            + "16 MiB, new data from 21.3 MiB", Detail("OSD_RECORDS"));
        _mon.ReportAll(); // as an older version does
        Assert.False(_mon.HasHealth("OSD_RECORDS"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OSDs_share_the_memory_of_their_machine_but_not_limits_of_their_own(bool ofMachine)
    {
        ShardRecords records = new() { MemoryBytes = 300 * Units.MiB };
        Tell(0, records, ofMachine);
        Tell(2, records, ofMachine);
        Assert.False(_mon.HasHealth("OSD_MEMORY"));
        Tell(1, records, ofMachine);
        Assert.Equal(ofMachine, _mon.HasHealth("OSD_MEMORY"));
        Tell(1, new ShardRecords { MemoryBytes = long.MaxValue, LogBytes = -1 }, ofMachine);
        Assert.StartsWith(ofMachine ? "host " : "osd.1: ", Detail("OSD_MEMORY"), System.StringComparison.Ordinal);
    }

    [Fact]
    public void A_monitor_warns_first_and_then_refuses_images_and_pools()
    {
        _mon.Facts.MeasureStore = () => (18 * Units.MiB, 96 * Units.MiB);
        Assert.False(_mon.HasHealth("MON_STORE"));
        _mon.Facts.MeasureStore = () => (32 * Units.MiB, 96 * Units.MiB);
        Assert.True(_mon.HasHealth("MON_STORE"));
        Assert.Equal(ControlStatus.StatusOk, _mon.CreateImage("a").Status);
        _mon.Facts.MeasureStore = () => (33 * Units.MiB, 96 * Units.MiB);
        Assert.Equal(ErrorCode.NoSpace, _mon.CreateImage("b").Code);
        Assert.Equal(ErrorCode.NoSpace, _mon.Do(new() { PoolCreate = new() { Name = "more" } }).Code);
    }

    [Fact]
    public void The_smallest_monitor_of_the_map_counts()
    {
        _mon.Facts.MeasureStore = () => (33 * Units.MiB, Units.GiB);
        MonChanges changes = new(_mon.Store);
        Assert.True(NetAddress.TryParse("10.0.0.1", 7300, out NetAddress? address));
        MonInfo member = new(new MonId(0), address);
        changes.Put(MapKeys.Cluster, (_mon.Map.Cluster! with { Mons = [member] }).ToBytes());
        _mon.Apply(changes);
        Report("mon.9");
        Assert.False(_mon.HasHealth("MON_STORE"));
        Report("mon.0");
        Assert.StartsWith("mon.0: ", Detail("MON_STORE"), System.StringComparison.Ordinal);
        Assert.Equal(ErrorCode.NoSpace, _mon.CreateImage().Code);

        void Report(string name) => _mon.Facts.Servers.Take(
            new() { Name = name, LogBytes = 96 * Units.MiB, Settings = { new Setting() } }, client: null, _mon.Now);
    }

    private string Detail(string code) => Assert.Single(_mon.Health().Items.Single(item => item.Code == code).Details);

    private void Tell(uint osd, ShardRecords second, bool ofMachine = false)
    {
        OsdHeartbeatRequest beat = _mon.HeartbeatOf(osd);
        beat.ShardRecords.AddRange([new ShardRecords { LogBytes = second.LogBytes }, second]);
        (beat.MemoryLimitBytes, beat.MemoryOfMachine) = (Units.GiB, ofMachine);
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new() { OsdHeartbeat = beat }).Status);
    }
}
