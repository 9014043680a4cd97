using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>The turn for restarts, and stored settings, over the ends of leaders.</summary>
public sealed class MonRestartTests
{
    private const uint TtlMillis = 8000;

    [Theory]
    [InlineData(1, 3)]
    [InlineData(2, 3)]
    [InlineData(3, 1)]
    public void The_turn_stays_with_a_holder_that_restarts_the_leader_and_ends_with_its_holder(ulong seed, int mons)
    {
        using MonWorld world = new(seed, mons);
        world.StartAll();
        Assert.True(Turn(world, holder: 1).Granted);
        Assert.Equal(ControlStatus.StatusOk, world.Ask(new ControlRequest
        {
            ConfigSet = new ConfigSetRequest { Target = "osd", Name = "spin_us", Value = "7" },
        }).Status);
        for (int round = 0; round < 4; round++)
        {
            Pass(world, TtlMillis - 1000); // with the restart the holder is silent for longer than its time
            MonNode leader = world.Leader!;
            leader.CutPower();
            Pass(world, 3000);
            leader.Start();
            TurnResult other = Turn(world, holder: 2);
            Assert.Equal((false, "h1"), (other.Granted, other.Host));
            _ = Turn(world, holder: 2, release: true);
            Pass(world, 1000);
            Assert.True(Turn(world, holder: 1).Granted);
        }
        ulong revision = world.Leader!.Server!.Store.Revision;
        for (int renewal = 0; renewal < 3; renewal++)
        {
            Pass(world, TtlMillis - 1000);
            Assert.False(Turn(world, holder: 2).Granted);
            Assert.True(Turn(world, holder: 1).Granted);
        }
        Assert.Equal(revision, world.Leader!.Server!.Store.Revision);

        Pass(world, TtlMillis);
        Assert.True(Turn(world, holder: 2).Granted);
        Assert.False(Turn(world, holder: 1).Granted);
        _ = Turn(world, holder: 2, release: true);
        Assert.True(Turn(world, holder: 3).Granted);
        Setting kept = Assert.Single(world.Ask(new ControlRequest { ConfigList = new() }).ConfigListResult.Stored);
        Assert.Equal(("osd.spin_us", "7"), (kept.Name, kept.Value));
        world.RequireConverged();
    }

    [Fact]
    public void A_monitor_may_stop_only_while_the_others_follow()
    {
        using MonWorld world = new(seed: 4, mons: 3);
        world.StartAll();
        world.RequireConverged();
        MonNode[] followers = [.. world.Mons.Where(mon => !mon.IsLeader)];
        Assert.Equal(StopVerdict.StopYes, Verdict(world, followers[0]));
        followers[1].Kill();
        Pass(world, 20); // far less than the election time
        Assert.Equal(StopVerdict.StopWait, Verdict(world, followers[0]));
        Assert.Equal(StopVerdict.StopYes, Verdict(world, followers[1]));
        followers[1].Start();
        Pass(world, 5000);
        Assert.Equal(StopVerdict.StopYes, Verdict(world, followers[0]));
    }

    [Fact]
    public void Monitors_report_again_after_each_recovery_of_the_map()
    {
        using MonWorld world = new(seed: 5, mons: 3);
        using ConfigReload settings = new(() => new FastblockConfig(), "mon");
        settings.Follow(new Log("mon", world.Seat.Reactor.Clock, new NoLines(), LogLevel.Error));
        world.Mons.ForEach(mon => mon.Settings = settings);
        world.StartAll();
        for (int round = 0; round < 2; round++)
        {
            Pass(world, 3000);
            Epoch foreign = new(world.Leader!.Server!.Store.Revision + 100);
            world.Seat.Do(() => world.Client.OnMapKnown(foreign, era: 5));
            Assert.Equal(ControlStatus.StatusWrongState, world.Ask(new ControlRequest { Versions = new() }).Status);
            Assert.True(world.Ask(new ControlRequest { MonRecover = new() { Force = true } }).MonRecoverResult.Done);
            Pass(world, 3000);
            Assert.Equal(Enumerable.Repeat(settings.Describe("").Version, 3),
                world.Ask(new ControlRequest { Versions = new() }).VersionsResult.Servers.Select(mon => mon.Version));
        }
    }

    private static StopVerdict Verdict(MonWorld world, MonNode mon) =>
        world.Ask(new ControlRequest { OkToStop = new OkToStopRequest { Mons = { mon.Id } } }).OkToStopResult.Verdict;

    private static void Pass(MonWorld world, long millis) =>
        _ = world.Sim.RunUntil(() => false, millis * Units.NanosPerMilli);

    private static TurnResult Turn(MonWorld world, int holder, bool release = false) => world.Ask(new ControlRequest
    {
        Turn = new TurnRequest
        {
            Holder = UuidBytes.ToBytes(new Guid(holder, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1)),
            Host = $"h{holder}",
            TtlMs = TtlMillis,
            Release = release,
        },
    }).TurnResult;

    private sealed class NoLines : ILogOutput
    {
        public void Write(string line) { }
    }
}
