using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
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
        ulong second = _rig.LeaveBehind();
        if (root is { } isRoot) { _rig.Rot(Pg.Leader, isRoot); }
        _rig.BringBack(Follower);
        _rig.AwaitRepairs();
        Assert.True((_rig.Stored(Follower, _first), _rig.Stored(Follower, second)) == (1, 2), "wrong contents");
    }

    /// <summary>The rows fill ten sheets, and more than one answer.</summary>
    [Fact]
    public void A_long_history_is_transferred_and_trimmed()
    {
        List<ulong> ids = [_first, _rig.LeaveBehind()];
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
        ulong second = _rig.LeaveBehind();
        _rig.RotLive(Follower);
        _rig.Rot(Pg.Leader, root: false);
        _rig.Rot(Pg.Followers[1], root: false);
        _rig.BringBack(Follower);
        Assert.Equal((HistoryRig.Unreadable, 2), (_rig.Stored(Follower, _first), _rig.Stored(Follower, second)));
    }

    [Fact]
    public void A_missed_snapshot_that_is_supplied_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.MissedSnapshotRescued, "wrong contents",
            A_transfer_from_replicas_without_their_tables_costs_a_sound_one_its_snapshot);

    /// <summary>A known limit: the follower has missed the newest snapshot that the others have lost.</summary>
    [Fact]
    [KnownFault]
    public void A_transfer_from_replicas_without_their_tables_costs_a_sound_one_its_snapshot()
    {
        _rig.Store(Pg.Osds);
        ulong second = _rig.LeaveBehind();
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
            _ = _rig.LeaveBehind();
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
        _ = _rig.LeaveBehind();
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
        _ = _rig.LeaveBehind();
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
        _rig.CutOff();
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        _rig.DuringTransfer(() =>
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
        _ = _rig.LeaveBehind();
        _rig.Remove("first");
        _rig.Remove("second");
        ulong last = _rig.Take("last");
        _rig.DuringTransfer(() => _rig.Write(blocks: 1));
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
}
