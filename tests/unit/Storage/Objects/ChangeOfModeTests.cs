using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log.Records;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Goal: a power cut loses nothing while a shard changes where its writes go: with short room, and during
/// the rebuild. Method: a cut at each write of the change, on the real log.</summary>
public sealed class ChangeOfModeTests
{
    private const int Blocks = 64;

    [Fact]
    [Reaches("objects: blocks become patches")]
    [Reaches("objects: a block overwrites its own page")]
    [Reaches("objects: a small write stays where it was written")]
    public void To_and_from_short_room() => EveryWrite(Scattered, world =>
    {
        Overwrite(world, arePlaced: true);
        world.Store!.Budget.KeptFree = world.Store.Budget.Free;
        world.Tend();
        Overwrite(world, arePlaced: false);
        world.RunUntil(() => world.Store.Held.Count + world.Store.Onodes.PatchCount == 0);
        Overwrite(world, arePlaced: false);
        _ = world.Run(world.Mover!.MoveHomeAsync(new PgId(0)));
        world.Store.Budget.KeptFree = 0;
        Overwrite(world, arePlaced: true);
    });

    [Fact]
    [Reaches("objects: pages in use rebuilt")]
    public void During_and_after_the_rebuild() => EveryWrite(Rebuilding, world =>
    {
        long used = world.Store!.Blobs.UsedPages;
        Overwrite(world, arePlaced: false);
        world.Log!.CleanOnce();
        world.Iterate(50);
        Assert.Equal((true, used), (world.Store.Blobs.IsIncomplete, world.Store.Blobs.UsedPages));
        world.Device.Holds = null;
        world.RunUntil(() => !world.Store.Blobs.IsIncomplete);
        Overwrite(world, arePlaced: true);
        world.RunUntil(() => world.Log.OldestSegment >= world.Log.CleanTo);
    });

    [Fact]
    public void A_clean_stop_does_not_wait_for_the_rebuild()
    {
        using LoggedObjectWorld world = Rebuilding();
        Overwrite(world, arePlaced: false);
        world.Log!.CleanOnce();
        world.RunUntil(() => world.Store!.Writer.CleanerWaits);
        Assert.Equal(Errno.None, world.Run(world.Log.CloseAsync()));
        world.Device.Holds = null;
        world.Iterate(100);
        Assert.True(world.Store!.Blobs.IsIncomplete);
        RestartAndCheck(world);
    }

    /// <summary>Makes a shard with one full object, which single blocks have overwritten.</summary>
    private static LoggedObjectWorld Scattered()
    {
        LoggedObjectWorld world = new LoggedObjectWorld(1, segments: 32, dataBytes: 1024 * 1024, groups: 1)
        {
            BlocksPerObject = Blocks,
            Objects = 1,
        }.Begin();
        for (int i = 0; i < Blocks; i++) { _ = world.Write(0, 0, i * 5 % Blocks, 1); }
        world.Settle();
        Assert.Equal(Errno.None, world.Run(world.Mover!.MoveHomeAsync(new PgId(0))));
        Assert.Equal(1, world.Store!.Statistics.PlacePagesWritten);
        return world;
    }

    /// <summary>Makes a shard whose start waits for a place page.</summary>
    private static LoggedObjectWorld Rebuilding()
    {
        LoggedObjectWorld world = Scattered();
        world.Crash(onlyProcess: false);
        Assert.True(world.TryOpen());
        world.Device.Holds = request => request.Kind is IoKind.Read && world.IsData(request.OffsetBytes);
        return world;
    }

    private static void Overwrite(LoggedObjectWorld world, bool arePlaced)
    {
        for (int i = 0; i < 4; i++)
        {
            LogLocation place = world.Write(0, 0, 1 + (2 * world.Prng.Below(30)), 1 + (i % 3));
            Assert.True(world.Device.IsCut || (place != default) == arePlaced);
            if (i % 2 == 1) { world.Settle(); }
        }
    }

    /// <summary>The next life writes at once, so that a page that is wrongly free gets other contents.</summary>
    private static void RestartAndCheck(LoggedObjectWorld world)
    {
        world.Crash(onlyProcess: false);
        Assert.True(world.TryOpen());
        world.CommitAll();
        world.RunUntil(() => !world.Store!.Blobs.IsIncomplete);
        Overwrite(world, arePlaced: true);
        world.Check();
    }

    private static void EveryWrite(Func<LoggedObjectWorld> prepare, Action<LoggedObjectWorld> change)
    {
        for (int n = 1; ; n++)
        {
            using LoggedObjectWorld world = prepare();
            world.Device.CutAtWrite = world.Device.Writes + n;
            change(world);
            bool isCut = world.Device.IsCut;
            RestartAndCheck(world);
            if (isCut) { continue; }
            Assert.InRange(n, 10, 500);
            return;
        }
    }
}
