using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Forks;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: a leader whose map still asks for the cut of a purged image does not bring that image back.</summary>
public sealed class LateCutTests
{
    private const string IsBack = "the purged image has a session again";

    [Fact]
    public void A_purged_image_is_not_cut_by_an_old_map()
    {
        using ForkBench bench = new(osds: 3);
        (OsdNode deaf, ImageId image, string name) = (bench.Followers[0], new ImageId(1), bench.Images[0].Name);
        ImageAcquireRequest owner = new() { Image = image.Value, Instance = UuidBytes.ToBytes(bench.ClusterUuid) };
        ImageReleaseRequest release = new() { Image = image.Value, Instance = owner.Instance, Generation = 1 };
        _ = bench.Admin.Command("acquire", new ControlRequest { ImageAcquire = owner }); // else nothing is cut
        _ = bench.Admin.Command("release", new ControlRequest { ImageRelease = release });
        bench.Admin.Send(new ControlRequest
        {
            ImageResize = new() { Pool = "vol", Name = name, SizeBytes = ForkBench.ObjectBytes, AllowShrink = true },
        });
        bench.Until("the cut is due", () => OnePg.ShardOf(deaf).UnfreedImages.Count > 0);
        bench.World.Network.CutBoth(deaf.Host, bench.Mons[0].Host);
        _ = bench.Admin.Command("image rm", new ControlRequest { ImageRemove = new() { Pool = "vol", Name = name } });
        bench.Until("the image is purged", () => ForkBench.On(deaf, 0)!.Sessions.Find(image) is null);

        bench.Leader.Host.Process!.Seats[0].Do(() => Assert.Equal(Errno.None,
            ForkBench.On(bench.Leader, 0)!.Group!.TransferLeadership(new NodeId(deaf.Id!.Value))));
        bench.Until("the deaf OSD leads", () => ForkBench.On(deaf, 0)!.IsServing);
        bench.World.RunFor(10 * Units.NanosPerMilli);
        Assert.True(ForkBench.On(deaf, 0)!.Sessions.Find(image) is null, IsBack);
        Assert.Equal(DataStatus.Again, bench.Answer(bench.Send(deaf, 0, DataOp.Read, 0)));
    }

    [Fact]
    public void A_cut_by_an_old_map_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.PurgesForgotten, IsBack, A_purged_image_is_not_cut_by_an_old_map);
}
