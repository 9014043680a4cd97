using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Links;

/// <summary>Images that share their links: see <see cref="LinksScenario"/> and <see cref="StallScenario"/>.</summary>
public sealed class LinkSeedTests
{
    public static IEnumerable<object[]> LinkSeeds() => FixedSeeds.For("links");

    public static IEnumerable<object[]> StallSeeds() => FixedSeeds.For("stalls");

    [Theory]
    [MemberData(nameof(LinkSeeds))]
    public void Images_on_shared_links_keep_their_data(ulong seed) => FixedSeeds.Check("links", seed);

    [Theory]
    [MemberData(nameof(StallSeeds))]
    public void Stalled_PGs_hold_up_no_other_image(ulong seed) => FixedSeeds.Check("stalls", seed);

    /// <summary>Every sixth seed of `stalls` has the same trouble.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.StalledWritesKept), 1)]
    [InlineData(nameof(SabotageKind.StalledWritesKept), 3)]
    [InlineData(nameof(SabotageKind.GivenUpWritesOvertaken), 1)]
    [InlineData(nameof(SabotageKind.StalledPgFlooded), 1)]
    [InlineData(nameof(SabotageKind.RoomTakenUnconfirmed), 2)]
    [InlineData(nameof(SabotageKind.StalledReadsKept), 4)]
    [InlineData(nameof(SabotageKind.SlowPgTakenForStalled), 5)]
    [InlineData(nameof(SabotageKind.ClosedLogAwaited), 6)]
    [InlineData(nameof(SabotageKind.SharedLinkClosed), 1)]
    [InlineData(nameof(SabotageKind.LostLinkToldOnce), 1)]
    public void The_scenario_notices(string kind, ulong first) =>
        Assert.NotNull(FixedSeeds.FindBug("stalls", Enum.Parse<SabotageKind>(kind), first, first + 60, step: 6));
}
