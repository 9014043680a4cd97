using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Goal: a schedule takes one snapshot a period, and removes only what its rule lets go.</summary>
public sealed class ScheduleTests : SnapFixture
{
    public ScheduleTests() => Pass(30 * Minute); // far from the beginning of any period

    [Fact]
    public void The_newest_snapshot_of_each_period_stays()
    {
        Ok(Add(new() { Last = 2, Daily = 3, Weekly = 3, Monthly = 2 }));
        for (int hour = 0; hour < (40 * 24) + 5; hour++) { Run(Hour); }
        Assert.Equal(["20241031-233000", "20241103-233000", "20241110-233000", "20241111-233000", "20241112-233000",
            "20241113-043000", "20241113-053000"], NamesOf().Split(' ').Select(name => name[^15..]));
    }

    [Theory]
    [InlineData(30)]
    [InlineData(-30)]
    public void A_jump_of_the_clock_or_a_long_stop_is_one_run(int years)
    {
        Ok(Add(new() { Hourly = 5 }));
        for (int i = 0; i < 5; i++) { Run(Hour); }
        ulong[] before = Of(A).Live;
        Mon.WallMillis += years * 365 * Day;
        for (int i = 0; i < 5; i++) { Run(1000); }
        Assert.Equal(before[1..], Of(A).Live[..^1]);
    }

    [Fact]
    public void Snapshots_of_others_and_locked_open_or_renamed_ones_stay()
    {
        AllowLocks(Day);
        _ = Take("mine");
        Ok(Add(new() { Last = 1 }));
        Run(0);
        Ok(Rename(Newest(), "kept"));
        Run(Hour);
        Ok(Lock(Newest(), Day));
        Run(Hour);
        Pass(Hour);
        Ok(Read(Of(A).Taken));
        Run(0);
        Assert.Equal(5, Of(A).Count);
        Run(Day);
        Assert.Equal($"mine kept {Newest()}", NamesOf());
    }

    [Fact]
    public void A_schedule_that_fails_removes_nothing_and_warns_after_two_periods()
    {
        Ok(Add(new() { Last = 1 }));
        Run(0);
        string before = NamesOf();
        Mon.Facts.HasRoomForSnapshots = () => false;
        Run(2 * Hour);
        Assert.False(Mon.HasHealth("SNAPSHOT_LATE"));
        Run(Hour);
        Assert.Contains("too small", Mon.Health().Items.Single(item => item.Code == "SNAPSHOT_LATE").Details[0],
            StringComparison.Ordinal);
        Assert.Equal(before, NamesOf());
        Mon.Facts.HasRoomForSnapshots = () => true;
        Run(Minute);
        Run(1000);
        Assert.False(Mon.HasHealth("SNAPSHOT_LATE"));
    }

    [Theory]
    [InlineData(UnfinishedKind.Rollback, true)]
    [InlineData(UnfinishedKind.Import, false)]
    public void An_unfinished_image_makes_its_schedule_late_unless_it_is_being_made(object kind, bool isLate)
    {
        Ok(Add(new() { Last = 1 }));
        Run(0);
        MonChanges changes = new(Mon.Store);
        changes.Put(Image(A) with { Unfinished = new() { Kind = (UnfinishedKind)kind, Source = "x" } });
        Mon.Apply(changes);
        Run(Hour);
        Assert.Equal(isLate, Mon.Do(new() { ScheduleList = new() }).ScheduleListResult.Schedules[0].Trouble != "");
        Assert.False(Mon.HasHealth("SNAPSHOT_LATE"));
        Run(2 * Hour);
        Assert.Equal(isLate, Mon.HasHealth("SNAPSHOT_LATE"));
    }

    [Fact]
    public void An_emptied_claim_gets_no_snapshot_of_zeros_and_enters_no_subsystem()
    {
        Ok(Mon.Do(new() { LabelChange = new() { Image = A, Set = { ["csi.deleted"] = "emptied" } } }));
        Ok(Add(new() { Last = 1 }));
        Run(0);
        Run(3 * Hour);
        Assert.Equal((0, false), (Of(A).Live.Length, Mon.HasHealth("SNAPSHOT_LATE")));
        Refused(Mon.Do(Create("late", A)), ControlStatus.StatusWrongState, "its claim was deleted");
        Ok(Mon.Do(new() { SubsystemCreate = new() { Subsystem = "db" } }));
        Refused(Mon.Do(new() { NamespaceAdd = new() { Subsystem = "db", Pool = "vol", Image = Image(A).Name } }),
            ControlStatus.StatusWrongState, "its claim was deleted");
    }

    [Fact]
    public void The_schedule_of_a_group_concerns_its_former_members()
    {
        ulong group = NewGroup(A, B);
        _ = Take(OfGroup(group, "s"));
        MonChanges changes = new(Mon.Store);
        changes.Put(Mon.Map.Pools.Single() with { Id = new(2), Name = "other" });
        changes.Put(Image(B) with { Pool = new(2) });
        Mon.Apply(changes);
        Ok(ChangeGroup(GroupChange.Remove, B));
        As("boss", AuthLevel.Manage);
        Refused(Add(new() { Last = 1 }, image: 0, group), ControlStatus.StatusPermission, "remove snapshots of");
    }

    [Fact]
    public void A_pool_of_many_images_is_done_in_parts_without_its_trash()
    {
        for (int i = 0; i < 600; i++) { Ok(Mon.CreateImage($"i{i}")); }
        Ok(Trash(TrashChange.Move));
        Ok(Add(new() { Last = 1 }, image: 0));
        Run(0);
        Assert.Equal(MonLimits.ImagesScheduled, Mon.Map.Snapshots.Count);
        Run(1000);
        Assert.All(Mon.Map.Images, image => Assert.Equal(image.IsNamed ? 1 : 0, image.Snapshots.Count));
    }

    [Fact]
    public void Runs_that_continue_each_other_leave_out_no_image_in_any_period()
    {
        for (int i = 0; i < 3 * MonLimits.ImagesScheduled; i++) { Ok(Mon.CreateImage($"i{i}")); }
        Ok(Add(new() { Last = 2 }, image: 0));
        for (int period = 1; period <= 2; period++)
        {
            for (int run = 0; run < 4; run++) { Run(run == 0 ? Hour : 1000); }
            Assert.All(Mon.Map.Images, image => Assert.Equal(period, image.Snapshots.Count));
        }
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(Hour)]
    public void Images_whose_snapshots_fail_starve_no_later_image_or_schedule(long stepMillis)
    {
        for (int i = 0; i < 2 * MonLimits.ImagesScheduled; i++)
        {
            Ok(Own(Mon.CreateImage($"silent{i}").ImageCreateResult.Id));
        }
        ulong last = Mon.CreateImage("last").ImageCreateResult.Id;
        Ok(Add(new() { Last = 1 }, image: 0));
        Ok(Add(new() { Last = 1 }, last));
        for (int run = 0; run < 45; run++) { Run(stepMillis); }
        Assert.Equal((0, 2), (Of(last - 1).Count, Of(last).Count));
    }

    [Fact]
    public void A_group_that_needs_all_places_of_a_tenant_gets_its_turn()
    {
        ulong[] members = [.. Enumerable.Range(0, 40).Select(i => Mon.CreateImage($"i{i}").ImageCreateResult.Id)];
        ulong group = NewGroup(members);
        Mon.Facts.MeasureStore = () => (0, 1 << 30);
        MonChanges changes = new(Mon.Store);
        changes.Put(Mon.Map.Pools.Single() with { TenantPerMille = 10 });
        Mon.Apply(changes);
        foreach (ulong silent in (ulong[])[A, B])
        {
            Ok(Own(silent));
            Ok(Add(new() { Last = 1 }, silent));
            for (int run = 0; run < 5; run++) { Run(1000); }
        }
        Ok(Add(new() { Last = 1 }, image: 0, group));
        for (int run = 0; run < 20; run++) { Run(1000); }
        Assert.Equal((0, 1), (Of(A).Count, Of(members[0]).Count));
    }

    [Fact]
    public void The_snapshots_of_a_group_are_locked_and_go_as_a_whole_also_from_former_members()
    {
        ulong group = NewGroup(A, B);
        AllowLocks(Day);
        Ok(Add(new() { Last = 1 }, image: 0, group, locked: 90 * Minute));
        Run(0);
        Ok(ChangeGroup(GroupChange.Remove, A));
        Run(Hour);
        Assert.Equal((1, 2), (Of(A).Count, Of(B).Count));
        Run(Hour);
        Assert.Equal(("", 2), (NamesOf(A), Of(B).Count));
    }

    [Fact]
    public void A_schedule_must_fit_its_limits_and_goes_with_its_target()
    {
        Refused(Add(new()), StatusInvalid, "at least one");
        Refused(Add(new() { Last = uint.MaxValue, Daily = 2 }), StatusInvalid, "at most 1000");
        Refused(Add(new() { Last = 1 }, locked: Day), StatusWrongState, "no locks");
        Refused(Add(new() { Last = 1 }, image: 99), StatusNotFound, "does not exist");
        Ok(Add(new() { Last = 1 }));
        Ok(Add(new() { Last = 2 }));
        Assert.Equal(2u, Mon.Map.Snapshots.Schedules.Values.Single().Keep.Last);
        Ok(RemoveImage());
        Assert.Empty(Mon.Map.Snapshots.Schedules);
    }

    [Theory]
    [InlineData(true, "is full: it has reached its quota")]
    [InlineData(false, "is full: osd.0 has no free space")]
    public void A_full_pool_gets_no_snapshot_until_it_has_room(bool isQuota, string cause)
    {
        Ok(Add(new() { Last = 5 }));
        Run(0);
        Mark(isFull: true);
        Run(Hour);
        Assert.Equal(1, Of(A).Count);
        Assert.EndsWith(cause, Mon.Do(new() { ScheduleList = new() }).ScheduleListResult.Schedules[0].Trouble,
            StringComparison.Ordinal);
        Assert.True(IsLate());
        Mark(isFull: false);
        Run(10_000);
        Assert.Equal((2, false), (Of(A).Count, IsLate()));

        void Mark(bool isFull)
        {
            MonChanges changes = new(Mon.Store);
            if (isQuota) { changes.Put(Mon.Map.Pools.First() with { IsFull = isFull }); }
            else { changes.Put(Mon.Map.Osds.First() with { Full = isFull }); }
            Mon.Apply(changes);
        }
    }

    [Fact]
    public void A_paused_schedule_does_nothing_and_is_not_late()
    {
        Refused(Pause(true), StatusNotFound, "no such schedule");
        Ok(Add(new() { Last = 1 }));
        Run(0);
        string first = Newest();
        Ok(Pause(true));
        Ok(Add(new() { Last = 2 }));
        for (int i = 0; i < 4; i++) { Run(Hour); }
        Assert.Equal((first, false), (NamesOf(), IsLate()));
        Ok(Pause(false));
        Run(0);
        Assert.Equal(2, Of(A).Count);

        ControlReply Pause(bool isPaused) =>
            Mon.Do(new() { SchedulePause = new() { Schedule = new() { Pool = 1, Image = A }, Paused = isPaused } });
    }

    private bool IsLate() => Mon.Health().Items.Any(item => item.Code == "SNAPSHOT_LATE");

    private string Newest() => NamesOf().Split(' ')[^1];

    private ControlReply Add(KeepRule keep, ulong image = A, ulong group = 0, long locked = 0) => Mon.Do(new()
    {
        ScheduleChange = new()
        {
            Schedule = new() { Pool = 1, Image = image, Group = group, EveryMs = Hour, Keep = keep, LockMs = locked },
        },
    });

    private void Run(long millis)
    {
        Pass(millis);
        Mon.Upkeep.Schedules.RunAsync(Now).Start();
        Advance();
    }
}
