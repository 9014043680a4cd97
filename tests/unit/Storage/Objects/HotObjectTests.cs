using Fastblock.Native.Base;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Storage.Objects.History;
using Xunit;
using static Fastblock.Tests.Unit.Storage.Objects.PagedWorlds;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>A shard that is never idle gathers what clients read in large requests, and nothing else.</summary>
public sealed class HotObjectTests
{
    [Fact]
    [Reaches("objects: a hot object is gathered")]
    public void Only_large_reads_of_clients_make_an_object_hot()
    {
        using ObjectWorld world = Scattered(4);
        Read(world, 0);
        for (int pass = 0; pass < 4; pass++)
        {
            _ = world.StartRead(Group, Obj(1), 0, Blocks); // as a scrub does
            world.Settle();
        }
        for (int block = 0; block < Blocks; block++) { Read(world, 2, block, 1); }
        world.Tidy();
        Assert.Equal(ScatteredBlocks / 4, world.Store.Statistics.SlotsGathered);
        Assert.False(world.OnodeOf(0).Places.Exists);
        Assert.Equal(GatherHint.Wanted, world.OnodeOf(0).Gather); // an idle time does the rest
        world.CheckAll();
        world.CheckAccounting();
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(2, false)]
    public void An_object_that_is_written_more_than_it_is_read_stays_scattered(int writes, bool isGathered)
    {
        using ObjectWorld world = Scattered(1);
        for (int round = 0; round < 20; round++)
        {
            Read(world, 0, 0, 8);
            for (int i = 0; i < writes; i++) { Assert.True(world.TryWrite(Group, Obj(0), Blocks - 1, 1)); }
            world.Tidy();
        }
        Assert.Equal(isGathered, world.Store.Statistics.SlotsGathered > 0);
    }

    [Fact]
    public void Gathering_leaves_most_steps_of_the_device_to_clients()
    {
        const int Objects = 4;
        using ObjectWorld world = Scattered(Objects);
        for (uint index = 0; index < Objects; index++) { Read(world, index); }
        world.Tidier.Look();
        int steps = 0, busy = 0;
        Assert.True(world.RunUntil(() =>
        {
            (steps, busy) = (steps + 1, busy + (world.Device.HasPending ? 1 : 0));
            return !world.Tidier.IsRunning;
        }));
        Assert.Equal(Objects * ScatteredBlocks / 4, world.Store.Statistics.SlotsGathered);
        Assert.InRange(busy, 1, steps / 10);
    }

    [Fact]
    public void A_fold_does_not_wait_for_the_rest_after_a_gathering()
    {
        using ObjectWorld world = Scattered(3);
        Assert.True(world.TryWrite(Group, Obj(2), 60, 1));
        world.CleanEverything();
        Read(world, 0);
        Read(world, 1);
        world.Tidier.Look();
        Assert.True(world.RunUntil(() => !world.OnodeOf(0).Places.Exists));
        Assert.Equal(1, world.Store.Onodes.PatchCount);
        world.Records.AreCrowded = true;
        Assert.True(world.RunUntil(() => world.Store.Onodes.PatchCount == 0));
        Assert.True(world.OnodeOf(1).Places.Exists);
        world.Tidy();
        Assert.False(world.OnodeOf(1).Places.Exists);
    }

    [Fact]
    [Reaches("objects: an optional move gives way")]
    public void A_gathering_gives_way_to_a_cleaner_that_holds_writers_back() => CleanBeside(100, givesWay: true);

    [Fact]
    public void A_cleaner_that_has_time_waits_for_a_gathering() => CleanBeside(99, givesWay: false);

    [Fact]
    public void Hot_objects_that_are_busy_or_removed_hold_up_no_other()
    {
        using ObjectWorld world = Scattered(3);
        for (uint index = 0; index < 3; index++) { Read(world, index); }
        world.Store.RemoveObject(Group, Obj(0));
        Assert.Equal(Errno.None, world.Install(1, 1, out ObjectInstall install));
        world.Tidier.Look();
        Assert.True(world.RunUntil(() => !world.Tidier.IsRunning));
        Assert.Equal((true, false), (world.OnodeOf(1).Places.Exists, world.OnodeOf(2).Places.Exists));
        install.Abort();
    }

    [Fact]
    public void Snapshots_keep_their_contents_and_take_no_more_space()
    {
        using HistoryWorld world = new(new LoggedObjectWorld(3, segments: 24, dataBytes: 8 << 20, groups: 1)
        {
            BlocksPerObject = Blocks,
            Objects = 1,
            IsBusy = true,
        }.Begin());
        for (int first = 0; first < Blocks; first += 4) { _ = world.Shard.Write(0, 0, first, 4); }
        for (int first = 0; first < 3; first++)
        {
            world.MoveHome();
            _ = world.Take();
            for (int block = first; block < Blocks; block += 4) { _ = world.Shard.Write(0, 0, block, 1); }
        }
        world.MoveHome();
        (long Kept, long Held) before = (world.Store.Budget.Kept, world.Store.HeldBytes);
        Assert.True(before.Kept >= 3 * Blocks / 4);
        world.Store.Hot.OnRead(world.Store.Onodes.Find(HistoryWorld.KeyOf(0)), Blocks);
        world.Shard.Tend();
        world.Shard.RunUntil(() => world.Store.ScatteredBytes == 0);
        world.MoveHome();
        Assert.Equal(before, (world.Store.Budget.Kept, world.Store.HeldBytes));
        world.Check();
        world.Restart();
        world.Check();
    }

    private static void CleanBeside(int pressure, bool givesWay)
    {
        using ObjectWorld world = Scattered(2);
        Assert.True(world.TryWrite(Group, Obj(1), 60, 1));
        Read(world, 0);
        long writes = world.Device.Writes;
        world.Tidier.Look();
        Assert.True(world.RunUntil(() => world.Device.Writes > writes));
        Assert.True(world.Run(world.StartClean(() => pressure)));
        world.EndClean();
        Assert.Equal(givesWay, world.OnodeOf(0).Places.Exists);

        // The object keeps its turn, and its slots count once.
        world.Settle();
        Assert.False(world.OnodeOf(0).Places.Exists);
        Assert.Equal(ScatteredBlocks / 4, world.Store.Statistics.SlotsGathered);
        world.CleanEverything();
        world.CheckAll();
        world.CheckAccounting();
    }

    private static ObjectWorld Scattered(int objects)
    {
        ObjectWorld world = New(1, objects, units: 512, idleNanos: long.MaxValue);
        for (uint index = 0; index < objects; index++) { world.Scatter(index); }
        return world;
    }

    /// <summary>Reads the whole object often enough to make it hot.</summary>
    private static void Read(ObjectWorld world, uint index)
    {
        for (int pass = 0; pass < 4; pass++) { Read(world, index, 0, Blocks); }
        Assert.Equal(GatherHint.Hot, world.OnodeOf(index).Gather);
    }

    private static void Read(ObjectWorld world, uint index, int first, int blocks)
    {
        _ = world.StartRead(Group, Obj(index), first, blocks, isOfClient: true);
        world.Settle();
    }
}
