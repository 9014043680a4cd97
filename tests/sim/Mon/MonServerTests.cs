using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Mon;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Monitors as a cluster: founding, failover, restarts, state transfer; checked through a client.</summary>
public sealed class MonServerTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void New_monitors_found_a_cluster_and_do_commands(int mons)
    {
        using MonWorld world = new(1, mons);
        world.StartAll();
        Assert.Equal(MonWorld.Cluster, world.Client.Map.Cluster!.Uuid);
        Assert.Equal(mons, world.Client.Map.Cluster.Mons.Count);
        Assert.Equal(0u, world.NewOsd(0).OsdNewResult.Id);
        Assert.Equal(1u, world.NewOsd(1).OsdNewResult.Id);
        world.RequireConverged();
        world.Sim.RunFor(Units.NanosPerSecond);
        StatusResult status = world.Ask(new ControlRequest { Status = new StatusRequest() }).StatusResult;
        Assert.Equal(mons, status.Mons.Count(mon => mon.InQuorum));
        Assert.Single(status.Mons, mon => mon.Leader);
    }

    /// <summary>The monitor has kept the whole map that it encoded for the first client.</summary>
    [Fact]
    public void The_map_that_a_new_client_waits_for_has_what_was_made_before()
    {
        using MonWorld world = new(1, mons: 1);
        world.StartAll();
        _ = world.NewOsd(0);
        (SimSeat seat, MonClient client) = world.NewClient("late", keys: null);
        int? osds = null;
        seat.Do(() => CountAsync().Start());
        world.Require(() => osds is not null, "the new client has a map");
        Assert.Equal(1, osds);

        async ReactorTask CountAsync() =>
            osds = await client.WaitForMapAsync(10 * Units.NanosPerSecond) ? client.Map.Osds.Count : -1;
    }

    /// <summary>One that is cut off refuses nothing, it is only silent: whoever begins with
    /// it must not wait for long.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_client_that_begins_with_a_silent_monitor_tries_another_soon(ulong seed)
    {
        using MonWorld world = new(seed, mons: 3);
        foreach (MonNode mon in world.Mons) { mon.Start(); }
        world.Require(() => world.Leader is not null, "a leader");
        world.Sim.Network.Isolate(world.Mons[0].Host);
        world.Sim.Network.Isolate(world.Mons[1].Host);
        world.Seat.Do(world.Client.Start);
        world.Require(() => world.Client.IsConnected, "a monitor that answers", seconds: 3);
    }

    /// <summary>The leader would take an OSD that it does not hear for dead, though everybody else does.</summary>
    [Theory]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [Reaches("mon: command passed on to the leader")]
    public void Who_is_cut_off_from_the_leader_only_is_heard_by_way_of_the_others(ulong seed)
    {
        using MonWorld world = new(seed, mons: 3);
        world.StartAll();
        MonNode leader = world.Leader!;
        world.Sim.Network.CutBoth(world.ClientHost, leader.Host);
        for (uint id = 0; id < 5; id++)
        {
            ControlReply reply = world.Ask(MonWorld.NewOsdRequest(id), seconds: 20);
            Assert.Equal((ControlStatus.StatusOk, id), (reply.Status, reply.OsdNewResult.Id));
        }
        Assert.Same(leader, world.Leader);
        ControlReply wrong = world.Ask(new ControlRequest { PoolRemove = new PoolRemoveRequest { Name = "none" } });
        Assert.Equal(ControlStatus.StatusNotFound, wrong.Status);
    }

    [Fact]
    public void Requests_that_are_passed_on_together_share_connections()
    {
        using MonWorld world = new(5, mons: 3);
        world.StartAll();
        MonNode leader = world.Leader!;
        world.Sim.Network.CutBoth(world.ClientHost, leader.Host);
        world.Mons.ForEach(mon => world.Sim.Network.SlowDown(leader.Host, mon.Host, 30 * Units.NanosPerMilli));
        List<ControlReply>[] boxes =
            [.. Enumerable.Range(0, 200).Select(i => world.Begin(new() { PoolRemove = new() { Name = $"p{i}x" } }))];
        world.Require(() => boxes.All(box => box.Count > 0), "all answers");
        Assert.All(boxes, (box, i) => Assert.Contains($"p{i}x", box[0].Text, StringComparison.Ordinal));
        Assert.InRange(world.Mons.Sum(mon => mon.Server!.Counters.RelayConnections), 1, 10);
    }

    [Theory]
    [InlineData(0, 45, 61)]
    [InlineData(10, 4, 7)]
    [InlineData(100, 2, 7)]
    public void A_slow_count_of_PGs_for_the_metrics_is_rarer(long millisOfStep, int least, int most)
    {
        using MonWorld world = new(5, mons: 1);
        world.StartAll();
        _ = world.BootOsd();
        world.NewPool(pgs: 16);
        world.Options = new() { ItemsPerStep = 2, StepRestNanos = millisOfStep * Units.NanosPerMilli };
        world.Mons[0].Kill();
        world.Mons[0].Start();
        world.Require(() => world.Leader is not null, "a leader");
        (MonCounters counters, int counts) = (world.Leader!.Server!.Counters, 0);
        for (int step = 0; step < 600; step++)
        {
            counters.PgsClean = -1;
            world.Sim.RunFor(100 * Units.NanosPerMilli);
            counts += counters.PgsClean >= 0 ? 1 : 0;
        }
        Assert.InRange(counts, least, most);
    }

    [Fact]
    public void An_OSD_shares_no_such_connection_with_clients()
    {
        using MonWorld world = new(5, mons: 3);
        world.StartAll();
        (MonCounters counters, SimSeat seat) = (new(), world.Seat);
        LeaderRelay relay = new(new NodeDialer(seat.Reactor, seat.Transport), counters);
        foreach (PeerRole role in (PeerRole[])[PeerRole.Client, PeerRole.Osd, PeerRole.Client, PeerRole.Osd])
        {
            seat.Do(() => AskAsync(role).Start());
        }
        world.Sim.RunFor(Units.NanosPerSecond);
        Assert.Equal(2, counters.RelayConnections);

        async ReactorTask AskAsync(PeerRole role) => _ = await relay.AskAsync(world.Leader!.Address,
            new(default, role), new() { Status = new() }, seat.Reactor.NowNanos + Units.NanosPerSecond);
    }

    /// <summary>The second one has never heard the third, and learns from the first who that is.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void New_monitors_tell_each_other_of_one_that_is_gone(ulong seed)
    {
        using MonWorld world = new(seed, mons: 3);
        world.Sim.Network.CutBoth(world.Mons[1].Host, world.Mons[2].Host);
        foreach (MonNode mon in world.Mons) { mon.Start(); }
        world.Require(() => world.Leader is not null, "a leader");
        world.Mons[2].Kill();
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        world.Require(() => world.Leader is not null, "a leader of the two that are left");
    }

    /// <summary>It has asked the others who they are, and they have not asked it yet.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void New_monitors_know_one_that_has_asked_them(ulong seed)
    {
        using MonWorld world = new(seed, mons: 3);
        world.Mons[0].Start();
        world.Mons[1].Start();
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        world.Mons[2].Start();
        world.Require(() => world.Mons[2].Server!.Address is not null, "the last one listens");
        world.Sim.RunFor(20 * Units.NanosPerMilli);
        world.Mons[2].Kill();
        world.Require(() => world.Leader is not null, "a leader of the two that are left");
    }

    /// <summary>In force at once, and after a restart, too.</summary>
    [Fact]
    public void Monitors_wait_for_a_silent_leader_as_long_as_the_map_says()
    {
        using MonWorld world = new(7, mons: 3);
        world.StartAll();
        _ = world.Ask(new ControlRequest { ClusterElection = new ClusterElectionRequest { ElectionMs = 10_000 } });
        world.RequireConverged();
        MonNode follower = world.Mons.Find(mon => mon != world.Leader)!;
        follower.Kill();
        follower.Start();
        world.Sim.RunFor(15 * Units.NanosPerSecond);
        world.RequireConverged();
        world.Leader!.Kill();
        world.Sim.RunFor(8 * Units.NanosPerSecond);
        Assert.Null(world.Leader);
        world.Require(() => world.Leader is not null, "another leader");
    }

    [Fact]
    public void One_of_three_new_monitors_alone_founds_nothing()
    {
        using MonWorld world = new(2, 3);
        world.Mons[0].Start();
        world.Mons[1].Start();
        world.Sim.RunFor(10 * Units.NanosPerSecond);
        Assert.DoesNotContain(world.Mons, mon => mon.IsLeader);
        world.Mons[2].Start();
        world.Require(() => world.Leader is not null, "a leader once all three are there");
    }

    [Fact]
    public void A_device_that_was_not_made_does_not_become_a_monitor()
    {
        using MonWorld world = new(3, 1);
        world.Mons[0].ReplaceDisk();
        world.Mons[0].Start();
        world.Require(() => world.Mons[0].Refusal.Length > 0, "a refusal");
    }

    [Fact]
    public void Commands_survive_the_death_of_the_leader_and_are_done_once()
    {
        for (ulong seed = 10; seed < 20; seed++)
        {
            using MonWorld world = new(seed, 3);
            world.StartAll();
            world.RequireConverged(); // founding takes all three
            List<List<ControlReply>> boxes = [];
            for (uint id = 0; id < 20; id++) { boxes.Add(world.Begin(MonWorld.NewOsdRequest(id))); }
            world.Sim.RunFor((long)world.Sim.Prng.Below((ulong)(20 * Units.NanosPerMilli)));
            world.Leader!.Kill();
            world.Require(() => boxes.TrueForAll(box => box.Count > 0), "all commands end");
            Assert.All(boxes, box => Assert.Equal(ControlStatus.StatusOk, box[0].Status));
            Assert.Equal(20, boxes.Select(box => box[0].OsdNewResult.Id).Distinct().Count());
            world.RequireConverged();
            Assert.Equal(20, world.Client.Map.OsdCount);
            world.Mons.Find(mon => mon.Server is null)!.Start();
            world.Sim.RunFor(Units.NanosPerSecond);
            world.RequireConverged();
        }
    }

    [Fact]
    public void Everything_acknowledged_is_there_after_all_lost_power()
    {
        for (ulong seed = 20; seed < 30; seed++)
        {
            using MonWorld world = new(seed, seed % 2 == 0 ? 1 : 3);
            world.StartAll();
            for (uint id = 0; id < 10; id++) { world.NewOsd(id); }
            List<ControlReply> last = world.Begin(MonWorld.NewOsdRequest(10));
            world.Sim.RunFor((long)world.Sim.Prng.Below((ulong)(3 * Units.NanosPerMilli)));
            foreach (MonNode mon in world.Mons) { mon.CutPower(); }
            world.Sim.RunFor(Units.NanosPerSecond);
            foreach (MonNode mon in world.Mons) { mon.Start(); }
            world.Require(() => last.Count > 0, "the command that was cut off ends");
            Assert.Equal(10u, last[0].OsdNewResult.Id);
            world.RequireConverged();
            Assert.Equal(11, world.Client.Map.OsdCount);
        }
    }

    [Fact]
    public void A_monitor_without_the_others_refuses_and_comes_back()
    {
        using MonWorld world = new(30, 3);
        world.StartAll();
        MonNode old = world.Leader!;
        world.Sim.Network.Isolate(old.Host);
        world.Require(() => world.Mons.Exists(mon => mon != old && mon.IsLeader), "a new leader");
        Assert.Equal(ControlStatus.StatusOk, world.NewOsd(0).Status);
        world.Sim.Network.HealAll();
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        Assert.Single(world.Mons, mon => mon.IsLeader);
        world.RequireConverged();
    }

    [Fact]
    public void A_monitor_that_was_emptied_and_made_again_stays_out()
    {
        using MonWorld world = new(40, 3);
        world.StartAll();
        world.NewOsd(0);
        MonNode gone = world.Mons.Find(mon => !mon.IsLeader)!;
        gone.Kill();
        gone.ReplaceDisk();
        gone.Make(MonWorld.Cluster, MonWorld.Store(gone.Id, life: 2), [.. world.Mons.Select(mon => mon.Address)]);
        Assert.Equal("", gone.Refusal);
        gone.Start();
        world.Require(() => gone.Lines.Exists(line => line.Contains("cannot come back", StringComparison.Ordinal)),
            "it is told so");
        world.Sim.RunFor(5 * Units.NanosPerSecond);
        HealthResult health = world.Ask(new ControlRequest { Health = new HealthRequest() }).HealthResult;
        Assert.Contains(health.Items, item => item.Code == "MON_DOWN");
        // With one more away there is no majority: the emptied one must not make one.
        world.Mons.Find(mon => mon != gone && !mon.IsLeader)!.Kill();
        Assert.NotEqual(ControlStatus.StatusOk, world.Ask(MonWorld.NewOsdRequest(1), seconds: 5).Status);
    }

    [Fact]
    public void A_monitor_that_the_log_no_longer_reaches_is_handed_the_store()
    {
        using MonWorld world = new(50, 3, diskBytes: 10 * Units.MiB);
        world.StartAll();
        world.RequireConverged(); // the third one may be without its store still
        MonNode away = world.Mons.Find(mon => !mon.IsLeader)!;
        away.Kill();
        for (int i = 0; i < 3000 && world.Leader!.Server!.Counters.StateTransfers == 0; i++)
        {
            uint id = (uint)i % 40;
            Assert.Equal(ControlStatus.StatusOk, (i < 40 ? world.NewOsd(id) : world.Ask(new ControlRequest
            {
                OsdBoot = MonWorld.BootOf(id),
            })).Status);
        }
        away.Start();
        world.Require(() => away.Lines.Exists(
            line => line.Contains("took over the whole store", StringComparison.Ordinal)), "a state transfer");
        world.Sim.RunFor(Units.NanosPerSecond);
        world.RequireConverged();
        // What was handed over is durable: it comes back with it, and may lead.
        away.CutPower();
        away.Start();
        world.Mons.Find(mon => mon != away)!.Kill();
        Assert.Equal(ControlStatus.StatusOk, world.NewOsd(100).Status);
        world.RequireConverged();
    }

    /// <summary>It led once, and what it has to give may be older than what is here.</summary>
    [Fact]
    [Reaches("mon: store of somebody who does not lead refused")]
    public void A_store_is_taken_from_nobody_but_the_leader()
    {
        using MonWorld world = new(61, 3);
        world.StartAll();
        _ = world.NewOsd(0);
        world.RequireConverged();
        MonNode from = world.Mons.Find(mon => !mon.IsLeader)!, to = world.Mons.FindLast(mon => !mon.IsLeader)!;
        ulong revision = to.Server!.Store.Revision;
        Assert.Equal(ControlStatus.StatusAgain, OfferStore(world, from, to, index: 1, term: 1));
        Assert.Equal(revision, to.Server.Store.Revision);
    }

    /// <summary>The leader's device is of an earlier moment. A majority follows it, so this
    /// monitor is the one to replace.</summary>
    [Fact]
    public void A_store_without_committed_changes_is_refused()
    {
        using MonWorld world = new(62, 3);
        world.StartAll();
        _ = world.NewOsd(0);
        world.RequireConverged();
        MonNode to = world.Mons.Find(mon => !mon.IsLeader)!;
        ulong revision = to.Server!.Store.Revision;
        Assert.Equal(ControlStatus.StatusWrongState, OfferStore(world, world.Leader!, to, index: 1_000_000, term: 0));
        Assert.Equal(revision, to.Server.Store.Revision);
        world.Require(() => to.Lines.Exists(line => line.Contains("have decided without", StringComparison.Ordinal)),
            "it says so");
    }

    private static ControlStatus OfferStore(MonWorld world, MonNode from, MonNode to, ulong index, ulong term)
    {
        ControlStatus? answer = null;
        world.Seat.Do(() => AskAsync().Start());
        world.Require(() => answer is not null, "an answer");
        return answer!.Value;

        async ReactorTask AskAsync()
        {
            Hello hello = new()
            {
                Role = PeerRole.Mon,
                NodeId = from.Id,
                Shard = NodeDialer.MonShard,
                Cluster = MonWorld.Cluster,
                Instance = MonWorld.Store(from.Id),
            };
            ControlChannel channel = new(world.Seat.Reactor, world.Seat.Transport, to.Address, in hello, new NoOwner());
            while (!channel.IsUp) { await world.Seat.Reactor.Delay(Units.NanosPerMilli); }
            ControlRequest offer = new() { StoreInstall = new StoreInstallRequest { Index = index, Term = term } };
            answer = (await channel.RequestAsync(offer, world.Seat.Reactor.NowNanos + Units.NanosPerSecond)).Status;
            channel.Close(Errno.ShutDown);
        }
    }

    private sealed class NoOwner : IControlChannelOwner
    {
        public void OnChannelUp(ControlChannel channel) { }

        public void OnPush(ControlChannel channel, ulong id, ControlPush push) { }

        public void OnChannelClosed(ControlChannel channel, Errno reason, string detail) { }
    }

    [Fact]
    public void A_silent_osd_is_down_after_two_seconds_but_not_because_the_monitor_slept()
    {
        using MonWorld world = new(60, 1);
        world.StartAll();
        world.NewOsd(0);
        OsdBootRequest boot = MonWorld.BootOf(0);
        ulong boots = world.Ask(new ControlRequest { OsdBoot = boot }).OsdBootResult.Boots;
        world.Mons[0].Host.Process!.Pause(20 * Units.NanosPerSecond);
        world.Sim.RunFor(21 * Units.NanosPerSecond);
        OsdHeartbeatRequest beat = new() { Id = 0, DeviceUuid = boot.DeviceUuid, Boots = boots, Full = true };
        Assert.False(world.Ask(new ControlRequest { OsdHeartbeat = beat }).OsdHeartbeatResult.WantBoot);
        world.Sim.RunFor(2500 * Units.NanosPerMilli);
        Assert.True(world.Ask(new ControlRequest { OsdHeartbeat = beat }).OsdHeartbeatResult.WantBoot);
    }

    [Fact]
    public void A_client_that_cannot_reach_any_monitor_says_so_in_time()
    {
        using MonWorld world = new(70, 3);
        world.Seat.Do(world.Client.Start);
        ControlReply reply = world.Ask(new ControlRequest { Status = new StatusRequest() }, seconds: 3);
        Assert.Equal(ControlStatus.StatusNoConnection, reply.Status);
        Assert.Contains("7300", reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Without_a_quorum_a_client_is_told_of_every_monitor_what_is_wrong()
    {
        using MonWorld world = new(71, 3);
        world.StartAll();
        for (int gone = 0; gone < 2; gone++) { world.Mons[gone].Kill(); }
        world.Sim.RunFor(5 * Units.NanosPerSecond);
        ControlReply reply = world.Ask(new ControlRequest { Status = new StatusRequest() }, seconds: 10);
        Assert.Contains("monitors answer but have no leader", reply.Text, StringComparison.Ordinal);
        Assert.Contains($"{world.Mons[2].Address}: this monitor has no leader", reply.Text, StringComparison.Ordinal);
        for (int gone = 0; gone < 2; gone++)
        {
            Assert.Contains($"{world.Mons[gone].Address}: ", reply.Text, StringComparison.Ordinal);
        }
    }
}
