using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Mon.Commands;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Bands;

/// <summary>Goal: the monitors' decisions on bands. Method: a fixture with 256 PGs on shards of 512 MiB.</summary>
public sealed class BandMonitorTests
{
    private readonly MonFixture _mon = Make(seed: 1);

    [Theory]
    [InlineData(1, 64)]
    [InlineData(256, 64)]
    [InlineData(257, 128)]
    [InlineData(65_536, 16_384)]
    [InlineData(65_537, 32_768)]
    public void The_band_grows_with_the_size(long mib, int strands) =>
        Assert.Equal(strands, Band.Of(Create(_mon, "a", mib)).Strands);

    [Fact]
    public void A_pool_without_bands_gets_wide_images_and_ids_ascend()
    {
        _ = SetBands(_mon, false);
        ImageId early = Create(_mon, "early");
        _ = SetBands(_mon, true);
        ImageId banded = Create(_mon, "banded");
        _ = SetBands(_mon, false);
        ImageId[] ids = [early, banded, Create(_mon, "off"), Create(_mon, "asked", spread: 128)];
        Assert.Equal([15, 6, 15, 7], ids.Select(id => Band.Of(id).Bits));
        Assert.Equal(ids, ids.OrderBy(id => id.Value));
        Assert.Equal(1UL, early.Value);
    }

    [Theory]
    [InlineData(32)]
    [InlineData(100)]
    [InlineData(65_536)]
    public void A_wrong_spread_is_refused(uint spread) =>
        Assert.Equal(ControlStatus.StatusInvalid, _mon.Do(Request("a", 1, spread)).Status);

    [Fact]
    public void Two_copies_of_a_store_jump_to_different_ids() =>
        Assert.NotEqual(Create(_mon, "a"), Create(Make(seed: 2), "a"));

    [Fact]
    public void A_fixed_jump_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.JumpNotRandom, "NotEqual", Two_copies_of_a_store_jump_to_different_ids);

    [Theory]
    [InlineData(512, false)]
    [InlineData(513, true)]
    public void An_image_that_outgrows_its_band_is_reported(long mib, bool isNarrow)
    {
        _ = Create(_mon, "a");
        string text = _mon.Do(new() { ImageResize = new() { Pool = "vol", Name = "a", SizeBytes = mib << 20 } }).Text;
        Assert.Equal((isNarrow, isNarrow),
            (text.Contains("in 64 of 256 PGs", StringComparison.Ordinal), _mon.HasHealth("IMAGE_NARROW")));
    }

    [Fact]
    public void A_strand_of_one_object_is_never_too_large()
    {
        BandRule rule = new(_mon.Map, _mon.Map.Pools.Single() with { ObjectBytes = 16 << 20 });
        ImageId image = Create(_mon, "a");
        Assert.Null(rule.WhyNarrow(image, 64 * 16 * Units.MiB));
        Assert.NotNull(rule.WhyNarrow(image, 65 * 16 * Units.MiB));
    }

    [Fact]
    public void Usage_and_removal_wait_only_for_the_band()
    {
        ImageId image = Create(_mon, "a");
        Assert.Equal((64, 0), UsageGaps.Find(_mon.Map, _mon.Map.Pools.Single(), [], image));
        ImageId several = UsageGaps.OnlyImageOf(new() { Image = image.Value, Images = { image.Value, 1 } });
        Assert.Equal((256, 0), UsageGaps.Find(_mon.Map, _mon.Map.Pools.Single(), [], several));
        _ = _mon.Do(new() { ImageRemove = new() { Pool = "vol", Name = "a" } });
        Assert.Equal(64, _mon.Upkeep.Images.CountPending(_mon.Map.Images.Single()));
        foreach (PgInfo pg in _mon.Map.Pgs.Where(one => Placement.Meets(_mon.Map, one, image)).ToList())
        {
            _ = Assert.Single(_mon.Map.Images);
            _mon.Facts.LeaderStat(pg)!.PurgedImages.Add(image.Value);
            long looks = _mon.Upkeep.Images.Looks;
            _ = _mon.Tick();
            Assert.InRange(_mon.Upkeep.Images.Looks - looks, 1, 64);
        }
        Assert.Empty(_mon.Map.Images);
    }

    [Fact]
    public void Recovered_monitors_give_no_id_that_a_recovered_PG_takes_for_removed()
    {
        ImageId next = Band.LeastIdOf(Band.FirstSerial + 5);
        MonChanges changes = new(_mon.Store);
        changes.Put(_mon.Map.Pgs.First() with { Recovery = new PgRecovery(1, 1) { NextImage = next } });
        _mon.Apply(changes);
        _mon.Store.Copy().TakeNumbers(changes = new(_mon.Store), 1, 1, 1);
        _mon.Apply(changes);
        Assert.True(_mon.CreateImage().ImageCreateResult.Id > next.Value);
    }

    [Theory]
    [InlineData(0, 256)]
    [InlineData(100, 1024)]
    [InlineData(5000, 4096)]
    public void A_new_monitor_gets_room_for_the_present_records(long recordMib, long fileMib)
    {
        _mon.Facts.MeasureStore = () => (recordMib << 20, 4 * Units.GiB);
        MonAddRequest add = new() { Address = "10.9.0.1:7300", CheckOnly = true, Level = Levels.Own };
        add.StoreUuid = UuidBytes.ToBytes(MonFixture.Device(9));
        long told = _mon.Do(new() { MonAdd = add }).MonAddResult.RecordBytes;
        Assert.Equal(fileMib << 20, MonMkfsCommand.FileBytesFor(told));
        Assert.Equal(Math.Max(fileMib, 2000) << 20, MonMkfsCommand.FileBytesFor(told, wish: 2000 * Units.MiB));
    }

    [Fact]
    public void Bands_are_proposed_for_many_images()
    {
        _ = SetBands(_mon, false);
        for (int i = 0; i < BandHealth.ManyImages; i++) { _ = _mon.CreateImage($"i{i}"); }
        _ = SetBands(_mon, true);
        Assert.False(_mon.HasHealth("POOL_WITHOUT_BANDS"));
        _ = SetBands(_mon, false);
        Assert.True(_mon.HasHealth("POOL_WITHOUT_BANDS"));
    }

    private static MonFixture Make(ulong seed)
    {
        MonFixture mon = new MonFixture(seed: seed).WithOsds(3);
        _ = mon.Do(new() { PoolCreate = new() { Name = "vol", PgCount = 256, Bands = true } });
        mon.ReportAll();
        _ = mon.Tick();
        return mon;
    }

    private static ControlReply SetBands(MonFixture mon, bool isOn) =>
        mon.Do(new() { PoolSet = new() { Name = "vol", Bands = isOn } });

    private static ControlRequest Request(string name, long mib, uint spread) => new()
    {
        ImageCreate = new() { Pool = "vol", Name = name, SizeBytes = mib << 20, Spread = spread, KnowsBands = true },
    };

    private static ImageId Create(MonFixture mon, string name, long mib = 1, uint spread = 0) =>
        new(mon.Do(Request(name, mib, spread)).ImageCreateResult.Id);
}
