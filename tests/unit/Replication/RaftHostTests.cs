using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Replication;

public sealed class RaftHostTests
{
    [Fact]
    public void Three_replicas_elect_one_leader_and_apply_the_same_entries()
    {
        using ReplicaWorld world = new(1);
        world.StartAll();
        ReplicaNode leader = world.WaitForLeader();
        List<Waiter> waiters = [];
        for (ulong i = 1; i <= 200; i++) { waiters.Add(world.Propose(leader, i, blocks: (int)(i % 5))); }
        world.Settle();
        world.CheckAgreement();
        Assert.All(waiters, w => Assert.Equal((1, 0), (w.Commits, w.Drops)));
        Assert.Equal(200, world.Acknowledged.Count);
        Assert.All(world.Nodes, n => Assert.Equal(1, n.Created));
    }

    [Fact]
    [KnownFault]
    public void Stalled_groups_let_an_idle_one_propose_until_they_hold_a_quarter_of_the_log()
    {
        const int Groups = 96;
        using ReplicaWorld world = new(1, groups: Groups) { Preferred = new NodeId(0) };
        world.StartAll();
        world.Sim.RunFor(10 * Units.NanosPerSecond);
        ReplicaNode leader = world.Nodes[0];
        foreach (ReplicaNode node in world.Nodes[1..]) { node.Disk.Faults.WriteDelayNanos = 60 * Units.NanosPerSecond; }
        while (Propose(0) == Errno.None) { }
        Assert.Equal(Errno.Again, Propose(1));
        world.Sim.RunFor(Units.NanosPerSecond);
        int group = 1;
        while (Propose(group) == Errno.None) { group++; }
        Assert.Equal(Errno.Again, Propose(group));
        Assert.InRange(leader.Host!.UnappliedBytes, leader.Log!.TotalBytes / 4, leader.Log.TotalBytes / 3);

        Errno Propose(int to)
        {
            Errno status = Errno.None;
            leader.Seat.Do(() => status = ReplicaWorld.ProposeNow(leader, 1, blocks: 32, to, waiter: null));
            world.Sim.RunFor(5 * Units.NanosPerMilli);
            return status;
        }
    }

    [Fact]
    public void What_was_acknowledged_survives_a_crash_of_all_nodes()
    {
        using ReplicaWorld world = new(2);
        world.StartAll();
        ReplicaNode leader = world.WaitForLeader();
        for (ulong i = 1; i <= 100; i++) { _ = world.Propose(leader, i, blocks: 2); }
        world.Settle();
        foreach (ReplicaNode node in world.Nodes)
        {
            world.Save(node);
            node.CutPower();
        }
        world.StartAll(format: false);
        leader = world.WaitForLeader();
        for (ulong i = 101; i <= 200; i++) { _ = world.Propose(leader, i, blocks: 1); }
        world.Settle();
        world.CheckAgreement();
        Assert.Equal(200, world.Acknowledged.Count);
    }

    /// <summary>A follower that came back and replays is heard long before it has everything.</summary>
    [Fact]
    public void Members_that_lack_committed_entries_can_be_told_from_those_that_have_them()
    {
        using ReplicaWorld world = new(4);
        world.StartAll();
        ReplicaNode leader = world.WaitForLeader();
        _ = world.Propose(leader, 1, blocks: 1);
        world.Settle();
        RaftGroup group = leader.Group!;
        Span<NodeId> seen = stackalloc NodeId[3];
        Assert.Equal(3, group.CopyMembersSeen(seen));
        Assert.Equal(3, group.CopyMembersSeen(seen, group.Commit));
        Assert.Equal(1, group.CopyMembersSeen(seen, group.Commit.Next));
        Assert.Equal(leader.Id, seen[0]);
    }

    [Fact]
    public void A_restarted_follower_catches_up_from_the_leaders_log_on_the_device()
    {
        using ReplicaWorld world = new(3)
        {
            LogOptions = new() { CacheBytes = 64 * 1024, CacheEntries = 8, HeaderCacheBytes = 16 * 1024 },
        };
        world.StartAll();
        ReplicaNode leader = world.WaitForLeader();
        ReplicaNode follower = world.Nodes[(int)((leader.Id.Value + 1) % 3)];
        world.Save(follower);
        follower.Kill();
        for (ulong i = 1; i <= 300; i++)
        {
            _ = world.Propose(leader, i, blocks: 3);
            world.Sim.RunFor(2 * Units.NanosPerMilli);
        }
        follower.Start(format: false);
        world.Settle();
        world.CheckAgreement();
        Assert.Equal(300, world.Acknowledged.Count);
        Assert.Empty(leader.Machine.StateTransfersAsked);
    }

    /// <summary>A slow read outlasts the leadership that it was begun for, and the next one, which has put
    /// other entries in their place.</summary>
    [Fact]
    public void What_was_read_back_for_a_follower_counts_only_as_long_as_the_log_says_the_same()
    {
        using ReplicaWorld world = new(31)
        {
            LogOptions = new() { CacheBytes = 16 * 1024, CacheEntries = 4, HeaderCacheBytes = 16 * 1024 },
        };
        world.StartAll();
        ReplicaNode leader = world.WaitForLeader();
        ReplicaNode next = world.Nodes[(int)((leader.Id.Value + 1) % 3)],
            behind = world.Nodes[(int)((leader.Id.Value + 2) % 3)];
        world.Settle();
        world.Sim.Network.Isolate(behind.SimHost);
        for (ulong i = 1; i <= 4; i++) { Propose(leader, i); }
        world.Sim.Network.Isolate(next.SimHost);
        for (ulong i = 5; i <= 7; i++) { Propose(leader, i); } // nobody else gets these
        leader.Disk.Faults = new DiskFaults { SlowFactor = 300_000 };
        world.Sim.Network.Heal(leader.SimHost, behind.SimHost);
        world.Sim.RunFor(50 * Units.NanosPerMilli);
        leader.Disk.Faults = new DiskFaults();
        world.Sim.Network.HealAll();
        world.Sim.Network.Isolate(leader.SimHost);
        Assert.True(world.Sim.RunUntil(() => next.Group!.IsLeader, 10 * Units.NanosPerSecond));
        world.Sim.Network.HealAll();
        world.Sim.Network.Isolate(behind.SimHost);
        Assert.True(world.Sim.RunUntil(() => next.Group!.IsReady, 10 * Units.NanosPerSecond));
        for (ulong i = 11; i <= 13; i++) { Propose(next, i); }
        world.Sim.RunFor(300 * Units.NanosPerMilli);
        world.Sim.Network.HealAll();
        world.Sim.Network.Isolate(next.SimHost);
        Assert.True(world.Sim.RunUntil(() => leader.Group!.IsReady, 60 * Units.NanosPerSecond));
        world.Sim.RunFor(60 * Units.NanosPerSecond);
        world.Sim.Network.HealAll();
        world.Settle();
        world.CheckAgreement();

        void Propose(ReplicaNode node, ulong stamp)
        {
            _ = world.Propose(node, stamp, blocks: 1);
            world.Sim.RunFor(2 * Units.NanosPerMilli);
        }
    }

    [Fact]
    [Reaches("replication: no buffer to read back an entry")]
    public void A_follower_catches_up_when_its_leader_has_buffers_again()
    {
        using ReplicaWorld world = new(14)
        {
            LogOptions = new() { CacheBytes = 64 * 1024, CacheEntries = 8, HeaderCacheBytes = 16 * 1024 },
        };
        world.StartAll();
        ReplicaNode leader = world.WaitForLeader();
        ReplicaNode follower = world.Nodes[(int)((leader.Id.Value + 1) % 3)];
        world.Save(follower);
        follower.Kill();
        for (ulong i = 1; i <= 100; i++)
        {
            _ = world.Propose(leader, i, blocks: 3);
            world.Sim.RunFor(2 * Units.NanosPerMilli);
        }
        List<PooledBuffer> taken = [];
        leader.Seat.Do(() =>
        {
            while (leader.Seat.Buffers.TryRent(Units.BlockBytes) is { } buffer) { taken.Add(buffer); }
        });
        follower.Start(format: false);
        world.Sim.RunFor(Units.NanosPerSecond);
        Assert.True(follower.Group!.LastIndex < leader.Group!.LastIndex);
        leader.Seat.Do(() => taken.ForEach(buffer => buffer.Release()));
        world.Settle();
        world.CheckAgreement();
        Assert.Equal(100, world.Acknowledged.Count);
    }

    [Fact]
    public void A_follower_that_the_log_no_longer_reaches_gets_the_state_handed_over()
    {
        using ReplicaWorld world = new(4, diskBytes: 4 * Units.MiB) { SegmentBytes = 256 * 1024 };
        world.StartAll();
        ReplicaNode leader = world.WaitForLeader();
        ReplicaNode follower = world.Nodes[(int)((leader.Id.Value + 1) % 3)];
        world.Save(follower);
        follower.Kill();
        for (ulong i = 1; i <= 400; i++)
        {
            _ = world.Propose(leader, i, blocks: 8);
            world.Sim.RunFor(5 * Units.NanosPerMilli);
        }
        Assert.True(leader.Group!.BaseIndex.Value > 0, "the log was never cleaned");
        follower.Start(format: false);
        world.Settle();
        world.CheckAgreement();
        Assert.NotEmpty(leader.Machine.StateTransfersAsked);
        Assert.False(follower.Group!.IsRecovering);
    }

    [Fact]
    public void The_preferred_leader_gets_the_leadership_when_it_has_caught_up()
    {
        using ReplicaWorld world = new(6) { Preferred = new NodeId(2) };
        world.Nodes[0].Start(format: true);
        world.Nodes[1].Start(format: true);
        ReplicaNode leader = world.WaitForLeader();
        for (ulong i = 1; i <= 50; i++) { _ = world.Propose(leader, i); }
        world.Nodes[2].Start(format: true);
        Assert.True(world.Sim.RunUntil(() => world.Leader()?.Id.Value == 2, 20 * Units.NanosPerSecond));
        world.Settle();
        world.CheckAgreement();
    }

    /// <summary>It is heard again by the others before its clients have found it: they
    /// must not have to wait for it.</summary>
    [Fact]
    public void The_preferred_leader_that_was_cut_off_leads_again_only_after_a_while()
    {
        using ReplicaWorld world = new(16) { Preferred = new NodeId(2) };
        world.StartAll();
        Assert.True(world.Sim.RunUntil(() => world.Leader()?.Id.Value == 2, 20 * Units.NanosPerSecond));
        world.Sim.Network.Isolate(world.Nodes[2].SimHost);
        Assert.True(world.Sim.RunUntil(() => world.Leader() is { } other && other.Id.Value != 2
            && !world.Nodes[2].Group!.IsLeader, 20 * Units.NanosPerSecond));
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        world.Sim.Network.HealAll();
        Assert.False(world.Sim.RunUntil(() => world.Nodes[2].Group!.IsLeader, 5 * Units.NanosPerSecond / 2));
        Assert.True(world.Sim.RunUntil(() => world.Leader()?.Id.Value == 2, 20 * Units.NanosPerSecond));
        world.Settle();
        world.CheckAgreement();
    }

    /// <summary>Nobody has to miss it: well before an election timeout somebody else leads all its
    /// groups, and nothing is lost.</summary>
    [Fact]
    public void A_node_that_ends_in_good_order_hands_all_its_groups_over()
    {
        using ReplicaWorld world = new(7, groups: 20) { Preferred = new NodeId(1) };
        world.StartAll();
        bool allLed = world.Sim.RunUntil(
            () => Enumerable.Range(0, 20).All(g => world.Leader(g)?.Id.Value == 1), 30 * Units.NanosPerSecond);
        Assert.True(allLed);
        ReplicaNode old = world.Nodes[1];
        for (int g = 0; g < 20; g++) { _ = world.Propose(old, (ulong)g + 1, group: g); }
        Retire(world, [old], maxMillis: 100);
        Assert.All(old.Groups, group => Assert.False(group.IsLeader));
        Assert.True(world.Sim.RunUntil(
            () => Enumerable.Range(0, 20).All(g => world.Leader(g) is { } leader && leader != old),
            100 * Units.NanosPerMilli));
        // it is still there and preferred, and yet nobody gives it anything
        world.Sim.RunFor(10 * Units.NanosPerSecond);
        Assert.All(old.Groups, group => Assert.False(group.IsLeader));
        world.Settle();
        world.CheckAgreement();
    }

    [Theory]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    [InlineData(11)]
    public void When_all_end_together_none_waits_for_another(ulong seed)
    {
        using ReplicaWorld world = new(seed, groups: 5);
        world.StartAll();
        Assert.True(world.Sim.RunUntil(() => Enumerable.Range(0, 5).All(g => world.Leader(g) is not null),
            30 * Units.NanosPerSecond));
        Retire(world, world.Nodes, maxMillis: 100);
    }

    /// <summary>Lets nodes retire at the same time and waits for all of them.</summary>
    private static void Retire(ReplicaWorld world, List<ReplicaNode> nodes, int maxMillis)
    {
        int ended = 0;
        foreach (ReplicaNode node in nodes)
        {
            node.Seat.Do(() => RetireAsync(node).Forget(error => throw new InvalidOperationException("retire", error)));
        }
        Assert.True(world.Sim.RunUntil(() => ended == nodes.Count, maxMillis * Units.NanosPerMilli),
            "it takes too long");

        async ReactorTask RetireAsync(ReplicaNode node)
        {
            await node.Host!.RetireAsync(Units.NanosPerSecond);
            ended++;
        }
    }

    [Fact]
    public void A_deposed_leader_drops_its_waiters_and_serves_no_read()
    {
        using ReplicaWorld world = new(7);
        world.StartAll();
        ReplicaNode old = world.WaitForLeader();
        _ = world.Propose(old, 1);
        world.Settle();
        world.Sim.Network.Isolate(old.SimHost);
        Waiter lost = world.Propose(old, 2);
        Assert.True(world.Sim.RunUntil(() => world.Leader() is { } l && l != old, 10 * Units.NanosPerSecond));
        ReadStatus status = ReadStatus.Ready;
        old.Seat.Do(() => status = old.Group!.TryBeginRead(new Waiter()));
        world.Sim.RunFor(Units.NanosPerSecond);
        Assert.NotEqual(ReadStatus.Ready, status);
        Assert.Equal((0, 1), (lost.Commits, lost.Drops));
        _ = world.Propose(world.Leader()!, 3);
        world.Sim.Network.HealAll();
        world.Settle();
        world.CheckAgreement();
        Assert.DoesNotContain(2UL, world.Nodes[0].Machine.Applied.Values);
        Assert.All(world.Nodes, n => Assert.Equal(0UL, n.Machine.Reservations));
    }

    [Fact]
    public void A_follower_without_room_refuses_and_the_majority_goes_on_without_it()
    {
        using ReplicaWorld world = new(8);
        world.StartAll();
        ReplicaNode leader = world.WaitForLeader();
        ReplicaNode full = world.Nodes[(int)((leader.Id.Value + 1) % 3)];
        full.Machine.IsFull = true;
        for (ulong i = 1; i <= 20; i++) { _ = world.Propose(leader, i, blocks: 1); }
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        Assert.Equal(20, world.Acknowledged.Count);
        Assert.Empty(full.Machine.Applied);
        full.Machine.IsFull = false;
        world.Settle();
        world.CheckAgreement();
    }

    [Fact]
    public void Without_leases_a_read_waits_for_a_round()
    {
        using ReplicaWorld world = new(9) { Lease = false };
        world.StartAll();
        ReplicaNode leader = world.WaitForLeader();
        Waiter read = new();
        ReadStatus status = ReadStatus.NotLeader;
        leader.Seat.Do(() => status = leader.Group!.TryBeginRead(read));
        world.Sim.RunFor(20 * Units.NanosPerMilli);
        Assert.Equal(ReadStatus.Pending, status);
        Assert.Equal((1, 0), (read.Reads, read.Failures));
    }
}
