using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Migration;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Label;
using Fastblock.Tests.Unit.Storage.Objects;
using Xunit;

namespace Fastblock.Tests.Unit.Migration;

/// <summary>Goal: a shard of an older release gets all features, whenever the power goes, and works even if it then
/// counts more than it has. Method: superblocks are set back, on a device that can lose its power. The data of real
/// releases is in <c>FixtureTests</c> and <c>ReleasedClusterTests</c>.</summary>
public sealed class ShardMigrationTests
{
    private const ulong OfRelease2 = ShardSuperblock.PlacedPayloads | ShardSuperblock.LostBlocks;

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void A_power_cut_at_each_write_loses_nothing_and_the_next_start_finishes(ulong seed, bool isLastWriteWhole)
    {
        for (int write = 1; write <= ShardSuperblock.Places; write++)
        {
            using LoggedObjectWorld world = Older(seed, OfRelease2, SuperblockFlags.FormatOpen);
            world.Device.CutAtWrite = world.Device.Writes + write;
            world.Device.LastWriteWhole = isLastWriteWhole;
            Migrate(world);
            Assert.True(world.Device.IsCut);
            world.Crash(onlyProcess: false);
            Assert.DoesNotContain(world.Fsck(), row => row.Kind == "problem");

            Migrate(world);
            world.Crash(onlyProcess: false);
            Assert.All(ValidSuperblocks(world), superblock =>
            {
                Assert.Equal(ShardSuperblock.OsdFeatures, superblock.RefuseFeatures);
                Assert.False(superblock.Flags.HasFlag(SuperblockFlags.FormatOpen));
            });
            Assert.True(world.TryOpen());
            world.CommitAll();
            world.Check();
        }
    }

    [Theory]
    [InlineData(0UL, false)]
    [InlineData(ShardSuperblock.WriteOnce | ShardSuperblock.Withdrawals, false)]
    [InlineData(ShardSuperblock.OsdFeatures, true)]
    public void It_writes_only_once_and_changes_nothing_else(ulong features, bool isFormatOpen)
    {
        using LoggedObjectWorld world = Older(4, features, isFormatOpen ? SuperblockFlags.FormatOpen : default);
        ShardSuperblock before = world.OpenLayout()!.Superblock;
        int writes = world.Device.Writes;
        Migrate(world);
        Migrate(world);
        Assert.Equal(writes + ShardSuperblock.Places, world.Device.Writes);

        ShardSuperblock expected = before with
        {
            Sequence = before.Sequence + 2,
            RefuseFeatures = features | ShardSuperblock.OsdFeatures,
            Flags = before.Flags & ~SuperblockFlags.FormatOpen,
        };
        Assert.Equal(expected, world.OpenLayout()!.Superblock);
    }

    /// <summary>The bits are those of <c>KnownRefuse</c> in that release.</summary>
    [Fact]
    public void The_previous_release_knows_every_feature_that_it_sets() =>
        Assert.Equal(0UL, ShardSuperblock.OsdFeatures & ~0x2A00_001FUL);

    [Fact]
    public void Fsck_and_inspect_read_an_older_shard_and_leave_it_as_it_is()
    {
        using LoggedObjectWorld world = Older(5, OfRelease2, SuperblockFlags.None);
        byte[] before = world.Device.Media.ToArray();
        List<InspectRow> rows = [.. world.Fsck(), .. world.InspectLog()];
        Assert.DoesNotContain(rows, row => row.Kind == "problem");
        Assert.Contains(rows, row => row.Kind == "objects" && row.Fields.Contains(("write_once", "no")));
        Assert.True(world.Device.Media.SequenceEqual(before));
    }

    [Theory]
    [InlineData(6)]
    [InlineData(7)]
    public void A_full_shard_that_starts_overbooked_cleans_its_log_and_frees_room(ulong seed)
    {
        using LoggedObjectWorld world = Overbooked(seed);
        Assert.True(world.Store!.IsOverbooked);
        world.Check();

        // These entries take the log round several times, and free nothing.
        long freed = world.Log!.Statistics.SegmentsFreed;
        for (uint step = 0; world.Log.Statistics.SegmentsFreed < freed + 30; step++)
        {
            Assert.True(step < 10_000, "the cleaner stalls");
            world.Discard(0, step % (uint)world.Objects, 0, 1);
            _ = world.Write(0, step * 7 % (uint)world.Objects, 1, 1);
            world.Settle();
        }
        Assert.True(world.Store.IsOverbooked);
        Assert.False(world.TryWrite(0, (uint)world.Objects, 0, 1));
        world.Check();

        for (uint obj = 0; obj < world.Objects / 2; obj++)
        {
            world.Discard(0, obj, 0, world.BlocksPerObject);
            world.Settle();
        }
        Assert.False(world.Store.IsOverbooked);
        _ = world.Write(0, 0, 0, world.BlocksPerObject);
        world.Settle();
        world.Crash(onlyProcess: false);
        Assert.DoesNotContain(world.Fsck(), row => row.Kind == "problem");
        Assert.True(world.TryOpen());
        world.Check();
    }

    private static void Migrate(LoggedObjectWorld world) =>
        Assert.Equal(Errno.None, world.Run(ShardMigration.RunAsync(world.OpenLayout()!)));

    /// <summary>Makes a shard that has crashed under load, with the superblocks of an older release.</summary>
    private static LoggedObjectWorld Older(ulong seed, ulong features, SuperblockFlags flags)
    {
        LoggedObjectWorld world = new LoggedObjectWorld(seed).Begin();
        for (int step = 0; step < 300; step++) { world.Step(); }
        world.Crash(onlyProcess: false);
        Assert.Equal(Errno.None, world.Run(world.OpenLayout()!.UpdateBothPairsAsync(
            old => old with { RefuseFeatures = features, Flags = old.Flags | flags })));
        world.Crash(onlyProcess: false);
        return world;
    }

    /// <summary>Fills a shard with objects of one slot, as a release did that counted no place pages, and restarts it.
    /// </summary>
    private static LoggedObjectWorld Overbooked(ulong seed)
    {
        LoggedObjectWorld world = new LoggedObjectWorld(seed, dataBytes: 1024 * 1024, groups: 1)
        {
            BlocksPerObject = 2,
            Objects = 0,
        }.Begin();
        while (world.Store!.FreeBytes >= 4 * Units.BlockBytes)
        {
            world.Store.Budget.KeptFree = world.Store.Budget.Free; // the data goes through the log
            _ = world.Write(0, (uint)world.Objects, 0, world.BlocksPerObject);
            world.Settle();
            world.Objects++;
            world.Store.Budget.Installing--; // takes the place page out of the count
        }
        world.Crash(onlyProcess: false);
        Assert.True(world.TryOpen());
        return world;
    }

    /// <summary>A power cut may have torn one of the places.</summary>
    private static List<ShardSuperblock> ValidSuperblocks(LoggedObjectWorld world)
    {
        List<ShardSuperblock> found = [];
        for (int place = 0; place < ShardSuperblock.Places; place++)
        {
            long offset = ShardSuperblock.PlaceOffset(place);
            Span<byte> block = world.Device.Media.Slice(world.OffsetOf(new(offset)), HeaderBlock.BlockBytes);
            if (ShardSuperblock.TryRead(block, offset, out _, out ShardSuperblock read) is BlockState.Valid)
            {
                found.Add(read);
            }
        }
        Assert.InRange(found.Count, ShardSuperblock.Places - 1, ShardSuperblock.Places);
        return found;
    }
}
