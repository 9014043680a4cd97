using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Goal: a damaged checksum page that no other replica can replace in time vouches for no block. Only
/// the operator's salvage makes its blocks readable without another replica.</summary>
public sealed class SuspectChecksumTests : IDisposable
{
    private readonly HistoryRig _rig = new();

    public SuspectChecksumTests()
    {
        _ = _rig.Take("first");
        _rig.Write();
        Pg.World.RunFor(Units.NanosPerSecond);
    }

    private OnePg Pg => _rig.Pg;
    private OsdNode Follower => Pg.Followers[0];

    public void Dispose() => _rig.Dispose();

    [Theory]
    [InlineData(0, false)]
    [InlineData(2, false)]
    [InlineData(0, true)]
    [InlineData(2, true)]
    public void One_other_replica_repairs_an_object_that_has_lost_both_tables(int intactChecksums, bool meansZeros)
    {
        _rig.Write(blocks: 1, firstBlock: 1);
        Pg.World.RunFor(Units.NanosPerSecond);
        _rig.MoveHome(Follower);
        _rig.Fold(Follower);
        _rig.LoseTables(Follower, intactChecksums, meansZeros ? OnePg.ShardOf(Follower).Objects.ZeroBlockCrc : 77);
        Assert.Equal(HistoryRig.Unreadable, Stored(Follower, firstBlock: 1));
        Pg.Followers[1].Host.Kill();
        Heal();
        Assert.True((Stored(Follower, firstBlock: 1), Stored(Follower, firstBlock: 2, n: 14)) == (3, 2),
            "wrong contents");
    }

    /// <summary>The follower has missed the writes since the contents that the stale checksum stands for.</summary>
    [Fact]
    [KnownFault]
    public void A_stale_checksum_does_not_revive_an_older_copy_in_a_backfill()
    {
        _rig.CutOff();
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        _rig.FoldStaleChecksum(Pg.Followers[1], older: 2);
        _rig.FoldStaleChecksum(Pg.Leader, older: 2);
        Heal();
        Assert.All(Pg.Osds, osd => Assert.True(Stored(osd) == HistoryRig.Unreadable, "wrong contents"));
        Salvage();
        Assert.All(Pg.Osds, osd => Assert.True(Stored(osd) == HistoryRig.Unreadable, "wrong contents"));
        Assert.Equal(Stored(Pg.Leader, firstBlock: 1, n: 15), Stored(Follower, firstBlock: 1, n: 15));
        Assert.True(Stored(Follower, firstBlock: 1) > 2);
    }

    [Fact]
    public void A_stale_checksum_that_is_kept_is_noticed() => Defect.MustBeNoticed(SabotageKind.StaleChecksumKept,
        "wrong contents", A_stale_checksum_does_not_revive_an_older_copy_in_a_backfill);

    [Fact]
    public void Stored_zeros_get_their_checksums_back()
    {
        _rig.WriteZeros();
        Pg.World.RunFor(Units.NanosPerSecond);
        _rig.FoldStaleChecksum(Follower, older: 1);
        Assert.Equal(HistoryRig.Unreadable, Stored(Follower));
        Heal();
        Assert.Equal(0, Stored(Follower, n: 16));
    }

    [Fact]
    public void A_passing_read_error_keeps_no_block_from_a_salvage()
    {
        _rig.MoveHome(Follower);
        _rig.Fold(Follower);
        Pg.World.Network.Isolate(Follower.Host);
        _rig.RotChecksums(Follower);
        _rig.FoldWhileUnreadable(Follower, index: 1);
        Assert.All(ChecksumsOn(Follower)[1..HistoryRig.Blocks], crc => Assert.Equal(CrcPageFormat.Unproven, crc));
    }

    [Fact]
    public void Two_damaged_pages_do_not_vouch_for_each_other()
    {
        Pg.Followers[1].Host.Kill();
        _rig.FoldStaleChecksum(Follower, older: 1, index: 3);
        _rig.FoldStaleChecksum(Pg.Leader, older: 1, index: 5);
        Heal();
        Assert.Equal((HistoryRig.Unreadable, HistoryRig.Unreadable), (Stored(Follower), Stored(Pg.Leader)));
    }

    /// <summary>Only the leader's damaged page has the checksum of block 3.</summary>
    [Fact]
    public void A_damaged_page_is_not_replaced_by_one_with_gaps()
    {
        foreach (OsdNode osd in Pg.Followers) { _rig.FoldStaleChecksum(osd, older: 1, index: 3); }
        RotChecksums(Pg.Leader);
        Heal();
        Pg.Do(Pg.Leader, shard => shard.Repairs.Add(OneShard.Pg, HistoryRig.Target, DamagedBlock.Checksums));
        Heal();
        Assert.Equal(CrcPageFormat.Unproven, ChecksumsOn(Pg.Leader)[3]);
    }

    [Fact]
    public void A_flipped_bit_on_every_replica_costs_the_object_until_a_salvage_and_then_one_block()
    {
        RotChecksums(Pg.Osds);
        Pg.Scrub();
        Assert.All(Pg.Osds, osd => Assert.Equal(HistoryRig.Unreadable, Stored(osd, firstBlock: 1))); // it may pass
        Heal();
        Pg.Scrub();
        Assert.All(Pg.Osds, osd => Assert.Equal(HistoryRig.Unreadable, Stored(osd, firstBlock: 1)));
        Salvage();
        Assert.All(Pg.Osds,
            osd => Assert.Equal((HistoryRig.Unreadable, 2), (Stored(osd), Stored(osd, firstBlock: 1, n: 15))));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(55)]
    [InlineData(120)]
    public void A_salvage_after_a_backfill_that_has_met_a_flipped_bit_brings_the_other_blocks(int busySeconds)
    {
        _rig.CutOff();
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        int newest = Stored(Pg.Leader);
        (OsdNode behind, OsdNode[] sources) = (Follower, [Pg.Leader, Pg.Followers[1]]);
        RotChecksums(sources);
        Action[] releases = Array.ConvertAll(sources, _rig.KeepBusy);
        Pg.World.Network.HealAll();
        Pg.World.RunFor(busySeconds * Units.NanosPerSecond);
        foreach (Action release in releases) { release(); }
        Heal();
        Assert.Equal(HistoryRig.Unreadable, Stored(behind, firstBlock: 1));
        Salvage();
        Assert.Equal(newest, Stored(behind, firstBlock: 1, n: 15));
    }

    /// <summary>Only the other follower has block 0 with its checksum, and it leaves once the backfill has ended.
    /// </summary>
    /// <param name="isLeadersPageDamaged">True if no sound page is left, so that the blocks are errors.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_backfill_waits_for_a_good_block_behind_a_damaged_page(bool isLeadersPageDamaged)
    {
        _rig.CutOff();
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        int newest = Stored(Pg.Leader);
        foreach (OsdNode osd in (OsdNode[])[Pg.Leader, Pg.Followers[1]])
        {
            _rig.MoveHome(osd);
            _rig.Fold(osd);
        }
        if (isLeadersPageDamaged) { _rig.RotChecksums(Pg.Leader); } else { _rig.RotLive(Pg.Leader); }
        _rig.RotChecksums(Pg.Followers[1], index: 1);
        Assert.True(OnePg.GroupOn(Pg.Leader).IsLeader);
        Pg.World.Network.HealAll();
        LogIndex last = OnePg.GroupOn(Pg.Leader).LastIndex;
        for (int ms = 0; ms < 200_000 && OnePg.GroupOn(Follower).Applied < last; ms++)
        {
            Pg.World.RunFor(Units.NanosPerMilli);
        }
        Pg.Followers[1].Host.Kill();
        Assert.Equal(isLeadersPageDamaged ? HistoryRig.Unreadable : newest, Stored(Follower, n: 16));
    }

    /// <summary>The blocks of the second snapshot lie beneath patches, so the checksum page has their checksums.
    /// </summary>
    [Fact]
    public void A_salvage_after_a_repair_of_the_history_brings_back_what_a_snapshot_shares()
    {
        foreach (OsdNode osd in Pg.Osds)
        {
            _rig.MoveHome(osd);
            _rig.Fold(osd);
        }
        ulong second = _rig.Snap("second");
        _rig.Write(blocks: 1, firstBlock: 3);
        Pg.World.RunFor(Units.NanosPerSecond);
        foreach (OsdNode osd in Pg.Osds) { _rig.RotChecksums(osd); }
        foreach (OsdNode osd in Pg.Osds)
        {
            Pg.Do(osd, shard => shard.Repairs.AddHistory(OneShard.Pg, HistoryRig.Target, block: 3));
        }
        Heal();
        Pg.Scrub();
        Salvage();
        Assert.All(Pg.Osds, osd => Assert.Equal(2, _rig.Stored(osd, second, firstBlock: 4, n: 12)));
        Assert.All(Pg.Osds, osd => Assert.Equal(HistoryRig.Unreadable, _rig.Stored(osd, second, firstBlock: 3, n: 1)));
    }

    /// <summary>The right byte is 2.</summary>
    [Fact]
    public void A_block_that_is_as_stale_as_its_checksum_is_an_error_until_it_is_repaired()
    {
        _rig.FoldStaleChecksum(Follower, older: 1, withBlock: true);
        Assert.True(Stored(Follower) == HistoryRig.Unreadable, "wrong contents");
        Heal();
        Assert.Equal(2, Stored(Follower, n: 16));
    }

    [Fact]
    public void A_damaged_page_that_is_trusted_is_noticed() => Defect.MustBeNoticed(SabotageKind.DamagedPageTrusted,
        "wrong contents", A_block_that_is_as_stale_as_its_checksum_is_an_error_until_it_is_repaired);

    [Fact]
    public void A_salvage_takes_no_block_of_which_another_replica_has_a_good_copy()
    {
        _rig.FoldStaleChecksum(Pg.Followers[1], older: 1, withBlock: true);
        _rig.FoldStaleChecksum(Pg.Leader, older: 1, withBlock: true);
        Pg.World.Network.HealAll();
        Salvage();
        Assert.All(Pg.Osds, osd => Assert.Equal(2, Stored(osd, n: 16)));
    }

    /// <summary>All pages are damaged, and block 0 is bad on the leader.</summary>
    [Fact]
    public void A_salvage_takes_the_copy_of_a_follower()
    {
        foreach (OsdNode osd in Pg.Osds)
        {
            _rig.MoveHome(osd);
            _rig.Fold(osd);
        }
        foreach (OsdNode osd in Pg.Followers) { _rig.FoldStaleChecksum(osd, older: 1, index: 3); }
        _rig.RotLive(Pg.Leader);
        Pg.Do(Pg.Leader, shard => RepairTests.InvertSumOfChecksums(shard.Objects, HistoryRig.Target));
        _rig.Fold(Pg.Leader);
        Heal();
        Assert.All(Pg.Osds, osd => Assert.Equal(HistoryRig.Unreadable, Stored(osd)));
        Salvage();
        Assert.All(Pg.Osds, osd => Assert.Equal(2, Stored(osd)));
    }

    /// <summary>Does what 'pg recover --damaged' asks of a PG that serves.</summary>
    private void Salvage()
    {
        Pg.Until("the PG has a leader", () => Pg.Osds.Count(osd => OnePg.GroupOn(osd).IsLeader) == 1);
        OsdNode leader = Pg.Osds.Single(osd => OnePg.GroupOn(osd).IsLeader);
        Pg.Do(leader, shard => shard.Scrubs.Request(shard.Pgs[0], salvages: true));
        Heal();
    }

    private static uint[] ChecksumsOn(OsdNode osd)
    {
        uint[] crcs = new uint[CrcPageFormat.MaxBlocks];
        Assert.True(OnePg.ShardOf(osd).Objects.Locator.TryCopyCrcs(OneShard.Pg, HistoryRig.Target, crcs, out _, out _));
        return crcs;
    }

    private int Stored(OsdNode osd, int firstBlock = 0, int n = 1) => _rig.Stored(osd, snapshot: 0, firstBlock, n);

    private void RotChecksums(params IEnumerable<OsdNode> osds)
    {
        foreach (OsdNode osd in osds)
        {
            _rig.MoveHome(osd);
            _rig.Fold(osd);
            _rig.RotChecksums(osd);
        }
    }

    private void Heal()
    {
        Pg.World.Network.HealAll();
        Pg.World.RunFor(90 * Units.NanosPerSecond); // an OSD may be shunned for a minute
    }
}
