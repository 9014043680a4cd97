using System.Collections.Generic;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Trunks;

/// <summary>Goal: the connections of a trunk do not notice each other. Method: see <see cref="TrunkScenario"/>.
/// </summary>
public sealed class TrunkSeedTests
{
    public static IEnumerable<object[]> Seeds() => FixedSeeds.For("trunks");

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Frames_pass_a_hung_channel(ulong seed) => FixedSeeds.Check("trunks", seed);
}
