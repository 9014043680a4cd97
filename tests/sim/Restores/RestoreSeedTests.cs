using System.Collections.Generic;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>Goal: an old copy of a device never votes unnoticed, and the newest replica is never deleted unasked.
/// Method: see <see cref="RestoreScenario"/>; each seed draws its own cluster, limits and work.</summary>
public sealed class RestoreSeedTests
{
    public static IEnumerable<object[]> Seeds() => FixedSeeds.For("restores");

    [Theory]
    [MemberData(nameof(Seeds))]
    public void No_write_is_lost_unasked(ulong seed) => FixedSeeds.Check("restores", seed);
}
