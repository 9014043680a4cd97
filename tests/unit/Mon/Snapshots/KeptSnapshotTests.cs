using Fastblock.Net.Proto;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Goal: snapshots that the operator counts on are taken, and stay.</summary>
public sealed class KeptSnapshotTests : SnapFixture
{
    [Fact]
    public void A_schedule_in_the_trash_says_so_and_warns_of_a_new_image_without_one()
    {
        (_, _) = (Ok(Schedule(A, Hour)), Ok(Trash(TrashChange.Move)));
        Assert.Equal("its image is in the trash",
            Assert.Single(Mon.Do(new() { ScheduleList = new() }).ScheduleListResult.Schedules).Trouble);
        Assert.False(Mon.HasHealth("SNAPSHOT_LATE"));
        ulong heir = Mon.CreateImage("a").ImageCreateResult.Id;
        Assert.True(Mon.HasHealth("SNAPSHOT_LATE"));
        _ = Ok(Schedule(heir, Day));
        Assert.False(Mon.HasHealth("SNAPSHOT_LATE"));
    }

    [Fact]
    public void One_image_cannot_take_all_schedules()
    {
        for (int i = 1; i <= 32; i++) { _ = Ok(Schedule(A, i * Minute)); }
        Refused(Schedule(A, Hour), StatusFailed, "at most 32 schedules");
        (_, _) = (Ok(Schedule(A, Minute)), Ok(Schedule(B, Hour)));
    }

    [Fact]
    public void A_key_for_backups_does_not_remove_a_snapshot_that_was_renamed()
    {
        As("backup", AuthLevel.Read, backup: true);
        _ = Take("night");
        As("admin", AuthLevel.Manage);
        _ = Ok(Rename("night", "keep"));
        As("backup", AuthLevel.Read, backup: true);
        Refused(Remove("keep"), StatusPermission, "only its own");
    }

    private ControlReply Schedule(ulong image, long every) => Mon.Do(new()
    {
        ScheduleChange = new()
        {
            Schedule = new() { Pool = 1, Image = image, EveryMs = every, Keep = new() { Last = 1 } },
        },
    });
}
