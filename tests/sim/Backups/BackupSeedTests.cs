using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Goal: each listed backup is whole and holds one moment, and a change of sides loses nothing. Method: see
/// <see cref="BackupScenario"/> and <see cref="SitesScenario"/>.</summary>
public sealed class BackupSeedTests
{
    public static IEnumerable<object[]> Seeds(string name) => FixedSeeds.For(name);

    [Theory]
    [MemberData(nameof(Seeds), "backups")]
    public void Backups_keep_their_promise(ulong seed) => FixedSeeds.Check("backups", seed);

    [Theory]
    [MemberData(nameof(Seeds), "sites")]
    public void Mirrors_keep_their_promise(ulong seed) => FixedSeeds.Check("sites", seed);

    [Theory]
    [InlineData("backups", SabotageKind.ManifestBeforePacks, "lacks a file")]
    [InlineData("backups", SabotageKind.PruneWithoutTurn, "head")]
    [InlineData("backups", SabotageKind.LateCatalogListed, "head")]
    [InlineData("backups", SabotageKind.ForeignHeadAdopted, "head", BackupScenario.RestoresAll, BackupScenario.Kinds)]
    [InlineData("backups", SabotageKind.ZerosLeftOut, "wrong data")]
    [InlineData("backups", SabotageKind.ShrinkForgotten, "wrong data")]
    [InlineData("backups", SabotageKind.MissingPackIgnored, "lost file", 4UL, 4UL)]
    [InlineData("backups", SabotageKind.CheckpointOfOtherSnapshot, "wrong data")]
    [InlineData("backups", SabotageKind.PinsIgnored, "pinned")]
    [InlineData("backups", SabotageKind.HolesNotZeroed, "wrong data")]
    [InlineData("backups", SabotageKind.LateJobAccepted, "head|given up")]
    [InlineData("backups", SabotageKind.DescriptionNotReadBack, "lost description")]
    [InlineData("backups", SabotageKind.OriginsLeftOut, "wrong data")]
    [InlineData("backups", SabotageKind.ChangeOverlooked, "protected as of", 9UL, BackupScenario.Kinds)]
    [InlineData("sites", SabotageKind.RefusedCopyIgnored, "lacks a file")]
    // The OSDs refuse such a diff, too, so no backup ends.
    [InlineData("backups", SabotageKind.UnsafeBaseUsed, "is damaged", BackupScenario.LosesOsd, BackupScenario.Kinds)]
    [InlineData("sites", SabotageKind.PromoteHalfGroup, "wrong data", 2UL, 2UL)]
    [InlineData("sites", SabotageKind.DemotedPromotesItself, "without force", 1UL, 2UL)]
    public void A_defect_is_noticed(string scenario, object kind, string complaint, ulong first = 1, ulong step = 1) =>
        Assert.Matches(complaint,
            FixedSeeds.FindBug(scenario, (SabotageKind)kind, first, first + (150 * step), step)?.Failure);
}
