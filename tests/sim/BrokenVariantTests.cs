using Fastblock.Native.Base;
using Fastblock.Tests.E2e.Schedule;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim;

/// <summary>Goal: the simulator notices when a protection is missing. Method: switch one off, and look for a seed that
/// objects; the same seed must pass with the protection in place. Defects that few seeds notice are in
/// tests/soak/defects.sh. Each search begins at its seed in <see cref="FirstSeeds"/>.</summary>
[Trait(Tier.Trait, Tier.Full)]
public sealed class BrokenVariantTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(nameof(SabotageKind.VoteNotPersisted), 500)]
    [InlineData(nameof(SabotageKind.AckBeforeDurable), 500)]
    [InlineData(nameof(SabotageKind.ReadWithoutLease), 500)]
    [InlineData(nameof(SabotageKind.LeaseWithoutDriftBound), 500)]
    [InlineData(nameof(SabotageKind.NoPreviousEntryCheck), 500)]
    public void The_protocol_scenario_notices(string kind, ulong last) =>
        Expect(FixedSeeds.FindBug("protocol", System.Enum.Parse<SabotageKind>(kind), 1, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.WindowIgnored))]
    [InlineData(nameof(SabotageKind.BacklogOvertaken))]
    public void The_trunks_scenario_notices(string kind) =>
        Expect(FixedSeeds.FindBug("trunks", System.Enum.Parse<SabotageKind>(kind), 1, 20), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.CreditsIgnored), 40)]
    [InlineData(nameof(SabotageKind.DirectPartNotAwaited), 40)]
    public void The_lanes_scenario_notices(string kind, ulong last) =>
        Expect(FixedSeeds.FindBug("lanes", System.Enum.Parse<SabotageKind>(kind), 1, last), kind);

    [Theory]
    [InlineData("busy", nameof(SabotageKind.TransferUnpaced), 42)]
    [InlineData("small", nameof(SabotageKind.GrantsIgnored), 52)]
    public void A_scenario_with_a_weak_replica_notices(string scenario, string kind, ulong last) =>
        Expect(FixedSeeds.FindBug(scenario, System.Enum.Parse<SabotageKind>(kind), 1, last), kind);

    /// <summary>Figure 8 of the Raft paper, which the scenario is made for.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.CommitWithoutCurrentTerm), 500)]
    public void The_reigns_scenario_notices(string kind, ulong last) =>
        Expect(FixedSeeds.FindBug("reigns", System.Enum.Parse<SabotageKind>(kind), 1, last), kind);

    /// <summary>Few seeds: the scenario is made for it.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.JoinerWithoutTerm), 100)]
    public void The_stranded_scenario_notices(string kind, ulong last) =>
        Expect(FixedSeeds.FindBug("stranded", System.Enum.Parse<SabotageKind>(kind), 1, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.LeaseByElectionTime), 60)]
    public void The_retimed_scenario_notices(string kind, ulong last) =>
        Expect(FixedSeeds.FindBug("retimed", System.Enum.Parse<SabotageKind>(kind), 1, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.StoppedClockTrusted), 60)]
    public void The_frozen_scenario_notices(string kind, ulong last) =>
        Expect(FixedSeeds.FindBug("frozen", System.Enum.Parse<SabotageKind>(kind), 1, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.CommitByIncomingOnly), 500)]
    [InlineData(nameof(SabotageKind.ConfigFromCommit), 500)]
    [InlineData(nameof(SabotageKind.ConfigNotTakenBack), 500)]
    [InlineData(nameof(SabotageKind.RemovedLeaderCounts), 500)]
    [InlineData(nameof(SabotageKind.LearnerCounts), 500)]
    [InlineData(nameof(SabotageKind.LeaveBeforeCommit), 500)]
    [InlineData(nameof(SabotageKind.JoinerVotes), 500)]
    [InlineData(nameof(SabotageKind.RemovedNeverCampaigns), 500)]
    public void The_members_scenario_notices(string kind, ulong last) =>
        Expect(FixedSeeds.FindBug("members", System.Enum.Parse<SabotageKind>(kind), 1, last), kind);

    /// <summary>One seed in 400 notices it.</summary>
    [Fact]
    public void The_members_scenario_notices_an_election_by_incoming_voters_only() =>
        Expect(FixedSeeds.FindBug("members", SabotageKind.ElectByIncomingOnly, 1, 3000),
            nameof(SabotageKind.ElectByIncomingOnly));

    [Theory]
    [InlineData(nameof(SabotageKind.MembersLeaveLog), 1, 1050)]
    [InlineData(nameof(SabotageKind.StateTransferOlderMembers), 1, 800)]
    public void The_replaced_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("replaced", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.RecoveryStopsAtFirstBadRecord), 1, 380)]
    [InlineData(nameof(SabotageKind.FlushSkipped), 1, 100)]
    [InlineData(nameof(SabotageKind.LeaseRenewedAfterVote), 1, 800)]
    public void The_replication_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("groups", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.LateDuplicateWrite), 1, 200)]
    [InlineData(nameof(SabotageKind.NoOwnerGenerations), 1, 200)]
    [InlineData(nameof(SabotageKind.UncommittedRead), 1, 210)]
    [InlineData(nameof(SabotageKind.MergeWithoutWaiting), 1, 100)]
    [InlineData(nameof(SabotageKind.ExtentNeverFreed), 1, 100)]
    [InlineData(nameof(SabotageKind.OperationKept), 1, 100)]
    [InlineData(nameof(SabotageKind.ReplicaReadUnasked), 1, 22)]
    [InlineData(nameof(SabotageKind.WatchersSkipChanges), 1, 210)]
    public void The_cluster_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("cluster", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.ComparisonWithoutWaiting), 1, 24)]
    [InlineData(nameof(SabotageKind.AtomicWriteSplit), 1, 24)]
    [InlineData(nameof(SabotageKind.RecordBeforePayload), 1, 24)]
    [InlineData(nameof(SabotageKind.SessionsHalfOpen), 1, 60)]
    public void The_atomic_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("atomic", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.ScrubAtDifferentIndexes), 1, 100)]
    [InlineData(nameof(SabotageKind.PlainSums), 1, 100)]
    public void The_damage_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("damage", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    /// <summary>Every fourth seed leaves its last damage to a scrub, and a good copy in the cache.</summary>
    [Fact]
    public void The_places_scenario_notices_a_scrub_that_trusts_the_cache() =>
        Expect(FixedSeeds.FindBug("places", SabotageKind.ScrubTrustsCache, 2, 100, step: 4),
            nameof(SabotageKind.ScrubTrustsCache));

    [Theory]
    [InlineData(nameof(SabotageKind.RewriteWithoutWaiting), 1, 100)]
    public void The_differ_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("differ", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    /// <summary>Few seeds: the scenario is made for it.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.NoStoreReserve), 1, 4)]
    public void The_full_host_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("fullhost", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.ExtentReusedEarly), 1, 120)]
    [InlineData(nameof(SabotageKind.RecordBeforePayload), 1, 20)]
    [InlineData(nameof(SabotageKind.PlaceNeverFreed), 1, 20)]
    [InlineData(nameof(SabotageKind.ObjectsUnnoted), 1, 20)]
    public void The_tight_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("tight", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.EarlyWriteRead), 1, 40)]
    public void The_slow_disk_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("slowdisks", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.OldStoreServes), 1, 20)]
    [InlineData(nameof(SabotageKind.GenerationsRepeat), 1, 60)]
    [InlineData(nameof(SabotageKind.IdsRepeat), 1, 20)]
    [InlineData(nameof(SabotageKind.EpochNotRaised), 1, 100)]
    [InlineData(nameof(SabotageKind.BegunRecoveryForgotten), 1, 20)]
    public void The_old_monitor_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("oldmonitor", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.OutcomesKept), 1, 8)]
    public void The_crash_cycle_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("crashes", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    /// <summary>Few seeds: the scenario is made for it.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.PurgesForgotten), 1, 40)]
    public void The_purged_image_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("purged", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    /// <summary>Few seeds: the scenario is made for it.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.EmptiedDeviceVotes), 1, 10)]
    public void The_emptied_osd_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("emptied", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    /// <summary>The seeds take the stories in turn: each search keeps to the one that is made for it.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.PositionsIgnored), 2)]
    [InlineData(nameof(SabotageKind.VotesBeforeAsking), 1)]
    [InlineData(nameof(SabotageKind.PositionToldEarly), 4)]
    [InlineData(nameof(SabotageKind.PresentRunTrusted), 6)]
    [InlineData(nameof(SabotageKind.RunsCounted), 5)]
    [InlineData(nameof(SabotageKind.OverruledReplicaVotes), 5)]
    [InlineData(nameof(SabotageKind.DivergedReplicaDeleted), 5)]
    [InlineData(nameof(SabotageKind.ServiceForgotten), 5)]
    [InlineData(nameof(SabotageKind.DeletedBeforeAsking), 7)]
    [InlineData(nameof(SabotageKind.PassedCopyDeleted), 8)]
    [InlineData(nameof(SabotageKind.StaleReplicaDeleted), 10)]
    public void The_restore_scenario_notices(string kind, ulong story) => Expect(FixedSeeds.FindBug("restores",
        System.Enum.Parse<SabotageKind>(kind), story, 1100, Restores.RestoreScenario.Stories), kind);

    [Fact]
    public void The_restore_scenario_notices_forgotten_moves() => Expect(FixedSeeds.FindBug("restores",
        SabotageKind.MovesForgotten, Restores.RestoreScenario.FirstForgettingSeed, 400,
        4 * Restores.RestoreScenario.Stories), nameof(SabotageKind.MovesForgotten));

    [Fact]
    public void The_restore_scenario_notices_dropped_OSDs() => Expect(FixedSeeds.FindBug("restores",
        SabotageKind.AddedOsdsDropped, Restores.RestoreScenario.FirstAddingSeed, 800,
        8 * Restores.RestoreScenario.Stories), nameof(SabotageKind.AddedOsdsDropped));

    /// <summary>Without generations, the late writes of the old gateway are accepted.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.NoOwnerGenerations), 1, 100)]
    [InlineData(nameof(SabotageKind.RemovalNotAwaited), 1, 100)]
    public void The_gateway_scenario_notices(string kind, ulong first, ulong last) =>
        Expect(FixedSeeds.FindBug("gateways", System.Enum.Parse<SabotageKind>(kind), first, last), kind);

    [Theory]
    [InlineData(nameof(SabotageKind.DetachTellsNoPg))]
    [InlineData(nameof(SabotageKind.DetachFencesOwner))]
    [InlineData(nameof(SabotageKind.EndedAttachmentReturns))]
    [InlineData(nameof(SabotageKind.SupersededHostStays))]
    [InlineData(nameof(SabotageKind.UnattachedHostWrites))]
    public void The_attachment_scenario_notices(string kind) =>
        Expect(FixedSeeds.FindBug("attachments", System.Enum.Parse<SabotageKind>(kind), 1, 60), kind);

    private void Expect(SimResult? found, string kind)
    {
        Assert.True(found != null, $"{kind} was not noticed");
        output.WriteLine($"{kind}: seed {found!.Seed}: {found.Failure}");
    }
}
