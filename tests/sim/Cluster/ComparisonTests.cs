using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Compare and Write at one leader.</summary>
public sealed class ComparisonTests
{
    private static readonly ObjectId Target = new(OneClient.Image.Id, 1);

    private static byte[] Read(OneShard world, int block = 0)
    {
        byte[]? found = null;
        world.Do(shard => ReadAsync(shard).Forget());
        world.Require(() => found is not null, "the block is read");
        return found!;

        async ReactorTask ReadAsync(OsdShard shard)
        {
            PooledBuffer buffer = shard.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.ReadBack)!;
            Errno status = await new AwaitedRead(shard.Objects).RunAsync(OneShard.Pg, Target, block, 1, buffer, 0);
            byte[] bytes = buffer.Span(0, Units.BlockBytes).ToArray();
            buffer.Release();
            found = status == Errno.None ? bytes : throw new SimFailure($"the block cannot be read: {status}");
        }
    }

    [Theory]
    [InlineData(Units.SectorBytes)]
    [InlineData(Units.BlockBytes)]
    public void It_writes_over_the_expected_contents_only_and_repetitions_end_the_same(int bytes)
    {
        using OneShard world = new(31);
        OneClient client = new(world);
        world.Do(shard => client.Compare(shard, sequence: 1, expected: 0, written: 5, bytes));
        world.Do(shard => client.Compare(shard, sequence: 3, expected: 0, written: 6, bytes));
        world.Require(() => client.Answers.Count == 3, "both are answered");
        Assert.Equal([DataStatus.Ok, DataStatus.Ok, DataStatus.Differs], client.Answers.Values);
        Repeat(tag: 20);
        world.CutPower();
        world.Start();
        world.Require(() => world.Shard!.Pgs[0].Group is { IsReady: true }, "the PG serves again");
        client.Reconnect(world);
        Repeat(tag: 30);
        byte[] block = Read(world);
        Assert.True(block.AsSpan(0, bytes).IndexOfAnyExcept((byte)5) < 0);
        Assert.True(block.AsSpan(bytes).IndexOfAnyExcept((byte)0) < 0);

        void Repeat(ulong tag)
        {
            world.Do(shard => client.Compare(shard, sequence: 1, expected: 0, written: 5, bytes, tag: tag));
            world.Do(shard => client.Compare(shard, sequence: 3, expected: 0, written: 6, bytes, tag: tag + 1));
            world.Require(() => client.Answers.ContainsKey(tag) && client.Answers.ContainsKey(tag + 1),
                "both are answered again");
            Assert.Equal((DataStatus.Ok, DataStatus.Differs), (client.Answers[tag], client.Answers[tag + 1]));
        }
    }

    /// <summary>The client was told that nothing was written, and has gone on: a copy of the request that was held up
    /// finds the expected contents.</summary>
    [Fact]
    [Reaches("osd: repeated comparison differs as before")]
    public void A_late_copy_of_one_that_differed_never_writes()
    {
        using OneShard world = new(32);
        OneClient client = new(world);
        world.Do(shard => client.Compare(shard, sequence: 1, expected: 3, written: 9));
        world.Require(() => client.Answers.Count == 2, "it is answered");
        Assert.Equal(DataStatus.Differs, client.Answers[2]);
        Assert.Equal(ObjectRead.Source.Hole, world.Shard!.Objects.Locator.Locate(OneShard.Pg, Target, 0).Source);
        world.Do(shard => client.Write(shard, sequence: 3, Units.BlockBytes)); // all bytes are 3
        world.Require(() => client.Answers.Count == 3, "the block is written");
        world.Do(shard => client.Compare(shard, sequence: 1, expected: 3, written: 9, tag: 99));
        world.Require(() => client.Answers.ContainsKey(99), "the copy is answered");
        Assert.True(Read(world)[0] == 3, "the late copy has written");
        Assert.Equal(DataStatus.Differs, client.Answers[99]);
    }

    [Fact]
    public void It_takes_its_turn_among_the_writes_of_its_block()
    {
        using OneShard world = new(33);
        OneClient client = new(world);
        world.Do(shard =>
        {
            client.Write(shard, sequence: 1, Units.BlockBytes);
            client.Compare(shard, sequence: 2, expected: 1, written: 7);
            client.Compare(shard, sequence: 4, expected: 7, written: 8);
            client.Write(shard, sequence: 6, Units.BlockBytes);
            client.Compare(shard, sequence: 7, expected: 6, written: 10);
            client.Compare(shard, sequence: 7, expected: 6, written: 10, tag: 50); // takes the place of tag 8
        });
        world.Require(() => client.Answers.Count == 7, "all are answered");
        Assert.All(client.Answers, one => Assert.Equal(one.Key == 8 ? DataStatus.Again : DataStatus.Ok, one.Value));
        Assert.True(Read(world).AsSpan(0, Units.SectorBytes).IndexOfAnyExcept((byte)10) < 0);
    }
}
