using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Forks;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: no late entry brings a purged image back.</summary>
public sealed class AfterPurgeTests
{
    private const string Name = "image0";
    private const string IsBack = "the purged image has a session again";

    [Fact]
    public void A_purged_image_is_not_cut_by_an_old_map()
    {
        using ForkBench bench = new(osds: 3);
        (OsdNode deaf, ImageId image) = (bench.Followers[0], new ImageId(1));
        MarkAsWritten(bench);
        bench.Admin.Send(new ControlRequest
        {
            ImageResize = new() { Pool = "vol", Name = Name, SizeBytes = ForkBench.ObjectBytes, AllowShrink = true },
        });
        bench.Until("the cut is due", () => OnePg.ShardOf(deaf).UnfreedImages.Count > 0);
        bench.World.Network.CutBoth(deaf.Host, bench.Mons[0].Host);
        Remove(bench);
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

    [Fact]
    public void An_open_that_waits_for_the_log_is_not_logged_after_the_removal()
    {
        using ForkBench bench = new(osds: 3, ops: 128);
        MarkAsWritten(bench);
        foreach (OsdNode osd in bench.Followers) { osd.Disk.Faults.IsHung = true; }
        // Unapplied entries may take an eighth of the log.
        for (uint i = 0; i < 70; i++) { _ = bench.Send(bench.Leader, 0, DataOp.Write, i % 12); }
        AnswerRecorder open = bench.Send(bench.Leader, 0, DataOp.OpenSession, 0, generation: 2);
        bench.World.RunFor(10 * Units.NanosPerMilli);
        Assert.Empty(open.Answers);
        Remove(bench);
        bench.Until("the purge is due", () => OnePg.ShardOf(bench.Leader).UnfreedImages.Count > 0);
        foreach (OsdNode osd in bench.Followers) { osd.Disk.Faults.IsHung = false; }
        Assert.Equal(DataStatus.Again, bench.Answer(open));
    }

    /// <summary>The monitors neither cut nor purge an image that has never had an owner.</summary>
    private static void MarkAsWritten(ForkBench bench)
    {
        ImageAcquireRequest owner = new() { Image = 1, Instance = UuidBytes.ToBytes(bench.ClusterUuid) };
        ImageReleaseRequest release = new() { Image = 1, Instance = owner.Instance, Generation = 1 };
        _ = bench.Admin.Command("acquire", new ControlRequest { ImageAcquire = owner });
        _ = bench.Admin.Command("release", new ControlRequest { ImageRelease = release });
    }

    private static void Remove(ForkBench bench) =>
        bench.Admin.Command("image rm", new ControlRequest { ImageRemove = new() { Pool = "vol", Name = Name } });
}
