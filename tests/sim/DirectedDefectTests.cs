using System;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Mon;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Mon;
using Fastblock.Tests.Unit.Nbd;
using Fastblock.Tests.Unit.Replication;
using Fastblock.Tests.Unit.Storage.Log;
using Xunit;

namespace Fastblock.Tests.Sim;

/// <summary>Goal: a test that watches over a protection fails when the protection is missing. Method: run it with the
/// defect. That it passes without the defect is its own business.</summary>
public sealed class DirectedDefectTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(nameof(SabotageKind.DivergedReplicaKept), "a replica is set aside")]
    [InlineData(nameof(SabotageKind.KeptZerosFreed), "Expected: True")]
    [InlineData(nameof(SabotageKind.BudgetWithoutShares), "")]
    [InlineData(nameof(SabotageKind.UnreachableOsdKept), "it is down")]
    [InlineData(nameof(SabotageKind.LongWorkInOneStep), "not in range")]
    [InlineData(nameof(SabotageKind.MapEncodedForEach), "")]
    [InlineData(nameof(SabotageKind.FoundersUntold), "a leader")]
    [InlineData(nameof(SabotageKind.EchoesUnread), "")]
    [InlineData(nameof(SabotageKind.FenceForgotten), "StatusWrongState")]
    [InlineData(nameof(SabotageKind.DifferenceForgotten), "the late copy has written")]
    [InlineData(nameof(SabotageKind.DamagedReadTorn), "a part of the write")]
    [InlineData(nameof(SabotageKind.UnreadableEntryKept), "the entries are not given up")]
    [InlineData(nameof(SabotageKind.UnreadWritesPassed), "the dead client has changed")]
    [InlineData(nameof(SabotageKind.DeadWritesPassed), "the dead client has changed")]
    public void A_single_test_notices(string kind, string complaint)
    {
        SabotageKind defect = Enum.Parse<SabotageKind>(kind);
        output.WriteLine(Defect.MustBeNoticed(defect, complaint, () => Run(defect)));
    }

    private static void Run(SabotageKind defect)
    {
        switch (defect)
        {
            case SabotageKind.DivergedReplicaKept:
                new CopiedDevicesTests().Replicas_of_different_moments_become_one_again(seed: 1, elections: 0,
                    keepsNewest: false);
                break;
            case SabotageKind.KeptZerosFreed:
                new ZeroFillTests().Are_written_like_data_at_any_sector(offset: 0, length: 4096);
                break;
            case SabotageKind.BudgetWithoutShares:
                new NbdPauseTests().Clients_that_do_not_read_their_answers_stop_nobody_else(count: 4,
                    structured: true, length: 4 << 20);
                break;
            case SabotageKind.UnreachableOsdKept:
                new UnreachableOsdTests().Its_replicas_are_made_anew_elsewhere_and_it_comes_back_when_it_is_reached(
                    oneWay: false, seed: 1);
                break;
            case SabotageKind.LongWorkInOneStep:
                new MonStepPaceTests().Work_over_all_pgs_rests("tick");
                break;
            case SabotageKind.MapEncodedForEach:
                new WatcherTests().Watchers_share_what_is_encoded();
                break;
            case SabotageKind.FoundersUntold:
                new MonServerTests().New_monitors_tell_each_other_of_one_that_is_gone(seed: 1);
                break;
            case SabotageKind.EchoesUnread:
                new LogDamageTests().Damaged_headers_are_restored_from_later_batches(neighbours: 1);
                break;
            case SabotageKind.FenceForgotten:
                new MonBanTests().It_outlasts_another_fence_and_ends_when_it_is_taken_back();
                break;
            case SabotageKind.DamagedReadTorn:
                new DamagedReadTests().They_never_show_a_part_of_a_write();
                break;
            case SabotageKind.DifferenceForgotten:
                new ComparisonTests().A_late_copy_of_one_that_differed_never_writes();
                break;
            case SabotageKind.UnreadableEntryKept:
                new UnreadableEntryTests().A_new_entry_that_no_follower_has_is_dropped();
                break;
            case SabotageKind.UnreadWritesPassed or SabotageKind.DeadWritesPassed:
                new TakeoverTests().No_block_that_a_successor_has_written_is_changed_by_a_dead_client();
                break;
            default: throw new ArgumentOutOfRangeException(nameof(defect));
        }
    }
}
