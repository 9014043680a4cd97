using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Client;

/// <summary>A client whose PGs split. It gets no new map unless a test publishes one.</summary>
public sealed class SplitRoutingTests
{
    private const int Objects = 48, Block = 4096;
    private const long ObjectBytes = FakeCluster.ObjectBytes;

    private readonly ClientBench _bench = new(
        new FakeCluster(Objects * ObjectBytes),
        new ImageClientOptions { IsShared = true, ReadsAfterTakeover = true, WaitsWhenFull = () => true });

    private FakeCluster Cluster => _bench.Cluster;
    private FakeSplits Splits => Cluster.Splits;

    /// <summary>Returns an offset in PG 0 or in PG 4, its first child.</summary>
    private static long OffsetIn(uint pg) => ObjectBytes * Enumerable.Range(0, Objects)
        .First(index => new PgRange(pg, 3).Covers(new ObjectId(new ImageId(1), (uint)index)));

    private void Open(ImageOpenMode mode = ImageOpenMode.Write) => Assert.True(_bench.Open(mode).IsOk);

    private void Steps(int count)
    {
        for (int i = 0; i < count; i++) { _bench.Step(); }
    }

    private void Await(ReactorTask<ImageOpenResult> task)
    {
        for (int i = 0; i < 10_000 && !task.IsCompleted; i++) { _bench.Step(); }
        Assert.True(task.TakeResult().IsOk);
    }

    private ImageClient Join()
    {
        ImageClient core = new(_bench.Reactor, Cluster, Cluster, _bench.Links.Options, new Prng(3));
        Await(core.JoinAsync(_bench.Client.Share(), Units.NanosPerSecond));
        return core;
    }

    private ImageIo StartWrite(long offset, int seed, ImageClient? core = null) =>
        _bench.Start(ImageOp.Write, offset, Block, ClientBench.Pattern(Block, seed), core);

    private void Finish(ImageIo io, int storedSeed)
    {
        _bench.Finish(io);
        Assert.Equal(Errno.None, io.Status);
        Assert.True(Cluster.Data.AsSpan((int)io.OffsetBytes, Block)
            .SequenceEqual(ClientBench.Pattern(Block, storedSeed)));
    }

    private void WriteAll(int seed, ImageClient? core = null)
    {
        for (int i = 0; i < Objects; i++) { Finish(StartWrite(i * ObjectBytes, seed + i, core), seed + i); }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Each_write_takes_one_request_once_the_splits_are_known(bool hasMonitors)
    {
        Open();
        Splits.GrowTo(1024);
        if (hasMonitors) { Splits.Publish(); }
        WriteAll(seed: 1);
        Assert.Equal(hasMonitors, Splits.Misrouted == 0);
        int before = Cluster.Handled;
        WriteAll(seed: 100);
        Assert.Equal(Objects, Cluster.Handled - before);
        _bench.Close();
        Assert.Empty(Cluster.Sessions);
        Assert.True(Cluster.WereAllClosed);
    }

    [Fact]
    public void An_open_reaches_children_that_the_map_lacks()
    {
        Splits.GrowTo(27);
        Open();
        Assert.Equal(27, Cluster.Sessions.Count);
    }

    [Fact]
    public void An_open_that_ignores_depths_is_noticed()
    {
        Sabotage.Use(SabotageKind.DepthOfOpenIgnored);
        try { _ = Assert.Throws<Xunit.Sdk.EqualException>(An_open_reaches_children_that_the_map_lacks); }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    [Fact]
    public void An_open_fails_while_a_child_does_not_answer()
    {
        Splits.Split(0);
        _ = Splits.Stalled.Add(4);
        Assert.Contains($"1 of 5 PGs of the pool did not answer in time: PG {FakeSplits.IdOf(4)}",
            _bench.Open(ImageOpenMode.Write).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_fence_asks_the_children_of_a_pg_that_has_a_newer_owner()
    {
        Splits.GrowTo(16);
        Cluster.Owner = 9;
        PgFence fence = new(_bench.Links, Cluster.Map.Images.Single(), new FenceOrder { Generation = 5 });
        Await(fence.RunAsync(Cluster.Map.Pools.Single(), _bench.Clock.NowNanos + Units.NanosPerSecond));
        Assert.Equal(16, Splits.Asked.Count);
    }

    [Fact]
    public void A_child_does_not_repeat_a_write_that_its_parent_has_applied()
    {
        Open();
        Splits.LosesReplies = true;
        ImageIo first = StartWrite(OffsetIn(4), seed: 1);
        Steps(2);
        Splits.LosesReplies = false;
        Finish(StartWrite(OffsetIn(4), seed: 2), 2);
        Assert.DoesNotContain(first, _bench.Completed);
        Splits.GrowTo(32);
        Finish(first, storedSeed: 2);
    }

    [Theory]
    [InlineData(0u, 4u, false)]
    [InlineData(4u, 0u, false)]
    [InlineData(0u, 4u, true)]
    [InlineData(4u, 0u, true)]
    public void A_stalled_half_does_not_stop_the_other(uint stalled, uint sound, bool isOnOtherCore)
    {
        Open();
        ImageClient? core = isOnOtherCore ? Join() : null;
        _ = Splits.Stalled.Add(0);
        ImageIo stuck = StartWrite(OffsetIn(stalled), seed: 1, core);
        Steps(4);
        Splits.Split(0);
        Splits.Stalled.Clear();
        Finish(StartWrite(OffsetIn(sound), seed: 2), 2);
        _ = Splits.Stalled.Add(stalled);
        for (int i = 0; i < 2 * SequenceWindow.Size; i++) { _ = _bench.Run(ImageOp.Discard, OffsetIn(sound), Block); }
        Assert.True(Cluster.Applied.Count > 2 * SequenceWindow.Size);
        Splits.Stalled.Clear();
        Finish(stuck, 1);
    }

    [Fact]
    public void A_write_that_waits_for_room_moves_to_the_child()
    {
        Open();
        Cluster.Script = (_, _, _) => DataStatus.NoSpace;
        ImageIo io = StartWrite(OffsetIn(4), seed: 1);
        Steps(1);
        Assert.Equal(1, _bench.Client.Stats.WaitsForRoom);
        Splits.Split(0);
        Splits.Publish();
        Cluster.Script = null;
        Finish(io, 1);
        Assert.Equal(0, Splits.Misrouted);
    }

    [Theory]
    [InlineData(1ul)]
    [InlineData(2ul)]
    [InlineData(3ul)]
    public void Cores_that_learn_of_splits_at_different_times_lose_no_write(ulong seed)
    {
        Open();
        ImageClient[] cores = [_bench.Client, Join(), Join()];
        Prng prng = new(seed);
        Cluster.Script = (_, _, _) => prng.Below(4) > 0 ? null : DataStatus.Again;
        Queue<(ImageIo Io, int Seed)> open = new();
        for (int i = 0; i < 1500; i++)
        {
            long offset = (i % Objects * ObjectBytes) + (i / Objects * Block);
            ImageClient core = cores[prng.Below(3)];
            open.Enqueue((prng.Below(8) > 0 ? StartWrite(offset, i, core) : _bench.Start(ImageOp.CompareAndWrite,
                offset, Block, [.. new byte[Block], .. ClientBench.Pattern(Block, i)], core), i));
            if (prng.Below(20) == 0) { Splits.GrowTo(Splits.Ranges.Count + 1); }
            if (prng.Below(400) == 0) { Splits.Publish(); }
            Splits.LosesReplies = prng.Below(10) == 0;
            Steps(prng.Below(2));
            Splits.LosesReplies = false;
            while (open.Count > (i < 1499 ? 60 : 0)) { Finish(open.Peek().Io, open.Dequeue().Seed); }
        }
    }

    [Fact]
    public void Cores_with_different_depths_share_the_numbers_of_a_new_ownership()
    {
        Open(ImageOpenMode.ReadOnly);
        ImageClient core = Join();
        Splits.GrowTo(16);
        Await(_bench.Client.OwnAsync(ImageOpenMode.Write, Guid.Empty, Units.NanosPerSecond));
        Splits.GrowTo(64);
        _bench.Finish(_bench.Start(ImageOp.Read, 0, Block, other: core));
        WriteAll(seed: 1);
        core.Follow(_bench.Client.Share());
        WriteAll(seed: 100, core);
        WriteAll(seed: 200);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1000)]
    public void Lists_lack_no_object_of_a_pg_that_splits_meanwhile(int page)
    {
        for (long at = 0; at < Cluster.Data.Length; at += 2 * ObjectBytes)
        {
            (Cluster.Data[at], Cluster.Written[at / Block]) = (1, true);
        }
        Cluster.ListPage = page;
        Open();
        _ = _bench.Start(ImageOp.BlockMap, 0, FakeCluster.PgCount * ObjectBytes);
        for (int count = 6; count < 30; count += 2)
        {
            Splits.GrowTo(count);
            Steps(1);
        }
        Steps(20);
        Assert.Equal(Errno.None, _bench.Run(ImageOp.Discard, 0, Cluster.Data.Length).Status);
        Assert.Equal(Objects / 2, Cluster.Applied.Count);
        Assert.DoesNotContain((byte)1, Enumerable.Range(0, Objects).Select(i => Cluster.Data[i * ObjectBytes]));
    }

    [Fact]
    public void Each_osd_is_asked_at_its_own_shard()
    {
        Open();
        PoolInfo pool = Cluster.Map.Pools.Single() with { Deals = ShardDeals.First(FakeCluster.PgCount) };
        Assert.True(Cluster.Map.TryPut(MapKeys.Pool(pool.Id), pool.ToBytes(), Cluster.Map.Epoch));
        foreach (OsdInfo osd in Cluster.Map.Osds.Select(osd => osd with { Shards = 2 + (int)osd.Id.Value }).ToArray())
        {
            Assert.True(Cluster.Map.TryPut(MapKeys.Osd(osd.Id), osd.ToBytes(), Cluster.Map.Epoch));
        }
        Cluster.NotifyMapChanged();
        for (uint leader = 0; leader < 3; leader++)
        {
            Splits.GrowTo(2 * Splits.Ranges.Count);
            Array.Fill(Cluster.Leaders, leader);
            WriteAll(seed: (int)leader);
        }
        Assert.Equal(2 + 3 + 4, _bench.Links.Count);
    }

    [Fact]
    public void A_child_is_asked_until_its_fork_has_ended()
    {
        Open();
        Splits.Split(0);
        int refusals = 0;
        Cluster.Script = (_, _, _) => Splits.Asked.Contains(4) && refusals++ < 20 ? DataStatus.NoSuchPg : null;
        Finish(StartWrite(OffsetIn(4), seed: 1), 1);
        Assert.Equal(1, Splits.Misrouted);
    }

    [Fact]
    public void A_depth_that_no_pool_can_have_is_ignored()
    {
        Splits.Ranges[0] = new PgRange(0, 200);
        Open();
        Assert.Equal(FakeCluster.PgCount, Splits.Asked.Count);
    }
}
