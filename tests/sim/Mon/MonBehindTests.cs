using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Monitors that hear of a map which they have not made.</summary>
public sealed class MonBehindTests
{
    private static readonly ControlRequest NewImage = new()
    {
        ImageCreate = new ImageCreateRequest { Pool = "vol", Name = "x", SizeBytes = Units.MiB },
    };

    /// <summary>A monitor that was made again for an old cluster: it may hear of that
    /// before it has begun its own.</summary>
    [Fact]
    public void One_that_is_made_anew_hears_of_the_old_map_at_any_moment()
    {
        for (ulong seed = 1; seed <= 60; seed++)
        {
            using MonWorld world = new(seed, mons: 1);
            world.Seat.Do(() => world.Client.OnMapKnown(new Epoch(100), era: 5));
            world.Seat.Do(world.Client.Start);
            List<ControlReply> first = world.Begin(NewImage.Clone());
            world.Sim.RunFor((long)(seed % 7) * Units.NanosPerMilli);
            world.Mons[0].Start();
            world.Require(() => first.Count > 0, $"an answer, seed {seed}");
            Assert.Equal(ControlStatus.StatusWrongState, first[0].Status);
            Assert.Equal("MON_STORE_OLD",
                Assert.Single(world.Ask(new ControlRequest { Health = new HealthRequest() }).HealthResult.Items).Code);
            Assert.NotNull(world.Ask(new ControlRequest { Status = new StatusRequest() }).StatusResult);
        }
    }

    /// <summary>The monitor waits 1.5 s for OSDs. Its refusal may fall between two attempts of the client.</summary>
    [Theory]
    [InlineData(1000)]
    [InlineData(1497)]
    [InlineData(1500)]
    public void A_late_refusal_of_a_recovery_reaches_the_client(int attemptMillis)
    {
        using MonWorld world = new(5, mons: 1);
        world.StartAll();
        world.Seat.Do(() => world.Client.OnMapKnown(new Epoch(100), era: 5));
        Assert.Equal(ControlStatus.StatusWrongState, world.Ask(NewImage.Clone()).Status);
        ControlReply refused =
            world.Ask(new() { MonRecover = new() }, asker: world.NewClient("operator", keys: null, attemptMillis));
        Assert.StartsWith("no OSD that answers", refused.Text, StringComparison.Ordinal);
        Assert.Equal("the monitors did not answer in time", world.Ask(new() { MonRecover = new() }, seconds: 1).Text);
    }

    [Fact]
    public void A_request_that_is_repeated_during_the_last_commit_gets_the_first_report()
    {
        using MonWorld world = MakeOldStore();
        ulong before = world.Leader!.Server!.Store.Revision;
        world.Mons[0].Host.Disks[0].Faults = new() { WriteDelayNanos = 400 * Units.NanosPerMilli };
        ControlReply reply = world.Ask(Forced(), asker: world.NewClient("operator", keys: null, 1700));
        Assert.Equal((before, 100UL), (reply.MonRecoverResult.Epoch, reply.MonRecoverResult.KnownEpoch));
    }

    /// <summary>The monitor waits 1.5 s for OSDs, and then compares the maps in 27 steps of 50 ms.</summary>
    [Fact]
    public void An_OSD_that_comes_during_the_comparison_counts()
    {
        for (int millis = 1475; millis < 2850; millis += 50)
        {
            using MonWorld world = MakeOldStore(stepMillis: 50);
            List<ControlReply> done = world.Begin(Forced());
            world.Sim.RunFor(millis * Units.NanosPerMilli);
            world.Seat.Do(() => world.Client.OnMapKnown(new Epoch(200), era: 5));
            _ = world.Begin(new ControlRequest { OsdBoot = MonWorld.BootOf(0) });
            world.Require(() => done.Count > 0, "the recovery");
            Assert.Equal(200UL, done[0].MonRecoverResult.KnownEpoch);
        }
    }

    /// <summary>The operator restarts the OSDs, and asks before they are up.</summary>
    [Fact]
    public void Recovery_of_an_empty_store_waits_for_the_first_OSD_and_is_refused_without_one()
    {
        using MonWorld world = new(7, mons: 1);
        world.StartAll();
        ControlRequest recover = new() { MonRecover = new MonRecoverRequest { Force = true } };
        ControlReply refused = world.Ask(recover.Clone());
        Assert.Equal(ControlStatus.StatusWrongState, refused.Status);
        Assert.Contains("most OSDs have not come", refused.Text, StringComparison.Ordinal);

        world.Sim.RunFor(10 * Units.NanosPerSecond);
        List<ControlReply> early = world.Begin(recover.Clone());
        world.Sim.RunFor(Units.NanosPerSecond);
        Assert.Empty(early);
        world.Seat.Do(() => world.Client.OnMapKnown(new Epoch(100), era: 5));
        _ = world.Begin(new ControlRequest { Health = new HealthRequest() });
        world.Require(() => early.Count > 0, "an answer");
        Assert.True(early[0].MonRecoverResult.Done);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void They_serve_nothing_over_restarts_until_they_are_told_to_go_on(int mons)
    {
        using MonWorld world = new(5, mons);
        world.StartAll();
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        ulong before = world.Leader!.Server!.Store.Revision;

        world.Seat.Do(() => world.Client.OnMapKnown(new Epoch(before + 100), era: 5));
        ControlReply refused = world.Ask(NewImage.Clone());
        Assert.Equal(ControlStatus.StatusWrongState, refused.Status);
        Assert.Contains("'fastblock mon recover'", refused.Text, StringComparison.Ordinal);
        foreach (MonNode mon in world.Mons)
        {
            mon.Host.Kill();
            mon.Start();
        }
        Assert.Equal(ControlStatus.StatusWrongState, world.Ask(NewImage.Clone()).Status);
        HealthItem item = Assert.Single(
            world.Ask(new ControlRequest { Health = new HealthRequest() }).HealthResult.Items);
        Assert.Equal("MON_STORE_OLD", item.Code);
        StatusResult status = world.Ask(new ControlRequest { Status = new StatusRequest() }).StatusResult;
        Assert.Equal((1u, HealthLevel.HealthErr), (status.Pools, status.Health.Level));

        // Nobody but the client has named that map, so there is none to be taken over.
        Assert.Equal(ControlStatus.StatusWrongState,
            world.Ask(new ControlRequest { MonRecover = new MonRecoverRequest() }).Status);
        MonRecoverResult done = world.Ask(
            new ControlRequest { MonRecover = new MonRecoverRequest { Force = true } }).MonRecoverResult;
        Assert.Equal((true, 0UL), (done.Done, done.OsdEpoch));
        Assert.Equal(ControlStatus.StatusOk, world.Ask(NewImage.Clone()).Status);
        world.Require(() => world.Client.Map.TryGetImage("vol", "x", out _), "the client gets the new map");
        Assert.True(world.Client.Map.Epoch.Value > before + 100);
        Assert.Equal(0u,
            world.Ask(new ControlRequest { MonRecover = new MonRecoverRequest() }).MonRecoverResult.KnownEpoch);
    }

    /// <summary>What was asked for before it was noticed is refused, too, unless it was decided by then.</summary>
    [Fact]
    public void Commands_that_wait_when_it_is_noticed_are_not_done()
    {
        using MonWorld world = new(6, mons: 1);
        world.StartAll();
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        List<List<ControlReply>> made = [];
        for (int i = 0; i < 5; i++)
        {
            made.Add(world.Begin(new ControlRequest
            {
                ImageCreate = new ImageCreateRequest { Pool = "vol", Name = $"i{i}", SizeBytes = Units.MiB },
            }));
        }
        List<ControlReply> status = world.Begin(new ControlRequest { Status = new() });
        List<ControlReply> health = world.Begin(new ControlRequest { Health = new() });
        world.Seat.Do(() => world.Client.OnMapKnown(new Epoch(1000), era: 5));
        List<ControlReply> notice = world.Begin(new ControlRequest { Health = new HealthRequest() });
        world.Require(() => notice.Count > 0 && made.TrueForAll(reply => reply.Count > 0), "all answers");
        Assert.Equal(ControlStatus.StatusOk, made[0][0].Status);
        Assert.Equal(ControlStatus.StatusWrongState, made[^1][0].Status);
        // Status and health are answered, although they waited in the same queue.
        world.Require(() => status.Count > 0 && health.Count > 0, "status and health");
        Assert.NotEmpty(notice[0].HealthResult.Items);
        Assert.Equal(notice[0].HealthResult, status[0].StatusResult?.Health);
        Assert.Equal(notice[0].HealthResult, health[0].HealthResult);
        Assert.Equal(made.FindAll(reply => reply[0].Status is ControlStatus.StatusOk).Count,
            world.Leader!.Server!.Store.Map.ImageCount);
    }

    [Fact]
    public void A_follower_sends_no_map_to_an_osd_that_knows_another_one()
    {
        using MonWorld world = new(7, mons: 3);
        world.StartAll();
        _ = world.BootOsd();
        world.RequireConverged();
        MonClient osd = new(world.Seat.Reactor, world.Seat.Transport, new MonClientOptions
        {
            Mons = [world.Mons.Find(mon => !mon.IsLeader)!.Address],
            Role = PeerRole.Osd,
            Instance = new Guid("c1c1c1c1-0000-0000-0000-000000000002"),
            Cluster = MonWorld.Cluster,
        }, world.Sim.Prng.Fork());
        world.Seat.Do(() => osd.OnMapKnown(new Epoch(3), era: 5));
        world.Seat.Do(osd.Start);
        _ = world.Begin(new ControlRequest { OsdBoot = MonWorld.BootOf(0) }, asker: (world.Seat, osd));
        world.Require(() => world.Leader is { Server.IsStoreOld: true }, "the leader hears of it");
        Assert.False(osd.IsMapReady);
    }

    /// <summary>All shards of an OSD know the epoch, the first one also the era.</summary>
    [Fact]
    public void The_era_of_a_map_stays_known_when_somebody_names_only_its_epoch()
    {
        using MonWorld world = new(7, mons: 1);
        world.StartAll();
        _ = world.BootOsd();
        MonClient other = new(world.Seat.Reactor, world.Seat.Transport, new MonClientOptions
        {
            Mons = [world.Mons[0].Address],
            Instance = new Guid("c1c1c1c1-0000-0000-0000-000000000002"),
            Cluster = MonWorld.Cluster,
        }, world.Sim.Prng.Fork());
        world.Seat.Do(() =>
        {
            other.OnMapKnown(new Epoch(3), era: 5);
            other.OnMapKnown(new Epoch(3), era: 0);
            other.Start();
        });
        world.Require(() => world.Leader is { Server.IsStoreOld: true },
            "the monitor notices a map that it has not made");
    }

    private static ControlRequest Forced() => new() { MonRecover = new() { Force = true, WithoutOsds = true } };

    private static MonWorld MakeOldStore(int stepMillis = 1)
    {
        MonWorld world = new(5, mons: 1);
        world.Options = world.Options with { StepRestNanos = stepMillis * Units.NanosPerMilli };
        world.StartAll();
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        world.Seat.Do(() => world.Client.OnMapKnown(new Epoch(100), era: 5));
        Assert.Equal(ControlStatus.StatusWrongState, world.Ask(NewImage.Clone()).Status);
        return world;
    }
}
