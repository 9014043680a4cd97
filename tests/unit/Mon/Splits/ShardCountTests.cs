using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Splits;

/// <summary>OSDs with their own number of shards: who may make one, and where its PGs lie.</summary>
public sealed class ShardCountTests : SplitFixture
{
    [Fact]
    public void A_new_default_moves_no_replica()
    {
        Mon.WithOsds(3).WithPool();
        List<int> before = Shards();
        Assert.Equal(ControlStatus.StatusInvalid, SetDefault(0).Status);
        Assert.Equal("", SetDefault(1).Text);
        PlayedGroups.Settle(Mon);
        Assert.Equal(before, Shards());
        Assert.Equal(1u, Make(0).OsdNewResult.Shards);
    }

    [Fact]
    public void A_new_pool_and_a_new_OSD_use_all_shards_evenly()
    {
        foreach (uint shards in (uint[])[1, 2, 3, 4, 8]) { Add(shards); }
        Mon.WithPool(pgs: 64);
        AssertEven();
        Add(6);
        PlayedGroups.Settle(Mon);
        AssertEven();
    }

    [Fact]
    public void Only_a_new_OSD_spreads_the_children_of_one_PG()
    {
        Mon.WithOsds(3).WithPool(pgs: 1);
        Begin(16);
        Wait();
        List<int> before = Shards();
        Add(2);
        Assert.True(before.SequenceEqual(Shards()), "a replica has changed its shard");
        PlayedGroups.Settle(Mon);
        Assert.Equal([6, 6], Held(Mon.Map.Osds[3]));
    }

    [Fact]
    public void A_deal_for_booted_OSDs_is_noticed() => Defect.MustBeNoticed(SabotageKind.BootedOsdsDealtAgain,
        "changed its shard", Only_a_new_OSD_spreads_the_children_of_one_PG);

    [Fact]
    public void An_automatic_pool_splits_before_the_first_boot()
    {
        Mon.WithOsds(3).WithPool(pgs: 16);
        Assert.Equal("", Set(0).Text);
        Assert.Equal("", Make(14).Text);
        Wait();
        Assert.Equal(64, Pool.PgCount);
    }

    [Theory]
    [InlineData(0u, 4u)]
    [InlineData(4u, 4u)]
    [InlineData(4u, 6u)]
    [InlineData(4u, 1u << 31)]
    public void Deals_must_be_ascending_powers_of_two(uint first, uint second) =>
        Assert.False(ShardDeals.TryRead([new() { PgCount = first }, new() { PgCount = second }], out _));

    private ControlReply SetDefault(uint shards) => Mon.Do(new() { DefaultShards = new() { Shards = shards } });

    private ControlReply Make(uint shards)
    {
        OsdNewRequest request = MonFixture.NewOsd((uint)Mon.Map.OsdCount, $"h{Mon.Map.OsdCount}");
        request.Shards = shards;
        return Mon.Do(new() { OsdNew = request });
    }

    private void Add(uint shards)
    {
        OsdBootRequest boot = MonFixture.BootOf(Make(shards).OsdNewResult.Id, shards);
        Assert.Equal("", Mon.Do(new() { OsdBoot = boot }).Text);
    }

    private List<int> Shards() =>
        [.. Mon.Map.Pgs.SelectMany(pg => pg.Members.Select(member => Mon.Map.ShardOf(pg, member.Osd)))];

    private List<int> Held(OsdInfo osd) => [.. Enumerable.Range(0, osd.Shards)
        .Select(shard => Mon.Map.Pgs.Count(pg => pg.Has(osd.Id) && Mon.Map.ShardOf(pg, osd.Id) == shard))];

    private void AssertEven() => Assert.All(Mon.Map.Osds, osd =>
    {
        double share = 3.0 * Pool.PgCount / Mon.Map.OsdCount / osd.Shards;
        Assert.All(Held(osd), held => Assert.InRange(held, share - 1.5, share + 1.5));
    });
}
