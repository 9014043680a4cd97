using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Room;

/// <summary>Goal: shards lose nothing when they are full, upgraded or damaged. Method: see
/// <see cref="FullScenario"/>, <see cref="UpgradeScenario"/> and <see cref="PlacesScenario"/>.</summary>
public sealed class WriteOnceSeedTests
{
    public static IEnumerable<object[]> Seeds(string scenario) => FixedSeeds.For(scenario);

    [Theory]
    [MemberData(nameof(Seeds), "full")]
    public void An_overwrite_never_fails_for_room(ulong seed) => FixedSeeds.Check("full", seed);

    [Theory]
    [MemberData(nameof(Seeds), "upgrade")]
    public void The_level_rises_under_load_and_crashes(ulong seed) => FixedSeeds.Check("upgrade", seed);

    [Theory]
    [MemberData(nameof(Seeds), "places")]
    public void Place_pages_and_scattered_pages_are_repaired(ulong seed) => FixedSeeds.Check("places", seed);

    [Fact]
    public void Entries_that_go_before_their_state_is_stored_would_be_noticed() =>
        Assert.NotNull(FixedSeeds.FindBug("cluster", SabotageKind.ReleasedBeyondStoredState, 1, 60));

    [Theory]
    [InlineData("cluster", 1)]
    [InlineData("cluster", 2)]
    [InlineData("images", 1)]
    [InlineData("rebalance", 1)]
    [InlineData("upgrade", 101483)] // a leader hands over a block that a move was overwriting at its crash
    [InlineData("links", 300802)] // an object that is being replaced must not count twice
    [InlineData("crashes", 300639)] // an object that is first written late is no leak
    public void Other_scenarios_hold_on_devices_that_are_nearly_full(string scenario, ulong seed)
    {
        SimResult result = FixedSeeds.RunAnew(scenario, seed, new SimOptions { IsRoomShort = true });
        Assert.True(result.Failure is null, result.Report);
        Assert.Contains($"{nameof(ClusterDraw.IsRoomShort)} = True", result.Drawn, System.StringComparison.Ordinal);
    }
}
