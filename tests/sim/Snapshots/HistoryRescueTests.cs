using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Osd.Space;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Goal: a backfill does not replace the last copy of a history, and saves nothing wrong.</summary>
public sealed class HistoryRescueTests : IDisposable
{
    private const int LastRun = (OneClient.ObjectBytes / Units.BlockBytes) - HistoryRig.Blocks;

    private readonly HistoryRig _rig = new();
    private readonly ulong _first;

    public HistoryRescueTests() => _first = _rig.Take("first");

    private OnePg Pg => _rig.Pg;
    private OsdNode Follower => Pg.Followers[0];

    public void Dispose() => _rig.Dispose();

    /// <param name="changed">Blocks that the follower has seen change since the newest snapshot.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    [InlineData(16)]
    [Reaches("osd: last history saved from a state transfer")]
    public void A_state_transfer_saves_the_last_history(int changed)
    {
        ulong second = LeaveWithLastHistory(changed);
        _rig.BringBack(Follower);
        Assert.True((_rig.Stored(Follower, _first), _rig.Stored(Follower, second)) == (1, 2), "wrong contents");
        Assert.Contains(Follower.Lines!,
            line => line.Contains($"lost its snapshots up to the id {second}", StringComparison.Ordinal));
        Assert.False(OnePg.ShardOf(Follower).Pgs[0].WasWhole); // a later transfer may replace a wrong state
        Pg.World.Network.HealAll();
        Pg.World.RunFor(90 * Units.NanosPerSecond); // hopeless repairs are tried seldom
        _rig.AwaitRepairs();
        Assert.All(Pg.Osds, osd => Assert.Equal((1, 2), (_rig.Stored(osd, _first), _rig.Stored(osd, second))));
        Assert.Equal(_rig.Stored(Pg.Leader, 0), _rig.Stored(Follower, 0));
        Pg.Scrub();
        Assert.All(Pg.Osds, osd => Assert.Equal(0, OnePg.ShardOf(osd).Counters.ScrubDifferences));
        _rig.Remove("second");
        Follower.Host.CutPower();
        SimFsck.RequireClean(Follower.Disk);
        Follower.Start();
        Pg.World.RunFor(5 * Units.NanosPerSecond);
        Assert.All(Pg.Osds, osd => Assert.Equal(1, _rig.Stored(osd, _first)));
    }

    [Fact]
    public void A_last_history_that_is_replaced_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.LastHistoryReplaced, "wrong contents", () => A_state_transfer_saves_the_last_history(4));

    /// <summary>Both come after the leader has read the blocks, and before it lists the rows.</summary>
    /// <param name="isStampDead">True if the write has the stamp of a snapshot that the follower never knew.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Reaches("osd: last history saved from a state transfer")]
    public void A_saved_history_outlasts_a_write_and_a_snapshot_that_overtake_the_transfer(bool isStampDead)
    {
        ulong second = LeaveWithLastHistory(changed: 4, () =>
        {
            _rig.CutOff();
            if (!isStampDead) { return; }
            _ = _rig.Take("removed");
            _rig.Write();
            _rig.Remove("removed");
        });
        _rig.GiveUp(Pg.Leader);
        ObjectStore store = OnePg.ShardOf(Follower).Objects;
        long installed = store.Counters.BlocksInstalled;
        _rig.BringBack(Follower, meanwhile: () =>
        {
            Pg.Until("the blocks arrive", () => store.Counters.BlocksInstalled > installed);
            Follower.Host.Process!.Pause(2 * Units.NanosPerSecond);
            _rig.Write(firstBlock: HistoryRig.Blocks);
            _ = _rig.Take("third");
            _rig.Write();
        });
        Assert.Equal(2, _rig.Stored(Follower, second));
        Assert.True(_rig.Stored(Follower, second, firstBlock: HistoryRig.Blocks) == 0, "wrong contents");
    }

    [Fact]
    public void Missed_changes_that_are_not_kept_are_noticed() => Defect.MustBeNoticed(
        SabotageKind.MissedChangesNotKept, "wrong contents", () => A_state_transfer_saves_the_last_history(4));

    /// <summary>A known limit, unless the follower has the stamp of the oldest rows that the others still have, and
    /// the map by which they have trimmed.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Reaches("osd: last history saved from a state transfer")]
    public void A_diff_from_a_saved_snapshot_has_the_whole_object(bool hasLaterStamp, bool missesRemoval)
    {
        ulong second = _rig.Take("second");
        _rig.Store(Pg.Osds);
        if (hasLaterStamp)
        {
            _ = _rig.Ask(Pg.Leader, _rig.Take("third")); // logs the stamp
            Pg.World.RunFor(Units.NanosPerSecond);
        }
        _rig.CutOff();
        if (missesRemoval) { _rig.Remove("first"); }
        _rig.Rot(Pg.Followers[1], root: true);
        _rig.GiveUp(Pg.Leader);
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        _rig.BringBack(Follower);
        Assert.Equal((1, 2), (_rig.Stored(Follower, _first), _rig.Stored(Follower, second)));
        Assert.Equal(!hasLaterStamp || missesRemoval, _rig.ChangesSince(Follower, second).Has(HistoryRig.Blocks));
    }

    /// <summary>The others lose the row of the first change, and may make a wrong one for the second.</summary>
    [Fact]
    [Reaches("osd: last history saved from a state transfer")]
    public void A_repair_from_a_saved_history_covers_a_block_that_was_changed_back()
    {
        ulong second = _rig.Take("second");
        _rig.Store(Pg.Osds);
        _rig.CutOff();
        _rig.Write(firstBlock: HistoryRig.Blocks);
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        _rig.Rot(Pg.Followers[1], root: true);
        _rig.GiveUp(Pg.Leader);
        _rig.Discard();
        _rig.BringBack(Follower);
        Pg.World.Network.HealAll();
        Pg.Scrub();
        _rig.AwaitRepairs();
        Assert.True(_rig.ChangesSince(Follower, second).Has(HistoryRig.Blocks));
        Assert.All(Pg.Osds, osd => Assert.Equal(0, _rig.Stored(osd, second, firstBlock: HistoryRig.Blocks)));
    }

    /// <summary>The follower hears no monitor, and the second attempt sends only the changed unit.</summary>
    [Fact]
    [Reaches("osd: last history saved from a state transfer")]
    public void A_saved_history_has_the_rows_of_a_snapshot_that_was_removed_meanwhile()
    {
        ulong second = LeaveWithLastHistory(changed: 4, () =>
        {
            _ = _rig.Take("removed");
            _rig.Write(firstBlock: HistoryRig.Blocks);
            _rig.CutOff();
            _rig.Store(Pg.Leader, Pg.Followers[1]);
            foreach (OsdNode osd in Pg.Osds) { Pg.World.Network.Heal(osd.Host, Follower.Host); }
            Pg.Until("the object arrives", () => OnePg.ShardOf(Follower).Counters.RecoveredObjects > 0);
            _rig.CutOff();
            _rig.Remove("removed");
            Assert.True(OnePg.GroupOn(Follower).IsRecovering);
        });
        _rig.BringBack(Follower);
        Assert.True(_rig.Stored(Follower, second, firstBlock: HistoryRig.Blocks) == 0, "wrong contents");
    }

    /// <summary>The follower's rows are not stored yet, so their blocks are copied in one run.</summary>
    [Fact]
    [Reaches("osd: last history saved from a state transfer")]
    public void A_bad_block_in_the_last_history_costs_no_other()
    {
        ulong second = _rig.Take("second");
        _rig.Fold(Follower);
        _rig.RotLive(Follower);
        _rig.Write();
        Pg.World.RunFor(Units.NanosPerSecond);
        _rig.CutOff();
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        _rig.Rot(Pg.Leader, root: true);
        _rig.Rot(Pg.Followers[1], root: true);
        _rig.BringBack(Follower);
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(Follower, second, n: 1));
        Assert.Equal(2, _rig.Stored(Follower, second, firstBlock: 1, n: HistoryRig.Blocks - 1));
    }

    /// <summary>The first attempt reads for longer than the leader waits.</summary>
    [Fact]
    [Reaches("osd: last history saved from a state transfer")]
    public void A_slow_disk_that_saves_a_full_object_ends_its_transfer()
    {
        int last = FillObject();
        _rig.Store(Pg.Osds);
        ulong second = LeaveWithLastHistory(changed: 4);
        Follower.Disk.Faults = new DiskFaults { ReadDelayNanos = 15 * Units.NanosPerMilli };
        _rig.BringBack(Follower, meanwhile: () => Pg.World.RunFor(40 * Units.NanosPerSecond));
        Assert.Equal(last, _rig.Stored(Follower, second, LastRun));
    }

    [Fact]
    [Reaches("osd: state transfer makes room for a history that keeps failing late")]
    public void A_slow_disk_without_room_for_the_last_history_ends_its_transfer() =>
        RunOutOfRoom(failures: 1, doesRoomReturn: false);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Reaches("osd: last history saved from a state transfer")]
    public void A_slow_disk_that_gets_room_again_saves_the_last_history(int failures) =>
        RunOutOfRoom(failures, doesRoomReturn: true);

    /// <summary>A known limit: room that only comes back earns no third copy. PGs that take it from each other would
    /// retry for ever otherwise.</summary>
    [Fact]
    [Reaches("osd: state transfer makes room for a history that keeps failing late")]
    public void A_shortage_that_begins_during_a_copy_and_lasts_for_two_costs_the_last_history() =>
        RunOutOfRoom(failures: 2, doesRoomReturn: true, startsWithRoom: true);

    /// <summary>A link that fails now and then would keep the transfer from ending otherwise.</summary>
    [Fact]
    public void A_copy_that_is_cut_off_leaves_the_count_of_failures() =>
        RunOutOfRoom(failures: 1, doesRoomReturn: false, then: () =>
        {
            Pg.World.RunFor(8 * Units.NanosPerSecond);
            long held = OnePg.ShardOf(Follower).Objects.Budget.Installing;
            _rig.CutOff();
            Pg.World.RunFor(30 * Units.NanosPerSecond);
            Assert.True(OnePg.ShardOf(Follower).Objects.Budget.Installing < held, "no copy was running");
            Assert.Equal(1, LateFailures());
            Pg.World.Network.HealAll();
        });

    /// <summary>A later transfer would take the lost ranges of the recovered PG for holes.</summary>
    [Fact]
    public void A_PG_that_is_recovered_from_half_a_transfer_forgets_that_it_was_whole()
    {
        _ = LeaveWithLastHistory(changed: 4);
        Pg.World.Network.HealAll();
        Pg.Until("the state transfer begins", () => OnePg.ShardOf(Follower).Pgs[0].WasWhole);
        _rig.RecoverFrom(Follower);
        Assert.False(OnePg.ShardOf(Follower).Pgs[0].WasWhole);
    }

    /// <summary>A replica that lacks room removes its old objects.</summary>
    [Fact]
    public void An_object_that_the_transfer_has_removed_supplies_no_snapshot()
    {
        ulong second = LeaveWithLastHistory(changed: 4);
        _rig.DuringTransfer(() => _rig.RemoveObject(Follower));
        Assert.True(_rig.Stored(Follower, second) == HistoryRig.Unreadable, "wrong contents");
    }

    [Fact]
    public void A_snapshot_from_a_removed_object_is_noticed() => Defect.MustBeNoticed(SabotageKind.RemovedObjectRescued,
        "wrong contents", An_object_that_the_transfer_has_removed_supplies_no_snapshot);

    /// <summary>A known limit: nothing proves that the follower had a complete state.</summary>
    [Fact]
    public void A_restart_in_a_transfer_costs_the_last_history()
    {
        ulong second = LeaveWithLastHistory(changed: 4);
        _rig.DuringTransfer(() =>
        {
            Pg.World.Network.HealAll();
            Follower.Host.Kill();
            Follower.Start();
            Pg.World.RunFor(5 * Units.NanosPerSecond);
        });
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(Follower, second));
    }

    /// <summary>The rows need 12 MiB, and the leader has stopped waiting when the follower finds that out.</summary>
    private void RunOutOfRoom(int failures, bool doesRoomReturn, bool startsWithRoom = false, Action? then = null)
    {
        int old = FillObject();
        _rig.Store(Pg.Osds);
        ulong second = LeaveWithLastHistory(changed: 4);
        _rig.GiveUp(Pg.Leader);
        _rig.GiveUp(Pg.Followers[1]);
        _ = _rig.Take("third");
        int last = FillObject();
        ulong fourth = _rig.Take("fourth");
        _ = FillObject();
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        OsdShard shard = OnePg.ShardOf(Follower);
        long ballast =
            (shard.Objects.Budget.AvailableBytes - shard.Space.FloorOf(RoomPurpose.CatchUp) - (10 * Units.MiB))
            / Units.BlockBytes;
        if (!startsWithRoom) { shard.Objects.Budget.Installing += ballast; }
        Follower.Disk.Faults = new DiskFaults { ReadDelayNanos = 15 * Units.NanosPerMilli };
        _rig.BringBack(Follower, meanwhile: () =>
        {
            if (startsWithRoom)
            {
                Pg.Until("the first copy begins", () => shard.Objects.Budget.Installing > 0);
                Pg.World.RunFor(2 * Units.NanosPerSecond);
                shard.Objects.Budget.Installing += ballast;
            }
            for (int count = 1; count <= failures; count++)
            {
                Pg.World.RunFor(12 * Units.NanosPerSecond);
                Pg.Until($"copy {count} fails", () => LateFailures() == count);
            }
            then?.Invoke();
            if (doesRoomReturn) { shard.Objects.Budget.Installing -= ballast; }
            Pg.World.RunFor(90 * Units.NanosPerSecond);
        });
        Assert.Equal(last, _rig.Stored(Follower, fourth, LastRun));
        bool isSaved = doesRoomReturn && !startsWithRoom;
        Assert.Equal(isSaved ? old : HistoryRig.Unreadable, _rig.Stored(Follower, second, LastRun));
    }

    private int LateFailures() => OnePg.ShardOf(Follower).Pgs[0].LateFailures.Values.Sum(late => late.Count);

    /// <returns>The contents of the last blocks.</returns>
    private int FillObject()
    {
        for (int block = 0; block <= LastRun; block += HistoryRig.Blocks) { _rig.Write(firstBlock: block); }
        return _rig.Stored(Pg.Leader, 0, LastRun);
    }

    /// <returns>A second snapshot, which the follower has, and the others have lost with the first.</returns>
    private ulong LeaveWithLastHistory(int changed, Action? cutOff = null)
    {
        ulong second = _rig.Take("second");
        if (changed > 0) { _rig.Write(changed); } else { _ = _rig.Ask(Pg.Leader, second); } // either logs the stamp
        Pg.World.RunFor(Units.NanosPerSecond);
        (cutOff ?? _rig.CutOff)();
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        _rig.Rot(Pg.Leader, root: true);
        _rig.Rot(Pg.Followers[1], root: true);
        return second;
    }
}
