using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Fsck;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Splits;

public sealed class SplitterTests : SplitFixture
{
    [Fact]
    public void A_pool_doubles_in_rounds_and_stays_covered_healthy_and_as_large()
    {
        Mon.PgBytes = 0;
        Mon.WithOsds(3).WithPool(pgs: 8);
        long available = Available();
        Begin(128);
        int plans = Mon.Upkeep.Planner.Goals.PlansMade;
        PlayedGroups.Settle(Mon, () =>
        {
            PgRange[] ranges = [.. Mon.Map.Pgs.Except(Forking).Select(Pool.RangeOf)];
            for (uint hash = 0; hash < 128; hash++) { Assert.Single(ranges, range => range.Covers(hash)); }
            StatusResult status = Mon.Do(new() { Status = new() }).StatusResult;
            Assert.Equal((HealthLevel.HealthOk, 128 - ranges.Length), (status.Health.Level, (int)status.SplitsLeft));
            Assert.Equal(available, Available());
        });
        Assert.Equal((128, 8), (Pool.PgCount, Pool.FirstPgCount));
        Assert.Equal(128, Mon.Map.Pgs.DistinctBy(pg => pg.Incarnation).Count());
        Assert.Equal(plans + 4, Mon.Upkeep.Planner.Goals.PlansMade);
        Assert.All(Mon.Map.Pgs.CountBy(pg => pg.PreferredLeader), led => Assert.InRange(led.Value, 42, 43));

        long Available() => Mon.Do(new() { Df = new() }).DfResult.Pools[0].AvailableBytes;
    }

    [Theory]
    [InlineData(0, 16)]
    [InlineData(Units.GiB, 2)]
    public void Large_pgs_fork_alone_on_their_shards(long bytes, int atOnce)
    {
        Mon.PgBytes = bytes;
        Mon.WithOsds(3).WithPool(pgs: 32);
        Begin(64);
        Report(forked: []);
        Assert.Equal(atOnce, Forking.Length);
    }

    [Fact]
    public void A_child_needs_a_majority_and_both_halves_keep_their_members_until_then()
    {
        Mon.WithOsds(3).WithPool(pgs: 1);
        Begin(2);
        Mon.WithOsds(1);
        Destroy(2);
        foreach (uint[] forked in (uint[][])[[0], [0], [0, 1]])
        {
            Mon.Now += PgSplitter.WaitingNanos;
            Report(forked);
            Assert.Equal((0, true, PgState.Forking), (Pg(0).Depth, Pg(0).IsSettled, Pg(1).State));
        }
        Assert.Contains("has not finished", Detail("SPLIT_WAITS"));
        Mon.Now += ForkActivation.PatienceNanos;
        Report();
        Assert.Equal((1, PgState.Active), (Pg(0).Depth, Pg(1).State));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_osd_that_is_lost_in_a_half_split_pool_is_replaced(bool isSabotaged)
    {
        Mon.WithOsds(4).WithPool(pgs: 32);
        Begin(64);
        Destroy(1);
        Sabotage.Use(isSabotaged ? SabotageKind.HalfSplitUnplanned : SabotageKind.None);
        try { Wait(); }
        finally { Sabotage.Use(SabotageKind.None); }
        Assert.Equal(isSabotaged, Mon.Map.Pgs.Any(pg => pg.Has(new OsdId(1))));
        Assert.Equal(isSabotaged ? 32 : 64, Pool.PgCount);
    }

    [Theory]
    [InlineData(64u)]
    [InlineData(0u)]
    public void A_target_can_be_lowered_but_no_round_is_left_unfinished(uint lower)
    {
        Mon.WithOsds(3).WithPool(pgs: 32);
        Assert.All((uint[])[48, 32_768, 1U << 31], pgs => Assert.Equal(ControlStatus.StatusInvalid, Set(pgs).Status));
        Begin(1024);
        Assert.Contains("never merge", Set(32).Text);
        Set(lower);
        Wait();
        Assert.Equal(64, Mon.Map.PgCount);
    }

    [Fact]
    public void No_split_takes_the_records_beyond_a_quarter_of_a_log()
    {
        Mon.WithOsds(3).WithPool(pgs: 8);
        ReportRoom(10_000);
        Assert.Contains("osd.1 has no free space", Set(256).Text);
        Assert.Equal("", Set(16).Text);
        ReportRoom(0);
        Mon.Now += PgSplitter.WaitingNanos;
        ReportRoom(0);
        Assert.Empty(Forking);
        Assert.Contains("osd.1 has no free space", Detail("SPLIT_WAITS"));
        ReportRoom(10_000);
        Assert.NotEmpty(Forking);

        void ReportRoom(long bytes) => Report(change: beat => beat.ShardRecords.Add(Enumerable.Repeat(
            new ShardRecords { LogBytes = 4 * Units.MiB, RecordBytes = beat.Id == 1 ? Units.MiB - bytes : 0 }, 2)));
    }

    [Fact]
    public void The_splits_of_all_pools_share_the_room_of_a_log()
    {
        Mon.WithOsds(3).WithPool(pgs: 2).WithPool("other", pgs: 2);
        PlayedGroups.Settle(Mon);
        Set(4);
        Mon.Do(new() { PoolSet = new() { Name = "other", Pgs = 4 } });
        Report(change: beat => beat.ShardRecords.Add(Enumerable.Repeat(
            new ShardRecords { LogBytes = 4 * Units.MiB, RecordBytes = Units.MiB - RecordBudget.ReplicaBytes }, 2)));
        Assert.Equal(2, Forking.Length);
    }

    [Fact]
    public void Splits_need_memory_beside_those_that_other_pools_have_yet_to_make()
    {
        Mon.WithOsds(3).WithPool(pgs: 8).WithPool("other");
        Set(0);
        Mon.Now += 2 * AutoPgs.LookNanos;
        Report(change: beat =>
        {
            beat.MemoryLimitBytes = 8 * Units.MiB;
            beat.ShardRecords.Add(
                Enumerable.Repeat(new ShardRecords { LogBytes = Units.GiB, MemoryBytes = 2 * Units.MiB }, 2));
        });
        Assert.Contains("lacks the memory", Detail("POOL_FEW_PGS"));
        Assert.Contains("lacks the memory", Set(128).Text);
        Assert.Equal("", Mon.Do(new() { PoolSet = new() { Name = "other", Pgs = 64 } }).Text);
        Assert.Contains("lacks the memory", Set(64).Text);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_removal_waits_for_each_child_and_further_splits_give_it_time(bool forksAtOnce)
    {
        Mon.WithOsds(3).WithPool(pgs: 2);
        ulong image = Mon.CreateImage().ImageCreateResult.Id;
        Mon.Acquire(image, Mon.Client);
        Mon.Now += 60 * Units.NanosPerSecond;
        Set(8);
        Report();
        Mon.Do(new() { ImageRemove = new() { Pool = "vol", Name = "demo" } });
        if (!forksAtOnce) { Report(forked: [], Purged); }
        for (int i = 0; i < 5; i++) { Report(); }
        Assert.Equal((1, 4), (Mon.Map.ImageCount, Mon.Map.PgCount));
        Report(change: Purged);
        Report();
        Assert.Equal((0, 8), (Mon.Map.ImageCount, Mon.Map.PgCount));

        void Purged(OsdHeartbeatRequest beat) => beat.Pgs.ToList().ForEach(stat => stat.PurgedImages.Add(image));
    }

    [Fact]
    public void A_quota_counts_active_children_only()
    {
        Mon.WithOsds(3).WithPool(pgs: 32);
        Begin(64);
        Mon.ReportAll();
        Assert.Equal((32 * Mon.PgBytes, 48 * Mon.PgBytes), Mon.Upkeep.FullPools.MeasureAsync(Pool).TakeResult());
        Mon.Tick();
        Assert.Equal((48 * Mon.PgBytes, 48 * Mon.PgBytes), Mon.Upkeep.FullPools.MeasureAsync(Pool).TakeResult());
    }

    [Fact]
    public void A_full_pool_gets_room_from_a_trim_during_a_split_but_not_from_the_split()
    {
        Mon.WithOsds(3).WithPool(pgs: 1);
        Begin(2);
        Report(forked: []);
        Mon.Do(new() { PoolQuota = new() { Name = "vol", MaxUsedBytes = Mon.PgBytes } });
        foreach (bool isFull in (bool[])[true, false])
        {
            Mon.PgBytes /= 2;
            Report(forked: []);
            Assert.Equal(isFull, Pool.IsFull);
        }
    }

    [Fact]
    public void A_full_monitor_takes_no_more_pgs()
    {
        Mon.WithOsds(3).WithPool(pgs: 1);
        Assert.Equal("", Set(2).Text);
        Mon.Facts.MeasureStore = () => (33 * Units.MiB, 96 * Units.MiB);
        Assert.Contains("MON_STORE", Set(4).Text);
        Report();
        Mon.Now += PgSplitter.WaitingNanos;
        Report();
        Assert.Contains("MON_STORE", Detail("SPLIT_WAITS"));
    }

    [Fact]
    public void A_comparison_of_replicas_takes_up_new_children()
    {
        Mon.WithOsds(3).WithPool(pgs: 1);
        HashSet<PgId> seen = [];
        Assert.Single(ReplicaCompare.TakeNew(Mon.Map, Pool, seen));
        Begin(2);
        Assert.Equal(Forking, ReplicaCompare.TakeNew(Mon.Map, Pool, seen));
    }

    [Fact]
    public void A_given_number_stays_and_an_automatic_pool_follows_its_osds_while_it_is_whole()
    {
        Mon.WithOsds(3).WithPool(pgs: 8).WithOsds(6);
        Wait();
        Assert.Equal(8, Mon.Map.PgCount);
        Set(0);
        Stop(0);
        Wait();
        Assert.Equal(8, Mon.Map.PgCount);
        Mon.Do(new() { OsdBoot = MonFixture.BootOf(0) });
        Wait();
        Assert.Equal(32, Pool.PgCount);
    }

    [Theory]
    [InlineData(256, 16)]
    [InlineData(257, 32)]
    [InlineData(1 << 20, 512)]
    public void Data_asks_for_more_pgs_up_to_a_limit_for_each_shard(long mib, int pgs)
    {
        Mon.WithOsds(3).WithPool(pgs: 0);
        Assert.Equal(pgs, PgCountRule.Wanted(Mon.Map, Pool with { PgCount = 1 }, mib * Units.MiB));
    }
}
