using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Mon.Commands;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Goal: monitors that have no majority, or other addresses, go on with their store and their authority.
/// </summary>
public sealed class MonOrderTests
{
    private const long Second = Units.NanosPerSecond;

    public static IEnumerable<object[]> Seeds() => Enumerable.Range(1, 6).Select(seed => new object[] { (ulong)seed });

    /// <summary>Makes monitors with keys, and a store with two OSDs.</summary>
    private static MonWorld Make(ulong seed, int mons)
    {
        MonWorld world = new(seed, mons == 2 ? 1 : mons) { HasKeys = true };
        world.Options = world.Options with { OrderPollNanos = Second };
        world.StartAll();
        if (mons == 2) { world.Add().Start(); }
        world.RequireMembers([.. world.Mons]);
        world.Require(() => world.Client.Map.Cluster!.Mons.All(mon => !mon.Key.IsNone), "all monitors have keys");
        _ = world.NewOsd(0);
        _ = world.NewOsd(1);
        return world;
    }

    private static void Order(MonNode mon, AloneState alone, string address = "") =>
        Assert.Equal(Errno.None, mon.OnDevice(new MonOrder(alone, address).WriteAsync));

    private static AloneState Outcome(MonWorld world, MonNode mon)
    {
        world.Sim.RunFor(8 * Second);
        return mon.OnDevice(MonOrder.ReadAsync)!.Alone;
    }

    /// <summary>The monitor decides alone, and so do two new ones without it.</summary>
    private static void RequireThatItGoesOn(MonWorld world, MonNode only, PublicKey authority, PublicKey key,
        uint nextOsd = 2)
    {
        world.RequireMembers(only);
        Assert.Equal(AloneState.Done, Outcome(world, only));
        ClusterInfo cluster = only.Server!.Store.Map.Cluster!;
        Assert.Equal((authority, key, only.Address), (cluster.Authority, cluster.Mons[0].Key, cluster.Mons[0].Address));
        Assert.Equal(nextOsd, world.NewOsd(2).OsdNewResult.Id);
        MonNode[] newer = [world.Add(), world.Add()];
        Array.ForEach(newer, mon => mon.Start());
        world.RequireMembers([only, .. newer]);
        world.RequireConverged();
        only.Kill();
        Assert.Equal(nextOsd + 1, world.NewOsd(3).OsdNewResult.Id);
        only.Start();
        world.RequireConverged();
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void The_last_monitor_goes_on_alone_whenever_its_power_fails(ulong seed)
    {
        using MonWorld world = Make(seed, mons: 2 + (int)(seed % 2));
        world.RequireConverged();
        MonNode last = world.Mons[(int)(seed / 2 % 2)];
        ClusterInfo before = world.Client.Map.Cluster!;
        world.Mons.FindAll(mon => mon != last).ForEach(mon => mon.CutPower());
        Order(last, AloneState.Wanted);
        // The first cut comes when it has just taken over, and the others soon after.
        world.Require(() => last.Lines.Exists(line => line.Contains($"members become {last.Id} at",
            StringComparison.Ordinal)), "it takes over");
        for (int cut = 0; cut < 3; cut++)
        {
            world.Sim.RunFor(world.Sim.Prng.Between(0, cut == 0 ? 300_000 : Second));
            last.CutPower();
            last.Start();
        }
        RequireThatItGoesOn(world, last, before.Authority, before.FindMon(new MonId(last.Id))!.Key);
    }

    [Fact]
    public void The_other_of_two_does_no_harm_when_it_comes_back()
    {
        using MonWorld world = Make(1, mons: 2);
        world.Mons[0].CutPower();
        Order(world.Mons[1], AloneState.Wanted);
        world.RequireMembers(world.Mons[1]);
        world.Mons[0].Start();
        world.RequireEnded(world.Mons[0]);
        Assert.Equal(2u, world.NewOsd(2).OsdNewResult.Id);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Two_removed_monitors_that_come_back_serve_no_second_map(bool requiresKeys) => RunReturn(requiresKeys);

    [Fact]
    public void A_second_map_that_serves_would_be_noticed() => _ =
        Defect.MustBeNoticed(SabotageKind.SecondMapServes, "may have gone on alone", () => RunReturn(false));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Removed_monitors_without_OSDs_lose_their_leader_when_they_reach_the_survivor(bool requiresKeys)
    {
        using MonWorld world = Make(1, mons: 3);
        (SimSeat Seat, MonClient Client) admin = GoOnAlone(world, requiresKeys);
        List<MonNode> removed = world.Mons[1..];
        removed.ForEach(mon => mon.Start());
        world.Require(() => removed.Exists(mon => mon.Removed.Length > 0), "their leader ends");
        world.Sim.RunFor(10 * Second);
        Assert.Same(world.Mons[0], Assert.Single(world.Mons, mon => mon.IsLeader));
        Assert.Equal(2u, world.Ask(MonWorld.NewOsdRequest(2), asker: admin).OsdNewResult.Id);
    }

    [Fact]
    public void Removed_monitors_recover_no_map_while_the_survivor_runs()
    {
        using MonWorld world = Make(1, mons: 3);
        _ = world.BootOsd();
        (SimSeat Seat, MonClient Client) admin = GoOnAlone(world, requiresKeys: false);
        List<MonNode> removed = world.Mons[1..];
        removed.ForEach(mon => mon.Start());
        world.Require(() => removed.SelectMany(mon => mon.Lines)
            .Any(line => line.Contains("two maps", StringComparison.Ordinal)), "they reach the survivor");
        MonStore newer = world.Mons[0].Server!.Store;
        admin = world.NewClient("other side", admin.Seat.Transport.Keys, mons: removed);
        admin.Client.OnMapKnown(new Epoch(newer.Revision), newer.Map.Era);
        _ = world.Ask(new() { Health = new() }, asker: admin);
        world.Require(() => removed.Exists(mon => mon.Server!.IsStoreOld), "they learn of the survivor's map");

        ControlRequest recover = new() { MonRecover = new() { Force = true, WithoutOsds = true } };
        ControlReply refusal = world.Ask(recover, asker: admin);
        Assert.Equal(ControlStatus.StatusWrongState, refusal.Status);
        Assert.Contains("mon.0 has gone on alone", refusal.Text);
        world.Mons[0].CutPower();
        world.Sim.RunFor(31 * Second);
        Assert.True(world.Ask(new() { MonRecover = recover.MonRecover }, asker: admin).MonRecoverResult.Done);
    }

    /// <summary>Cuts the power of all monitors but the first, which goes on alone.</summary>
    /// <returns>An administrator's client.</returns>
    private static (SimSeat Seat, MonClient Client) GoOnAlone(MonWorld world, bool requiresKeys)
    {
        AuthMode mode = requiresKeys ? AuthMode.AuthRequired : AuthMode.AuthOptional;
        (SimSeat Seat, MonClient Client) admin = MonKeysTests.NewClient(world, "admin", (ulong)AuthRight.Admin);
        Assert.Equal(ControlStatus.StatusOk,
            world.Ask(new() { AuthMode = new() { Mode = mode, Force = true } }, asker: admin).Status);
        world.Sim.RunFor(2 * Second);
        world.Mons[1..].ForEach(mon => mon.CutPower());
        Order(world.Mons[0], AloneState.Wanted);
        world.RequireMembers(world.Mons[0]);
        return admin;
    }

    private static void RunReturn(bool requiresKeys)
    {
        using MonWorld world = Make(1, mons: 3);
        _ = world.BootOsd();
        world.Require(() => !world.Client.Map.Osds[0].Up, "the OSD is down");
        (SimSeat Seat, MonClient Client) admin = GoOnAlone(world, requiresKeys);
        // Clients with the survivor's map would show the other side that its store is old.
        world.Seat.Do(world.Client.Stop);
        admin.Seat.Do(admin.Client.Stop);
        List<MonNode> removed = world.Mons[1..];
        removed.ForEach(mon => world.Sim.Network.CutBoth(mon.Host, world.Mons[0].Host));
        removed.ForEach(mon => mon.Start());
        world.Require(() => removed.Exists(mon => mon.IsLeader), "they elect a leader");
        admin = world.NewClient("other side", admin.Seat.Transport.Keys, mons: removed);
        RequireNoService("may have gone on alone");
        Assert.False(HealthShowsIt());
        List<ControlStatus> ofRestart = [];
        admin.Seat.Do(() => FetchServersAsync().Start());
        world.Require(() => ofRestart.Count > 0, "the map that 'restart' needs");
        Assert.Equal(ControlStatus.StatusOk, ofRestart[0]);

        world.Sim.Network.HealAll();
        world.Require(() => removed.SelectMany(mon => mon.Lines)
            .Any(line => line.Contains("two maps", StringComparison.Ordinal)), "their leader warns");
        Assert.True(HealthShowsIt());
        RequireNoService("has gone on alone");
        world.Mons[0].CutPower();
        world.Sim.RunFor(10 * Second);
        Assert.True(HealthShowsIt());
        world.Sim.RunFor(30 * Second);
        Assert.False(HealthShowsIt());
        RequireNoService("may have gone on alone");

        async ReactorTask FetchServersAsync() =>
            ofRestart.Add(await admin.Client.CatchUpAsync(5 * Second, onlyServers: true));

        void RequireNoService(string reason)
        {
            // A command asks this before it trusts its map.
            Assert.Contains(reason, world.Ask(new() { ClusterFlags = new() }, seconds: 5, admin).Text);
            Assert.Contains(reason, world.Ask(MonWorld.NewOsdRequest(2), seconds: 5, admin).Text);
            Assert.Equal(ControlStatus.StatusOk, world.Ask(new() { Events = new() }, asker: admin).Status);
        }

        bool HealthShowsIt() => world.Ask(new() { Health = new() }, asker: admin).HealthResult.Items
            .Any(item => item.Code == "MON_SPLIT_BRAIN");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_monitor_with_a_majority_does_not_go_on_alone(bool isRunning)
    {
        using MonWorld world = Make(1, mons: 3);
        MonNode mon = world.Mons[1];
        if (!isRunning) { mon.Kill(); }
        Order(mon, AloneState.Wanted);
        if (!isRunning) { mon.Start(); }
        Assert.Equal(AloneState.HasMajority, Outcome(world, mon));
        world.Mons[0].Kill();
        world.Mons[2].Kill();
        world.Sim.RunFor(20 * Second);
        Assert.Null(world.Leader);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_backup_makes_the_monitor_that_the_cluster_knows(ulong seed)
    {
        using MonWorld world = Make(seed, mons: 3);
        List<MonBackup> backups = [];
        (SimSeat seat, MonClient admin) = MonKeysTests.NewClient(world, "admin", (ulong)AuthRight.Admin);
        seat.Do(() => FetchAsync().Start());
        world.Require(() => backups.Count > 0, "the backup");
        ClusterInfo before = world.Client.Map.Cluster!;
        world.Mons.ForEach(mon => mon.CutPower());
        MonNode restored = world.Mons[(int)(seed % 3)];
        restored.Restore(backups[0]);
        restored.Start();
        world.Sim.RunFor(world.Sim.Prng.Between(0, Second));
        restored.CutPower();
        restored.Start();
        world.RequireMembers(restored);
        // The client may have seen a map with the events of the last moments.
        _ = world.Ask(new ControlRequest { MonRecover = new MonRecoverRequest { Force = true } });
        RequireThatItGoesOn(world, restored, before.Authority, before.FindMon(new MonId(restored.Id))!.Key,
            nextOsd: 102);

        async ReactorTask FetchAsync() =>
            backups.Add(await MonBackupCommands.FetchAsync(request => admin.RequestAsync(request, 9 * Second)));
    }

    /// <summary>Two monitors need the new address to elect a leader at all.</summary>
    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [InlineData(2, 1)]
    [InlineData(3, 0)]
    [InlineData(3, 2)]
    public void A_monitor_tells_the_others_its_new_address(int mons, int which)
    {
        using MonWorld world = Make(1, mons);
        MonNode moved = world.Mons[which];
        moved.Kill();
        moved.Address = new NetAddress(moved.Address.Address, 7301);
        Order(moved, AloneState.None, moved.Address.ToString());
        moved.Start();
        world.Require(() => world.Mons.TrueForAll(mon =>
            mon.Server!.Store.Map.Cluster?.FindMon(new MonId(moved.Id))?.Address == moved.Address), "all know it");
        world.Mons.ForEach(mon => mon.Kill());
        world.Mons.ForEach(mon => mon.Start());
        Assert.Equal(2u, world.Ask(MonWorld.NewOsdRequest(2), asker: world.NewClient("late", null)).OsdNewResult.Id);
    }

    [Fact]
    public void Two_monitors_swap_their_addresses()
    {
        using MonWorld world = Make(1, 3);
        MonNode one = world.Mons[1], other = world.Mons[2];
        (NetAddress first, NetAddress second) = (one.Address, other.Address);
        MonStore store = world.Leader!.Server!.Store;
        Assert.Null(MonList.Move(store, new MonId(one.Id), id => id.Value == one.Id ? second : null));
        Assert.NotNull(MonList.Move(store, new MonId(one.Id), id => id.Value == one.Id ? second : first));
    }

    [Fact]
    public void A_running_monitor_takes_a_new_administrator()
    {
        using MonWorld world = Make(1, mons: 2);
        PublicKey key = new([.. Enumerable.Repeat((byte)7, PublicKey.SizeBytes)]);
        MonNode follower = world.Mons.Find(mon => !mon.IsLeader)!;
        Assert.Null(follower.OnDevice((device, _) => AdminRecovery.WriteAsync(device, "again", key)).Wrong);
        world.Require(() => world.Leader!.Server!.Store.Map.Clients.TryFind(key, out ClientInfo? admin)
            && admin.IsAdmin, "the administrator");
        world.Sim.RunFor(3 * Second);
        Assert.Null(follower.OnDevice(AdminKeyMark.ReadAsync));
    }
}
