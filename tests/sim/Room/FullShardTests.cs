using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Osd.Space;
using Fastblock.Storage.Device;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Room;

/// <summary>A full shard takes writes over stored blocks, and no others. Promises to writes of another image fill
/// it.</summary>
public sealed class FullShardTests
{
    private const int Blocks = 64;

    [Fact]
    public void Overwrites_go_on_for_more_than_a_round_of_the_log()
    {
        using OneShard world = new(31);
        OneClient client = Filled(world);
        ulong sequence = 2;
        for (long bytes = 0; bytes < 2 * world.Shard!.SharedLog.TotalBytes; bytes += Blocks * Units.BlockBytes)
        {
            Assert.Equal(DataStatus.Ok, Run(world, client, sequence++, (s, n) => client.WriteBlocks(s, n, Blocks)));
            // The cleaner withdraws the second promise of the first write.
            world.Do(shard => PromiseUntil(shard, image: 8, () => shard.Space.IsFull));
        }
        Assert.Equal(DataStatus.Ok, Run(world, client, sequence++, (s, n) => client.Write(s, n, Units.SectorBytes)));
        Assert.Equal(DataStatus.NoSpace, Run(world, client, sequence, (s, n) => client.WriteBlocks(s, n, Blocks + 1)));
        Assert.True(world.Shard.Space.IsFull);
    }

    /// <summary>The log could not be cleaned, and would have no room left for a trim.</summary>
    [Fact]
    public void A_shard_that_has_promised_more_than_it_has_takes_none()
    {
        using OneShard world = new(32);
        OneClient client = Filled(world);
        world.Do(shard => PromiseUntil(shard, image: 9, () => shard.Objects.IsOverbooked));
        Assert.Equal(DataStatus.NoSpace, Run(world, client, 2, (s, n) => client.WriteBlocks(s, n, 1)));
        Assert.Equal(DataStatus.NoSpace, Run(world, client, 3, client.DiscardSector));
        Assert.Equal(DataStatus.NoSpace, Run(world, client, 4, (s, n) => client.DiscardSectors(s, n, 16)));
        Assert.Equal(DataStatus.Ok, Run(world, client, 5, (s, n) => client.DiscardSectors(s, n, 256))); // a whole unit
    }

    [Fact]
    public void A_write_without_room_waits_for_the_mark_in_the_map_but_not_for_ever()
    {
        using OneShard world = new(34);
        OneClient client = new(world);
        world.Do(shard => PromiseUntil(shard, image: 8, () => shard.Space.IsFull));
        long begun = world.Sim.Now;
        ulong sequence = 1;
        while (Run(world, client, sequence++, (s, n) => client.WriteBlocks(s, n, 1)) == DataStatus.Again)
        {
            Assert.True(world.Sim.Now - begun < RoomSpell.PatienceNanos + Units.NanosPerSecond, "it waits for ever");
            world.Sim.RunFor(Units.NanosPerSecond / 2);
        }
        Assert.Equal(DataStatus.NoSpace, client.Answers.Values.Last());
        Assert.True(world.Sim.Now - begun >= RoomSpell.PatienceNanos, "it is refused without a mark");
        Assert.True(world.Reports[^1].HasNoRoom);
    }

    [Fact]
    public void Short_shortages_do_not_add_up_to_a_refusal()
    {
        using OneShard world = new(37);
        OneClient client = new(world);
        ulong sequence = 1;
        DataStatus Overwrite() => Run(world, client, sequence++, (s, n) => client.WriteBlocks(s, n, 1));
        Assert.Equal(DataStatus.Ok, Overwrite());
        PgId other = new(new PoolId(2), 0);
        for (long begun = world.Sim.Now; world.Sim.Now - begun < 2 * RoomSpell.PatienceNanos;)
        {
            world.Do(shard => PromiseUntil(shard, image: 9, () => shard.Objects.IsOverbooked, other));
            Assert.Equal(DataStatus.Again, Overwrite());
            world.Do(shard => shard.Objects.ReleaseAll(other));
            Assert.Equal(DataStatus.Ok, Overwrite());
            world.Sim.RunFor(2 * Units.NanosPerSecond);
        }
    }

    /// <summary>The file has two shards, and its file system has room for half of this one's holes.</summary>
    [Fact]
    public void A_shard_counts_on_no_more_than_the_file_system_has_and_needed_entries_may_take_that()
    {
        using OneShard world = new(36);
        _ = new OneClient(world);
        OsdShard shard = world.Shard!;
        ShardSpace space = new(shard.Objects, shard.SharedLog, shard.Kv, shards: 2, 4 * Units.MiB);
        long holes = shard.Objects.TotalBytes;
        space.OnMeasured(new DeviceRoom(WantedBytes: holes, FreeBytes: holes / 2, Source: 1));
        Assert.InRange(space.FreeBytes, holes / 4, holes / 2);
        space.OnMeasured(new DeviceRoom(WantedBytes: 3 * holes, FreeBytes: holes / 2, Source: 1));
        Assert.Equal((0, holes / 2), (space.FreeBytes, space.FloorOf(RoomPurpose.Needed)));
    }

    [Fact]
    public void A_mark_that_no_monitor_renews_stops_refusing_a_shard_with_room()
    {
        using OneShard world = new(35);
        OneClient client = new(world);
        world.MarkFull();
        world.Do(shard => shard.OnHeartbeat(shard.Reactor.NowNanos));
        world.Sim.RunFor(RoomSpell.PatienceNanos - Units.NanosPerSecond);
        Assert.Equal(DataStatus.NoSpace, Run(world, client, 1, (s, n) => client.WriteBlocks(s, n, 1)));
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        Assert.Equal(DataStatus.Ok, Run(world, client, 2, (s, n) => client.WriteBlocks(s, n, 1)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_late_copy_of_a_refused_write_is_applied_until_its_writer_writes_again(bool writesAgain)
    {
        using OneShard world = new(35);
        OneClient client = new(world);
        world.MarkFull();
        world.Do(shard => shard.OnHeartbeat(shard.Reactor.NowNanos));
        Assert.Equal(DataStatus.NoSpace, Run(world, client, 1, (s, n) => client.Write(s, n, Units.BlockBytes)));
        world.Sim.RunFor(RoomSpell.PatienceNanos + Units.NanosPerSecond);
        if (writesAgain)
        {
            client.LowestUnfinished = 2;
            Assert.Equal(DataStatus.Ok, Run(world, client, 2, (s, n) => client.Write(s, n, Units.BlockBytes)));
        }
        client.LowestUnfinished = 1;
        world.Do(shard => client.Write(shard, sequence: 1, Units.BlockBytes, tag: 8));
        world.Require(() => client.Answers.ContainsKey(8), "the copy is answered");
        world.Do(shard => client.Read(shard, tag: 9, blocks: 1));
        world.Require(() => client.Answers.ContainsKey(9), "the read is answered");
        Assert.Equal(writesAgain ? 2 : 1, client.LastData[0]);
    }

    [Fact]
    public void A_refusal_without_a_mark_is_noticed() => Defect.MustBeNoticed(SabotageKind.RefusalUnexplained,
        "without a mark", A_write_without_room_waits_for_the_mark_in_the_map_but_not_for_ever);

    /// <summary>The reserves of a small shard are fixed, those of a large one are shares.</summary>
    [Theory]
    [InlineData(96)]
    [InlineData(600)]
    public void Monitors_know_at_which_usage_a_shard_is_full(long mib)
    {
        using OneShard world = new(33, mib * Units.MiB);
        _ = Filled(world);
        long size = world.Shard!.Space.SizeBytes;
        long usable = new DeviceSpace(size, 0, size).UsableBytes(shards: 1);
        Assert.InRange(world.Shard.Objects.HeldBytes, usable - (256 * Units.KiB), usable + Units.MiB);
    }

    private static OneClient Filled(OneShard world)
    {
        OneClient client = new(world);
        Assert.Equal(DataStatus.Ok, Run(world, client, 1, (s, n) => client.WriteBlocks(s, n, Blocks)));
        world.Do(shard => PromiseUntil(shard, image: 8, () => shard.Space.IsFull));
        world.MarkFull();
        return client;
    }

    private static void PromiseUntil(OsdShard shard, ulong image, Func<bool> isEnough, PgId? pg = null)
    {
        for (uint index = 0; !isEnough(); index++)
        {
            shard.Objects.Reserve(pg ?? OneShard.Pg, new ObjectId(new ImageId(image), index), 0, 1);
        }
    }

    private static DataStatus Run(OneShard world, OneClient client, ulong sequence, Action<OsdShard, ulong> send)
    {
        world.Do(shard => send(shard, sequence));
        world.Require(() => client.Answers.ContainsKey(1 + sequence), "the write is answered");
        return client.Answers[1 + sequence];
    }
}
