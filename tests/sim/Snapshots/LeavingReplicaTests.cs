using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Goal: data that are good only on the replica that a backfill replaces reach the new one.</summary>
public sealed class LeavingReplicaTests : IDisposable
{
    /// <summary>What is damaged on the replicas that stay.</summary>
    public enum Damage { LiveBlock, BlockBeneathPatch, OverwrittenObject, KeptBlock, Root }

    /// <summary>Why the leaving replica cannot supply it at once.</summary>
    public enum Obstacle { Down, OwnPage, BusyPage, PageAndRestart, PageAndCut }

    /// <summary>What meets a damaged checksum page first.</summary>
    public enum Finder { Scrub, Fold, Read }

    private HistoryRig _rig = new();

    public static IEnumerable<object[]> Overwrites =>
        from damage in new[] { Damage.BlockBeneathPatch, Damage.OverwrittenObject }
        from finder in Enum.GetValues<Finder>()
        from isUnreadable in new[] { false, true }
        select new object[] { damage, finder, isUnreadable };

    private OnePg Pg => _rig.Pg;
    private OsdNode Leaving => Pg.Followers[0];
    private OsdNode[] Staying => [Pg.Leader, Pg.Followers[1]];

    public void Dispose() => _rig.Dispose();

    [Theory]
    [InlineData(Damage.LiveBlock, Obstacle.Down)]
    [InlineData(Damage.LiveBlock, Obstacle.OwnPage)]
    [InlineData(Damage.LiveBlock, Obstacle.BusyPage)]
    [InlineData(Damage.LiveBlock, Obstacle.PageAndRestart)]
    [InlineData(Damage.LiveBlock, Obstacle.PageAndCut)]
    [InlineData(Damage.BlockBeneathPatch, Obstacle.Down)]
    [InlineData(Damage.BlockBeneathPatch, Obstacle.OwnPage)]
    [InlineData(Damage.BlockBeneathPatch, Obstacle.BusyPage)]
    [InlineData(Damage.BlockBeneathPatch, Obstacle.PageAndRestart)]
    [InlineData(Damage.OverwrittenObject, Obstacle.OwnPage)]
    [InlineData(Damage.OverwrittenObject, Obstacle.BusyPage)]
    [InlineData(Damage.KeptBlock, Obstacle.Down)]
    [InlineData(Damage.Root, Obstacle.Down)]
    public void The_last_good_copy_reaches_the_new_replica(Damage damage, Obstacle obstacle)
    {
        (int found, int contents) = Backfill(damage, obstacle);
        Assert.True(found == contents, "the last good copy is lost");
    }

    /// <summary>A known limit: no other replica can supply the kept block's checksum while its page is replaced.
    /// It depends on timing, and some seeds do not meet it.</summary>
    [Fact]
    public void A_kept_block_is_an_error_if_its_last_copy_is_cut_off_with_a_damaged_page()
    {
        _rig.Dispose();
        _rig = new HistoryRig(seed: 32);
        Assert.Equal(HistoryRig.Unreadable, Backfill(Damage.BlockBeneathPatch, Obstacle.PageAndCut).Found);
    }

    [Theory]
    [InlineData(Damage.LiveBlock)]
    [InlineData(Damage.BlockBeneathPatch)]
    [InlineData(Damage.OverwrittenObject)]
    public void A_backfill_ends_with_errors_if_every_page_is_damaged(Damage damage)
    {
        (ulong snapshot, _) = Rot(damage);
        _rig.RotChecksums(Leaving, index: 1);
        foreach (OsdNode osd in Staying) { _rig.RotChecksums(osd); }
        OsdNode spare = _rig.Replace(Leaving);
        Run(seconds: 280);
        Assert.Null(OnePg.GroupOn(Leaving));
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(spare, snapshot));
    }

    [Fact]
    public void A_backfill_that_passes_a_silent_voter_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.SilentVoterNotAwaited, "the last good copy is lost",
            () => The_last_good_copy_reaches_the_new_replica(Damage.KeptBlock, Obstacle.Down));

    [Fact]
    public void A_block_that_is_given_up_with_its_page_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.ChecksumsNotAwaited, "the last good copy is lost",
            () => The_last_good_copy_reaches_the_new_replica(Damage.LiveBlock, Obstacle.BusyPage));

    [Theory]
    [InlineData(Damage.KeptBlock)]
    [InlineData(Damage.Root)]
    public void A_backfill_ends_once_the_dead_osd_is_removed(Damage damage)
    {
        (ulong snapshot, _) = Rot(damage);
        Leaving.Host.Kill();
        OsdNode spare = _rig.Replace(Leaving);
        Run(seconds: 60);
        Assert.True(OnePg.GroupOn(spare).IsRecovering);
        _rig.Lose(Leaving);
        Run(seconds: 60);
        Assert.False(OnePg.GroupOn(spare).IsRecovering);
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(spare, snapshot));
        Assert.Equal(_rig.Stored(Pg.Leader, snapshot: 0), _rig.Stored(spare, snapshot: 0));
    }

    [Theory]
    [InlineData(Damage.LiveBlock)]
    [InlineData(Damage.KeptBlock)]
    public void A_backfill_waits_for_no_osd_that_has_lost_its_replica(Damage damage)
    {
        (ulong snapshot, _) = Rot(damage);
        Leaving.Host.Kill();
        Leaving.EmptyDevice(sameUuid: true);
        Leaving.Start();
        OsdNode spare = _rig.Replace(Leaving);
        Run(seconds: 60);
        Assert.False(OnePg.GroupOn(spare).IsRecovering);
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(spare, snapshot));
    }

    /// <summary>The page that replaces the damaged one has the patch's checksum.</summary>
    [Theory]
    [MemberData(nameof(Overwrites))]
    public void An_overwritten_block_outlives_its_checksum_page(Damage damage, Finder finder, bool isUnreadable)
    {
        (ulong snapshot, int contents) = Rot(damage);
        if (isUnreadable) { _ = _rig.BreakChecksums(Leaving); } else { _rig.RotChecksums(Leaving); }
        if (finder is Finder.Fold) { _rig.Fold(Leaving); }
        if (finder is Finder.Read) { _ = _rig.Ask(Pg.Leader, snapshot); }
        Pg.Scrub();
        Run(seconds: 120);
        Assert.True(Pg.Osds.All(osd => _rig.Stored(osd, snapshot) == contents), "the last good copy is lost");
        Assert.All(Pg.Osds, osd => Assert.Equal(contents + 1, _rig.Stored(osd, snapshot: 0, n: 1)));
    }

    [Fact]
    public void A_page_with_the_checksum_of_the_patch_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.RowWithNewerChecksum, "the last good copy is lost",
            () => An_overwritten_block_outlives_its_checksum_page(Damage.BlockBeneathPatch, Finder.Scrub, false));

    /// <summary>The leader's history says nothing about the block, so the checksum comes from the third replica.
    /// </summary>
    [Fact]
    [Reaches("osd: checksum of a kept block taken from another replica")]
    public void The_checksum_of_a_kept_block_comes_from_any_replica()
    {
        (ulong snapshot, int contents) = Rot(Damage.BlockBeneathPatch);
        _rig.RotChecksums(Leaving);
        _rig.LoseSnapshots(Pg.Leader, snapshot);
        _rig.Fold(Leaving);
        Assert.Equal(contents, _rig.Stored(Leaving, snapshot));
    }

    /// <summary>The kept block is lost, which is a known limit. The live blocks must not depend on it.</summary>
    /// <param name="entry">The damaged one; null = the page is unreadable.</param>
    [Theory]
    [InlineData(null)]
    [InlineData(0)]
    [InlineData(1)]
    [KnownFault]
    public void A_page_is_repaired_although_no_replica_lists_a_kept_checksum(int? entry)
    {
        (ulong snapshot, int contents) = Rot(Damage.BlockBeneathPatch);
        if (entry is { } index) { _rig.RotChecksums(Leaving, index); } else { _ = _rig.BreakChecksums(Leaving); }
        foreach (OsdNode osd in Staying) { _rig.LoseSnapshots(osd, snapshot); }
        Pg.Scrub();
        Run(seconds: 40);
        Assert.Equal(contents, _rig.Stored(Leaving, snapshot: 0, firstBlock: 1, n: 15));
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(Leaving, snapshot, n: 1));
    }

    [Theory]
    [InlineData(5)]
    [InlineData(200)]
    public void An_unreadable_page_that_only_a_snapshot_needs_may_come_back(int seconds)
    {
        (ulong snapshot, int contents) = Rot(Damage.OverwrittenObject);
        Action mend = _rig.BreakChecksums(Leaving);
        foreach (OsdNode osd in Staying) { _rig.LoseSnapshots(osd, snapshot); }
        Pg.Do(Leaving, shard => shard.Repairs.Add(OneShard.Pg, HistoryRig.Target, DamagedBlock.Checksums));
        Run(seconds);
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(Leaving, snapshot));
        mend();
        Assert.Equal(contents, _rig.Stored(Leaving, snapshot));
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(60, false)]
    public void A_page_waits_a_while_for_the_replica_that_lists_a_kept_checksum(int downSeconds, bool isSaved)
    {
        (ulong snapshot, int contents) = Rot(Damage.BlockBeneathPatch);
        _rig.RotChecksums(Leaving);
        _rig.LoseSnapshots(Pg.Leader, snapshot);
        Pg.Followers[1].Host.Kill();
        Pg.Do(Leaving, shard => shard.Repairs.Add(OneShard.Pg, HistoryRig.Target, DamagedBlock.Checksums));
        Run(downSeconds);
        Assert.Equal(isSaved ? HistoryRig.Unreadable : contents, _rig.Stored(Leaving, snapshot: 0, 1, n: 15));
        Pg.Followers[1].Start();
        Run(seconds: 15);
        Assert.Equal(isSaved ? contents : HistoryRig.Unreadable, _rig.Stored(Leaving, snapshot, n: 1));
    }

    [Theory]
    [InlineData(Damage.LiveBlock)]
    [InlineData(Damage.KeptBlock)]
    [Reaches("osd: block taken from an outdated replica")]
    public void An_incomplete_replica_supplies_the_last_good_copy(Damage damage)
    {
        ulong first = _rig.Take("first");
        _rig.Store(Pg.Osds);
        ulong snapshot = damage is Damage.KeptBlock ? first : 0;
        int contents = _rig.Stored(Leaving, snapshot, n: 1);
        OsdNode spare = ReplaceIncomplete(damage, firstBlock: 16);
        Assert.True(_rig.Stored(spare, snapshot, n: 1) == contents, "the last good copy is lost");
    }

    [Theory]
    [InlineData(Damage.LiveBlock)]
    [InlineData(Damage.KeptBlock)]
    public void An_incomplete_replica_that_is_not_asked_is_noticed(Damage damage) =>
        Defect.MustBeNoticed(SabotageKind.OutdatedCopyNotAsked, "the last good copy is lost",
            () => An_incomplete_replica_supplies_the_last_good_copy(damage));

    [Fact]
    public void An_incomplete_replica_supplies_no_older_contents()
    {
        _ = _rig.Take("first");
        _rig.Store(Pg.Osds);
        OsdNode spare = ReplaceIncomplete(Damage.LiveBlock, firstBlock: 0);
        Assert.True(_rig.Stored(spare, snapshot: 0, n: 1) == HistoryRig.Unreadable, "older contents");
    }

    /// <summary>All versions of a block that ends in its own CRC have the same plain CRC.</summary>
    [Theory]
    [InlineData(Damage.LiveBlock)]
    [InlineData(Damage.KeptBlock)]
    public void A_plain_CRC_does_not_vouch_for_an_incomplete_replica(Damage damage)
    {
        Sabotage.Use(SabotageKind.PlainSums); // as releases before 0.4.0 did
        try
        {
            ulong first = _rig.Take("first"), snapshot = damage is Damage.KeptBlock ? first : 0;
            _rig.Store(Pg.Osds);
            Assert.Equal(HistoryRig.Unreadable, _rig.Stored(ReplaceIncomplete(damage, firstBlock: 16), snapshot, n: 1));
        }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    /// <summary>It has missed the snapshot and the write before it.</summary>
    [Fact]
    public void An_incomplete_replica_supplies_no_older_contents_of_a_snapshot()
    {
        _rig.Write();
        Run(seconds: 1);
        _rig.CutOff();
        ulong first = _rig.Take("first");
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(ReplaceIncomplete(Damage.KeptBlock, 0), first, n: 1));
    }

    [Fact]
    public void An_outdated_copy_that_is_trusted_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.OutdatedCopyTrusted, "older contents", An_incomplete_replica_supplies_no_older_contents);

    /// <summary>A known limit. Without the list of its blocks, nothing can vouch for an outdated copy.</summary>
    [Fact]
    [KnownFault]
    public void An_incomplete_replica_supplies_no_history()
    {
        ulong first = _rig.Take("first");
        _rig.Store(Pg.Osds);
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(ReplaceIncomplete(Damage.Root, firstBlock: 16), first));
    }

    [Theory]
    [InlineData(Damage.LiveBlock)]
    [InlineData(Damage.KeptBlock)]
    public void A_waiting_backfill_slows_down_until_the_voter_returns(Damage damage)
    {
        _ = Rot(damage);
        Leaving.Host.Kill();
        OsdNode spare = _rig.Replace(Leaving);
        Run(seconds: 180);
        List<string> lines = Pg.Leader.Lines!;
        lines.Clear();
        for (int i = 0; i < 300; i++)
        {
            _rig.Write(blocks: 1 + (i % 16), firstBlock: 16);
            Run(seconds: 1);
        }
        string reason = $"may be good on osd.{Leaving.Id}, which is down";
        Assert.InRange(lines.Count(line => line.Contains(reason, StringComparison.Ordinal)), 5, 10);
        PgStat stat = new();
        OnePg.ShardOf(Pg.Leader).Pgs[0].Followers.AddPutOff(stat);
        Assert.Empty(stat.PutOff); // that would hide the stall from the monitors
        Leaving.Start();
        Run(seconds: 15);
        Assert.False(OnePg.GroupOn(spare).IsRecovering);
    }

    /// <summary>The PG has no majority without it.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_voter_that_catches_up_waits_for_no_dead_osd(bool isRootDamaged)
    {
        _ = _rig.Take("first");
        ulong second = _rig.LeaveBehind();
        _rig.Rot(Pg.Leader, isRootDamaged);
        _rig.BringBack(Pg.Followers[0], meanwhile: Pg.Followers[1].Host.Kill);
        Assert.False(OnePg.GroupOn(Pg.Followers[0]).IsRecovering);
        Assert.Equal(_rig.Stored(Pg.Leader, second), _rig.Stored(Pg.Followers[0], second));
    }

    /// <returns>The snapshot that is damaged (0 = the image), and the byte that it should have.</returns>
    private (ulong Snapshot, int Contents) Rot(Damage damage)
    {
        ulong first = _rig.Take("first");
        _rig.Store(Pg.Osds);
        if (damage is Damage.KeptBlock or Damage.Root)
        {
            foreach (OsdNode osd in Staying) { _rig.Rot(osd, root: damage is Damage.Root); }
            return (first, 1);
        }
        foreach (OsdNode osd in Pg.Osds)
        {
            _rig.MoveHome(osd);
            _rig.Fold(osd);
        }
        int newest = _rig.Stored(Leaving, snapshot: 0);
        foreach (OsdNode osd in Staying) { _rig.RotLive(osd); }
        if (damage is Damage.LiveBlock) { return (0, newest); }
        ulong second = _rig.Snap("second");
        _rig.Write(blocks: damage is Damage.OverwrittenObject ? HistoryRig.Blocks : 1);
        Run(seconds: 1);
        return (second, newest);
    }

    /// <summary>Replaces a replica that has missed writes. A busy object makes its own backfill fail again and again.
    /// </summary>
    /// <param name="firstBlock">Start of the first write that it misses.</param>
    private OsdNode ReplaceIncomplete(Damage damage, int firstBlock)
    {
        _rig.CutOff();
        _rig.Write(firstBlock: firstBlock);
        LogIndex missed = OnePg.GroupOn(Pg.Leader).LastIndex;
        while (Staying.Any(osd => OnePg.GroupOn(osd).BaseIndex < missed)) { _rig.Write(firstBlock: 16); }
        foreach (OsdNode osd in Staying)
        {
            _rig.MoveHome(osd);
            _rig.Fold(osd);
            if (damage is Damage.LiveBlock) { _rig.RotLive(osd); } else { _rig.Rot(osd, root: damage is Damage.Root); }
        }
        _rig.MoveHome(Leaving);
        _ = _rig.KeepBusy(Leaving);
        Pg.World.Network.HealAll();
        Run(seconds: 90);
        Assert.True(OnePg.GroupOn(Leaving).IsRecovering);
        OsdNode spare = _rig.Replace(Leaving);
        Run(seconds: 60);
        Assert.False(OnePg.GroupOn(spare).IsRecovering);
        return spare;
    }

    /// <returns>What the new replica reads, and what was written.</returns>
    private (int Found, int Contents) Backfill(Damage damage, Obstacle obstacle)
    {
        (ulong snapshot, int contents) = Rot(damage);
        if (obstacle is Obstacle.Down) { Leaving.Host.Kill(); } else { _rig.RotChecksums(Leaving, index: 1); }
        Action? release = obstacle is Obstacle.Down or Obstacle.OwnPage ? null : _rig.KeepBusy(Leaving);
        OsdNode spare = _rig.Replace(Leaving);
        Run(seconds: 10);
        if (obstacle is Obstacle.PageAndRestart) { Leaving.Host.Kill(); }
        if (obstacle is Obstacle.PageAndCut) { _rig.CutOff(); }
        if (obstacle is not Obstacle.PageAndRestart) { release?.Invoke(); }
        Run(seconds: 120);
        if (obstacle is Obstacle.Down or Obstacle.PageAndRestart) { Leaving.Start(); }
        Pg.World.Network.HealAll();
        Run(seconds: 150);
        Assert.Null(OnePg.GroupOn(Leaving));
        return (_rig.Stored(spare, snapshot), contents);
    }

    private void Run(int seconds) => Pg.World.RunFor(seconds * Units.NanosPerSecond);
}
