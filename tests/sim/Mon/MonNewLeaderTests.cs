using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>A new leader makes no image before it knows enough about the other monitors and the OSDs.</summary>
public sealed class MonNewLeaderTests
{
    /// <summary>The store may be an old copy, whose next id belongs to another image.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_image_gets_an_id_while_an_osd_may_know_a_newer_map(bool isEncrypted)
    {
        using MonWorld world = new(5, mons: 1);
        world.StartAll();
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        Restart(world, running: 1);
        List<ControlReply> replies = world.Begin(NewImage(isEncrypted));
        world.Sim.RunFor(world.Options.OsdDownAfterNanos * 3 / 4);
        Assert.Empty(replies);
        world.Require(() => replies.Count > 0, "an answer");
        Assert.Equal(ControlStatus.StatusOk, replies[0].Status);
    }

    private static ControlRequest NewImage(bool isEncrypted) => isEncrypted
        ? OneImageKey.ForSimulator.CreateImage("vol", "demo", Units.MiB)
        : new() { ImageCreate = new ImageCreateRequest { Pool = "vol", Name = "demo", SizeBytes = Units.MiB } };

    private static void Restart(MonWorld world, int running)
    {
        foreach (MonNode mon in world.Mons) { mon.Kill(); }
        foreach (MonNode mon in world.Mons[..running]) { mon.Start(); }
        world.Require(() => world.Leader is not null, "a leader");
    }
}
