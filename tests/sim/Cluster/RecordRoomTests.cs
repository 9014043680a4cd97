using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: a shard reports what its sessions take, and a removal makes room in a crowded, idle log.</summary>
public sealed class RecordRoomTests
{
    [Fact]
    public void A_session_counts_from_its_opening_until_its_image_is_removed()
    {
        using OneShard world = new(81);
        _ = new OneClient(world);
        Assert.True(Reported(world) is { Sessions: 1, SessionBytes: RecordBudget.ClosedSessionBytes });
        world.Do(shard => shard.Host.FindGroup(OneShard.Pg)!.WantRelease(new(ulong.MaxValue)));
        Assert.Equal(RecordBudget.OpenSessionBytes - sizeof(ulong), Reported(world).SessionBytes); // it has no stamp
        Fill(world, RecordBudget.WarnFrom(world.Shard!.SharedLog.TotalBytes));
        world.Do(shard => OneClient.PutImage(shard, OneClient.Image with { State = ImageState.Purging }, epoch: 9));
        ShardRecords left = Reported(world);
        Assert.Equal((0, 0, world.Shard.Kv.LogBytes), (left.Sessions, left.SessionBytes, left.RecordBytes));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_trim_of_a_lost_object_adds_no_record_to_a_full_log(bool isFull)
    {
        using OneShard world = new(82);
        OneClient client = new(world);
        world.Do(shard => shard.Objects.LostRanges.Put(
            new(new(OneShard.Pg, OneClient.Image.Id), depth: 0, version: 1, blocks: 2048, blocksPerObject: 1024)));
        long log = world.Shard!.SharedLog.TotalBytes;
        Fill(world, isFull ? RecordBudget.ForRelief(log) : RecordBudget.FullFrom(log));
        world.MarkFull();
        world.Do(shard => client.DiscardObject(shard, sequence: 1));
        world.Require(() => client.Answers.Count == 2, "the trim is answered");
        Assert.Equal(isFull ? DataStatus.NoSpace : DataStatus.Ok, client.Answers[2]);
        Assert.Equal(isFull, world.Shard!.Objects.IsLost(OneShard.Pg, new ObjectId(OneClient.Image.Id, 1), 0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [KnownFault]
    public void An_overwrite_in_a_lost_range_works_for_as_long_as_a_trim_does(bool isFull)
    {
        using OneShard world = new(82);
        OneClient client = new(world);
        world.Do(shard => client.Write(shard, sequence: 1, Units.BlockBytes));
        world.Require(() => client.Answers.Count == 2, "the write is answered");
        world.Do(shard => shard.Objects.LostRanges.Put(new(new(OneShard.Pg, OneClient.Image.Id), depth: 0,
            shard.Objects.LastVersionOf(OneShard.Pg), blocks: 2048, blocksPerObject: 1024)));
        long log = world.Shard!.SharedLog.TotalBytes;
        Fill(world, isFull ? RecordBudget.ForRelief(log) : RecordBudget.FullFrom(log));
        world.MarkFull();
        world.Do(shard => client.Write(shard, sequence: 2, Units.BlockBytes));
        world.Require(() => client.Answers.Count == 3, "the overwrite is answered");
        Assert.Equal(isFull ? DataStatus.NoSpace : DataStatus.Ok, client.Answers[3]);
    }

    private static void Fill(OneShard world, long bytes)
    {
        for (byte i = 0; world.Shard!.Kv.LogBytes <= bytes; i++)
        {
            KvBatch batch = new();
            Assert.True(batch.TryPut([(byte)'z', i], new byte[30_000]));
            world.Do(shard => Assert.Equal(Errno.None, shard.Kv.Commit(batch, null, out _)));
        }
    }

    private static ShardRecords Reported(OneShard world)
    {
        world.Sim.RunFor(4 * Units.NanosPerSecond);
        return world.Reports[^1].Records!;
    }
}
