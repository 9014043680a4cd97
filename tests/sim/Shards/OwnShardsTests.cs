using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Shards;

/// <summary>Clusters whose OSDs differ in their number of shards.</summary>
public sealed class OwnShardsTests
{
    public static IEnumerable<object[]> Seeds() => FixedSeeds.For("shards");

    [Theory]
    [MemberData(nameof(Seeds))]
    public void PGs_move_between_unequal_OSDs(ulong seed) => FixedSeeds.Check("shards", seed);

    [Theory]
    [InlineData(2, 4)]
    [InlineData(4, 2)]
    public void Remade_OSDs_use_all_their_shards(int from, int to) => Remake(from, to);

    [Fact]
    public void Remade_OSDs_spread_a_pool_that_has_split() => Remake(2, 3, firstPgs: 2);

    [Theory]
    [InlineData(nameof(SabotageKind.DealsForgotten), "leaders without monitors")]
    [InlineData(nameof(SabotageKind.ShardsSharePosition), "copy")]
    public void Remaking_notices(string kind, string complaint) =>
        Defect.MustBeNoticed(Enum.Parse<SabotageKind>(kind), complaint, () => Remake(2, 4));

    [Fact]
    public void A_leader_must_knock_at_a_newcomer_with_a_lower_id() =>
        Assert.NotNull(FixedSeeds.FindBug("shards", SabotageKind.OtherShardNeverKnocked, 1, 60));

    [Theory]
    [InlineData("restores", 5)]
    [InlineData("damage", 4)]
    public void Other_trouble_ends_well_on_unequal_OSDs(string scenario, ulong seed) =>
        Require(FixedSeeds.RunAnew(scenario, seed, new SimOptions { HasOwnShards = true }));

    private static void Remake(int from, int to, uint firstPgs = RemadeOsdsScenario.Pgs) =>
        Require(SimRunner.Run("remade", 1, world => new RemadeOsdsScenario(world, from, to, firstPgs)));

    private static void Require(SimResult result) => Assert.True(result.Failure is null, result.Report);
}
