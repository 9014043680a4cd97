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
    public void A_stalled_PG_holds_up_no_other_image(ulong seed) => FixedSeeds.Check("stalls", seed);

    /// <summary>Odd seeds of `stalls` stall writes, even ones reads.</summary>
    [Theory]
    [InlineData("stalls", nameof(SabotageKind.LinkWithoutShares), 1)]
    [InlineData("stalls", nameof(SabotageKind.LinkWithoutShares), 2)]
    [InlineData("stalls", nameof(SabotageKind.GivenUpBytesForgotten), 2)]
    [InlineData("stalls", nameof(SabotageKind.CloggedLinkKept), 2)]
    [InlineData("stalls", nameof(SabotageKind.SharedLinkClosed), 1)]
    [InlineData("stalls", nameof(SabotageKind.LostLinkToldOnce), 1)]
    [InlineData("links", nameof(SabotageKind.LateReplyTaken), 1)]
    public void The_scenario_notices(string scenario, string kind, ulong first) =>
        Assert.NotNull(FixedSeeds.FindBug(scenario, Enum.Parse<SabotageKind>(kind), first, first + 40, step: 2));
}
