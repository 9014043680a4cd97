using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Tests.Unit.Mon.Tenants.TenantWorld;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: health counts what it says, and names the true cause.</summary>
public sealed class HealthTextTests
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    [Fact]
    public void One_is_never_a_plural()
    {
        Assert.Equal("1 OSD is down, 2 OSDs are down",
            $"{HealthCode.OsdDown.SummaryOf(1)}, {HealthCode.OsdDown.SummaryOf(2)}");
        Assert.All(HealthCode.All.Where(code => code != HealthCode.MonEven),
            code => Assert.DoesNotMatch(@"\b1 \w+s\b|[\[|\]]", code.SummaryOf(1, of: 3)));
    }

    [Fact]
    public void A_client_with_two_images_counts_once()
    {
        foreach (string name in (string[])["a", "b"])
        {
            ulong image = _mon.CreateImage(name).ImageCreateResult.Id;
            ImageRenewRequest renewal = new() { Image = image, Instance = UuidBytes.ToBytes(_mon.Client) };
            renewal.Generation = _mon.Acquire(image, _mon.Client).ImageAcquireResult.Generation;
            renewal.Load = new IoLoad { Source = image, CutOff = { 0 } };
            _ = Ok(_mon.Do(new() { ImageRenew = renewal }));
        }
        Assert.Equal("1 client does not reach all OSDs", Item("CLIENT_CUT_OFF").Summary);
        Assert.Equal(2, Item("CLIENT_CUT_OFF").Details.Count);
    }

    [Fact]
    public void An_osd_that_was_replaced_or_removed_is_named_so()
    {
        MonChanges changes = new(_mon.Store);
        DiskRecord disk = new() { Path = "/dev/sdb", Serial = "S1" };
        changes.Put(_mon.Map.Osds[0] with { Up = false, Disk = disk });
        changes.Put(_mon.Map.Osds[1] with { Disk = disk });
        _mon.Apply(changes);
        Assert.Contains("do not start it; 'fastblock osd rm 0'", Item("OSD_DOWN").Details[0], StringComparison.Ordinal);
        _mon.ReportAll();
        _ = Ok(_mon.Do(new() { OsdRemove = new() { Id = 0, Force = true } }));
        Assert.All(Item("PG_DEGRADED").Details, line => Assert.Matches("osd.0 was removed|only 2 of its 3", line));
    }

    [Fact]
    public void Under_vstart_advice_names_its_folder_and_nothing_that_needs_a_joined_host()
    {
        _mon.Facts.Options = _mon.Options with { VstartFolder = "/srv/trial" };
        Put(_mon.Map.Osds[2] with { Up = false });
        Assert.Matches("/srv/trial/logs.*'fastblock vstart .* --dir /srv/trial'", Item("OSD_DOWN").Advice);
        VstartAdvice vstart = new("/srv/trial");
        Assert.All(HealthCode.All, code => Assert.DoesNotMatch(
            "journalctl|systemctl|fastblock (join|token|restart|worker enable)",
            vstart.Of(code.Name, "first") ?? code.Advice));
    }

    [Fact]
    public void Advice_has_the_commands_for_the_first_case()
    {
        Put(_mon.Map.Osds[2] with { Up = false, Full = true });
        Assert.EndsWith("was full when it last reported", Item("OSD_DOWN").Details[0], StringComparison.Ordinal);
        Assert.Contains("fastblock-osd@2'", Item("OSD_DOWN").Advice, StringComparison.Ordinal);
        Assert.Contains("recover 1.2f'", HealthCode.PgDiverged.AdviceFor("pg 1.2f: kept"), StringComparison.Ordinal);
        Assert.DoesNotContain("POOL", HealthCode.PoolQuota.AdviceFor("pool vol: 90 %"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_pool_at_its_quota_is_advised_a_larger_one()
    {
        MonChanges changes = new(_mon.Store);
        changes.Put(_mon.Map.Pools.Single() with { MaxUsedBytes = 100 * Units.GiB, IsFull = true });
        _mon.Apply(changes);
        Assert.Contains("'fastblock pool set vol --max-used 150G'", Item("POOL_QUOTA").Advice,
            StringComparison.Ordinal);
    }

    [Fact]
    public void An_old_copy_has_not_lost_the_pgs_that_it_never_had()
    {
        OsdHeartbeatRequest beat = _mon.HeartbeatOf(0);
        (beat.Pgs[0].Role, beat.Pgs[0].Durable) = (PgRole.Lost, false);
        _ = Ok(_mon.Do(new() { OsdHeartbeat = beat }));
        Assert.True(_mon.HasHealth("OSD_LOST_DATA"));
        Put(_mon.Map.Osds[0] with { IsRestored = true });
        Assert.False(_mon.HasHealth("OSD_LOST_DATA"));
        Assert.Contains("osd.0: 1", Item("OSD_RESTORED").Details[0], StringComparison.Ordinal);
    }

    [Fact]
    public void An_osd_with_two_kinds_of_failed_links_counts_once()
    {
        _mon.Now += 6 * Units.NanosPerSecond;
        _mon.ReportAll();
        _ = _mon.Do(new() { OsdHeartbeat = new(_mon.HeartbeatOf(1)) { SilentPeers = { 0 } } });
        _ = _mon.Do(new() { OsdHeartbeat = new(_mon.HeartbeatOf(2)) { SilentPeers = { 0 }, HeardPeers = { 0 } } });
        Assert.Equal(('1', 2), (Item("OSD_UNREACHABLE").Summary[0], Item("OSD_UNREACHABLE").Details.Count));
    }

    [Fact]
    public void A_full_osd_is_named_with_its_shard_and_also_without_monitors()
    {
        ShardRecords shard = new() { LogBytes = 300, Full = true, FreeBytes = Units.MiB, ReserveBytes = 4 * Units.MiB };
        OsdHeartbeatRequest beat = new(_mon.HeartbeatOf(0)) { StoreFull = true, FullPeers = { 1, 2, 77 } };
        beat.ShardRecords.AddRange([new(), shard]);
        Put(_mon.Map.Osds[2] with { Up = false });
        _ = Ok(_mon.Do(new() { OsdHeartbeat = beat }));
        Assert.Collection(Item("OSD_FULL").Details, line => Assert.Matches("shard 1 has 1 MiB left.* of 4 MiB", line),
            line => Assert.Matches("^osd.2: counts as down, but runs", line));
        Assert.Contains("'fastblock image du vol'", Item("OSD_FULL").Advice, StringComparison.Ordinal);
        shard.RecordBytes = 101;
        _ = Ok(_mon.Do(new() { OsdHeartbeat = beat }));
        Assert.Matches("third of the log of shard 1", Item("OSD_FULL").Details[0]);
    }

    [Fact]
    public void Voters_that_have_only_lost_the_monitors_are_a_majority()
    {
        OsdHeartbeatRequest beat = _mon.HeartbeatOf(0, pg => MonFixture.Stat(pg, pg.PreferredLeader.Value));
        beat.HeardPeers.AddRange([1, 2]);
        Put(_mon.Map.Osds[1] with { Up = false });
        Put(_mon.Map.Osds[2] with { Up = false });
        _ = Ok(_mon.Do(new() { OsdHeartbeat = beat }));
        Assert.True(_mon.HasHealth("PG_NO_QUORUM"), "the leader cannot have missed them yet");
        _mon.Now += _mon.Options.OsdDownAfterNanos;
        _ = Ok(_mon.Do(new() { OsdHeartbeat = beat }));
        Assert.Equal((false, true), (_mon.HasHealth("PG_NO_QUORUM"), _mon.HasHealth("PG_DEGRADED")));
        Put(_mon.Map.Osds[0] with { Up = false });
        // No leader can say that it serves, so health must not claim the opposite.
        Assert.Matches("unless .* only lost the monitors",
            Assert.Single(_mon.Health().Items, item => item.Code == "PG_NO_QUORUM").Summary);
    }

    private void Put(OsdInfo osd)
    {
        MonChanges changes = new(_mon.Store);
        changes.Put(osd);
        _mon.Apply(changes);
    }

    private HealthItem Item(string code) => _mon.Health().Items.Single(item => item.Code == code);
}
