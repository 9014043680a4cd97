using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Space that was given up may be written again only when nobody can need its old contents.</summary>
public sealed class SpaceReuseTests
{
    private static readonly PgId Group = new(new PoolId(1), 0);
    private static readonly ObjectId Object = new(new ImageId(1), 0);

    [Fact]
    public void A_unit_is_not_free_before_the_record_that_drops_it_is_durable()
    {
        using ObjectWorld world = new(1) { IsRoomShort = true };
        Assert.True(world.TryWrite(Group, Object, 0, 16));
        world.CleanEverything();
        uint before = world.Store.Blobs.FreeAus;
        world.Records.Hold = true;
        Assert.True(world.TryDiscard(Group, Object, 0, 16));
        for (int i = 0; i < 100; i++) { world.Step(); }
        Assert.Equal(before, world.Store.Blobs.FreeAus);
        Assert.True(world.Store.Blobs.LeavingAus > 0);
        world.Records.Hold = false;
        world.Settle();
        Assert.True(world.Store.Blobs.FreeAus > before);
        Assert.Equal(0, world.Store.UsedBytes);
    }

    [Fact]
    public void A_step_of_a_cut_does_not_empty_again_what_the_steps_before_it_have_emptied()
    {
        using ObjectWorld world = new(4);
        for (uint index = 0; index < 6; index++)
        {
            Assert.True(world.TryWrite(Group, new ObjectId(Object.Image, index), 0, 1));
        }
        foreach (uint first in new uint[] { 4, 2, 1 })
        {
            Assert.True(world.Store.Images.HasDataFrom(Group, Object.Image, first));
            Assert.True(world.TryCutImage(Group, new ObjectId(Object.Image, first)));
            Assert.False(world.Store.Images.HasDataFrom(Group, Object.Image, first));
        }
        Assert.Equal(5 * world.Options.BlocksPerObject, world.Store.Statistics.BlocksDiscarded);
        Assert.True(world.Store.Images.HasDataFrom(Group, Object.Image, 0));
    }

    [Fact]
    public void A_unit_is_not_free_before_the_reads_that_saw_it_have_ended()
    {
        using ObjectWorld world = new(2);
        Assert.True(world.TryWrite(Group, Object, 0, 16));
        world.CleanEverything();
        uint before = world.Store.Blobs.FreeAus;
        Hold(world, true);
        _ = world.StartRead(Group, Object, 0, 16);
        Assert.True(world.TryDiscard(Group, Object, 0, 16));
        for (int i = 0; i < 100; i++) { world.Step(); }
        Assert.False(world.Records.HasPending);
        Assert.Equal(before, world.Store.Blobs.FreeAus);
        Hold(world, false);
        world.Settle(); // the world checks that the read returned what was there when it began
        Assert.True(world.Store.Blobs.FreeAus > before);
    }

    [Fact]
    public void A_block_is_not_overwritten_at_home_under_a_read_of_its_old_contents()
    {
        using ObjectWorld world = new(3) { IsRoomShort = true };
        Assert.True(world.TryWrite(Group, Object, 0, 4));
        world.CleanEverything();
        Hold(world, true);
        _ = world.StartRead(Group, Object, 0, 4);
        Assert.True(world.TryWrite(Group, Object, 1, 2));
        ReactorTask<Errno> cleaning = world.StartClean();
        for (int i = 0; i < 100; i++) { world.Step(); }
        Assert.False(cleaning.IsCompleted);
        Hold(world, false);
        Assert.True(world.Run(cleaning));
        world.EndClean();
        world.CheckAll();
    }

    [Fact]
    public void A_home_that_a_large_write_replaces_is_not_taken_for_lost_while_the_log_has_no_room_for_the_record()
    {
        using ObjectWorld world = new(5);
        int blocks = world.Options.BlocksPerAu;
        Assert.True(world.TryWrite(Group, Object, 0, blocks));
        world.CleanEverything();
        Assert.Equal(Errno.None, world.Store.TryReserve(Group, Object, 0, blocks));
        Assert.True(world.Store.TryAllocateDirect(0, blocks, out LogLocation at));
        world.Store.ApplyWrite(new ObjectChange(Group, Object, world.NextIndex(), 0, blocks), at, new uint[blocks]);
        world.Records.Refuse = Errno.NoSpace;
        ReactorTask<Errno> move = world.Mover.MoveHomeAsync(Group);
        for (int i = 0; i < 200; i++)
        {
            world.Step();
            Assert.Equal(0, world.Store.LeakedPages);
        }
        Assert.False(move.IsCompleted);
        world.Records.Refuse = Errno.None;
        Assert.True(world.Run(move));
        world.Settle();
        world.Store.CheckInvariants();
    }

    [Fact]
    public void What_was_freed_is_discarded_on_the_device_when_nobody_has_needed_it_for_a_while()
    {
        using ObjectWorld world = new(6);
        Assert.True(world.TryWrite(Group, Object, 0, 16));
        world.CleanEverything();
        Assert.True(world.TryDiscard(Group, Object, 0, 16));
        for (int i = 0; i < 1000 && world.Store.Blobs.FreedAus == 0; i++) { world.Step(); }
        int freed = world.Store.Blobs.FreedAus;
        Assert.True(freed > 0);
        for (int i = 0; i < 15; i++) { world.Step(); }
        Assert.Equal((0, freed), (world.Device.Discards, world.Store.Blobs.FreedAus));
        world.Settle();
        Assert.True(world.Device.Discards > 0);
        Assert.Equal((0, 0), (world.Store.Blobs.FreedAus, world.Store.Blobs.LeavingAus));
        Assert.Equal(0, world.Store.UsedBytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Units_that_overwrites_have_freed_are_kept_longer_unless_the_file_system_is_short(bool isThin)
    {
        using ObjectWorld world = new(7, idleNanos: long.MaxValue);
        world.Store.Budget.IsThin = isThin;
        Assert.True(world.TryWrite(Group, Object, 0, 16));
        world.CleanEverything();
        Assert.True(world.TryWrite(Group, Object, 0, 8));
        ReactorTask<Errno> move = world.Mover.MoveHomeAsync(Group);
        Assert.True(world.Run(move));
        Assert.True(world.RunUntil(() => world.Store.Blobs.FreedAus > 0));
        long discards = world.Device.Discards;
        for (int i = 0; i < 70; i++) { world.Step(); }
        Assert.Equal(isThin, world.Device.Discards > discards);
        world.Settle();
        Assert.True(world.Device.Discards > discards);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_busy_shard_keeps_as_many_freed_units_as_it_uses_unless_storage_is_scarce(bool isBusy, bool isScarce)
    {
        using ObjectWorld world = PagedWorlds.New(8, objects: 12, units: 512, idleNanos: isBusy ? long.MaxValue : 0);
        world.Store.Budget.IsStorageScarce = isScarce;
        for (uint index = 0; index < 12; index++) { world.Fill(index); }
        world.Settle();
        for (uint index = 0; index < 5; index++)
        {
            Assert.True(world.TryDiscard(Group, PagedWorlds.Obj(index), 0, PagedWorlds.Blocks));
        }
        long discards = world.Device.Discards;
        Assert.True(world.RunUntil(() => world.Store.Blobs.FreedAus >= 5 * 16));
        for (int i = 0; i < 70; i++) { world.Step(); }
        Assert.Equal(isBusy && !isScarce, world.Device.Discards == discards);
    }

    /// <summary>Every second unit is freed, so each needs a discard of its own.</summary>
    [Theory]
    [InlineData(false, false, 32, 32)]
    [InlineData(true, true, 32, 32)]
    [InlineData(true, false, 1, 10)]
    public void Discards_give_way_to_clients_unless_the_file_system_is_short(
        bool isBusy, bool isThin, int least, int most)
    {
        using ObjectWorld world = new(9, idleNanos: isBusy ? long.MaxValue : 0) { IsRoomShort = !isThin };
        world.Store.Budget.IsThin = isThin;
        for (uint index = 0; index < 8; index++)
        {
            Assert.True(world.TryWrite(Group, PagedWorlds.Obj(index), 0, 16));
            world.CleanEverything();
        }
        world.Settle();
        long discards = world.Device.Discards;
        for (int unit = 0; unit < 64; unit += 2)
        {
            Assert.True(world.TryDiscard(Group, PagedWorlds.Obj((uint)unit / 8), unit % 8 * 2, 2));
        }
        for (int i = 0; i < 400; i++) { world.Step(); }
        Assert.InRange(world.Device.Discards - discards, least, most);
    }

    private static void Hold(ObjectWorld world, bool hold)
    {
        world.Device.HoldFrom = world.Options.DataOffset;
        world.Device.HoldReads = hold;
    }
}
