using System.Text.Json;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration.Vhost;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: an image goes with its guest from host to host, and never to two at once. Method: a guest of our own,
/// which knows what is on its disk, and two `fastblock vhost`.</summary>
[Collection(E2eCollection.Name)]
public sealed class VhostMoveTests
{
    private const int ImageBytes = 1 << 20;

    [Fact]
    public void A_disk_goes_with_its_guest_there_and_back()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        cluster.Cli("image", "create", "vol/vm", "--size", "1M").Ok();
        using VhostProcess here = new(cluster, "--core-mask", "0x3"), there = new(cluster, "--core-mask", "0x3");
        here.Disk("create", "vm", "vol/vm").Ok();
        there.Disk("create", "vm", "vol/vm", "--incoming").Ok();
        using GuestRig rig = new();
        SplitDriver driver = new(rig, 64, hasEventIndex: true);
        GuestLoad load = new(rig, driver, ImageBytes, seed: 71, serial: "vm");
        uint ringBase = driver.FirstBase;
        cluster.Cli("image", "rename", "vol/vm", "renamed").Ok();
        foreach (VhostProcess host in (VhostProcess[])[here, there, there, here])
        {
            Shell.Until("the disk to be free", () => !Row(host).GetProperty("connected").GetBoolean()
                && Row(host).GetProperty("problem").GetString() == "");
            using GuestSession guest = new(host.SocketOf("vm"), rig, driver, ringBase, queue: 1);
            for (int until = load.Done + 300; load.Done < until;) { load.Step(guest); }
            load.Drain(guest);
            Assert.False(IsAway(host));
            guest.BeginMove();
            ringBase = guest.StopRing();
            Assert.True(IsAway(host));
            // Its monitor may start the rings again, but nobody asks for anything: the image is left to the other host.
            guest.StartRing(ringBase);
        }
        Assert.True(IsAway(here) && IsAway(there));
    }

    /// <summary>Its guest remembers what was on the disk before others wrote to it.</summary>
    [Fact]
    public void An_image_that_was_taken_over_does_not_come_back_by_a_move_that_fails()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        cluster.Cli("image", "create", "vol/vm", "--size", "1M").Ok();
        using VhostProcess vhost = new(cluster);
        vhost.Disk("create", "vm", "vol/vm").Ok();
        using GuestRig rig = new();
        SplitDriver driver = new(rig, 64, hasEventIndex: true);
        using GuestSession guest = new(vhost.SocketOf("vm"), rig, driver, driver.FirstBase);
        cluster.Cli("image", "fence", "vol/vm").Ok();
        Shell.Until("the loss to be seen", () => Row(vhost).GetProperty("problem").GetString() != "");
        guest.BeginMove();
        guest.StartRing(guest.StopRing());
        Assert.True(
            driver.TryAdd(0, [(1 << 20, 16, false), ((1 << 20) + 4096, 4096, true), ((1 << 20) + 8192, 1, true)]));
        guest.KickIfNeeded();
        while (!driver.TryTake(out _, out _))
        {
            if (driver.TrySleep()) { guest.WaitForCall(); }
        }
        Assert.Equal(1, rig.Span((1 << 20) + 8192, 1)[0]); // an I/O error
        Assert.False(IsAway(vhost));
    }

    private static bool IsAway(VhostProcess vhost) => Row(vhost).GetProperty("incoming").GetBoolean();

    private static JsonElement Row(VhostProcess vhost) => vhost.Disk("ls", "--json").Json()[0];
}
