using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Tails;

/// <summary>Goal: a corrupt last batch on one disk loses no acknowledged write, and torn ones stop no PG. Method: see
/// <see cref="TailScenario"/>.</summary>
public sealed class TailSeedTests
{
    public static IEnumerable<object[]> Seeds() => FixedSeeds.For("tails");

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Power_cuts_of_all_hosts_lose_nothing(ulong seed) => FixedSeeds.Check("tails", seed);

    [Theory]
    [InlineData(SabotageKind.CutTailTrusted, 1UL)]
    [InlineData(SabotageKind.DoubtfulVoteCounts, 1UL)]
    [InlineData(SabotageKind.DoubterGoesAlone, 2UL)]
    public void A_defect_is_noticed(object kind, ulong first) => Assert.Matches("lacks the committed|sector",
        FixedSeeds.FindBug("tails", (SabotageKind)kind, first, first + 40, step: 2)?.Failure);
}
