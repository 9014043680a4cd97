using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Scale;

/// <summary>Goal: bands, shared commits and narrow watches change nothing that clients see. Method: see
/// <see cref="BandScenarios"/> and <see cref="CrowdScenario"/>.</summary>
public sealed class ScaleSeedTests
{
    public static IEnumerable<object[]> Seeds(string name) => FixedSeeds.For(name);

    [Theory]
    [MemberData(nameof(Seeds), "bands")]
    public void Pools_split_beyond_the_bands_of_their_images(ulong seed) => FixedSeeds.Check("bands", seed);

    [Theory]
    [MemberData(nameof(Seeds), "crowd")]
    public void Many_clients_open_together(ulong seed) => FixedSeeds.Check("crowd", seed);

    [Theory]
    [InlineData("snapshots")]
    [InlineData("clones")]
    [InlineData("backups")]
    [InlineData("sites")]
    [InlineData("pairs")]
    [InlineData("splits")]
    [InlineData("writers")]
    [InlineData("oldmonitor")]
    public void Banded_and_wide_images_work_side_by_side(string scenario)
    {
        List<uint> spreads = [];
        for (ulong seed = 1; !spreads.Contains(0) || spreads.TrueForAll(one => one == 0); seed++)
        {
            Assert.InRange(seed, 1UL, 20UL);
            Assert.Null(SimRunner.Run($"{scenario} with bands", seed, world =>
            {
                (world.HasBands, spreads) = (true, world.Spreads);
                return FixedSeeds.Create(scenario, world);
            }, new SimOptions()).Failure);
        }
    }

    [Theory]
    [InlineData("bands", SabotageKind.ForeignSessionsKept, "foreign session")]
    [InlineData("bands", SabotageKind.ChildMissesSession, ".")]
    [InlineData("bands", SabotageKind.MoveResetsWindow, ".")]
    [InlineData("bands", SabotageKind.FreeingSkipsChild, ".")]
    [InlineData("bands", SabotageKind.ForeignOpenAgreed, ".")]
    [InlineData("bands", SabotageKind.SessionsDroppedBeforeFork, ".")]
    [InlineData("crowd", SabotageKind.BatchRepeatsImage, "two owners")]
    public void A_defect_is_noticed(string scenario, object kind, string complaint) =>
        Assert.Matches(complaint, FixedSeeds.FindBug(scenario, (SabotageKind)kind, 1, 13)?.Failure);
}
