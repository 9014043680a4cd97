using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Network;
using Xunit;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Goal: a replica that lacks a history, or has a bad one, gets it from the others, and serves nothing wrong
/// meanwhile.</summary>
public sealed class HistoryRepairTests : IDisposable
{
    private readonly HistoryRig _rig = new();
    private readonly ulong _first;

    public HistoryRepairTests() => _first = _rig.Take("first");

    private OnePg Pg => _rig.Pg;
    private OsdNode Follower => Pg.Followers[0];

    public void Dispose() => _rig.Dispose();

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Reaches("osd: history repaired")]
    public void A_read_goes_around_damage_and_has_it_repaired(bool root, bool atLeader)
    {
        OsdNode victim = atLeader ? Pg.Leader : Follower;
        ulong second = _rig.Take("second");
        _rig.Store(Pg.Osds);
        _rig.Rot(victim, root);
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(victim, _first));
        Assert.Equal(1, _rig.Ask(victim, _first));
        _rig.AwaitRepairs();
        Assert.Equal((1, 2), (_rig.Stored(victim, _first), _rig.Stored(victim, second)));
        Pg.Until("all room is back", () => OnePg.ShardOf(victim).Objects.Budget.Leaked == 0);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_scrub_finds_damage_even_if_the_history_was_read_before(bool root, bool wasRead)
    {
        _rig.Store(Pg.Osds);
        if (wasRead) { Assert.Equal(1, _rig.Ask(Follower, _first)); }
        _rig.Rot(Follower, root);
        Pg.Scrub();
        _rig.AwaitRepairs();
        Assert.Equal((1, 1L), (_rig.Stored(Follower, _first), OnePg.ShardOf(Follower).Counters.RepairedBlocks));
        Assert.Equal(1, OnePg.ShardOf(Follower).Counters.ReadErrors);
    }

    [Fact]
    [Reaches("history: stored rows given up")]
    public void A_start_finds_a_lost_root()
    {
        _rig.Store(Pg.Osds);
        _rig.Rot(Follower, root: true);
        Follower.Host.CutPower();
        Follower.Start();
        Pg.Until("the repair", () => Follower.IsStarted && OnePg.ShardOf(Follower).Counters.RepairedBlocks > 0);
        Assert.Equal(1, _rig.Stored(Follower, _first));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Damage_on_all_replicas_is_an_error_that_ends_with_the_snapshot(bool root)
    {
        _rig.Store(Pg.Osds);
        foreach (OsdNode osd in Pg.Osds) { _rig.Rot(osd, root); }
        Assert.Equal(HistoryRig.Unreadable, _rig.Ask(Pg.Leader, _first));
        Pg.Until("the loss is reported", () => OnePg.ShardOf(Pg.Leader).Repairs.Hopeless > 0);
        Assert.Contains(Pg.Leader.Lines!, line => line.Contains($"has the id {_first}", StringComparison.Ordinal));
        ulong later = _rig.Take("later");
        int written = _rig.Ask(Pg.Leader, 0);
        _rig.Store(Pg.Osds);
        Assert.Equal(written, _rig.Ask(Pg.Leader, later));
        _rig.Remove("first");
        Pg.Scrub();
        Pg.World.RunFor(300 * Units.NanosPerSecond); // hopeless repairs are tried seldom
        _rig.AwaitRepairs();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Reaches("osd: scrub found histories that differ")]
    public void A_history_that_differs_gives_way_to_the_majority(bool atLeader)
    {
        OsdNode victim = atLeader ? Pg.Leader : Follower;
        _rig.Store(Pg.Osds);
        _rig.Forget(victim);
        Assert.NotEqual(1, _rig.Stored(victim, _first));
        Pg.Scrub();
        _rig.AwaitRepairs();
        Assert.All(Pg.Osds, osd => Assert.Equal(1, _rig.Stored(osd, _first)));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_replica_without_the_object_differs_unless_its_map_is_newer(bool isNewer, bool atLeader)
    {
        OsdNode one = atLeader ? Pg.Leader : Follower;
        _rig.Discard();
        if (isNewer)
        {
            foreach (OsdNode late in Pg.Osds.Except([one])) { Pg.World.Network.Cut(Pg.Mons[0].Host, late.Host); }
            _rig.Remove("first");
        }
        else { _rig.Forget(one); }
        Pg.Do(one, shard => shard.Objects.ForgetBelow(OneShard.Pg, OnePg.GroupOn(one).Applied.Value + 1));
        Assert.Equal([one], Pg.Osds.Where(osd => !HistoryRig.HasObject(osd)));
        Pg.Scrub();
        Assert.Equal(isNewer, Pg.Osds.All(osd => OnePg.ShardOf(osd).Counters.ScrubDifferences == 0));
    }

    /// <param name="root">Null = the leader's history is sound.</param>
    [Theory]
    [InlineData(null)]
    [InlineData(false)]
    [InlineData(true)]
    public void A_state_transfer_brings_the_history_whatever_the_leader_has_lost(bool? root)
    {
        ulong second = LeaveBehind();
        if (root is { } isRoot) { _rig.Rot(Pg.Leader, isRoot); }
        _rig.BringBack(Follower);
        _rig.AwaitRepairs();
        Assert.True((_rig.Stored(Follower, _first), _rig.Stored(Follower, second)) == (1, 2), "wrong contents");
    }

    /// <summary>The rows fill ten sheets, and more than one answer.</summary>
    [Fact]
    public void A_long_history_is_transferred_and_trimmed()
    {
        List<ulong> ids = [_first, LeaveBehind()];
        while (ids.Count < 150) { ids.Add(_rig.Take($"s{ids.Count}")); }
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        List<int> contents = ids.ConvertAll(id => _rig.Ask(Pg.Leader, id));
        Assert.Equal(148, contents[2..].Distinct().Count());
        _rig.BringBack(Follower);
        Assert.Equal(contents, ids.ConvertAll(id => _rig.Stored(Follower, id)));
        for (int i = 3; i < ids.Count; i += 2) { _rig.Remove($"s{i}"); }
        for (int i = 0; i < ids.Count; i += 2) { Assert.Equal(contents[i], _rig.Stored(Follower, ids[i])); }
    }

    [Fact]
    [Reaches("osd: kept block without a good copy")]
    public void A_kept_block_without_a_good_copy_holds_up_no_state_transfer()
    {
        ulong second = LeaveBehind();
        _rig.RotLive(Follower);
        _rig.Rot(Pg.Leader, root: false);
        _rig.Rot(Pg.Followers[1], root: false);
        _rig.BringBack(Follower);
        Assert.Equal((HistoryRig.Unreadable, 2), (_rig.Stored(Follower, _first), _rig.Stored(Follower, second)));
    }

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
            CutOff();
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
        CutOff();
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
        CutOff();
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
            CutOff();
            _rig.Store(Pg.Leader, Pg.Followers[1]);
            foreach (OsdNode osd in Pg.Osds) { Pg.World.Network.Heal(osd.Host, Follower.Host); }
            Pg.Until("the object arrives", () => OnePg.ShardOf(Follower).Counters.RecoveredObjects > 0);
            CutOff();
            _rig.Remove("removed");
            Assert.True(OnePg.GroupOn(Follower).IsRecovering);
        });
        _rig.BringBack(Follower);
        Assert.True(_rig.Stored(Follower, second, firstBlock: HistoryRig.Blocks) == 0, "wrong contents");
    }

    /// <summary>A replica that lacks room removes its old objects.</summary>
    [Fact]
    public void An_object_that_the_transfer_has_removed_supplies_no_snapshot()
    {
        ulong second = LeaveWithLastHistory(changed: 4);
        DuringTransfer(() => _rig.RemoveObject(Follower));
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
        DuringTransfer(() =>
        {
            Pg.World.Network.HealAll();
            Follower.Host.Kill();
            Follower.Start();
            Pg.World.RunFor(5 * Units.NanosPerSecond);
        });
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(Follower, second));
    }

    [Fact]
    public void A_missed_snapshot_that_is_supplied_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.MissedSnapshotRescued, "wrong contents",
            A_transfer_from_replicas_without_their_tables_costs_a_sound_one_its_snapshot);

    /// <summary>A known limit: the follower has missed the newest snapshot that the others have lost.</summary>
    [Fact]
    public void A_transfer_from_replicas_without_their_tables_costs_a_sound_one_its_snapshot()
    {
        _rig.Store(Pg.Osds);
        ulong second = LeaveBehind();
        _rig.Rot(Pg.Leader, root: true);
        _rig.Rot(Pg.Followers[1], root: true);
        Assert.Equal(1, _rig.Stored(Follower, _first));
        _rig.BringBack(Follower);
        Assert.True(_rig.Stored(Follower, second) == HistoryRig.Unreadable, "wrong contents");
        Assert.Equal(HistoryRig.Unreadable, _rig.Ask(Follower, _first));
    }

    [Theory]
    [InlineData("kept block")]
    [InlineData("table")]
    [InlineData("live block")]
    public void A_copied_loss_is_known_but_not_blamed_on_the_device(string lost)
    {
        if (lost == "kept block") { A_kept_block_without_a_good_copy_holds_up_no_state_transfer(); }
        else if (lost == "table") { A_transfer_from_replicas_without_their_tables_costs_a_sound_one_its_snapshot(); }
        else
        {
            _ = LeaveBehind();
            _rig.RotLive(Pg.Leader);
            _rig.RotLive(Pg.Followers[1]);
            _rig.BringBack(Follower);
        }
        Assert.Equal((1, 0), Damage());
        Pg.World.Network.HealAll();
        Follower.Host.Kill();
        Follower.Start();
        Pg.World.RunFor(90 * Units.NanosPerSecond);
        Pg.Scrub();
        Assert.Equal((1, 0), Damage());

        (int Known, long ReadErrors) Damage() =>
            (OnePg.ShardOf(Follower).Repairs.Known, OnePg.ShardOf(Follower).Counters.ReadErrors);
    }

    /// <summary>The follower has missed the write that made the others keep the block.</summary>
    [Fact]
    public void A_state_transfer_saves_the_last_good_copy_of_a_kept_block()
    {
        _ = LeaveBehind();
        _rig.Rot(Pg.Leader, root: false);
        _rig.Rot(Pg.Followers[1], root: false);
        _rig.BringBack(Follower);
        Assert.True(_rig.Stored(Follower, _first) == 1, "wrong contents");
        Pg.World.Network.HealAll();
        _rig.AwaitRepairs();
        Assert.All(Pg.Osds, osd => Assert.Equal(1, _rig.Stored(osd, _first)));
    }

    [Fact]
    public void A_last_good_copy_that_is_replaced_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.LastKeptCopyReplaced, "wrong contents", A_state_transfer_saves_the_last_good_copy_of_a_kept_block);

    /// <summary>The follower's map still lists the snapshot, but the state that it gets is trimmed.</summary>
    [Fact]
    [Reaches("osd: a snapshot waits for the map that trimmed")]
    public void A_follower_with_an_old_map_serves_no_removed_snapshot()
    {
        _ = LeaveBehind();
        _rig.Remove("first");
        _rig.BringBack(Follower);
        Assert.True(_rig.Ask(Follower, _first) == HistoryRig.Unreadable, "wrong contents");
    }

    [Theory]
    [InlineData(SabotageKind.SnapshotServedByOlderMap)]
    [InlineData(SabotageKind.TrimEpochNotHandedOver)]
    public void A_trimmed_snapshot_that_is_served_is_noticed(object kind) => Defect.MustBeNoticed((SabotageKind)kind,
        "wrong contents", A_follower_with_an_old_map_serves_no_removed_snapshot);

    [Fact]
    public void A_state_transfer_without_histories_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.HistoryNotHandedOver, "wrong contents",
            () => A_state_transfer_brings_the_history_whatever_the_leader_has_lost(null));

    /// <summary>The follower hears no monitor. It has the leader's epoch when the transfer begins.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_snapshot_is_removed_during_a_state_transfer(bool isTheOnlyOne)
    {
        ulong second = isTheOnlyOne ? 0 : _rig.Take("second");
        CutOff();
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        DuringTransfer(() =>
        {
            ObjectStore leader = OnePg.ShardOf(Pg.Leader).Objects;
            Assert.Equal(leader.History.Catalog.Epoch, OnePg.ShardOf(Follower).Objects.History.Catalog.Epoch);
            long kept = leader.Budget.Kept;
            _rig.Remove("first");
            Pg.Until("the room is back", () => leader.Budget.Kept < kept);
            Assert.True(OnePg.GroupOn(Follower).IsRecovering);
        });
        Assert.True(_rig.Ask(Follower, _first) == HistoryRig.Unreadable, "wrong contents");
        Assert.Equal(_rig.Stored(Pg.Leader, second), _rig.Stored(Follower, second));
    }

    /// <summary>Here an epoch that is sent once, at the beginning, is the same as none.</summary>
    [Fact]
    public void An_epoch_that_is_sent_once_is_noticed() => Defect.MustBeNoticed(SabotageKind.TrimEpochNotHandedOver,
        "wrong contents", () => A_snapshot_is_removed_during_a_state_transfer(isTheOnlyOne: false));

    [Fact]
    public void A_state_transfer_brings_the_rows_of_a_write_that_overtakes_it()
    {
        _ = LeaveBehind();
        _rig.Remove("first");
        _rig.Remove("second");
        ulong last = _rig.Take("last");
        DuringTransfer(() => _rig.Write(blocks: 1));
        Assert.True(_rig.Stored(Follower, last) == _rig.Stored(Pg.Leader, last), "wrong contents");
    }

    [Fact]
    public void Rows_that_are_listed_before_the_blocks_are_noticed() =>
        Defect.MustBeNoticed(SabotageKind.RowsListedBeforeBlocks, "wrong contents",
            A_state_transfer_brings_the_rows_of_a_write_that_overtakes_it);

    [Fact]
    public void A_kept_block_is_repaired_when_its_checksum_comes_from_another_replica()
    {
        _rig.Fold(Follower);
        _rig.Write(blocks: 4);
        Pg.World.RunFor(Units.NanosPerSecond);
        _rig.RotChecksums(Follower);
        _rig.Fold(Follower);
        _rig.AwaitRepairs();
        Assert.True(_rig.Stored(Follower, _first) == 1, "wrong contents");
    }

    [Fact]
    public void A_row_with_a_newer_checksum_is_noticed() => Defect.MustBeNoticed(SabotageKind.RowWithNewerChecksum,
        "wrong contents", A_kept_block_is_repaired_when_its_checksum_comes_from_another_replica);

    [Fact]
    public void A_snapshot_is_read_and_repaired_where_one_replica_has_lost_its_checksums()
    {
        _rig.Fold(Follower);
        _rig.Write(blocks: 4);
        Pg.World.RunFor(Units.NanosPerSecond);
        _rig.LoseChecksums(Follower);
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(Follower, _first));
        Assert.Equal(1, _rig.Ask(Follower, _first));
        _rig.AwaitRepairs();
        Assert.Equal(1, _rig.Stored(Follower, _first));
    }

    [Fact]
    public void Damaged_checksums_that_a_move_has_kept_are_repaired_without_a_read()
    {
        _rig.Fold(Follower);
        _rig.Write(blocks: 4);
        Pg.World.RunFor(Units.NanosPerSecond);
        _rig.LoseChecksums(Follower, isReported: true);
        Assert.Equal(1, _rig.Stored(Follower, _first));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Fsck_checks_the_blocks_of_live_snapshots_only(bool isRemoved)
    {
        _rig.Store(Pg.Osds);
        _rig.Rot(Follower, root: false);
        Pg.Do(Follower, shard => shard.Objects.History.Trimmer.Stop());
        if (isRemoved) { _rig.Remove("first"); }
        Assert.NotEqual(0, OnePg.ShardOf(Follower).Objects.Budget.Kept);
        Follower.Host.Kill();
        Assert.Equal(isRemoved, Record.Exception(() => SimFsck.RequireClean(Follower.Disk)) is null);
    }

    /// <summary>Acts when the leader has chosen the object's version, and waits for a buffer to read it.</summary>
    private void DuringTransfer(Action act)
    {
        List<PooledBuffer> taken = [];
        Pg.Do(Pg.Leader, shard =>
        {
            while (shard.Reactor.Buffers.TryRent(64 * 1024, BufferUse.ReadBack) is { } one) { taken.Add(one); }
        });
        _rig.BringBack(Follower, meanwhile: () =>
        {
            Pg.Until("the state transfer begins", () => OnePg.GroupOn(Follower).IsRecovering);
            Pg.World.RunFor(Units.NanosPerSecond);
            act();
            Pg.Do(Pg.Leader, _ => taken.ForEach(one => one.Release()));
        });
    }

    private void CutOff()
    {
        Pg.World.Network.Isolate(Follower.Host);
        // Entries that wait in a connection would arrive after all.
        foreach (SimConnection one in Follower.Host.Process!.Seats[0].Transport.Connections) { one.Break(); }
    }

    /// <returns>A second snapshot, which the follower has, and the others have lost with the first.</returns>
    private ulong LeaveWithLastHistory(int changed, Action? cutOff = null)
    {
        ulong second = _rig.Take("second");
        if (changed > 0) { _rig.Write(changed); } else { _ = _rig.Ask(Pg.Leader, second); } // either logs the stamp
        Pg.World.RunFor(Units.NanosPerSecond);
        (cutOff ?? CutOff)();
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        _rig.Rot(Pg.Leader, root: true);
        _rig.Rot(Pg.Followers[1], root: true);
        return second;
    }

    /// <returns>A second snapshot, which the follower has missed.</returns>
    private ulong LeaveBehind()
    {
        CutOff();
        ulong second = _rig.Take("second");
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        return second;
    }
}
