using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Two commands in three reach a follower first.</summary>
public sealed class RedirectTests
{
    [Fact]
    public void A_command_goes_on_to_the_leader_without_a_pause()
    {
        using MonWorld world = new(4, mons: 3);
        world.StartAll();
        world.Sim.RunFor(Units.NanosPerSecond);
        for (int client = 0; client < 8; client++)
        {
            List<ControlReply> replies =
                world.Begin(new() { ClusterFlags = new() }, asker: world.NewClient($"new{client}", keys: null));
            world.Sim.RunFor(19 * Units.NanosPerMilli); // virtual, and less than any pause
            Assert.Equal(ControlStatus.StatusOk, Assert.Single(replies).Status);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_refusal_is_stored_only_after_an_attempt_without_an_answer(bool isCutOff)
    {
        using MonWorld world = new(5, mons: 3);
        world.StartAll();
        Assert.Equal(ControlStatus.StatusOk, world.Ask(new() { ClusterFlags = new() }).Status);
        world.Sim.RunFor(5 * Units.NanosPerSecond);
        MonNode leader = world.Leader!;
        int outcomes = Outcomes();
        if (isCutOff) { world.Sim.Network.CutBoth(world.ClientHost, leader.Host); }
        Assert.Equal(ControlStatus.StatusNotFound, world.Ask(new() { PoolRemove = new() { Name = "none" } }).Status);
        Assert.Equal(isCutOff ? outcomes + 1 : outcomes, Outcomes());

        int Outcomes() => leader.Server!.Store.Values
            .Count(one => one.Key.StartsWith(StoreKeys.Requests, StringComparison.Ordinal));
    }
}
