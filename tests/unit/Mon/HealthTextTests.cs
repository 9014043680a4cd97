using System;
using System.Linq;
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

    private HealthItem Item(string code) => _mon.Health().Items.Single(item => item.Code == code);
}
