using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Goal: monitors on old copies of their devices take no image from a client. Method: its key is too weak to
/// mark the store as stale, no OSD runs, and the store passes the client's epoch with other changes.</summary>
public sealed class StaleFollowerTests
{
    [Fact]
    public void A_client_keeps_the_image_that_a_stale_store_lacks() => Run();

    [Fact]
    public void A_follower_that_sends_its_stale_map_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.LaggingMonitorSendsMap, "lost its image", Run);

    private static void Run()
    {
        using MonWorld world = MonKeysTests.Make(seed: 1);
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        (SimSeat seat, MonClient client) =
            MonKeysTests.NewClient(world, "vm", 0, new AuthGrantName { Level = AuthLevel.Manage, Pool = "vol" });
        client.Narrow();
        world.RequireConverged();
        world.ClientHost.Kill(); // an administrator would mark the store
        List<byte[]?[]> copies = Restart(world);

        ControlRequest create = new() { ImageCreate = new() { Pool = "vol", Name = "new", SizeBytes = Units.MiB } };
        Assert.Equal(ControlStatus.StatusOk, world.Ask(create, asker: (seat, client)).Status);
        seat.Do(() => client.WatchImageAsync("vol", "new", long.MaxValue).Forget());
        world.Require(() => client.Map.ImageCount == 1, "the image");
        ulong epoch = client.Map.Epoch.Value;

        // Each leadership makes a change of its own.
        _ = Restart(world, copies);
        while (world.Mons.Exists(mon => mon.Server!.Store.Revision <= epoch)) { _ = Restart(world); }
        world.Require(() => client.IsConnected, "the client finds a monitor");
        world.Sim.RunFor(10 * Units.NanosPerSecond);
        Assert.Equal((0, false), (world.Leader!.Server!.Store.Map.ImageCount, world.Leader.Server.IsStoreOld));
        Assert.True(client.Map.ImageCount == 1, "the client has lost its image");
    }

    /// <summary>Restarts all monitors, and returns copies of the media that they start on.</summary>
    /// <param name="media">Null = their own.</param>
    private static List<byte[]?[]> Restart(MonWorld world, List<byte[]?[]>? media = null)
    {
        world.Mons.ForEach(mon => mon.CutPower());
        media ??= [.. world.Mons.Select(mon => mon.Host.Disks[0].Replace())];
        foreach ((MonNode mon, byte[]?[] medium) in world.Mons.Zip(media))
        {
            mon.Host.Disks[0].PutBack([.. medium.Select(block => block?.ToArray())]);
            mon.Start();
        }
        world.Require(() => world.Leader is not null, "a leader");
        world.Sim.RunFor(Units.NanosPerSecond);
        return media;
    }
}
