using System;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Goal: data that are good only on the replica that a backfill replaces reach the new one.</summary>
public sealed class LeavingReplicaTests : IDisposable
{
    /// <summary>What is damaged on the replicas that stay.</summary>
    public enum Damage { LiveBlock, BlockBeneathPatch, KeptBlock, Root }

    /// <summary>Why the leaving replica cannot supply it at once.</summary>
    public enum Obstacle { Down, OwnPage, AllPages, AllPagesAndRestart, AllPagesAndCut }

    private readonly HistoryRig _rig = new();

    private OnePg Pg => _rig.Pg;
    private OsdNode Leaving => Pg.Followers[0];
    private OsdNode[] Staying => [Pg.Leader, Pg.Followers[1]];

    public void Dispose() => _rig.Dispose();

    [Theory]
    [InlineData(Damage.LiveBlock, Obstacle.Down)]
    [InlineData(Damage.LiveBlock, Obstacle.OwnPage)]
    [InlineData(Damage.LiveBlock, Obstacle.AllPages)]
    [InlineData(Damage.LiveBlock, Obstacle.AllPagesAndRestart)]
    [InlineData(Damage.LiveBlock, Obstacle.AllPagesAndCut)]
    [InlineData(Damage.BlockBeneathPatch, Obstacle.Down)]
    [InlineData(Damage.BlockBeneathPatch, Obstacle.AllPages)]
    [InlineData(Damage.KeptBlock, Obstacle.Down)]
    [InlineData(Damage.Root, Obstacle.Down)]
    public void The_last_good_copy_reaches_the_new_replica(Damage damage, Obstacle obstacle)
    {
        (ulong snapshot, int contents) = Rot(damage);
        if (obstacle is Obstacle.Down) { Leaving.Host.Kill(); } else { _rig.RotChecksums(Leaving, index: 1); }
        if (obstacle is not (Obstacle.Down or Obstacle.OwnPage))
        {
            foreach (OsdNode osd in Staying) { _rig.RotChecksums(osd); }
        }
        OsdNode spare = _rig.Replace(Leaving);
        Run(seconds: 10);
        if (obstacle is Obstacle.AllPagesAndRestart) { Leaving.Host.Kill(); }
        if (obstacle is Obstacle.AllPagesAndCut) { _rig.CutOff(); }
        Run(seconds: 120);
        if (obstacle is Obstacle.Down or Obstacle.AllPagesAndRestart) { Leaving.Start(); }
        Pg.World.Network.HealAll();
        Run(seconds: 150);
        Assert.Null(OnePg.GroupOn(Leaving));
        Assert.True(_rig.Stored(spare, snapshot) == contents, "the last good copy is lost");
    }

    [Fact]
    public void A_backfill_that_passes_a_silent_voter_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.SilentVoterNotAwaited, "the last good copy is lost",
            () => The_last_good_copy_reaches_the_new_replica(Damage.KeptBlock, Obstacle.Down));

    [Fact]
    public void A_block_that_is_given_up_with_its_page_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.ChecksumsNotAwaited, "the last good copy is lost",
            () => The_last_good_copy_reaches_the_new_replica(Damage.LiveBlock, Obstacle.AllPages));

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

    /// <summary>A known limit, also without a backfill. The page that replaces the damaged one has the patch's
    /// checksum.</summary>
    [Fact]
    public void A_block_beneath_a_patch_is_lost_with_its_checksum_page()
    {
        (ulong snapshot, int contents) = Rot(Damage.BlockBeneathPatch);
        Assert.Equal(contents, _rig.Stored(Leaving, snapshot));
        _rig.RotChecksums(Leaving, index: 1);
        Pg.Scrub();
        Run(seconds: 120);
        Assert.Equal(HistoryRig.Unreadable, _rig.Ask(Leaving, snapshot));
        Assert.Equal(contents, _rig.Stored(Leaving, snapshot, firstBlock: 1, n: 15));
    }

    /// <summary>A known limit. The busy object makes the leaving replica's own backfill fail again and again.</summary>
    [Fact]
    public void A_backfill_does_not_wait_for_an_incomplete_replica()
    {
        ulong first = _rig.Take("first");
        _rig.Store(Pg.Osds);
        _ = _rig.LeaveBehind();
        foreach (OsdNode osd in Staying) { _rig.Rot(osd, root: false); }
        Assert.Equal(1, _rig.Stored(Leaving, first));
        _ = _rig.KeepBusy(Leaving);
        Pg.World.Network.HealAll();
        Run(seconds: 90);
        Assert.True(OnePg.GroupOn(Leaving).IsRecovering);
        OsdNode spare = _rig.Replace(Leaving);
        Run(seconds: 60);
        Assert.False(OnePg.GroupOn(spare).IsRecovering);
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(spare, first));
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
        _rig.Write(blocks: 1);
        Run(seconds: 1);
        return (second, newest);
    }

    private void Run(int seconds) => Pg.World.RunFor(seconds * Units.NanosPerSecond);
}
