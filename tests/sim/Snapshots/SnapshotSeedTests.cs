using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Goal: a snapshot has one moment, never changes, knows its changed blocks, and gives its room back. Method:
/// see <see cref="SnapshotScenario"/>.</summary>
public sealed class SnapshotSeedTests
{
    public static IEnumerable<object[]> Seeds(string name) => FixedSeeds.For(name);

    [Theory]
    [MemberData(nameof(Seeds), "snapshots")]
    public void Snapshots_keep_their_promise(ulong seed) => FixedSeeds.Check("snapshots", seed);

    [Theory]
    [MemberData(nameof(Seeds), "fullsnapshots")]
    public void Snapshots_keep_their_promise_on_full_devices(ulong seed) => FixedSeeds.Check("fullsnapshots", seed);

    [Theory]
    [MemberData(nameof(Seeds), "rottensnapshots")]
    public void Damaged_snapshots_are_repaired(ulong seed) => FixedSeeds.Check("rottensnapshots", seed);

    [Theory]
    [MemberData(nameof(Seeds), "oldsnapshots")]
    public void A_recovered_monitor_knows_the_snapshots(ulong seed) => FixedSeeds.Check("oldsnapshots", seed);

    [Theory]
    [MemberData(nameof(Seeds), "killedsnapshots")]
    public void Each_party_dies_in_each_step(ulong seed) => FixedSeeds.Check("killedsnapshots", seed);

    [Theory]
    [InlineData(SabotageKind.GroupWithoutHolds)]
    [InlineData(SabotageKind.StampPerCore)]
    [InlineData(SabotageKind.HoldAndStampReadApart)]
    public void A_snapshot_without_one_moment_is_noticed(object kind) => Assert.Contains("fits no moment",
        FixedSeeds.FindBug("snapshots", (SabotageKind)kind, 1, 200)?.Failure, StringComparison.Ordinal);
}
