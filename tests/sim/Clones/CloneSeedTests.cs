using System.Collections.Generic;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Clones;

/// <summary>Goal: clones and shared volumes read like any other. Method: see <see cref="CloneScenario"/> and
/// <see cref="WriterScenario"/>.</summary>
public sealed class CloneSeedTests
{
    public static IEnumerable<object[]> Seeds(string name) => FixedSeeds.For(name);

    [Theory]
    [MemberData(nameof(Seeds), "clones")]
    public void Clones_keep_their_contents(ulong seed) => FixedSeeds.Check("clones", seed);

    [Theory]
    [MemberData(nameof(Seeds), "writers")]
    public void Writers_share_a_volume_until_they_are_fenced(ulong seed) => FixedSeeds.Check("writers", seed);
}
