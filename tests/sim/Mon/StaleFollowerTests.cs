using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Goal: monitors on old copies of their devices take no image from a client. Method: its key is too weak to
/// mark the store as stale, no OSD runs, and the store passes the client's epoch with other changes.</summary>
public sealed class StaleFollowerTests
{
    /// <summary>The wait is a fault of docs/operate/known-issues.md.</summary>
    [Fact]
    [KnownFault]
    public void A_client_that_knows_lost_changes_keeps_its_image_and_waits_until_it_restarts() => Run();

    [Fact]
    public void A_follower_that_sends_its_stale_map_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.LaggingMonitorSendsMap, "lost its image", Run);

    private static void Run()
    {
        using MonWorld world = MonKeysTests.Make(seed: 1);
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        AuthGrantName grant = new() { Level = AuthLevel.Manage, Pool = "vol" };
        IKeyRing key = MonKeysTests.NewKey(world, "vm", 0, grant);
        (SimSeat seat, MonClient client) = world.NewClient("vm", key);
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

        ControlReply refused = world.Ask(create.Clone(), seconds: 5, (seat, client));
        Assert.Contains("whether their store is as new as the cluster", refused.Text, StringComparison.Ordinal);
        Assert.Equal(ControlStatus.StatusOk, world.Ask(create.Clone(), asker: world.NewClient("again", key)).Status);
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
