using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Snapshots;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Native;
using Xunit;

namespace Fastblock.Tests.Sim.Clones;

/// <summary>Goal: no code takes a clone's hole for zeros, nor its zeros for a hole. Method: each test leads a clone
/// through one place that does so for other images.</summary>
public sealed class InheritedHoleTests : IDisposable
{
    private readonly FamilyRig _rig = new(hasLeases: true);

    public void Dispose() => _rig.Dispose();

    [Theory]
    [InlineData(FamilyScenario.SmallPool, 0)]
    [InlineData(ClusterScenario.PoolName, 8192)] // the largest bitmaps
    public void Objects_that_are_not_stored_read_and_map_like_the_parent(string pool, int more) =>
        _rig.Check(_rig.Open(_rig.Clone(1021, more, pool), ImageOpenMode.ReadOnly));

    [Fact]
    public void An_owner_discards_objects_that_only_the_parent_has()
    {
        VolumePort owner = _rig.OpenListed(_rig.Clone());
        _rig.Change(owner, ImageOp.Discard, 128, 512);
        _rig.Check(owner);
    }

    [Fact]
    public void A_skipped_discard_is_noticed() => Defect.MustBeNoticed(SabotageKind.CloneDiscardSkipped,
        "sector 128", An_owner_discards_objects_that_only_the_parent_has);

    [Fact]
    public void An_owner_discards_objects_that_a_flatten_has_stored()
    {
        VolumePort owner = _rig.OpenListed(_rig.Clone());
        _rig.Flatten(owner.Volume);
        _rig.Until("the owner hears of it", () => owner.Client.Parent!.IsClosed);
        _rig.Change(owner, ImageOp.Discard, 128, 512);
        _rig.Check(owner);
    }

    /// <summary>The second discard leaves only zeros in block 0.</summary>
    [Fact]
    public void The_edges_of_a_discard_keep_the_rest_of_their_blocks()
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        _rig.Change(owner, ImageOp.Discard, 3, 24);
        _rig.Check(owner);
        _rig.Change(owner, ImageOp.WriteZeroes, 0, 3);
        _rig.Check(owner);
    }

    [Fact]
    public void An_edge_without_a_fill_is_noticed() => Defect.MustBeNoticed(SabotageKind.EdgeWithoutFill, "sector 3",
        The_edges_of_a_discard_keep_the_rest_of_their_blocks);

    [Fact]
    public void A_comparison_sees_inherited_data_and_leaves_it()
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        long inherited = owner.Volume.Parent!.Contents![0];
        _rig.Change(owner, ImageOp.Discard, 16, 8);
        Assert.Equal(Errno.Differs, _rig.Run(owner.Seat, () => owner.CompareAsync(0, new long[8])));
        Assert.Equal(Errno.None, _rig.Run(owner.Seat, () => owner.CompareAsync(9, [inherited])));
        Assert.Equal(Errno.Differs, _rig.Run(owner.Seat, () => owner.CompareAsync(17, [inherited])));
        _rig.Check(owner);
    }

    /// <summary>Block 0 holds zeros, block 1 is inherited, and block 2 discarded.</summary>
    [Fact]
    public void A_rewrite_keeps_zeros_and_holes_apart()
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        _rig.Change(owner, ImageOp.WriteZeroes, 0, 8, noHole: true);
        _rig.Change(owner, ImageOp.Discard, 16, 8);
        ObjectId obj = new(owner.Volume.Id, 0);
        (OsdNode leader, PgReplica pg) = _rig.LeaderOf(owner.Volume, obj);
        foreach (OsdShard holder in _rig.Osds.Select(OnePg.ShardOf))
        {
            foreach (int block in (int[])[0, 1, 2])
            {
                Assert.Equal(DataStatus.Ok, _rig.Run(leader.Host.Process!.Seats[0], () => pg.Writes.RewriteAsync(
                    obj, block, new BlockRewrite(holder.Objects.ZeroBlockCrc, [holder.Identity.Id]))));
            }
        }
        _rig.Check(owner);
    }

    [Fact]
    public void Zeros_rewritten_as_a_hole_are_noticed() => Defect.MustBeNoticed(SabotageKind.InheritedBlockRewritten,
        "sector 0", A_rewrite_keeps_zeros_and_holes_apart);

    /// <summary>The store forgets both objects, so only their masks can put them on the lists.</summary>
    [Fact]
    public void Discarded_objects_stay_zeros_in_lists_and_after_a_restart()
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        _rig.Change(owner, ImageOp.Write, 0, 16);
        _rig.Change(owner, ImageOp.Discard, 0, 256);
        _rig.RestartFromStores();
        _rig.Check(_rig.OpenListed(owner.Volume));
        _rig.Check(_rig.OpenListed(_rig.Make(1024, _rig.Snapshot(owner.Volume))));
    }

    [Fact]
    public void Changes_since_a_snapshot_include_discards_of_inherited_blocks()
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        _ = _rig.Snapshot(owner.Volume);
        _rig.Change(owner, ImageOp.Discard, 8, 256);
        _ = _rig.Snapshot(owner.Volume);
        _rig.Flatten(owner.Volume);
        _rig.Change(owner, ImageOp.Discard, 512, 256);
        _rig.RestartFromStores();
        _ = _rig.Snapshot(owner.Volume);
    }

    /// <summary>The index of a mask lies beyond the end of every image.</summary>
    [Fact]
    public void A_scrub_restores_a_mask_that_the_leader_has_lost()
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        _rig.Change(owner, ImageOp.Discard, 8, 16);
        ObjectId mask = new ObjectId(owner.Volume.Id, 0).ToMask();
        (OsdNode leader, PgReplica pg) = _rig.LeaderOf(owner.Volume, mask);
        leader.Host.Process!.Seats[0].Do(() => OnePg.ShardOf(leader).Objects.RemoveObject(pg.Id, mask));
        _rig.Scrub();
        _rig.Check(owner);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_rotten_mask_is_read_from_another_replica(bool isOfSnapshot)
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        _rig.Change(owner, ImageOp.Discard, 8, 16);
        _rig.RestartFromStores();
        ObjectId mask = new ObjectId(owner.Volume.Id, 0).ToMask();
        (OsdNode leader, PgReplica pg) = _rig.LeaderOf(owner.Volume, mask);
        OsdShard shard = OnePg.ShardOf(leader);
        Assert.True(
            leader.Disk.TryRot(OsdNode.OffsetOf(shard, shard.Objects.Locator.Locate(pg.Id, mask, 0).Address), 1));
        if (isOfSnapshot) { _ = _rig.Snapshot(owner.Volume); } else { _rig.Change(owner, ImageOp.Discard, 64, 8); }
        _rig.Check(owner);
    }

    [Theory]
    [InlineData(FamilyScenario.SmallPool)]
    [InlineData(ClusterScenario.PoolName)] // the image ends inside the object
    [KnownFault]
    public void The_discard_of_a_whole_object_replaces_a_mask_that_all_replicas_have_lost(string pool)
    {
        VolumePort owner = _rig.Open(_rig.Clone(pool: pool));
        _rig.Change(owner, ImageOp.Discard, 8, 16);
        _rig.RestartFromStores();
        ObjectId mask = new ObjectId(owner.Volume.Id, 0).ToMask();
        PgReplica pg = _rig.LeaderOf(owner.Volume, mask).Pg;
        foreach (OsdNode osd in _rig.Osds.Where(osd => OnePg.ShardOf(osd).TryGetPg(pg.Id, out _)))
        {
            OsdShard shard = OnePg.ShardOf(osd);
            Assert.True(
                osd.Disk.TryRot(OsdNode.OffsetOf(shard, shard.Objects.Locator.Locate(pg.Id, mask, 0).Address), 1));
        }
        _rig.Change(owner, ImageOp.Discard, 0, Math.Min(pg.BlocksPerObject * 8, owner.SectorCount));
        _rig.Check(owner);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_lost_mask_of_a_flat_clone_goes_unless_a_snapshot_needs_it(bool hasSnapshot)
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        _rig.Change(owner, ImageOp.Discard, 8, 16);
        if (hasSnapshot) { _ = _rig.Snapshot(owner.Volume); }
        _rig.Flatten(owner.Volume);
        _rig.RestartFromStores();
        ObjectId mask = new ObjectId(owner.Volume.Id, 0).ToMask();
        PgId pg = _rig.LeaderOf(owner.Volume, mask).Pg.Id;
        foreach (OsdNode osd in _rig.Osds.Where(osd => OnePg.ShardOf(osd).TryGetPg(pg, out _)))
        {
            OsdShard shard = OnePg.ShardOf(osd);
            Assert.True(osd.Disk.TryRot(OsdNode.OffsetOf(shard, shard.Objects.Locator.Locate(pg, mask, 0).Address), 1));
            osd.Host.Process!.Seats[0].Do(() => shard.Repairs.Add(pg, mask, 0));
        }
        _rig.World.RunFor(65 * Units.NanosPerSecond);
        Assert.Equal(hasSnapshot, _rig.Osds.Any(osd => OnePg.ShardOf(osd).Repairs.Known > 0));
        _rig.Check(owner);
    }

    [Fact]
    public void Discards_of_one_object_share_the_entries_of_its_mask()
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        PgReplica pg = _rig.LeaderOf(owner.Volume, new ObjectId(owner.Volume.Id, 0)).Pg;
        ulong before = pg.Group!.LastIndex.Value;
        Func<Errno>[] discards = [.. Enumerable.Range(0, 8).Select(i =>
            _rig.Begin(owner.Seat, () => owner.ChangeAsync(ImageOp.Discard, i * 16, 8, noHole: false)))];
        Assert.All(discards, ended => Assert.Equal(Errno.None, ended()));
        Assert.InRange(pg.Group.LastIndex.Value - before, 8 + 1UL, 8 + 3UL);
        _rig.Check(owner);
    }

    /// <summary>A gateway whose requests seem to get no answers believes that it is cut off.</summary>
    [Fact]
    public void Answers_of_the_parent_count_for_the_clone()
    {
        VolumePort owner = _rig.OpenListed(_rig.Clone());
        ImageClientStats stats = owner.Client.Stats;
        (long answers, long bytes) = (stats.ReadStages.Wire.Count, stats.ReadBytes);
        _ = _rig.Run(owner.Seat, () => owner.CheckLiveAsync(128, 8));
        Assert.Equal((answers + 1, bytes + 4096), (stats.ReadStages.Wire.Count, stats.ReadBytes));
    }

    [Fact]
    public void A_PG_names_inherited_blocks_without_an_allocation()
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        _rig.Change(owner, ImageOp.Discard, 8, 8);
        _rig.RestartFromStores();
        _rig.Check(owner);
        (OsdNode leader, PgReplica pg) = _rig.LeaderOf(owner.Volume, new ObjectId(owner.Volume.Id, 0));
        (OsdShard shard, AnswerRecorder client) = (OnePg.ShardOf(leader), new() { OnlyCounts = true });
        ClientLink link = new(shard, client);
        (long Bytes, int Answers)? cost = null;
        leader.Host.Process!.Seats[0].Do(() => cost = (Allocations.LeastOf(Read), client.Successes));
        _rig.Until("the loop turns", () => cost is not null);
        Assert.True(cost is (0, > 0), $"{cost}");

        void Read() => pg.Reads.OnReadRequest(link,
            new() { Op = DataOp.Read, Flags = DataFlags.Inherits, Image = owner.Volume.Id, LengthBytes = 8192 });
    }

    /// <summary>The cut leaves only zeros in the block in which the parent ends.</summary>
    [Fact]
    public void A_cut_keeps_masks_and_zeros()
    {
        VolumePort owner = _rig.Open(_rig.Clone(259, more: 253));
        _rig.Change(owner, ImageOp.Write, 259, 253);
        _rig.Change(owner, ImageOp.Discard, 100, 159);
        _rig.Resize(owner.Volume, 258);
        Assert.True(owner.Volume.Sizes[^1].IsVoid);
        _rig.Resize(owner.Volume, 259);
        _rig.Resize(owner.Volume, 512);
        _rig.Check(_rig.Open(owner.Volume));
    }

    [Fact]
    public void A_flat_clone_that_never_had_an_owner_is_scrubbed_cut_and_freed()
    {
        Volume clone = _rig.Clone();
        _rig.Flatten(clone);
        _rig.Scrub();
        _rig.Resize(clone, 301);
        _rig.Resize(clone, 1024);
        _rig.Check(_rig.Open(clone, ImageOpenMode.ReadOnly));
        _rig.RemoveAll();
    }
}
