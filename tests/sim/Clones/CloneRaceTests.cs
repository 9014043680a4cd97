using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Network;
using Fastblock.Tests.Sim.Snapshots;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Clones;

/// <summary>Goal: no late Fill, late map or late answer changes what a clone reads. Method: each test holds up one
/// party.</summary>
public sealed class CloneRaceTests : IDisposable
{
    private readonly FamilyRig _rig = new();

    public void Dispose() => _rig.Dispose();

    [Fact]
    public void A_fill_spares_written_and_discarded_blocks()
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        _rig.Change(owner, ImageOp.Write, 8, 8);
        _rig.Change(owner, ImageOp.Discard, 64, 8);
        Fill(_rig.Open(owner.Volume, ImageOpenMode.ReadOnly));
        _rig.Check(owner);
        ObjectId obj = new(owner.Volume.Id, 0);
        Assert.Equal(0xFEFFUL, _rig.LeaderOf(owner.Volume, obj).Pg.Clones.OwnBlocks(obj)[0]);
    }

    [Fact]
    public void An_unconditional_fill_is_noticed() => Defect.MustBeNoticed(SabotageKind.FillUnconditional, "sector 8",
        A_fill_spares_written_and_discarded_blocks);

    /// <summary>The Fill's client has heard of the snapshot, and the owner has not.</summary>
    [Fact]
    public void A_fill_does_not_move_the_moment_of_a_snapshot()
    {
        VolumePort owner = _rig.Open(_rig.Clone()), filler = _rig.Open(owner.Volume, ImageOpenMode.ReadOnly);
        _rig.World.Network.SlowDown(_rig.Mons[0].Host, owner.Seat.Process.Host, 500 * Units.NanosPerMilli);
        Func<TakenSnapshot> taken = _rig.Begin(_rig.Seat.Seat, () => _rig.SnapshotAsync(owner.Volume));
        _rig.World.RunFor(100 * Units.NanosPerMilli);
        Assert.True(filler.Client.Info.Snapshots.IsRaising);
        Fill(filler);
        for (int first = 0; first < 1024; first += 128) { _rig.Change(owner, ImageOp.Write, first, 8); }
        _ = taken();
    }

    [Fact]
    public void A_stamped_fill_is_noticed() => Defect.MustBeNoticed(SabotageKind.FillStamped, "fits no moment",
        A_fill_does_not_move_the_moment_of_a_snapshot);

    [Fact]
    public void A_read_begins_again_if_a_flatten_overtakes_its_answer()
    {
        VolumePort reader = _rig.Open(_rig.Clone(128), ImageOpenMode.ReadOnly);
        _rig.Check(reader);
        _rig.Delay(reader, answerMillis: 200);
        Func<long[]> read = _rig.Begin(reader.Seat, () => reader.CheckLiveAsync(0, 8));
        _rig.Flatten(reader.Volume);
        Assert.NotEmpty(read());
    }

    [Fact]
    public void Ancestors_of_a_newer_map_are_noticed() => Defect.MustBeNoticed(SabotageKind.AncestorsOfNewerMap,
        "sector 0", A_read_begins_again_if_a_flatten_overtakes_its_answer);

    [Fact]
    public void A_client_that_missed_the_flatten_brings_no_data_back()
    {
        VolumePort late = _rig.Open(_rig.Clone(), ImageOpenMode.ReadOnly);
        _rig.Deafen(late);
        _rig.Flatten(late.Volume);
        _rig.Change(_rig.Open(late.Volume), ImageOp.Discard, 8, 16);
        _rig.RestartFromStores();
        _rig.Check(late);
        Fill(late);
        _rig.Check(late);
    }

    [Fact]
    public void A_forgotten_flatten_is_noticed() => Defect.MustBeNoticed(SabotageKind.FlatForgotten, "sector 8",
        A_client_that_missed_the_flatten_brings_no_data_back);

    /// <summary>The discard waits behind a write for the only request. The OSDs hear no monitor meanwhile.</summary>
    [Fact]
    public void A_discard_that_waits_through_a_snapshot_and_a_flatten_brings_no_data_back()
    {
        Volume clone = _rig.Clone(128);
        _rig.MaxRequests = 1;
        VolumePort owner = _rig.Open(clone);
        _rig.MaxRequests = 64;
        _rig.Change(owner, ImageOp.Write, 8, 8);
        foreach (OsdNode osd in _rig.Osds) { _rig.World.Network.Cut(_rig.Mons[0].Host, osd.Host); }
        _rig.Delay(owner, answerMillis: 400);
        Func<Errno> write = _rig.Begin(owner.Seat, () => owner.ChangeAsync(ImageOp.Write, 0, 8));
        Func<Errno> discard = _rig.Begin(owner.Seat, () => owner.ChangeAsync(ImageOp.Discard, 8, 8));
        TakenSnapshot taken = _rig.Run(_rig.Seat.Seat, () => _rig.Operator.TakeAsync([clone]))[0];
        _rig.Flatten(clone);
        Assert.Equal((Errno.None, Errno.None), (write(), discard()));
        _rig.World.Network.HealAll();
        _rig.Do("the audit", () => _rig.Operator.AuditAsync(taken));
    }

    [Fact]
    public void A_flat_discard_with_an_old_stamp_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.FlatDiscardKeepsStamp, "fits no moment",
        A_discard_that_waits_through_a_snapshot_and_a_flatten_brings_no_data_back);

    [Fact]
    public void An_owner_that_missed_the_flatten_sees_a_cut()
    {
        VolumePort owner = _rig.OpenListed(_rig.Clone());
        _rig.Deafen(owner);
        _rig.Flatten(owner.Volume);
        _rig.Resize(owner.Volume, 128);
        _rig.Resize(owner.Volume, 1024);
        _rig.Check(owner);
    }

    [Fact]
    public void A_read_of_a_freed_parent_waits_for_the_map()
    {
        VolumePort owner = _rig.OpenListed(_rig.Clone());
        _rig.Deafen(owner);
        _rig.Flatten(owner.Volume);
        _rig.Do("the parent goes", () => _rig.RemoveAsync(owner.Volume.Parent!.Volume));
        _rig.Until("the parent is freed", () => _rig.Seat.Mon.Map.ImageCount == 1);
        Func<long[]> read = _rig.Begin(owner.Seat, () => owner.CheckLiveAsync(0, 256));
        _rig.World.RunFor(Units.NanosPerSecond);
        _rig.World.Network.HealAll();
        Assert.NotEmpty(read());
    }

    [Fact]
    public void A_former_owner_does_not_read_the_parent_instead()
    {
        VolumePort former = _rig.OpenListed(_rig.Clone());
        _rig.Deafen(former);
        _rig.Change(_rig.Open(former.Volume), ImageOp.Write, 0, 8);
        Assert.Empty(_rig.Run(former.Seat, () => former.CheckLiveAsync(0, 8)));
    }

    [Fact]
    public void The_reader_of_a_closed_clone_asks_the_parent_at_once_until_a_writer_comes()
    {
        VolumePort reader = _rig.Open(_rig.Clone(), ImageOpenMode.ReadOnly);
        _rig.Check(reader);
        _rig.World.RunFor(Units.NanosPerSecond);
        long reads = reader.Client.Stats.ReadStages.Wire.Count;
        Assert.NotEmpty(_rig.Run(reader.Seat, () => reader.CheckLiveAsync(0, 8)));
        Assert.Equal(reads + 1, reader.Client.Stats.ReadStages.Wire.Count);
        _rig.Deafen(reader);
        _rig.Change(_rig.Open(reader.Volume), ImageOp.Write, 0, 8);
        Assert.NotEmpty(_rig.Run(reader.Seat, () => reader.CheckLiveAsync(0, 8)));
    }

    [Fact]
    public void An_unproved_read_of_a_reader_is_noticed() => Defect.MustBeNoticed(SabotageKind.InheritedReadUnproved,
        "sector 0", The_reader_of_a_closed_clone_asks_the_parent_at_once_until_a_writer_comes);

    [Fact]
    public void A_gateway_that_missed_a_withdrawal_reads_no_inherited_blocks_of_a_snapshot()
    {
        Volume clone = _rig.Clone();
        TakenSnapshot taken = _rig.Snapshot(clone);
        GatewayAnnounceRequest announce = new() { Name = "gw", Host = "gw", Addresses = { "192.0.2.1:4420" } };
        announce.Instance = UuidBytes.ToBytes(new Guid("9a9a9a9a-0000-0000-0000-000000000001"));
        _rig.Command(new() { GatewayAnnounce = announce });
        _rig.Command(new() { SubsystemCreate = new() { Subsystem = "s" } });
        _rig.Command(new() { NamespaceAdd = new() { Subsystem = "s", Pool = clone.Pool, Image = clone.Name } });
        _rig.HasGateways = true;
        ClientSeat seat = _rig.NewSeat();
        VolumePort gateway = _rig.Run(seat.Seat, () => seat.OpenAsync(clone, taken))!;
        for (int i = 0; i < 64; i++) { _ = _rig.Run(seat.Seat, () => gateway.ReadAsync(0, 8)); } // brings the lists
        _rig.Deafen(gateway);
        _rig.Command(new() { NamespaceRemove = new() { Subsystem = "s", Nsid = 1 } });
        _rig.World.RunFor(Units.NanosPerSecond);

        bool hasRead = false;
        Func<bool> read = _rig.Begin(seat.Seat, async () => hasRead = await gateway.ReadAsync(0, 8) is not null);
        _rig.World.RunFor(Units.NanosPerSecond);
        Assert.False(hasRead, "the removed host reads");
        _rig.World.Network.HealAll();
        Assert.True(read());
    }

    [Fact]
    public void A_gateway_that_asks_only_the_parent_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.WithdrawnCloneInherits, "the removed host reads",
        A_gateway_that_missed_a_withdrawal_reads_no_inherited_blocks_of_a_snapshot);

    /// <summary>The read makes a session with the first size, beyond which the PG refuses writes until a cut.</summary>
    [Fact]
    public void An_empty_image_whose_snapshot_was_read_takes_writes_after_it_has_shrunk_and_grown()
    {
        Volume empty = _rig.Make(64);
        TakenSnapshot taken = _rig.Snapshot(empty);
        ClientSeat seat = _rig.NewSeat();
        VolumePort reader = _rig.Run(seat.Seat, () => seat.OpenAsync(empty, taken))!;
        Assert.NotNull(_rig.Run(seat.Seat, () => reader.ReadAsync(0, 8)));
        _rig.Close(reader);
        _rig.Resize(empty, 32);
        _rig.Resize(empty, 96);
        VolumePort owner = _rig.Open(empty);
        Assert.Equal(Errno.None, _rig.Run(owner.Seat, () => owner.ChangeAsync(ImageOp.Write, 80, 8)));
    }

    /// <summary>Copies of the first attempts arrive after the window has passed their sequences.</summary>
    [Fact]
    public void Overwrites_pass_writes_that_wait_for_room_or_for_a_fill()
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        _rig.Change(owner, ImageOp.Write, 0, 8);
        _rig.Overdraw(owner.Volume.Pool);
        NetFaults faults = _rig.World.Network.Faults;
        (faults.FrameDoublePerMillion, faults.LateMaxNanos, faults.LatePerMillion) =
            (1_000_000, 30 * Units.NanosPerSecond, 0);
        Func<Errno>[] waiting = [Begin(ImageOp.Write, 16, 8), Begin(ImageOp.Discard, 33, 1)];
        _rig.World.RunFor(10 * Units.NanosPerMilli);
        faults.FrameDoublePerMillion = 0;
        for (int i = 0; i < 600; i++) { _rig.Change(owner, ImageOp.Write, 0, 8); }
        _rig.World.RunFor(faults.LateMaxNanos);
        _rig.Check(owner);
        _rig.Command(new() { PoolQuota = new() { Name = owner.Volume.Pool, MaxUsedBytes = 0 } });
        Assert.All(waiting, ended => Assert.Equal(Errno.None, ended()));
        _rig.Check(owner);

        Func<Errno> Begin(ImageOp op, int first, int count) =>
            _rig.Begin(owner.Seat, () => owner.ChangeAsync(op, first, count));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [KnownFault]
    public void Trims_pass_a_quota_by_a_margin_and_then_only_free_room(bool failsWhenFull)
    {
        (_rig.MaxRequests, _rig.FailsWhenFull, _rig.ExpectsNoSpace) = (1, failsWhenFull, true);
        VolumePort owner = _rig.Open(_rig.Clone());
        _rig.Change(owner, ImageOp.Write, 136, 120);
        _rig.Change(owner, ImageOp.Write, 896, 128);
        _rig.Command(new() { PoolQuota = new() { Name = owner.Volume.Pool, MaxUsedBytes = 1 } });
        _rig.World.RunFor(4 * Units.NanosPerSecond);
        _rig.Change(owner, ImageOp.Discard, 1, 126);

        _rig.Overdraw(owner.Volume.Pool);
        Assert.Equal(Errno.NoSpace, _rig.Run(owner.Seat, () => owner.ChangeAsync(ImageOp.Discard, 129, 895)));
        long[] sectors = _rig.Run(owner.Seat, () => owner.CheckLiveAsync(0, 1024));
        Assert.All(sectors,
            (value, at) => Assert.Equal(at is (>= 1 and < 127) or (>= 136 and < 256) or >= 896, value == 0));
    }

    [Fact]
    public void An_answer_to_a_sequence_that_was_given_up_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.LateReplyTaken, "sector", Overwrites_pass_writes_that_wait_for_room_or_for_a_fill);

    [Fact]
    public void An_unproved_read_is_noticed() => Defect.MustBeNoticed(SabotageKind.InheritedReadUnproved, "sector 0",
        A_former_owner_does_not_read_the_parent_instead);

    /// <summary>The parent ends inside a block.</summary>
    [Fact]
    public void A_flatten_outlives_a_cut_to_the_size_of_the_parent()
    {
        VolumePort filler = _rig.Open(_rig.Clone(259, more: 100), ImageOpenMode.ReadOnly);
        _rig.Deafen(filler);
        _rig.Resize(filler.Volume, 259);
        Assert.Equal(Errno.None,
            _rig.Run(filler.Seat, new Flattener(filler.Client, (_, _) => ReactorTask.Completed).RunAsync));
    }

    /// <summary>Front ends count one buffer for each part of a read. Here every ancestor has a block of each.</summary>
    [Fact]
    public void A_read_holds_no_buffer_for_each_ancestor()
    {
        Volume clone = _rig.Clone();
        for (int depth = 1; depth < ClusterLimits.MaxAncestors; depth++)
        {
            VolumePort owner = _rig.Open(clone);
            for (int first = 8 * depth; first < 1024; first += 128)
            {
                _rig.Change(owner, depth == 4 ? ImageOp.Discard : ImageOp.Write, first, 16);
            }
            clone = _rig.Make(1024, _rig.Snapshot(clone));
        }
        ClientSeat seat = _rig.NewSeat([(4096, 64), (64 << 10, 2 * (8 + 3))]);
        _rig.Check(_rig.Open(clone, ImageOpenMode.ReadOnly, seat));
        Assert.Equal(0, seat.Seat.Buffers.Spills);
    }

    /// <param name="written">Of the 128 sectors of each object. The others are inherited.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(8)]
    [InlineData(128)]
    public void A_read_may_have_more_parts_than_the_pool_has_buffers(int written)
    {
        VolumePort owner = _rig.Open(_rig.Clone());
        for (int at = 0; at < 1024 && written > 0; at += 128) { _rig.Change(owner, ImageOp.Write, at, written); }
        ClientSeat seat = _rig.NewSeat([(4096, 64), (64 << 10, 4)]);
        _rig.Check(_rig.Open(owner.Volume, ImageOpenMode.ReadOnly, seat));
        Assert.NotEqual(0, seat.Seat.Buffers.Spills);
    }

    [Fact]
    public void A_read_that_keeps_the_last_buffers_is_noticed() => Defect.MustBeNoticed(SabotageKind.LastBuffersKept,
        "the work ends", () => A_read_may_have_more_parts_than_the_pool_has_buffers(8));

    private void Fill(VolumePort port) =>
        Assert.Equal(Errno.None, _rig.Run(port.Seat, () => port.Client.Parent!.FillAsync(0, 64 << 10)));
}
