using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Room;

/// <summary>Goal: a pool's replicas, failure domain and class change, and nothing becomes less safe unasked. The pool
/// begins with 32 PGs of three replicas.</summary>
public sealed class PoolSetTests
{
    private const string Safer = "POOL_COULD_BE_SAFER";

    private static ControlReply Set(RoomWorld world, PoolSetRequest request)
    {
        request.Name = "vol";
        world.Report();
        return world.Mon.Do(new ControlRequest { PoolSet = request });
    }

    private static OsdInfo[] OsdsOf(RoomWorld world, PgInfo pg) =>
        [.. pg.Voters.Select(voter => world.Mon.Map.Osds.First(osd => osd.Id == voter.Osd))];

    private static RoomWorld WithOneReplica(long[] sizes, long pgSize)
    {
        RoomWorld world = new(sizes);
        Assert.Equal(StatusOk, Set(world, new() { Replicas = 1, AllowLessSafety = true }).Status);
        world.Settle();
        world.PgSize = _ => pgSize;
        return world;
    }

    [Fact]
    public void A_pool_of_osds_becomes_one_of_hosts_as_health_says()
    {
        RoomWorld world = new([.. Enumerable.Repeat(1000L, 9)], perHost: 3, isByHost: false) { PgSize = _ => 10 };
        Assert.Contains(world.Mon.Map.Pgs, pg => OsdsOf(world, pg).DistinctBy(osd => osd.Host).Count() < 3);
        Assert.EndsWith("fastblock pool set vol --failure-domain host", Assert.Single(world.Details(Safer)),
            StringComparison.Ordinal);
        Assert.Equal(HealthLevel.HealthOk, world.Mon.Health().Level);
        Assert.True(Set(world, new() { SetDomain = true }).PoolSetResult.CopyBytes > 0);
        world.Settle();
        Assert.All(world.Mon.Map.Pgs, pg => Assert.Equal(3, OsdsOf(world, pg).DistinctBy(osd => osd.Host).Count()));
        Assert.Empty(world.Details(Safer));
        Assert.Equal(StatusWrongState,
            Set(world, new() { SetDomain = true, FailureDomain = FailureDomainKind.FailureDomainOsd }).Status);
    }

    [Fact]
    public void A_pool_whose_class_is_on_one_host_is_noted()
    {
        RoomWorld world = new([.. Enumerable.Repeat(1000L, 9)], perHost: 3, isByHost: false) { PgSize = _ => 1 };
        OsdMoveRequest move = new() { Ids = { 0, 1, 2 }, DeviceClass = "nvme" };
        Assert.Equal(StatusOk, world.Mon.Do(new() { OsdMove = move }).Status);
        Assert.Equal(StatusOk, Set(world, new() { SetClass = true, DeviceClass = "nvme" }).Status);
        Assert.Contains("OSDs of class nvme on 3 hosts", Assert.Single(world.Details(Safer)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_pool_that_grows_is_not_degraded_until_it_has_grown()
    {
        RoomWorld world = WithOneReplica([1000, 1000, 1000], pgSize: 10);
        Assert.Contains("--replicas 3", Assert.Single(world.Details(Safer)), StringComparison.Ordinal);
        Assert.Equal(640 * Units.MiB, Set(world, new() { Replicas = 3, CheckOnly = true }).PoolSetResult.CopyBytes);
        Assert.Equal(1, world.Mon.Map.Pools.First().Replicas);
        Assert.Equal(StatusOk, Set(world, new() { Replicas = 3 }).Status);
        Assert.Equal((0, HealthLevel.HealthOk), (world.Degraded, world.Mon.Health().Level));
        world.Settle();
        Assert.All(world.Mon.Map.Pgs, pg => Assert.Equal(3, pg.Voters.Count));
        Assert.Equal(0, world.Mon.Map.Pools.First().GrowsFrom);
    }

    [Theory]
    [InlineData(3, 30, "nearly full")]
    [InlineData(5, 1, "need OSDs on 5 hosts")]
    public void A_change_without_room_or_hosts_is_refused(uint replicas, long pgSize, string why)
    {
        ControlReply reply = Set(WithOneReplica([1000, 1000, 1000], pgSize), new() { Replicas = replicas });
        Assert.Equal(StatusWrongState, reply.Status);
        Assert.Contains(why, reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Replicas_go_only_by_consent_and_none_that_could_repair_the_last_one()
    {
        RoomWorld world = new([1000, 1000, 1000]);
        Assert.Contains("--allow-less-safety", Set(world, new() { Replicas = 1 }).Text, StringComparison.Ordinal);
        world.Change = beat => beat.Pgs.ToList().ForEach(pg => pg.DamagedBlocks = beat.Id == 0 ? 1u : 0u);
        Assert.Equal(StatusOk, Set(world, new() { Replicas = 1, AllowLessSafety = true }).Status);
        world.Settle();
        Assert.DoesNotContain(world.Mon.Map.Pgs, pg => pg.Voters is [{ Osd.Value: 0 }]);
        world.Change = null;
        world.Settle();
        Assert.All(world.Mon.Map.Pgs, pg => Assert.Single(pg.Voters));
    }

    [Fact]
    public void A_pool_follows_its_class_and_that_of_the_osds()
    {
        RoomWorld world = new([1000, 1000, 1000, 1000, 1000, 1000]) { PgSize = _ => 1 };
        Assert.Contains("of class nvme", Set(world, new() { SetClass = true, DeviceClass = "nvme" }).Text,
            StringComparison.Ordinal);
        Classify("nvme", 0, 1, 2, 3);
        Assert.Equal(StatusOk, Set(world, new() { SetClass = true, DeviceClass = "nvme" }).Status);
        world.Settle();
        Assert.Equal([24, 24, 24, 24, 0, 0], Used());
        Classify("hdd", 3);
        world.Settle();
        Assert.Equal([32, 32, 32, 0, 0, 0], Used());

        long[] Used() => [.. Enumerable.Range(0, 6).Select(osd => world.UsedOn((uint)osd))];

        void Classify(string name, params uint[] ids)
        {
            OsdMoveRequest move = new() { Ids = { ids }, DeviceClass = name };
            Assert.Equal(StatusOk, world.Mon.Do(new() { OsdMove = move }).Status);
        }
    }
}
