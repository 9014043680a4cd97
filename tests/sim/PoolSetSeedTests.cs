using System.Collections.Generic;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim;

/// <summary>Goal: a pool gets more or fewer replicas, and nothing acknowledged is lost on the way. Method: see
/// <see cref="PoolSetScenario"/>.</summary>
public sealed class PoolSetSeedTests
{
    public static IEnumerable<object[]> Seeds() => FixedSeeds.For("poolset");

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_pool_changes_its_replicas_under_faults(ulong seed) => FixedSeeds.Check("poolset", seed);
}
