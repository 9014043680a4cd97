using System;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;
using Xunit;
using Xunit.Sdk;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Goal: a shard that writes once loses nothing and mixes up nothing. Method: as in
/// <see cref="LoggedObjectTests"/>, with objects that fold, and with gathering and compaction under load.</summary>
public sealed class WriteOnceCrashTests(ITestOutputHelper output)
{
    private const int Roomy = 6 * 1024 * 1024;

    /// <summary>Too small for all objects: room is short most of the time.</summary>
    private const int Tight = 1536 * 1024;

    [Theory]
    [InlineData(1, Roomy)]
    [InlineData(2, Roomy)]
    [InlineData(3, Roomy)]
    [InlineData(4, 3 * 1024 * 1024)]
    [InlineData(5, 2 * 1024 * 1024)]
    [InlineData(6, Tight)]
    [InlineData(7, Tight)]
    public void Many_lives_lose_nothing(ulong seed, int dataBytes)
    {
        using LoggedObjectWorld world = NewWorld(seed, dataBytes);
        Assert.True(world.TryOpen());
        long placePages = 0;
        for (int life = 1; life <= 25; life++)
        {
            world.Device.CutAtWrite = world.Device.Writes + 20 + world.Prng.Below(600);
            for (int step = 0; step < 600 && !world.Device.IsCut; step++)
            {
                world.Step();
                if (step % 100 == 99 && !world.Device.IsCut) { world.Check(); }
            }
            placePages += world.Store!.Statistics.PlacePagesWritten;
            world.Crash(onlyProcess: world.Prng.Chance(200_000));
            world.Device.CutAtWrite = int.MaxValue;
            Assert.DoesNotContain(world.Fsck(), row => row.Kind == "problem");
            Assert.True(world.TryOpen());
            if (life % 2 == 0) { continue; } // the next life begins during the rebuild
            world.Check();
            world.CommitAll();
            world.Check();
        }
        Assert.True(placePages > 20, $"only {placePages} place pages were written");
    }

    [Theory]
    [InlineData(8)]
    [InlineData(9)]
    [InlineData(10)]
    [Reaches("log: payload taken into the log")]
    public void Groups_that_release_no_entry_for_a_while_lose_nothing(ulong seed)
    {
        using LoggedObjectWorld world = new LoggedObjectWorld(seed, segments: 48, dataBytes: 2048 * 1024)
        {
            BlocksPerObject = 32,
            Objects = 3,
            LeaderPercent = 15,
        }.Begin();
        for (int life = 0; life < 20; life++)
        {
            world.StuckGroup = life / 2 % 3;
            world.Device.CutAtWrite = world.Device.Writes + 20 + world.Prng.Below(600);
            for (int step = 0; step < 500 && !world.Device.IsCut; step++)
            {
                world.Step();
                if (step % 100 == 99 && !world.Device.IsCut) { world.Check(); }
            }
            world.Crash(onlyProcess: false);
            Assert.DoesNotContain(world.Fsck(), row => row.Kind == "problem");
            Assert.True(world.TryOpen());
            world.Check();
        }
    }

    [Theory]
    [InlineData(11, Roomy)]
    [InlineData(12, Roomy)]
    [InlineData(13, Tight)]
    public void A_power_cut_at_any_write_loses_nothing(ulong seed, int dataBytes)
    {
        for (int n = 1; CutAt(seed, dataBytes, n); n++) { Assert.True(n < 3000); }
    }

    /// <summary>The test above would find them.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.TailUnchecked))]
    [InlineData(nameof(SabotageKind.BatchDurableBeforePayloads))]
    [InlineData(nameof(SabotageKind.PageFreedTwice))]
    [InlineData(nameof(SabotageKind.PatchLostInFold))]
    [InlineData(nameof(SabotageKind.RebuildNotAwaited))]
    [InlineData(nameof(SabotageKind.ScatteredPagesNeverFreed))]
    [InlineData(nameof(SabotageKind.ReplacedPageFreedEarly))]
    public void A_defect_is_noticed(string kind)
    {
        bool isNoticed = false;
        Invariant.ThrowsOnThisThread = true;
        Sabotage.Use(Enum.Parse<SabotageKind>(kind));
        for (ulong seed = 100; seed < 120 && !isNoticed; seed++)
        {
            try
            {
                for (int n = 1; CutAt(seed, seed % 2 == 0 ? Roomy : Tight, n); n += 17) { }
            }
            catch (Exception wrong) when (wrong is XunitException or InvariantViolation)
            {
                isNoticed = true;
                output.WriteLine($"seed {seed}: {wrong.Message}");
            }
        }
        Sabotage.Use(SabotageKind.None);
        Invariant.ThrowsOnThisThread = false;
        Assert.True(isNoticed);
    }

    private static LoggedObjectWorld NewWorld(ulong seed, int dataBytes) =>
        new(seed, dataBytes: dataBytes) { BlocksPerObject = 64, Objects = 3, LeaderPercent = 15 };

    /// <summary>A life that ends with its <paramref name="n"/>th write, and a next one that writes at once.</summary>
    /// <returns>False = it had fewer writes.</returns>
    private static bool CutAt(ulong seed, int dataBytes, int n)
    {
        using LoggedObjectWorld world = NewWorld(seed, dataBytes);
        Assert.True(world.TryOpen());
        for (int step = 0; step < 300; step++) { world.Step(); }
        world.Device.CutAtWrite = world.Device.Writes + n;
        for (int step = 0; step < 100 && !world.Device.IsCut; step++) { world.Step(); }
        bool isCut = world.Device.IsCut;
        world.Crash(onlyProcess: false);
        Assert.True(world.TryOpen(), $"cut at write {n}");
        for (int step = 0; step < 20; step++) { world.Step(); }
        world.Check();
        world.CommitAll();
        world.Check();
        return isCut;
    }
}
