using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;
using static Fastblock.Net.Proto.GateStep;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Goal: a round succeeds only if all its gates have proved one moment, and is repeated otherwise.</summary>
public sealed class RoundTests : SnapFixture
{
    [Fact]
    public void Images_that_were_never_opened_or_were_closed_need_one_transaction()
    {
        Ok(Own(B));
        Release(B, isClean: true);
        ulong before = Mon.Store.Revision, id = Take(Create("s", A, B));
        Assert.Equal((before + 1, id), (id, Mon.Store.Revision));
        Assert.True(Of(A).IsReadable(id) && Of(B).IsReadable(id) && !Of(C).IsReadable(id));
    }

    [Fact]
    public void A_single_owner_is_not_held_and_its_id_is_listed_before_any_change_can_have_it()
    {
        Ok(Own(A));
        ControlRequest request = Begin(Create("s", A, B));
        ulong id = Of(A).Stamp;
        Assert.Equal([id], Of(A).Live);
        Assert.Equal((0UL, false, ""), (Of(A).Hold, Of(A).IsReadable(id), NamesOf()));
        Owner(A, Raised);
        Assert.Equal(id, Ok(Mon.Repeat(request)).SnapshotListResult.Id);
        Assert.True(Of(A).IsReadable(id) && !Of(A).IsInRound);
    }

    [Fact]
    public void No_stamp_rises_before_all_owners_hold()
    {
        ControlRequest request = BeginPair();
        Owner(A, Held);
        Owner(A, Held);
        Owner(B, Raised);
        Assert.Equal((0UL, 0UL), (Of(A).Stamp, Of(B).Stamp));
        Owner(B, Held);
        Assert.True(Of(A).IsRaising && Of(B).IsRaising);
        Owner(A, Raised);
        Owner(A, Raised);
        Assert.Equal(StatusAgain, Mon.Repeat(request).Status);
        Owner(B, Raised);
        Assert.Equal(("s", "s", Of(A).Taken), (NamesOf(A), NamesOf(B), Of(B).Taken));
    }

    [Fact]
    public void A_broken_hold_kills_the_id_and_the_next_attempt_has_twice_the_time()
    {
        _ = BeginPair();
        Owner(A, Held);
        Owner(B, Held);
        GateReport late = ReportOf(B, Held);
        Owner(A, Raised);
        Owner(B, Broken);
        Assert.Equal((0, 0UL, late.Id), (Of(A).Live.Length, Of(A).Hold, Of(A).Stamp));
        Advance(100);
        Assert.Equal((200, false), (Of(B).HoldMillis, Of(B).LeadersHold));
        Owner(A, Held);
        Owner(late);
        Assert.True(Of(A).IsHolding);
    }

    [Fact]
    public void Leaders_replace_only_the_owner_that_missed_its_hold()
    {
        ControlRequest request = BeginPair();
        Owner(A, Held);
        Advance(100);
        Refused(Mon.Repeat(request), StatusAgain, "vol/b: its owner did not answer");
        Advance(100);
        Assert.Equal((false, true), (Of(A).LeadersHold, Of(B).LeadersHold));
    }

    [Theory]
    [InlineData("stopped")]
    [InlineData("dead")]
    [InlineData("unclean")]
    public void Leaders_are_the_gates_without_a_good_owner_and_no_client_is_fenced(string owner)
    {
        Ok(Own(A));
        if (owner == "unclean") { Release(A, isClean: false); }
        if (owner == "dead") { Pass(Minute); }
        ImageInfo before = Image(A);
        ControlRequest request = Begin(Create("s", A));
        if (owner == "stopped") { Advance(1000); }
        Leaders(A, Held, ..7);
        Assert.True(Of(A) is { IsHolding: true, LeadersHold: true, HoldMillis: 400 });
        Leaders(A, Held, 7..);
        Leaders(A, Raised, ..7);
        Assert.Equal("", NamesOf());
        Leaders(A, Raised, 7..);
        Ok(Mon.Repeat(request));
        Assert.Equal(("s", before.Owned, before.OwnerGeneration),
            (NamesOf(), Image(A).Owned, Image(A).OwnerGeneration));
    }

    [Fact]
    public void Only_the_pgs_of_its_objects_are_gates_of_a_small_image()
    {
        Ok(Resize(Units.MiB));
        _ = BeginWithLeaders();
        int pg = (int)Placement.PgNumber(new ObjectId(new ImageId(A), 0), 8);
        Leaders(A, Held, pg..(pg + 1));
        Leaders(A, Raised, pg..(pg + 1));
        Assert.Equal("s", NamesOf());
    }

    [Fact]
    public void A_leader_of_another_term_has_not_held()
    {
        _ = BeginWithLeaders();
        Leaders(A, Held, ..);
        Leaders(A, Raised, ..7);
        Leaders(A, Raised, 7.., term: 2);
        Assert.Empty(Of(A).Live);
    }

    [Fact]
    public void A_leader_that_is_elected_before_the_moment_takes_the_place_of_the_deposed_one()
    {
        _ = BeginWithLeaders();
        Leaders(A, Held, ..1);
        Leaders(A, Held, .., term: 2);
        Leaders(A, Broken, ..1);
        Leaders(A, Raised, .., term: 2);
        Assert.Equal("s", NamesOf());
    }

    [Fact]
    public void A_resize_kills_the_id_and_the_next_attempt_waits_for_the_cut()
    {
        Ok(Own(A));
        ControlRequest request = Begin(Create("s", A));
        Ok(Resize(Units.MiB));
        Owner(A, Raised);
        Assert.Empty(Of(A).Live);
        Refused(Mon.Repeat(request), StatusAgain, "still becoming smaller");
    }

    [Fact]
    public void An_owner_that_comes_during_the_round_makes_it_begin_again_with_holds()
    {
        Ok(Own(A));
        _ = Begin(Create("s", A, B));
        Ok(Own(B));
        Owner(A, Raised);
        Assert.True(Of(B) is { IsHolding: true, Live: [] });
    }

    [Fact]
    public void Only_a_gate_answers_for_itself()
    {
        _ = BeginWithLeaders();
        Leaders(A, Held, .., by: PeerRole.Client);
        Assert.True(Of(A).IsHolding);
        Ok(Own(B));
        _ = Begin(Create("s", B));
        Owner(new GateReport(ReportOf(B, Raised)) { Generation = 1 });
        As("reader", AuthLevel.Read);
        Owner(B, Raised);
        Assert.True(Of(B).IsRaising);
    }

    [Fact]
    public void No_client_is_held_while_a_pg_has_no_leader_nor_after_the_command_has_given_up()
    {
        Ok(Mon.Do(new() { OsdHeartbeat = Mon.HeartbeatOf(0, _ => null) }));
        ControlRequest request = BeginWithLeaders();
        Refused(Mon.Repeat(request), StatusAgain, "has no leader");
        Assert.False(Of(A).IsInRound);
        Mon.ReportAll();
        Advance(3000);
        Assert.Equal((false, 0), (Of(A).IsInRound, Mon.Upkeep.Rounds.Images));
    }

    [Fact]
    public void Holds_have_a_limit_and_clients_write_between_them()
    {
        ControlRequest request = BeginWithLeaders();
        foreach (int millis in (int[])[400, 800, 1600, 3200, 3200])
        {
            Assert.Equal(millis, Of(A).HoldMillis);
            foreach (int step in (int[])[millis, millis - 1, 1])
            {
                Pass(step);
                _ = Mon.Repeat(request);
                Advance();
                Assert.Equal(step == 1, Of(A).IsHolding);
            }
        }
    }

    [Fact]
    public void A_new_leader_ends_the_rounds_of_the_last_one()
    {
        _ = BeginPair();
        Ok(Own(C));
        _ = Begin(Create("s", C));
        Mon.Facts.Reset(Mon.Now);
        Owner(C, Raised);
        Assert.All(Mon.Map.Images, image => Assert.True(image.Snapshots is { Hold: 0, Taken: 0, Live: [] }));
    }

    [Fact]
    public void Jobs_of_one_image_take_turns_and_a_name_is_given_once()
    {
        Ok(Own(A));
        _ = Begin(Create("s", A));
        ControlRequest same = Begin(Create("s", A));
        _ = Begin(Create("both", A, B));
        _ = Begin(Create("later", B));
        Owner(A, Raised);
        Ok(Remove("s"));
        Owner(A, Raised);
        Assert.Equal(("both", "both later"), (NamesOf(A), NamesOf(B)));
        same.SnapshotCreate.Snapshots[0].Name = "both";
        Refused(Mon.Repeat(same), StatusExists, "vol/a@both");
    }

    [Fact]
    public void An_image_that_is_removed_during_the_round_leaves_no_part_of_it()
    {
        Ok(Own(B));
        ControlRequest request = Begin(Create("s", A, B));
        Ok(RemoveImage());
        Owner(B, Raised);
        Assert.Equal((StatusNotFound, 0, 0), (Mon.Repeat(request).Status, Of(B).Live.Length, Mon.Map.Snapshots.Count));
    }

    [Fact]
    public void The_defects_of_rounds_are_caught()
    {
        Catches(SabotageKind.GroupWithoutHolds, new RoundTests().No_stamp_rises_before_all_owners_hold);
        Catches(SabotageKind.GateOfAnotherTerm, new RoundTests().A_leader_of_another_term_has_not_held);
        Catches(SabotageKind.BrokenHoldCounted,
            new RoundTests().A_broken_hold_kills_the_id_and_the_next_attempt_has_twice_the_time);
        Catches(SabotageKind.ResizeInRoundIgnored,
            new RoundTests().A_resize_kills_the_id_and_the_next_attempt_waits_for_the_cut);
        Catches(SabotageKind.SnapshotListedLate,
            new RoundTests().A_single_owner_is_not_held_and_its_id_is_listed_before_any_change_can_have_it);
    }

    private ControlRequest BeginPair()
    {
        Ok(Own(A));
        Ok(Own(B));
        return Begin(Create("s", A, B));
    }

    private ControlRequest BeginWithLeaders()
    {
        OwnAndDie(A);
        return Begin(Create("s", A));
    }
}
