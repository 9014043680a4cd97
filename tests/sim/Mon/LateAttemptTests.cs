using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Goal: a command that is refused never takes effect, although the network delays its first attempt.
/// </summary>
public sealed class LateAttemptTests
{
    private const long Second = Units.NanosPerSecond;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_refused_removal_spares_a_later_key_of_that_name(bool hasElection) => RunLateRemoval(hasElection);

    [Fact]
    public void An_expired_attempt_that_runs_would_be_noticed() => _ =
        Defect.MustBeNoticed(SabotageKind.ExpiredAttemptRuns, "has taken effect", () => RunLateRemoval(true));

    [Fact]
    public void A_refusal_that_the_monitors_do_not_keep_is_an_unknown_outcome_after_an_open_attempt() =>
        RunUnknownKey();

    [Fact]
    public void A_forgotten_open_attempt_would_be_noticed() => _ =
        Defect.MustBeNoticed(SabotageKind.OpenAttemptForgotten, "StatusPermission", RunUnknownKey);

    /// <summary>The leader sends its entry, hears no follower, and steps down. The next one commits the entry.
    /// </summary>
    [Fact]
    public void A_command_that_removes_its_own_key_is_not_refused_after_the_leader_has_dropped_it()
    {
        using MonWorld world = MonKeysTests.Make(1);
        (SimSeat, MonClient) asker = MonKeysTests.NewClient(world, "leaving", (ulong)AuthRight.Admin);
        _ = MonKeysTests.NewKey(world, "staying", (ulong)AuthRight.Admin);
        Assert.Equal(ControlStatus.StatusNotFound, world.Ask(Removal(), asker: asker).Status);
        MonNode first = world.Leader!;
        world.Mons.FindAll(mon => mon != first).ForEach(mon => world.Sim.Network.Cut(mon.Host, first.Host));
        List<ControlReply> replies = world.Begin(new() { AuthRemove = new() { Name = "leaving" } }, asker: asker);
        world.Require(() => !first.IsLeader, "it steps down");
        world.Sim.Network.HealAll();
        world.Require(() => replies.Count > 0, "the answer");
        Assert.False(world.Leader!.Server!.Store.Map.Clients.TryGet("leaving", out _));
        Assert.Equal(ControlStatus.StatusTimeout, replies[0].Status);
    }

    [Fact]
    public void A_client_without_a_map_gets_its_first_ticket_without_a_pause()
    {
        using MonWorld world = MonKeysTests.Make(1, mons: 1);
        (SimSeat, MonClient) asker = world.NewClient("new", keys: null);
        List<ControlReply> replies = world.Begin(Removal(), asker: asker);
        world.Sim.RunFor(19 * Units.NanosPerMilli); // virtual, and less than any pause
        Assert.Equal(ControlStatus.StatusNotFound, Assert.Single(replies).Status);
    }

    private static ControlRequest Removal() => new() { AuthRemove = new() { Name = "guest" } };

    private static void RunLateRemoval(bool hasElection)
    {
        using MonWorld world = MonKeysTests.Make(1);
        MonNode first = world.Leader!;
        // It watches a follower, because a monitor without a leader would close that connection.
        MonNode follower = world.Mons.Find(mon => mon != first)!;
        (SimSeat Seat, MonClient) asker = world.NewClient("asker", keys: null, mons: [follower]);
        Assert.Equal(ControlStatus.StatusNotFound, world.Ask(Removal(), asker: asker).Status);
        SimHost host = asker.Seat.Process.Host;
        world.Sim.Network.Faults.DeadPeerNanos = 1000 * Second;
        world.Sim.Network.CutBoth(host, first.Host);
        // The follower passes the retry on.
        Assert.Equal(ControlStatus.StatusNotFound, world.Ask(Removal(), asker: asker).Status);
        if (hasElection) { ElectAgain(world, first); }
        _ = MonKeysTests.NewKey(world, "guest", (ulong)AuthRight.SeeStatus);
        // Only the first attempt gets through, or a reset could overtake it.
        world.Sim.Network.Heal(host, first.Host);
        world.Sim.Network.Cut(first.Host, host);
        world.Sim.RunFor(Second);
        Assert.True(first.Server!.Store.Map.Clients.TryGet("guest", out _), "the refused command has taken effect");
    }

    private static void RunUnknownKey()
    {
        using MonWorld world = MonKeysTests.Make(1, mons: 1);
        (SimSeat Seat, MonClient) asker = MonKeysTests.NewClient(world, "leaving", (ulong)AuthRight.Admin);
        _ = MonKeysTests.NewKey(world, "staying", (ulong)AuthRight.Admin);
        Assert.Equal(ControlStatus.StatusNotFound, world.Ask(Removal(), asker: asker).Status);
        world.Sim.Network.SlowDown(asker.Seat.Process.Host, world.Leader!.Host, 40 * Second);
        List<ControlReply> replies = world.Begin(Removal(), asker: asker);
        world.Sim.RunFor(Units.NanosPerMilli);
        world.Sim.Network.HealAll();
        Assert.Equal(ControlStatus.StatusOk, world.Ask(new() { AuthRemove = new() { Name = "leaving" } }).Status);
        world.Require(() => replies.Count > 0, "the answer to the retry");
        Assert.Equal(ControlStatus.StatusTimeout, replies[0].Status);
        Assert.Contains("an earlier attempt may take effect", replies[0].Text, StringComparison.Ordinal);
        Assert.Equal(ControlStatus.StatusPermission, world.Ask(Removal(), asker: asker).Status);
    }

    /// <summary>Makes a monitor lose the lead and win it again, while its connections with clients last.</summary>
    private static void ElectAgain(MonWorld world, MonNode leader)
    {
        do
        {
            MonNode[] others = [.. world.Mons.FindAll(mon => mon != leader)];
            Array.ForEach(others, mon => mon.Kill());
            world.Require(() => !leader.IsLeader, "it steps down");
            others[0].Start();
            world.Require(() => world.Leader is not null, "an election");
            others[1].Start();
        }
        while (world.Leader != leader);
    }
}
