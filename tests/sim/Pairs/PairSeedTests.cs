using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Pairs;

/// <summary>Goal: two replicas survive any single failure, and no failures make them disagree. Method: see
/// <see cref="PairScenarios"/>.</summary>
public sealed class PairSeedTests
{
    public static IEnumerable<object[]> Seeds() => FixedSeeds.For("pairs");

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Pairs_keep_their_promise(ulong seed) => FixedSeeds.Check("pairs", seed);

    [Fact]
    public void Three_voters_do_not_become_two_of_which_one_has_just_ended()
    {
        using OnePg pg = new(8);
        pg.Followers[0].Host.Kill();
        pg.World.RunFor(20 * Units.NanosPerMilli);
        RaftGroup group = OnePg.GroupOn(pg.Leader);
        NodeId[] two = [.. group.Members.Voters.Where(id => id.Value != pg.Followers[1].Id)];
        pg.Do(pg.Leader, _ => group.SetTarget(group.Members.With(two, default, default, group.Members)));
        pg.World.RunFor(Units.NanosPerSecond);
        Assert.Equal(DataStatus.Ok, pg.Ask(2, shard => pg.Client.Write(shard, 1, 512)));
    }

    [Fact]
    public void The_first_write_after_a_rest_causes_no_election()
    {
        using OnePg pg = new(8, isPair: true);
        for (ulong sequence = 1; sequence <= 20; sequence++)
        {
            pg.World.RunFor(3 * Units.NanosPerSecond);
            Assert.Equal(DataStatus.Ok, pg.Ask(1 + sequence, shard => pg.Client.Write(shard, sequence, 512)));
        }
        Assert.Equal(1UL, OnePg.GroupOn(pg.Leader).Term.Value);
    }

    [Theory]
    [InlineData(SabotageKind.PermitsSurviveRestore, PairScenarios.RestoresMonitor, (ulong)PairScenarios.Kinds)]
    [InlineData(SabotageKind.StayingVoterLeadsMove, PairScenarios.StrikesMove, (ulong)PairScenarios.Kinds)]
    [InlineData(SabotageKind.LeftLeaderStays, PairScenarios.StrikesMove, (ulong)PairScenarios.Kinds)]
    public void A_defect_is_noticed(object kind, ulong first, ulong step) => Assert.Matches("leader|sector",
        FixedSeeds.FindBug("pairs", (SabotageKind)kind, first, first + (20 * step), step)?.Failure);
}
