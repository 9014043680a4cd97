using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Restores;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Scale;

/// <summary>Goal: only the PG that has a strand reports its cut. Monitors that have not heard of a split would take the
/// parent's word for the child's. Method: an image with one strand shrinks, and the monitor hears no report.</summary>
public sealed class BandCutTests
{
    [Fact]
    public void Other_PGs_report_no_cut()
    {
        using SimWorld world = new(1);
        FourPgs site = new(world);
        ImageId image = site.Shrink();
        Assert.All(RestoreOperator.ReplicasOf(site.Osds[0]), pg => Assert.Equal(pg.Range.Meets(image), ReportsCut(pg)));
    }

    [Fact]
    public void A_foreign_report_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.ForeignReportsCut, "Equal", Other_PGs_report_no_cut);

    private static bool ReportsCut(PgReplica pg)
    {
        PgStat stat = new();
        pg.Images.AddFreed(stat);
        return stat.CutImages.Count > 0;
    }

    private sealed class FourPgs(SimWorld world)
        : ClusterScenario(world, draw => draw with { Mons = 1, Osds = 3, Shards = 1, PgCount = 4 })
    {
        public ImageId Shrink()
        {
            Build();
            AdminNode admin = new(this);
            admin.Start();
            ImageCreateRequest create = new() { Pool = PoolName, Name = "a", SizeBytes = Units.MiB, Spread = 1 };
            ulong id = admin.Command("create", new() { ImageCreate = create }).ImageCreateResult.Id;
            ImageAcquireRequest open = new() { Image = id };
            open.Instance = Mon.MonWorld.BootOf(0).DeviceUuid;
            ulong generation = admin.Command("open", new() { ImageAcquire = open }).ImageAcquireResult.Generation;
            _ = admin.Command("close",
                new() { ImageRelease = new() { Image = id, Instance = open.Instance, Generation = generation } });
            World.RunFor(5 * Units.NanosPerSecond);
            ImageResizeRequest cut = new() { Pool = PoolName, Name = "a", SizeBytes = 512, AllowShrink = true };
            admin.Send(new() { ImageResize = cut });
            Await("the cut", () => Osds.All(osd => osd.Server!.Shards[0].Map.Freeing.Count > 0), Units.NanosPerSecond);
            Mons[0].Host.Kill();
            World.RunFor(3 * Units.NanosPerSecond);
            return new ImageId(id);
        }
    }
}
