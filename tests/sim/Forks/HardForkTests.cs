using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Unit.Kit;
using Xunit;
using static Fastblock.Tests.Sim.Forks.ForkBench;

namespace Fastblock.Tests.Sim.Forks;

/// <summary>Goal: a split stops no PG when two troubles meet. Method: as in <see cref="ForkTests"/>.</summary>
public sealed class HardForkTests
{
    [Fact]
    public void A_replica_that_its_PG_has_replaced_still_votes_in_the_child()
    {
        using ForkBench bench = new(osds: 4);
        OsdNode late = bench.Followers[0];
        late.Host.Kill();
        bench.Split(2);
        OsdNode leader = bench.LeaderOf(1);
        PutOut(bench, late);
        for (int millis = 0; millis < 30_000 && Has(bench, 0, late); millis++)
        {
            Do(leader, () => On(leader, 1)!.Group!.SetTarget(null)); // the child's move takes longer
            bench.World.RunFor(Units.NanosPerMilli);
        }
        Assert.True(!Has(bench, 0, late) && Has(bench, 1, late));
        leader.Host.Kill();
        late.Start();
        bench.RequireAllWritten();
    }

    [Fact]
    public void A_follower_without_room_votes_in_the_child_of_an_idle_PG()
    {
        using ForkBench bench = new(osds: 3, lendsPages: false);
        Fill(bench.Followers[0]);
        bench.Followers[1].Host.Kill();
        bench.BeginSplit(2);
        bench.Until("the child has a leader", () => On(bench.Leader, 1) is { Group.IsLeader: true });
    }

    [Fact]
    public void A_leader_without_room_leaves_the_split_to_another_replica()
    {
        using ForkBench bench = new(osds: 3, lendsPages: false);
        Fill(bench.Leader);
        bench.BeginSplit(2);
        bench.Until("the pool has split", () => bench.Admin.Map.Pools.Single().PgCount == 2);
        Assert.NotEqual(bench.Leader, bench.LeaderOf(0));
        bench.RequireAllWritten();
    }

    /// <summary>Monitors that know of it do not begin the split, which would keep the PG from moving.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [KnownFault]
    public void A_PG_that_has_room_on_no_replica_serves_and_does_not_split(bool isReported)
    {
        using ForkBench bench = new(osds: 3, lendsPages: false);
        foreach (OsdNode osd in bench.Osds) { Fill(osd); }
        if (isReported) { bench.World.RunFor(3 * Units.NanosPerSecond); }
        bench.BeginSplit(2);
        bench.World.RunFor(3 * Units.NanosPerSecond);
        Assert.Equal(isReported ? 1 : 2, bench.Admin.Map.PgCount);
        bench.RequireAllWritten();
    }

    [Fact]
    public void A_replica_gives_no_digest_in_the_middle_of_its_fork()
    {
        using ForkBench bench = new(osds: 1);
        ControlReply? reply = null;
        bench.BeginSplit(2);
        bench.Until("it forks", () => On(bench.Leader, 0)!.Splits.IsForking);
        Do(bench.Leader, () => AskAsync().Start());
        bench.Until("it answers", () => reply is not null);
        Assert.Equal(ControlStatus.StatusAgain, reply?.Status);

        async ReactorTask AskAsync() => reply = await OnePg.ShardOf(bench.Leader).Digests.ComputeAsync(Id(0));
    }

    /// <summary>The offer stands for one that came before the election, and before the child's record.</summary>
    [Fact]
    public void A_leader_forks_by_its_log_although_it_was_offered_a_state()
    {
        using ForkBench bench = new(osds: 1);
        Do(bench.Leader, () => On(bench.Leader, 0)!.Splits.TryReach(new ForkRecord(1)));
        bench.Split(2);
        bench.RequireAllWritten();
    }

    [Fact]
    public void A_child_whose_log_has_lost_its_depth_is_repaired()
    {
        using ForkBench bench = new(osds: 3);
        OsdNode osd = bench.Followers[0];
        bench.Split(2);
        LoseDepth(bench, osd, shard: 0, pg: 1);
        bench.Write(Given);
        bench.Until("the replica is whole", () => On(osd, 1) is { IsWhole: true, Splits.Depth: 1 });
        bench.RequireRest();
    }

    [Fact]
    public void A_parent_that_has_lost_its_depth_makes_no_child_that_another_shard_has()
    {
        using ForkBench bench = new(osds: 3);
        bench.Split(2);
        OsdNode osd = bench.StartOsd(shards: 2);
        PutOut(bench, bench.Followers[0]);
        bench.Until("both PGs have moved", () => Has(bench, 0, osd) && Has(bench, 1, osd)
            && bench.Admin.Map.Pgs.All(pg => pg.IsSettled));
        LoseDepth(bench, osd, shard: 1, pg: 0);
        bench.Until("the parent is whole", () => Find(osd, 1, 0) is { IsWhole: true, Splits.Depth: 1 });
        Assert.True(Find(osd, 0, 1) is not null && Find(osd, 1, 1) is null);
    }

    /// <summary>The test plays the map that 'mon recover' brings back to OSDs on old copies.</summary>
    [Fact]
    public void A_PG_whose_child_has_other_voters_splits_again_and_sets_it_aside()
    {
        using ForkBench bench = new(osds: 4);
        OsdNode spare = bench.Osds.Single(osd => On(osd, 0) is null);
        OsdNode[] members = [bench.Leader, .. bench.Followers];
        PgInfo parent = bench.Admin.Map.Pgs.Single();
        PgMember[] voters = [.. parent.Members.Take(2), new(new OsdId(spare.Id!.Value), spare.Device)];
        PgInfo child = parent with { Id = Id(1), Depth = 1, Incarnation = 99, Members = voters, Reported = null };
        bench.Mons[0].Host.Kill();
        foreach (OsdNode osd in members)
        {
            Do(osd, () => OneShard.Put(OnePg.ShardOf(osd), MapKeys.Pg(child.Id), child.ToBytes(), 1000));
        }
        bench.World.RunFor(3 * Units.NanosPerSecond);
        Assert.All(members, osd => Assert.True(
            On(osd, 1) is { IsWhole: true, Aside.Reason: PgAside.Restored, Group.IsSuspended: true }
            && OnePg.ShardOf(osd).Objects.VersionOf(Id(1), ObjectOf(Given)) > 0));
        bench.Write(Kept);
    }

    [Fact]
    public void Lost_ranges_of_a_leader_that_has_not_forked_yet_name_no_object_of_the_child()
    {
        using ForkBench bench = new(osds: 1);
        bench.Split(2);
        PgReplica pg = On(bench.Leader, 0)!;
        ImageId image = ObjectOf(Given).Image;
        LostImage sent = new(new ImageKey(pg.Id, image), depth: 0, version: 1, blocks: 1024, pg.BlocksPerObject);
        byte[] page = LostRangePages.Pack([sent], Units.BlockBytes)[0];
        LostRanges ranges = OnePg.ShardOf(bench.Leader).Objects.LostRanges;
        bench.Leader.Host.Process!.Seats[0].Do(() => Assert.Equal(Errno.None, LostRangePages.Unpack(page, pg, ranges)));
        bench.Until("the ranges are there", () => !ranges.IsEmpty);
        LostImage taken = ranges.Find(pg.Id, image)!;
        Assert.Equal((Kept, LostImage.None), (taken.Next(0), taken.Next(Given, Given + 1)));
    }

    private static PgReplica? Find(OsdNode osd, int shard, uint pg) =>
        osd.IsStarted && osd.Server!.Shards[shard].TryGetPg(Id(pg), out PgReplica? replica) ? replica : null;

    private static void LoseDepth(ForkBench bench, OsdNode osd, int shard, uint pg)
    {
        osd.Host.Process!.Seats[shard].Do(() =>
        {
            byte[] key = new byte[PgKeys.StateBytes];
            PgKeys.Fork(Id(pg), key);
            KvBatch batch = new();
            Assert.True(batch.TryDelete(key));
            Assert.Equal(Errno.None, osd.Server!.Shards[shard].Kv.Commit(batch, null, out _));
        });
        bench.World.RunFor(Units.NanosPerSecond);
        osd.Host.Kill();
        osd.Start();
        bench.Until("the replica is open", () => Find(osd, shard, pg) is not null);
        osd.Host.Process!.Seats[shard].Do(Find(osd, shard, pg)!.Group!.OnLogLost);
    }

    private static void Do(OsdNode osd, Action action) => osd.Host.Process!.Seats[0].Do(action);

    private static void PutOut(ForkBench bench, OsdNode osd) =>
        bench.Admin.Command("osd out", new ControlRequest { OsdMark = new() { Ids = { osd.Id!.Value } } });

    private static bool Has(ForkBench bench, uint pg, OsdNode osd) =>
        bench.Admin.Map.TryGetPg(Id(pg), out PgInfo? info) && info.Has(new OsdId(osd.Id!.Value));
}
