using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Pairs;

/// <summary>Goal: no PG stays on one copy while an OSD could take a second. Method: one of two hosts dies.</summary>
public sealed class SingleCopyTests
{
    private const long Second = Units.NanosPerSecond;
    private const string OneCopy = "a PG stays on one copy";

    [Fact]
    public void A_pool_that_grows_gets_its_second_copy_at_once_and_names_the_OSD_of_the_third()
    {
        using TwoHosts hosts = new(outAfterNanos: 0);
        hosts.JoinThird();
        PoolSetResult result = hosts.SetReplicas(3);
        Assert.StartsWith($"osd.{hosts.Dead.Id}, which is down", Assert.Single(result.WaitsFor),
            StringComparison.Ordinal);
        hosts.RequireCopies(2);
        Assert.True(hosts.IsDeadIn);
        hosts.Dead.Start();
        hosts.RequireCopies(3);
    }

    [Fact]
    public void The_dead_OSD_goes_out_as_soon_as_another_one_can_take_its_place()
    {
        using TwoHosts hosts = new(outAfterNanos: 5 * Second);
        hosts.World.RunFor(10 * Second);
        Assert.True(hosts.IsDeadIn);
        hosts.JoinThird();
        hosts.RequireCopies(2);
        Assert.False(hosts.IsDeadIn);
    }

    [Fact]
    public void A_pool_that_waits_for_the_dead_OSD_is_noticed() => Defect.MustBeNoticed(SabotageKind.SingleCopyHeldBack,
        OneCopy, A_pool_that_grows_gets_its_second_copy_at_once_and_names_the_OSD_of_the_third);

    [Fact]
    public void A_dead_OSD_that_stays_in_is_noticed() => Defect.MustBeNoticed(SabotageKind.SingleCopyHeldBack,
        OneCopy, The_dead_OSD_goes_out_as_soon_as_another_one_can_take_its_place);

    [Fact]
    public void The_flags_of_the_operator_hold_and_are_named()
    {
        using TwoHosts hosts = new(outAfterNanos: 5 * Second);
        const ulong Flags = (ulong)ClusterFlag.Noout | (ulong)ClusterFlag.Norebalance;
        _ = hosts.Admin.Command("cluster set", new() { ClusterFlags = new() { Set = Flags } });
        hosts.JoinThird();
        hosts.World.RunFor(10 * Second);
        Assert.True(hosts.IsDeadIn);
        Assert.Contains("'fastblock cluster unset norebalance'", hosts.SetReplicas(3).WaitsFor);
        hosts.RequireCopies(2);
    }

    private sealed class TwoHosts : ClusterScenario, IDisposable
    {
        public TwoHosts(long outAfterNanos) : base(new(3) { HasPairs = true }, draw => draw with
        {
            Mons = 1,
            Osds = 2,
            Shards = 1,
            PgCount = 8,
            Images = 1,
            MovesPgs = true,
            OutAfterNanos = outAfterNanos,
        })
        {
            Build();
            Admin = new AdminNode(this, "operator");
            Admin.Start();
            World.RunFor(3 * Second);
            Dead.Host.Kill();
            Await("the failover", () => Admin.Map.Pgs.All(pg => pg.HasLeftBehind), 30 * Second, State);
            Await("its OSD to be down", () => Admin.Map.Osds.Any(osd => !osd.Up), 30 * Second, State);
        }

        public AdminNode Admin { get; }

        public OsdNode Dead => Osds[1];

        public bool IsDeadIn => Admin.Map.Osds.Single(osd => osd.Id.Value == Dead.Id).In;

        public void JoinThird()
        {
            OsdNode third = new(this, Osds.Count);
            AddOsd(third);
            third.Start();
            Await("its boot", () => Admin.Map.Osds.Count(osd => osd.Boots > 0) == 3, 30 * Second, State);
        }

        public PoolSetResult SetReplicas(uint replicas) =>
            Admin.Command("pool set", new() { PoolSet = new() { Name = PoolName, Replicas = replicas } }).PoolSetResult;

        public void RequireCopies(int copies) => Require(
            World.RunUntil(() => Admin.Map.Pgs.All(pg => pg.IsSettled && pg.Voters.Count == copies), 40 * Second),
            copies == 2 ? OneCopy : $"a PG does not get {copies} copies");

        public void Dispose() => World.Dispose();
    }
}
