using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Cluster;

/// <summary>The planner of moves against its promises, over random clusters that change.</summary>
public sealed class RebalancerTests
{
    public static TheoryData<ulong> Seeds(int count)
    {
        TheoryData<ulong> seeds = [];
        for (ulong seed = 1; seed <= (ulong)count; seed++) { seeds.Add(seed); }
        return seeds;
    }

    [Theory]
    [MemberData(nameof(Seeds), 100)]
    public void After_every_change_shares_and_failure_domains_are_kept(ulong seed)
    {
        RebalanceCase c = new(seed, maxPgs: 256);
        AssertGood(c);
        for (int round = 0; round < 4; round++)
        {
            c.Disturb();
            _ = c.Replan();
            AssertGood(c);
        }
    }

    [Theory]
    [MemberData(nameof(Seeds), 60)]
    public void No_fewer_replicas_could_have_moved(ulong seed)
    {
        RebalanceCase c = new(seed, maxPgs: 16);
        for (int round = 0; round < 3; round++)
        {
            c.Disturb();
            int least = c.LeastMoves();
            Assert.Equal(least, c.Replan());
        }
    }

    [Theory]
    [MemberData(nameof(Seeds), 60)]
    public void A_plan_that_is_carried_out_is_the_last_and_the_same_input_gives_the_same_plan(ulong seed)
    {
        RebalanceCase c = new(seed, maxPgs: 128);
        c.Disturb();
        OsdId[][] first = c.Plan();
        OsdId[][] again = c.Plan();
        Assert.Equal(first, again);
        _ = c.Replan();
        Assert.Equal(0, c.Replan());
    }

    [Theory]
    [MemberData(nameof(Seeds), 40)]
    public void Carried_out_pg_by_pg_and_planned_anew_each_time_it_moves_no_more_than_at_once(ulong seed)
    {
        RebalanceCase c = new(seed, maxPgs: 32);
        c.Disturb();
        int least = Differences(c, c.Plan());
        Prng prng = new(seed);
        int moved = 0;
        for (int step = 0; step < 1000; step++)
        {
            OsdId[][] plan = c.Plan();
            List<int> due = [.. Enumerable.Range(0, plan.Length).Where(p => !plan[p].SequenceEqual(c.Pgs[p].Target))];
            if (due.Count == 0) { break; }
            int pg = due[prng.Below(due.Count)];
            moved += plan[pg].Count(osd => !c.Pgs[pg].Target.Contains(osd));
            c.Pgs[pg] = c.Pgs[pg] with { Target = plan[pg] };
        }
        Assert.Equal(least, moved);
        AssertGood(c);
    }

    [Theory]
    [InlineData(3, 64, 4)]
    [InlineData(5, 128, 2)]
    [InlineData(10, 512, 8)]
    public void A_new_osd_among_equal_ones_takes_its_share_and_nothing_else_moves(int osds, int pgs, int shards)
    {
        List<PlacementOsd> all = Equal(osds);
        List<RebalancePg> placed = Place(all, pgs, shards);
        all.Add(new PlacementOsd(new OsdId((uint)osds), 100, $"h{osds}"));
        OsdId[][] plan = Rebalancer.Plan(all, placed, 3, shards, HostOf);
        int moved = plan.Select((members, p) => members.Count(osd => !placed[p].Target.Contains(osd))).Sum();
        int share = plan.Count(members => members.Contains(new OsdId((uint)osds)));
        Assert.InRange(share, pgs * 3 / (osds + 1), (pgs * 3 / (osds + 1)) + 1);
        Assert.Equal(share, moved);
    }

    [Theory]
    [InlineData(4, 64, 4)]
    [InlineData(10, 512, 8)]
    public void When_an_osd_goes_only_its_replicas_move_and_they_spread_over_all_others(int osds, int pgs, int shards)
    {
        List<PlacementOsd> all = Equal(osds);
        List<RebalancePg> placed = Place(all, pgs, shards);
        int held = placed.Count(pg => pg.Target.Contains(new OsdId(0)));
        all.RemoveAt(0);
        OsdId[][] plan = Rebalancer.Plan(all, placed, 3, shards, HostOf);
        Assert.Equal(held, plan.Select((members, p) => members.Count(osd => !placed[p].Target.Contains(osd))).Sum());
        Assert.DoesNotContain(plan, members => members.Contains(new OsdId(0)));
    }

    /// <summary>The largest pool on a hundred OSDs: a monitor hears nobody while it plans.</summary>
    [Theory]
    [InlineData(8, 90)]
    [InlineData(1, 90)]
    [InlineData(8, 99)]
    [InlineData(1, 99)]
    public void A_plan_of_4096_pgs_on_100_osds_is_little_work(int shards, int before)
    {
        List<PlacementOsd> all = [.. Enumerable.Range(0, 100)
            .Select(i => new PlacementOsd(new OsdId((uint)i), 1000, $"h{i / 10}"))];
        PlacementPlan random = PoolPlacer.TryPlace(all[..before], 4096, 3, shards, 0, new Prng(3))!;
        List<RebalancePg> pgs = [.. random.Members.Select(
            (members, p) => new RebalancePg(random.Shards[p], [.. members.Select(o => all[o].Id)], []))];
        pgs = [.. Rebalancer.Plan(all[..before], pgs, 3, shards, HostOf)
            .Select((members, p) => pgs[p] with { Target = members })];
        PoolShards equal = PoolShards.Equal(random.Shards, all.Count, shards);
        RebalanceFlow flow = new(all, new PlacementTargets(all), pgs, 3, equal, WorkSteps.None);
        Assert.True(flow.RunAsync().IsCompleted);
        Assert.InRange(flow.Relaxations, 1, RebalanceFlow.MostRelaxations);
        int moved = pgs.Select((pg, p) => flow.MembersOf(p).Count(osd => !pg.Target.Contains(osd))).Sum();
        Assert.InRange(moved, 4096 * 3 * (100 - before) / 100, (4096 * 3 * (100 - before) / 100) + 1);
    }

    [Fact]
    public void What_has_no_other_failure_domain_to_go_to_stays_where_it_is()
    {
        List<PlacementOsd> all = Equal(3);
        List<RebalancePg> placed = Place(all, 16, 2);
        all.RemoveAt(2);
        Assert.All(Rebalancer.Plan(all, placed, 3, 2, HostOf),
            members => Assert.Equal([0u, 1, 2], members.Select(o => o.Value)));
        Assert.All(Rebalancer.Plan(all, placed, 3, 2, _ => null),
            members => Assert.Equal([0u, 1], members.Select(o => o.Value)));
    }

    /// <summary>Two hosts are to take the PGs, and a third one holds them still: it has what neither
    /// of the two may have twice.</summary>
    [Fact]
    public void What_stays_is_a_replica_that_is_alone_on_its_host()
    {
        List<PlacementOsd> all = Equal(3);
        List<RebalancePg> placed = Place(all, 16, 2);
        all.RemoveAt(2);
        all.Add(new PlacementOsd(new OsdId(3), 100, "h0"));
        OsdId[][] plan = Rebalancer.Plan(all, placed, 3, 2, osd => osd.Value == 3 ? "h0" : HostOf(osd));
        Assert.Contains(plan, members => members.Contains(new OsdId(3)));
        Assert.All(plan, members =>
            Assert.True(members.Length == 3 && members.Contains(new OsdId(1)) && members.Contains(new OsdId(2))));
    }

    /// <summary>Two of three on one host would be a majority that goes with it.</summary>
    [Theory]
    [MemberData(nameof(Seeds), 100)]
    public void With_too_few_hosts_no_two_replicas_come_to_one(ulong seed)
    {
        RebalanceCase c = new(seed, maxPgs: 64);
        for (int round = 0; round < 4; round++)
        {
            c.LoseHosts();
            _ = c.Replan();
            Assert.All(c.Pgs, pg => Assert.Equal(pg.Target.Count,
                pg.Target.Select(osd => c.Osds.Find(one => one.Id == osd).Domain).Distinct().Count()));
        }
    }

    /// <summary>A host that has two replicas, because it was given another name, keeps two until there are enough
    /// hosts: one copy less is no better.</summary>
    [Fact]
    public void With_too_few_hosts_no_replica_is_given_up()
    {
        List<PlacementOsd> osds = [new(new OsdId(1), 100, "a"), new(new OsdId(2), 100, "a"),
            new(new OsdId(3), 5000, "a"), new(new OsdId(4), 100, "b")];
        RebalancePg[] pgs = [.. Enumerable.Range(0, 8)
            .Select(_ => new RebalancePg(0, [new OsdId(1), new OsdId(2), new OsdId(4)], []))];
        OsdId[][] plan = Rebalancer.Plan(osds, pgs, 3, 1, osd => osds.Find(one => one.Id == osd).Domain);
        Assert.Contains(plan, members => members.Contains(new OsdId(3)));
        Assert.All(plan, members => Assert.Equal(3, members.Length));
    }

    [Fact]
    public void An_osd_that_has_the_data_already_is_taken_before_one_that_has_not()
    {
        List<PlacementOsd> all = Equal(6);
        List<RebalancePg> placed = [new(0, [new OsdId(0), new OsdId(1), new OsdId(9)], [new OsdId(4)])];
        Assert.Equal([0u, 1, 4], Rebalancer.Plan(all, placed, 3, 1, HostOf)[0].Select(o => o.Value));
    }

    [Fact]
    public void An_osd_that_is_not_in_any_more_is_left_even_by_a_pool_of_one_replica()
    {
        List<PlacementOsd> all = Equal(2);
        List<RebalancePg> placed = [new(0, [new OsdId(7)], [])];
        OsdId[] members = Rebalancer.Plan(all, placed, 1, 1, HostOf)[0];
        Assert.True(members is [{ Value: 0 or 1 }]);
    }

    private static string HostOf(OsdId osd) => $"h{osd.Value}";

    private static int Differences(RebalanceCase c, OsdId[][] plan) =>
        plan.Select((members, p) => members.Count(osd => !c.Pgs[p].Target.Contains(osd))).Sum();

    private static List<PlacementOsd> Equal(int osds) =>
        [.. Enumerable.Range(0, osds).Select(i => new PlacementOsd(new OsdId((uint)i), 100, $"h{i}"))];

    private static List<RebalancePg> Place(List<PlacementOsd> osds, int pgs, int shards)
    {
        PlacementPlan plan = PoolPlacer.TryPlace(osds, pgs, 3, shards, 0, new Prng(7))!;
        List<RebalancePg> placed = [];
        for (int p = 0; p < pgs; p++)
        {
            placed.Add(new RebalancePg(plan.Shards[p], [.. plan.Members[p].Select(o => osds[o].Id)], []));
        }
        OsdId[][] even = Rebalancer.Plan(osds, placed, 3, shards, HostOf);
        return [.. placed.Select((pg, p) => pg with { Target = even[p] })];
    }

    private static void AssertGood(RebalanceCase c)
    {
        PlacementTargets targets = new(c.Osds);
        Dictionary<OsdId, int> index = c.Osds.Select((osd, o) => (osd.Id, o)).ToDictionary();
        int[] total = new int[c.Osds.Count];
        for (int s = 0; s < c.Shards; s++)
        {
            int[] held = new int[c.Osds.Count];
            List<RebalancePg> pgs = [.. c.Pgs.Where(pg => pg.Shard == s)];
            foreach (RebalancePg pg in pgs)
            {
                Assert.Equal(c.Replicas, pg.Target.Select(osd => c.Osds[index[osd]].Domain).Distinct().Count());
                Assert.Equal(c.Replicas, pg.Target.Count);
                foreach (OsdId osd in pg.Target)
                {
                    held[index[osd]]++;
                    total[index[osd]]++;
                }
            }
            AssertShares(targets.ExactShares(pgs.Count, c.Replicas), held);
        }
        AssertShares(targets.ExactShares(c.Pgs.Count, c.Replicas), total);
    }

    private static void AssertShares(double[] exact, int[] held)
    {
        for (int o = 0; o < held.Length; o++)
        {
            Assert.InRange(held[o], Math.Floor(exact[o] - 1e-6), Math.Ceiling(exact[o] + 1e-6));
        }
    }
}
