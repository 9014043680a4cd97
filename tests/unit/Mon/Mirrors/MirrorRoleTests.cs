using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Mirrors;

/// <summary>Goal: without force a volume has one primary, and a change of sides loses no write.</summary>
public sealed class MirrorRoleTests : MirrorFixture
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_promotion_begins_the_next_era_and_only_the_heir_inherits(bool isHeir)
    {
        Cycle([1, 2], state => (state.HighestEra, state.Heir) = (5, isHeir ? Here : There));
        Refused(Mirror(MirrorChange.Add), StatusExists, "has that volume already");
        Refused(Mirror(MirrorChange.Promote), StatusWrongState, "is a standby");
        Assert.Equal(isHeir ? StatusOk : StatusWrongState, Mirror(MirrorChange.Stop).Status);
        End(MirrorChange.Promote, force: !isHeir);
        Assert.Equal((6U, "", isHeir ? "theirs" : ""), (Series.Era, Series.Folder, Series.Mirror.Inherited));
        Assert.False(Image(Member(2)).IsStandby);
        Assert.Equal(isHeir, NamesOf(Member(2)).Length > 0);
        Assert.Equal(isHeir, MirrorRules.HasInheritedBase(Series));
        Assert.Equal(Rules(), Next().Rules);
        Assert.Equal(["MIRROR_ADDED", "MIRROR_STOPPED", "MIRROR_PROMOTED"], Ok(Mon.Do(new() { Events = new() }))
            .EventsResult.Events.Reverse().Select(one => one.Code).Where(code => code[..3] is "MIR" or "COM"));
    }

    [Fact]
    public void A_promotion_needs_a_base_all_members_and_the_newest_turn()
    {
        _ = BeginCycle(1);
        Refused(Mirror(MirrorChange.Stop, force: true), StatusWrongState, "no complete copy");
        Cycle([1, 2]);
        Refused(Mirror(MirrorChange.Stop), StatusWrongState, "has not handed it over");
        Ok(Mirror(MirrorChange.Stop, force: true));
        ulong turn = Series.Turn;
        Ok(Seize(Member(1), Command, turn));
        Refused(Mirror(MirrorChange.Promote), StatusWrongState, "another command");
        Ok(Seize(Member(2), Command, turn));
        Ok(Mirror(MirrorChange.Stop, force: true));
        Refused(Mirror(MirrorChange.Promote, edit: request => request.Turn = turn),
            StatusWrongState, "another command");
        Assert.Empty(Poll().Jobs);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_dropped_member_keeps_its_last_state_and_a_half_made_one_is_unfinished(bool promotes)
    {
        Cycle([1, 2]);
        ulong last = Series.Base.Id;
        Cycle([1, 3]);
        Cycle([1, 3]);
        _ = BeginCycle(1, 3, 4);
        ulong[] ids = [.. Series.Members.Select(one => one.Image)];
        Assert.True(Image(ids[1]).IsStandby);
        End(promotes ? MirrorChange.Promote : MirrorChange.Remove, force: true);
        Assert.Equal([ids[0], ids[2]], Mon.Map.Snapshots.Groups.Values.Single().Images);
        Assert.Equal([last], Of(ids[1]).Live);
        Assert.Equal([ids[3]], ids.Where(id => Image(id) is { Unfinished: not null } or { IsStandby: true }));
        Assert.Equal(promotes ? 1 : 0, Table.Series.Count);
    }

    [Fact]
    public void Only_a_dropped_member_can_leave_a_mirror_that_goes_on()
    {
        Cycle([1, 2]);
        (ulong last, ulong kept, ulong dropped) = (Series.Base.Id, Member(1), Member(2));
        Refused(Release(dropped), StatusWrongState, "no former member");
        Cycle([1]);
        Refused(Release(kept), StatusWrongState, "no former member");
        JobOrder late = BeginCycle(1, 2, 3);
        Refused(Release(Member(3)), StatusWrongState, "no former member");
        Ok(Release(dropped));
        Refused(Step(late), StatusWrongState, "lost its turn");
        Assert.True(Image(dropped) is { IsStandby: false, Owned: false, Unfinished: not null });
        Assert.Equal([last], Of(dropped).Live);
        Cycle([1]);
        Ok(Release(Member(3)));
        End(MirrorChange.Promote, force: true);
        Assert.Equal([kept], Mon.Map.Snapshots.Groups.Values.Single().Images);

        ControlReply Release(ulong image) => Mirror(MirrorChange.Release, edit: request => request.Image = image);
    }

    [Fact]
    public void A_new_rate_reaches_the_running_cycle()
    {
        JobOrder job = BeginCycle(1);
        Ok(Mirror(MirrorChange.Rate, edit: request => request.Mirror.BytesPerSecond = 5 << 20));
        Assert.Equal(5 << 20, Assert.Single(Poll(running: job).Valid).BytesPerSecond);
    }

    [Fact]
    public void The_last_backup_is_of_a_snapshot_after_the_demotion()
    {
        _ = Protect();
        Tend(Hour);
        JobOrder early = Next();
        ulong before = Take(SnapshotOf(early));
        Refused(Mirror(MirrorChange.Demote), StatusWrongState, "another client");
        Demote();
        Refused(Last(early, before), StatusWrongState, "lost its turn");
        JobOrder job = Next();
        Refused(Last(job, before), StatusWrongState, "no longer holds");
        Refused(Last(job, 0), StatusInvalid, "needs a new snapshot");
        Ok(Last(job, TakeOwned(job, A)));
        Assert.Equal((SeriesRole.Standby, There), (Series.Role, Series.State.Heir));
        Ok(Mirror(MirrorChange.Demote));
        Refused(Mirror(MirrorChange.Stop), StatusWrongState, "handed to another cluster");
    }

    [Fact]
    public void A_demoted_cluster_takes_its_images_back_only_with_force()
    {
        _ = Protect();
        Refused(Mirror(MirrorChange.Demote, edit: one => one.Mirror.Heir = Here), StatusInvalid, "another cluster");
        Demote();
        Refused(Mirror(MirrorChange.Stop), StatusWrongState, "handed to another cluster");
        End(MirrorChange.Promote, force: true);
        Assert.Equal((3U, "", null), (Series.Era, Series.Mirror.Inherited, Image(A).Unfinished));
    }

    [Fact]
    public void A_cluster_that_promotes_itself_would_be_noticed() =>
        Catches(SabotageKind.DemotedPromotesItself, A_demoted_cluster_takes_its_images_back_only_with_force);

    [Fact]
    public void A_rejoined_primary_keeps_its_base_and_its_other_plans_rest()
    {
        ulong snapshot = Protect();
        string folder = Series.Folder;
        Ok(Mon.Do(NewRepo("second")));
        Ok(Plan(repo: "second"));
        Ok(Seize(A, Command, turn: 0));
        Ok(Read(snapshot: 0));
        Refused(Mirror(MirrorChange.Rejoin), StatusWrongState, "is being read");
        Ok(Read(snapshot: 0, closed: true));
        Refused(Mirror(MirrorChange.Rejoin, edit: one => one.Follow.Lineage = 8), StatusInvalid, "another volume");
        Ok(Mirror(MirrorChange.Rejoin));
        SeriesRecord series = Next(JobKind.Mirror).Series;
        Assert.Equal(("theirs", snapshot, $"{folder}/manifest"),
            (series.Folder, series.Base.Id, series.State.Manifest));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_promotion_right_after_a_rejoin_goes_back_to_its_snapshot_if_that_is_there(bool isThere)
    {
        (ulong backup, ulong split) = (Protect(), Take("split"));
        Ok(Seize(A, Command, turn: 0));
        Ok(Mirror(MirrorChange.Rejoin, edit: one => one.Members[0].LastSnapshot = split));
        Refused(Remove("split"), StatusWrongState, "until the rejoin has copied");
        if (!isThere) { Ok(Remove("split", force: true)); }
        Ok(Mirror(MirrorChange.Stop, force: true));
        Assert.Equal(isThere ? split : backup, MirrorRules.CompleteSnapshot(Series, Series.Members[0]));
    }

    [Fact]
    public void The_end_of_a_rejoined_mirror_without_a_base_goes_back_to_the_snapshot_of_the_rejoin()
    {
        _ = Protect();
        Store(changes => changes.Put(new SeriesRecord(Series) { Base = null }));
        ulong split = Take("split");
        Ok(Seize(A, Command, turn: 0));
        Ok(Mirror(MirrorChange.Rejoin, edit: one => one.Members[0].LastSnapshot = split));
        Refused(Mirror(MirrorChange.Remove), StatusWrongState, "is a standby");
        End(MirrorChange.Remove, force: true);
        Assert.True(Image(A) is { IsStandby: false, Unfinished: null });
    }

    [Theory]
    [InlineData(Minute, 1)]
    [InlineData(Hour, 2)]
    public void A_promoted_image_keeps_its_period_beside_the_plan_of_its_pool(long ofPool, int plans)
    {
        JobOrder job = BeginCycle(1);
        ulong image = Member(1), snapshot = TakeOwned(job, image);
        Ok(Done(job, snapshot, state => state.Rules = Rules(Minute)));
        Ok(Mirror(MirrorChange.Stop, force: true));
        Ok(Seize(image, Command, Series.Turn));
        Ok(Plan(image: 0, rules: Rules(ofPool)));
        Ok(Mirror(MirrorChange.Promote));
        Assert.Equal((Rules(Minute), plans), (Listed("vol/m1")[0].Rules, Table.Plans.Count));
    }

    [Fact]
    public void A_standby_that_rejoins_keeps_its_last_state_as_a_snapshot()
    {
        Cycle([1, 2]);
        ulong last = Series.Base.Id;
        Refused(Rejoin(""), StatusInvalid, "name of a snapshot");
        Ok(Rejoin("split"));
        Refused(Mon.Do(new() { SnapshotRemove = new() { Image = Member(1), Name = "split", Force = true } }),
            StatusWrongState, "consistent state of a standby");
        Cycle([1, 2]);
        Cycle([1, 2]);
        Assert.All(Series.Members, member => Assert.Equal([last, Series.Base.Id], Of(member.Image).Live));
        Assert.Equal(last, Mon.Map.Snapshots.Find(new ImageId(Member(2)), "split")!.Id);

        ControlReply Rejoin(string name) =>
            Mirror(MirrorChange.Rejoin, edit: one => (one.Follow.Folder, one.Snapshot) = ("another", name));
    }

    [Fact]
    public void An_heir_needs_force_after_a_recovery_and_no_era_overflows()
    {
        Cycle([1], state => (state.HighestEra, state.Heir) = (uint.MaxValue, Here));
        Store(changes => changes.Put(Mon.Map.Pools.First() with { RecoveredAt = Mon.Store.Revision + 1 }));
        Refused(Mirror(MirrorChange.Stop), StatusWrongState, "a recovery");
        End(MirrorChange.Promote, force: true);
        Assert.Equal(MirrorRules.MaxEra, Series.Era);
    }

    private void Demote()
    {
        Ok(Seize(A, Command, turn: 0));
        Ok(Mirror(MirrorChange.Demote));
    }

    private ControlReply Last(JobOrder job, ulong snapshot) => Step(job,
        new() { Done = new() { State = job.Series.State, Snapshot = snapshot, Members = { Series.Members } } });
}
