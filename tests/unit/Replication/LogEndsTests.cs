using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host.Records;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Replication;

/// <summary>Goal: a group with one damaged log and one absent replica serves if that loses nothing, and only then.
/// Method: node 0 leads and goes away, node 1 is damaged, and node 2 may have missed entries.</summary>
public sealed class LogEndsTests
{
    private const long Rest = 3 * Units.NanosPerSecond;

    [Fact]
    public void The_sound_replica_leads_also_after_further_restarts()
    {
        using ReplicaWorld world = Start();
        ulong gap = Write(world);
        world.Sim.RunFor(Rest);
        Stop(world, 2);
        Damage(world, gap);
        Stop(world, 1);
        world.Nodes[1].Start(format: false);
        world.Nodes[2].Start(format: false);
        Assert.Same(world.Nodes[2], world.WaitForLeader());
        Finish(world);
    }

    /// <summary>The last entries are in the gap, so only a later end shows them.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [KnownFault]
    public void A_replica_that_lacks_lost_entries_gets_no_vote(bool isEndAfterGap)
    {
        using ReplicaWorld world = Start();
        if (!isEndAfterGap) { Downgrade(world); }
        world.Sim.Network.Isolate(world.Nodes[2].SimHost);
        ulong gap = Write(world, entries: 5);
        Pad(world);
        world.Sim.RunFor(Rest);
        Damage(world, gap);
        RequireNoLeader(world);
        Assert.Equal(isEndAfterGap, world.Nodes[1].Group!.KnowsEnd);
        Finish(world);
    }

    [Fact]
    public void An_end_before_the_gap_is_noticed() => Defect.MustBeNoticed(SabotageKind.EndsBeforeGap,
        "without acknowledged entries", () => A_replica_that_lacks_lost_entries_gets_no_vote(isEndAfterGap: false));

    [Fact]
    public void Entries_that_an_older_version_logs_after_the_end_count()
    {
        using ReplicaWorld world = Start();
        ulong gap = Write(world);
        world.Sim.RunFor(Rest);
        Downgrade(world);
        world.Sim.Network.Isolate(world.Nodes[2].SimHost);
        _ = Write(world);
        Damage(world, gap);
        Assert.True(world.Nodes[1].Group!.KnowsEnd);
        RequireNoLeader(world);
        Finish(world);
    }

    [Fact]
    public void A_loss_at_work_leaves_the_vote()
    {
        using ReplicaWorld world = Start();
        Stop(world, 0);
        ReplicaNode node = world.Nodes[1];
        node.Seat.Do(() => node.Host!.OnEntryLost(node.Group!.Id, 3));
        Assert.Same(world.Nodes[2], world.WaitForLeader());
        Finish(world);
    }

    [Fact]
    public void Many_groups_cost_little_and_idle_ones_nothing()
    {
        const int Groups = 2000;
        using ReplicaWorld world = new(5, nodes: 1, Groups) { LogsEnds = true };
        world.StartAll();
        world.Sim.RunFor(10 * Rest);
        ReplicaNode node = world.Nodes[0];
        long before = node.Log!.Statistics.BytesWritten;
        world.Sim.RunFor(10 * Rest);
        Assert.Equal(before, node.Log.Statistics.BytesWritten);
        _ = world.Propose(node, stamp: 1);
        world.Sim.RunFor(10 * Rest);
        Assert.InRange(node.Log.Statistics.BytesWritten - before, Groups * EndRecord.SizeBytes, Groups * 160);
        Assert.False(node.Host!.Kv.TryGet(EndRecord.Key, out _));
    }

    [Fact]
    public void The_bytes_of_an_end_stay()
    {
        byte[] bytes = new byte[EndRecord.SizeBytes];
        new EndRecord(new PgId(1), 2, new LogEnd(new Term(3), new LogIndex(4))).Write(bytes);
        Assert.Equal("0100000000000000020000000000000003000000000000000400000000000000", Convert.ToHexString(bytes));
    }

    private static ReplicaWorld Start()
    {
        ReplicaWorld world = new(7) { LogsEnds = true, Preferred = new NodeId(0) };
        world.StartAll();
        world.Sim.RunFor(Rest);
        _ = Write(world);
        world.Sim.RunFor(Rest);
        return world;
    }

    /// <returns>Node 1's batch with the first of the entries.</returns>
    private static ulong Write(ReplicaWorld world, int entries = 12)
    {
        ulong first = world.Nodes[1].Log!.LastSequence + 1;
        for (int i = 0; i < entries; i++)
        {
            int count = world.Acknowledged.Count;
            _ = world.Propose(world.Nodes[0], (ulong)count + 1, blocks: 1);
            Assert.True(world.Sim.RunUntil(() => world.Acknowledged.Count > count, Rest));
        }
        return first;
    }

    /// <summary>Logs batches without entries on node 1, so that damage can take the echoes of the last entry.</summary>
    private static void Pad(ReplicaWorld world)
    {
        Fastblock.Storage.Kv.KvBatch batch = new();
        Assert.True(batch.TryDelete("z"u8));
        for (int i = 0; i < 8; i++)
        {
            world.Nodes[1].Seat.Do(() => Assert.Equal(Errno.None, world.Nodes[1].Host!.Kv.Commit(batch, null, out _)));
            world.Sim.RunFor(2 * Units.NanosPerMilli);
        }
    }

    private static void Stop(ReplicaWorld world, int node)
    {
        world.Save(world.Nodes[node]);
        world.Nodes[node].Kill();
    }

    private static void Downgrade(ReplicaWorld world)
    {
        world.LogsEnds = false;
        Stop(world, 1);
        world.Nodes[1].Start(format: false);
        world.Sim.RunFor(Rest);
        world.LogsEnds = true;
    }

    private static void Damage(ReplicaWorld world, ulong gap)
    {
        Stop(world, 0);
        Stop(world, 1);
        LostLogTests.Rot(world.Nodes[1], gap);
        world.Nodes[1].Start(format: false);
        world.Sim.Network.HealAll();
        Assert.True(world.Sim.RunUntil(() => world.Nodes[1].Group is { IsCorrupted: true }, Rest));
    }

    private static void RequireNoLeader(ReplicaWorld world)
    {
        Assert.True(world.Nodes[2].Group!.LastIndex.Value < world.Acknowledged.Keys.Max());
        Assert.False(world.Sim.RunUntil(() => world.Nodes[2].Group!.IsLeader, 3 * Rest),
            "a replica leads without acknowledged entries");
    }

    private static void Finish(ReplicaWorld world)
    {
        world.Nodes[0].Start(format: false);
        world.Settle();
        world.CheckAgreement();
    }
}
