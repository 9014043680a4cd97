using System.Collections.Generic;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim;

/// <summary>Goal: a replica that lacks much gets in sync however long its PG is written
/// to. Method: see <see cref="BusyPgScenario"/>.</summary>
public sealed class BusyPgSeedTests
{
    public static IEnumerable<object[]> Seeds() => FixedSeeds.For("busy");

    [Theory]
    [MemberData(nameof(Seeds))]
    [InlineData(250UL)] // the first writes after the backfill fill what the log can keep
    public void A_replica_gets_in_sync_under_load(ulong seed) => FixedSeeds.Check("busy", seed);
}
