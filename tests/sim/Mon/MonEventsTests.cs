using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>The event log over the ends of leaders.</summary>
public sealed class MonEventsTests
{
    private static List<EventRecord> Events(MonWorld world) =>
        [.. world.Ask(new ControlRequest { Events = new EventsRequest() }).EventsResult.Events.Reverse()];

    /// <summary>The leader dies at another moment of a command with each seed.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Each_event_is_there_once_after_new_leaders_and_a_power_cut(ulong seed)
    {
        using MonWorld world = new(seed, mons: 3);
        world.StartAll();
        _ = world.BootOsd(); // it never reports
        world.Sim.RunFor(8 * Units.NanosPerSecond);
        List<EventRecord> before = Events(world);
        Assert.Equal(["MON_LEADER", "CLUSTER_CREATED", "OSD_ADDED", "OSD_UP", "OSD_DOWN", "HEALTH_RAISED"],
            before.Select(one => one.Code));

        MonNode old = world.Leader!;
        List<ControlReply> answer = world.Begin(MonWorld.NewOsdRequest(1));
        world.Sim.RunFor((long)(seed * seed) * 50 * Units.NanosPerMicro);
        old.Kill();
        world.Sim.RunFor(9 * Units.NanosPerSecond);
        Assert.Contains(Events(world)[before.Count..], one => one.Text == $"mon.{world.Leader!.Id} leads");
        Assert.Single(Events(world), one => one.Text.StartsWith("MON_DOWN: ", StringComparison.Ordinal));

        old.Start();
        world.Require(() => answer.Count > 0, "an answer, for which the next leader may need all monitors");
        foreach (MonNode mon in world.Mons) { mon.CutPower(); }
        foreach (MonNode mon in world.Mons) { mon.Start(); }
        world.Sim.RunFor(12 * Units.NanosPerSecond);
        List<EventRecord> after = Events(world);
        Assert.Equal(before, after[..before.Count]);
        Assert.Equal(Enumerable.Range(1, after.Count), after.Select(one => (int)one.Number));
        Assert.Equal(2, after.Count(one => one.Code == "OSD_ADDED"));
        Assert.Equal(2, after.Count(one => one.Code == "HEALTH_RAISED"));
        Assert.Equal("MON_DOWN is over", Assert.Single(after, one => one.Code == "HEALTH_CLEARED").Text);
        world.RequireConverged();
    }

    [Fact]
    public void Monitors_that_come_and_go_are_told_and_a_new_one_has_the_whole_log()
    {
        using MonWorld world = new(seed: 5, mons: 1);
        world.StartAll();
        MonNode added = world.Add();
        added.Start();
        world.RequireMembers(world.Mons[0], added);
        Assert.Equal(ControlStatus.StatusOk, world.Remove(world.Mons[0]).Status);
        world.RequireMembers(added);
        Assert.Equal(["CLUSTER_CREATED", "MON_ADDED", "MON_JOINED", "MON_LEAVING", "MON_REMOVED"],
            Events(world).Select(one => one.Code).Where(code => code is not ("MON_LEADER" or ['H', ..])));
    }
}
