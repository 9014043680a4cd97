using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;
using Fastblock.Tests.Sim.Harness;
using Xunit;
using static Fastblock.Tests.Unit.Storage.Objects.PagedWorlds;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Goal: a power cut at any step of the work on patches and place pages loses no block and no page. Method: as
/// in <see cref="ObjectCrashPointTests"/>. Pages that are free before or after a cut get other
/// contents.</summary>
public sealed class PagedCrashPointTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Reaches("objects: blocks become patches")]
    public void Folding(ulong seed) => EveryPoint(seed, Patched, world =>
    {
        for (int first = 1; first < Blocks; first += 4) { Assert.True(world.TryWrite(Group, Obj(0), first, 2)); }
        long pages = world.Store.Statistics.PlacePagesWritten;
        if (!world.Clean() || !Reuse(world)) { return false; }
        Assert.Equal((0, pages + 1), (world.OnodeOf(0).PatchCount, world.Store.Statistics.PlacePagesWritten));
        return true;
    });

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [Reaches("objects: a block overwrites its own page")]
    public void Folding_with_short_room(ulong seed) => EveryPoint(seed, Patched, world =>
    {
        world.Store.Budget.KeptFree = world.Store.Budget.Free;
        Assert.True(world.TryWrite(Group, Obj(0), 0, 9));
        Assert.True(world.TryWrite(Group, Obj(0), 59, 3));
        return world.Clean();
    });

    [Theory]
    [InlineData(5)]
    [InlineData(6)]
    [Reaches("objects: a slot is gathered")]
    public void Gathering(ulong seed) => EveryPoint(seed, Patched, world =>
    {
        Assert.True(world.TryWrite(Group, Obj(0), 6, 1));
        if (!world.Run(world.Mover.TidyAsync([world.NumberOf(0)], MoveKind.Gather))) { return false; }
        Assert.False(world.OnodeOf(0).Places.Exists);
        return Reuse(world);
    });

    [Theory]
    [InlineData(13)]
    [InlineData(14)]
    public void Gathering_under_load(ulong seed) => EveryPoint(seed, Patched, world =>
    {
        world.Store.Hot.OnRead(world.NumberOf(0), Blocks);
        world.Tidier.Look();
        long writes = world.Device.Writes;
        if (!world.RunUntil(() => world.Device.Writes > writes)) { return false; }
        // Blocks that are being copied change meanwhile.
        Assert.True(world.TryWrite(Group, Obj(0), 1, 4) && world.TryDiscard(Group, Obj(0), 17, 2));
        if (!world.RunUntil(() => !world.Tidier.IsRunning)) { return false; }
        Assert.True(world.Store.Statistics.SlotsGathered > 0);
        return Reuse(world);
    }, idleNanos: long.MaxValue);

    [Fact]
    public void A_record_ahead_of_its_copies_is_noticed() =>
        _ = Defect.MustBeNoticed(SabotageKind.MoveRecordedUnflushed, "BadMessage", () => Gathering_under_load(13));

    [Theory]
    [InlineData(7)]
    [InlineData(8)]
    [Reaches("objects: a page leaves a sparse unit")]
    public void Compacting(ulong seed) => EveryPoint(seed, world => world.MakeSparse(), world =>
    {
        Assert.True(world.Store.Blobs.ChooseSparse(100));
        return world.Run(world.Mover.TidyAsync([world.NumberOf(0)], MoveKind.Compact)) && Reuse(world);
    });

    [Theory]
    [InlineData(9)]
    [InlineData(10)]
    [Reaches("objects: scattered pages freed")]
    public void Discarding_patches_and_scattered_slots(ulong seed) => EveryPoint(seed, Patched, world =>
    {
        Assert.True(world.TryDiscard(Group, Obj(0), 1, 18));
        Assert.True(world.TryDiscard(Group, Obj(0), 60, 1));
        Assert.Equal(1, world.OnodeOf(0).PatchCount);
        if (!world.RunUntil(() => !world.Store.Scattered.IsFreeing) || !Reuse(world)) { return false; }
        Assert.True(world.TryWrite(Group, Obj(0), 5, 1));
        Assert.True(world.TryDiscard(Group, Obj(0), 0, 2));
        return world.Clean();
    });

    [Fact]
    [Reaches("objects: an installation finds no whole unit")]
    public void Installing_without_a_whole_unit()
    {
        HashSet<bool> outcomes = [];
        for (int n = 0; ; n++)
        {
            using ObjectWorld world = New(11, objects: 1);
            world.Scatter(0);
            uint units = world.Store.Blobs.FreeAus;
            (world.Store.Budget.IsThin, world.Store.Budget.KeptFree) = (true, units * 4);
            world.Device.StopAfter = world.Device.Steps + n;
            bool isDone = world.Install(0, 10, out ObjectInstall install) is Errno.None;
            ulong version = install.Version;
            Assert.Equal(units, world.Store.Blobs.FreeAus);
            isDone = isDone && world.Run(install.CommitAsync());
            world.Crash();
            bool isInstalled = world.Store.VersionOf(Group, Obj(0)) == version;
            _ = outcomes.Add(isInstalled);
            world.EndInstall(Group, Obj(0), isInstalled);
            CheckAfterCrash(world);
            if (!isDone) { continue; }
            Assert.True(isInstalled && outcomes.Count == 2);
            return;
        }
    }

    /// <summary>Makes an object with units, scattered slots, and patches over both.</summary>
    private static void Patched(ObjectWorld world)
    {
        world.Scatter(0);
        foreach (int block in new[] { 2, 7, 30, 60 }) { Assert.True(world.TryWrite(Group, Obj(0), block, 1)); }
        world.CleanEverything();
        Assert.Equal(4, world.OnodeOf(0).PatchCount);
    }

    /// <summary>Writes over every page that is free now, as other objects might.</summary>
    private static bool Reuse(ObjectWorld world)
    {
        for (int i = 0; i < 8 && !world.Device.IsStopped; i++) { world.Step(); }
        for (uint page = 0; page < world.Store.Blobs.Geometry.PageCount; page++)
        {
            if (world.Store.Blobs.IsPageUsed(page)) { continue; }
            world.Device.Bytes.Slice((int)world.Store.Blobs.Geometry.AddressOfPage(page), Units.BlockBytes).Fill(0xCC);
        }
        return !world.Device.IsStopped;
    }

    private static void CheckAfterCrash(ObjectWorld world)
    {
        Assert.True(world.Run(world.Store.Rebuild.WaitAsync()) && Reuse(world));
        world.CheckAll();
        world.CleanEverything();
        world.CheckAll();
        world.CheckAccounting();
    }

    private static void EveryPoint(ulong seed, Action<ObjectWorld> prepare, Func<ObjectWorld, bool> operation,
        long idleNanos = 0)
    {
        HashSet<string> records = [];
        for (int n = 0; ; n++)
        {
            Assert.True(n < 200, "the operation never ends");
            using ObjectWorld world = New(seed, objects: 1, units: 64, idleNanos);
            world.Device.IsMemory = seed % 2 == 0;
            prepare(world);
            world.Device.StopAfter = world.Device.Steps + n;
            bool isDone = operation(world);
            if (!isDone) { _ = Reuse(world); }
            world.Crash();
            _ = records.Add(Convert.ToHexString(world.Records.Durable[KeyOf(0)]));
            CheckAfterCrash(world);
            if (!isDone) { continue; }
            Assert.True(records.Count > 1, "the cuts do not lie on both sides of the record");
            return;
        }
    }
}
