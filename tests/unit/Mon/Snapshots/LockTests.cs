using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Goal: neither a command nor a clock ends a lock early.</summary>
public sealed class LockTests : SnapFixture
{
    public LockTests()
    {
        _ = Take("s");
        Refused(Lock("s", Day), StatusWrongState, "'fastblock pool set vol --max-lock 1d'");
        AllowLocks(30 * Day);
        Ok(Lock("s", 7 * Day));
    }

    [Fact]
    public void A_lock_can_only_grow_within_the_limit_of_its_pool()
    {
        Refused(Lock("s", Day), StatusWrongState, "only be extended");
        Refused(Lock("s", -1), StatusInvalid, "has passed");
        Refused(Lock("s", long.MaxValue / 2), StatusWrongState, "at most 30d");
        Ok(Lock("s", 8 * Day));
        Pass((8 * Day) - 1);
        Refused(Remove("s"), StatusWrongState, "is locked");
        Pass(1);
        Ok(Remove("s"));
    }

    [Theory]
    [InlineData(30)]
    [InlineData(-30)]
    public void A_lock_survives_a_clock_that_jumps(int years)
    {
        Mon.WallMillis += years * 365 * Day;
        _ = Lock("s", 1);
        Pass(Day);
        Refused(Remove("s", force: true), StatusWrongState, "is locked");
    }

    [Fact]
    public void A_lock_by_the_wall_clock_alone_is_caught() =>
        Catches(SabotageKind.LockByWallClock, () => A_lock_survives_a_clock_that_jumps(30));

    [Fact]
    public void Running_time_outlives_a_leader_and_downtime_does_not_count()
    {
        _ = Mon.Tick();
        Pass(4 * Day);
        _ = Mon.Tick();
        Pass(100 * Day);
        Mon.Facts.Reset(Mon.Now);
        Pass((3 * Day) - Minute);
        Refused(Remove("s"), StatusWrongState, "60 s more");
        Pass(Minute);
        Ok(Remove("s"));
    }

    [Fact]
    public void A_lock_from_a_clock_that_was_ahead_ends_after_its_duration()
    {
        Mon.WallMillis += 10_000 * Day;
        _ = Take("t");
        Ok(Lock("t", Day));
        Mon.WallMillis -= 10_000 * Day;
        Refused(Remove("t"), StatusWrongState, "is locked");
        Pass(Day);
        Ok(Remove("t"));
    }

    [Fact]
    public void No_command_of_an_administrator_removes_it()
    {
        AllowLocks(0);
        Refused(Remove("s", force: true), StatusWrongState, "vol/a@s is locked");
        Assert.Equal(0u, Ok(Remove("", force: true)).SnapshotListResult.Removed);
        Refused(Rename("s", "t"), StatusWrongState, "is locked");
        Refused(RemoveImage(), StatusWrongState, "snapshots");
        Ok(Resize(512));
        Ok(RemoveImage("b"));
        Ok(RemoveImage("c"));
        Ok(Trash(TrashChange.Move, grace: 1));
        Refused(Trash(TrashChange.Remove, force: true), StatusWrongState, "is locked");
        Refused(Mon.Do(new() { PoolRemove = new() { Name = "vol" } }), StatusWrongState, "in the trash");
        Refused(Mon.Do(new() { PoolSet = new() { Name = "vol", Replicas = 1, AllowLessSafety = true } }),
            StatusWrongState, "is locked");
        Pass(Day);
        Expire();
        _ = Mon.Tick();
        Refused(Mon.Do(new() { OsdRemove = new() { Id = 0, Force = true } }), StatusWrongState, "--allow-data-loss");
        Ok(Trash(TrashChange.Restore));
        Assert.True(List().Snapshots is [{ Locked: true, Record.SizeBytes: Units.GiB }]);
    }

    [Fact]
    public void Answers_name_the_lock_that_ends_last()
    {
        _ = Take(Create("t", A, B));
        Ok(Lock("t", Day));
        Ok(Lock("t", 9 * Day, B));
        Refused(Trash(TrashChange.Move, grace: Day), StatusOk, "beyond its grace time, since vol/a@s is locked");
        Refused(Trash(TrashChange.Remove, force: true), StatusWrongState, "vol/a@s");
        Refused(Mon.Do(new() { PoolSet = new() { Name = "vol", Replicas = 1, AllowLessSafety = true } }),
            StatusWrongState, "vol/b@t");
    }

    [Fact]
    public void One_locked_part_keeps_the_snapshot_of_a_group_and_all_keys_of_its_image()
    {
        ImageKeySlot slot = new() { Kind = ImageKeyKind.ImageKeyFile, Wrapped = OwnerOf(1) };
        ulong image = Ok(Mon.Do(new()
        {
            ImageCreateEncrypted = new() { Pool = "vol", Name = "e", SizeBytes = 512, Cipher = 1, Key = slot },
        })).ImageCreateResult.Id;
        ulong group = NewGroup(B, image);
        _ = Take(OfGroup(group, "g"));
        Ok(Lock("g", Day, image));
        Refused(Remove("g", 0, group, force: true), StatusWrongState, "vol/e@g is locked");
        Assert.Equal("g", NamesOf(B));
        Ok(Mon.Do(new() { ImageKeyChange = new() { Image = image, Add = slot } }));
        Refused(Mon.Do(new() { ImageKeyChange = new() { Image = image, Remove = { 1 } } }), StatusWrongState, "locked");
    }
}
