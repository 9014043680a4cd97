using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Records;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log.Records;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Tails;
using Xunit;

namespace Fastblock.Tests.Unit.Replication;

/// <summary>Goal: any trace of a cut tail becomes a doubt that outlasts further crashes. Method: nodes 0 and 1 commit
/// an entry without node 2, all lose their power, and node 0 finds its last batch corrupt.</summary>
public sealed class CutTailTests
{
    private const long Patience = 3 * Units.NanosPerSecond;

    [Fact]
    public void A_flipped_bit_in_any_field_of_the_head_leaves_a_trace()
    {
        for (int field = 0; field < BatchHeader.SizeBytes / sizeof(ulong); field++)
        {
            using ReplicaWorld world = Crash(out LastBatch last);
            Assert.True(last.TryCorrupt(TailPart.Head, bit: (64 * field) + 1));
            Assert.True(Open(world).IsInDoubt, $"field {field}");
        }
    }

    [Fact]
    [Reaches("replication: a doubt without a known end")]
    public void A_batch_without_its_head_is_known_by_its_echoes()
    {
        using ReplicaWorld world = Crash(out LastBatch last);
        byte[] block = new byte[Units.BlockBytes];
        world.Nodes[0].Disk.Peek(last.Offset, block);
        block.AsSpan(0, BatchHeader.SizeBytes).Fill(0xAA);
        world.Nodes[0].Disk.Poke(last.Offset, block);
        Assert.True(Open(world).IsInDoubt);
        Assert.True(world.Nodes[0].Group!.Term.Value > ShardSuperblock.FirstTermCeiling);
        RequireWait(world);
    }

    [Fact]
    public void A_readable_tail_costs_no_term()
    {
        using ReplicaWorld world = Crash(out LastBatch last);
        Assert.True(last.TryCorrupt(TailPart.Payload, bit: 9));
        Assert.True(Open(world).IsInDoubt);
        Assert.True(world.Nodes[0].Group!.Term.Value < ShardSuperblock.FirstTermCeiling);
        RequireWait(world);
    }

    [Fact]
    public void A_whole_tail_leaves_no_doubt()
    {
        using ReplicaWorld world = Crash(out _);
        Assert.False(Open(world).IsInDoubt);
    }

    [Theory]
    [InlineData(TailPart.Payload)]
    [InlineData(TailPart.Head)]
    public void The_doubt_outlasts_a_power_cut_at_any_write_of_the_start(TailPart part)
    {
        bool isOpen = false;
        for (int writes = 1; !isOpen; writes++)
        {
            using ReplicaWorld world = Crash(out LastBatch last);
            Assert.True(last.TryCorrupt(part, bit: 9));
            ReplicaNode node = world.Nodes[0];
            long until = node.Disk.BegunWrites + writes;
            node.Start(format: false);
            Assert.True(world.Sim.RunUntil(() => node.Disk.BegunWrites >= until || node.IsUp, Patience));
            isOpen = node.IsUp;
            node.CutPower();
            _ = Open(world);
            RequireWait(world);
        }
    }

    [Fact]
    public void A_forgotten_cut_is_noticed() => Defect.MustBeNoticed(SabotageKind.InterruptedCutForgotten,
        "without the acknowledged", () => The_doubt_outlasts_a_power_cut_at_any_write_of_the_start(TailPart.Payload));

    [Fact]
    public void A_term_and_a_vote_in_the_tail_are_found()
    {
        PgId group = new(7);
        byte[] hard = new byte[GroupRecords.HardStateBytes];
        GroupRecords.EncodeHardState(hard, incarnation: 5, new Term(9), new NodeId(2));
        KvBatch batch = new();
        Assert.True(batch.TryPut(GroupRecords.HardStateKey(group), hard));
        ReplayedTail tail = new();
        tail.OnRecord(new LogRecord { Kind = LogRecordKind.Kv, Body = batch.Body });
        tail.OnRecord(new() { Kind = LogRecordKind.Entry, Group = group, Incarnation = 5, Term = 8, Index = 4 });
        LogEnd end = new(new Term(8), new LogIndex(4));
        Assert.Equal(new Doubt(end, new Term(9), new NodeId(2)), tail.Find(group, incarnation: 5, own: default));
        Assert.Equal(default, tail.Find(group, incarnation: 5, own: end).End);
        Assert.Equal(default, tail.Find(group, incarnation: 6, own: default));
    }

    [Fact]
    public void The_record_of_a_doubt_has_these_bytes()
    {
        Doubt doubt = new(new LogEnd(new Term(8), new LogIndex(4)), new Term(9), new NodeId(2));
        byte[] bytes = GroupRecords.EncodeDoubt(incarnation: 5, doubt);
        Assert.Equal("0100000002000000" + "0900000000000000" + "0500000000000000" + "0800000000000000"
            + "0400000000000000", Convert.ToHexString(bytes));
        Assert.True(GroupRecords.TryDecodeDoubt(bytes, incarnation: 5, out Doubt read));
        Assert.Equal(doubt, read);
    }

    private static ReplicaWorld Crash(out LastBatch last)
    {
        ReplicaWorld world = new(seed: 3, diskBytes: 4 * Units.MiB)
        {
            Preferred = new NodeId(0),
            SegmentBytes = (int)(128 * Units.KiB),
        };
        world.StartAll();
        Assert.True(world.Sim.RunUntil(() => world.Leader() == world.Nodes[0], 10 * Patience));
        world.Sim.RunFor(200 * Units.NanosPerMilli);
        world.Sim.Network.Isolate(world.Nodes[2].SimHost);
        Waiter write = world.Propose(world.Nodes[0], stamp: 1, blocks: 1);
        Assert.True(world.Sim.RunUntil(() => write.Commits > 0, Patience));
        foreach (ReplicaNode node in world.Nodes) { node.CutPower(); }
        world.Sim.Network.HealAll();
        last = new LastBatch(world.Nodes[0].Disk, world.Nodes[0].Log!.Layout);
        return world;
    }

    private static RaftGroup Open(ReplicaWorld world)
    {
        world.Nodes[0].Start(format: false);
        Assert.True(world.Sim.RunUntil(() => world.Nodes[0].IsUp, Patience));
        return world.Nodes[0].Group!;
    }

    private static void RequireWait(ReplicaWorld world)
    {
        world.Nodes[2].Start(format: false);
        Assert.False(world.Sim.RunUntil(() => world.Leader() is not null, Patience),
            "a replica leads without the acknowledged entry");
        world.Nodes[1].Start(format: false);
        _ = world.WaitForLeader();
        world.Settle();
        world.CheckAgreement();
        Assert.DoesNotContain(true, world.Nodes.Select(node => node.Group!.IsInDoubt));
    }
}
