using System;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;
using Xunit;
using Xunit.Sdk;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Goal: log, key-value store, cleaner and object store together lose nothing and mix up nothing. Method:
/// a random workload that turns the ring over many times, power cuts at random or at every write, replay,
/// comparison with the model.</summary>
public sealed class LoggedObjectTests(ITestOutputHelper output)
{
    /// <summary>Lends no page, so that all data goes through the log.</summary>
    private const int SmallRegion = 768 * 1024;

    /// <summary>With room to spare, so that writes get a place of their own.</summary>
    private const int LargeRegion = 4 * 1024 * 1024;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5, LargeRegion)]
    [InlineData(6, LargeRegion)]
    [InlineData(7, LargeRegion)]
    public void Many_lives_on_a_small_ring_lose_nothing(ulong seed, int dataBytes = SmallRegion)
    {
        using LoggedObjectWorld world = new(seed, dataBytes: dataBytes) { IsRoomShort = dataBytes == SmallRegion };
        Assert.True(world.TryOpen());
        long freed = 0, moved = 0;
        for (int life = 0; life < 25; life++)
        {
            world.Device.CutAtWrite = world.Device.Writes + 20 + world.Prng.Below(400);
            for (int step = 0; step < 600 && !world.Device.IsCut; step++)
            {
                world.Step();
                if (step % 100 == 99 && !world.Device.IsCut) { world.Check(); }
            }
            freed += world.Log!.Statistics.SegmentsFreed;
            moved += world.Store!.Statistics.BlocksMoved;
            world.Crash(onlyProcess: world.Prng.Chance(200_000));
            world.Device.CutAtWrite = world.Prng.Chance(300_000) ? world.Device.Writes + 1 + world.Prng.Below(3)
                : int.MaxValue;
            while (!world.TryOpen())
            {
                world.Crash(onlyProcess: false);
                world.Device.CutAtWrite = int.MaxValue;
            }
            world.Device.CutAtWrite = int.MaxValue;
            world.Check();
            world.CommitAll();
            world.Check();
        }
        Assert.True(freed > 20, $"only {freed} segments were freed");
        Assert.True(moved > 100, $"only {moved} blocks were moved");
        Assert.True(dataBytes == SmallRegion ? world.Placed < 10 : world.Placed > 200,
            $"{world.Placed} writes were placed");
        Assert.True(dataBytes == SmallRegion || world.PlacedAndCutOff > 20,
            $"{world.PlacedAndCutOff} of them were cut off");
    }

    [Theory]
    [InlineData(11)]
    [InlineData(12)]
    public void A_power_cut_at_any_write_while_the_ring_is_cleaned_loses_nothing(ulong seed)
    {
        for (int n = 1; CutAt(seed, SmallRegion, n); n++) { Assert.True(n < 3000); }
    }

    /// <summary>Before or after its payload, its record, its commit, the record that makes its place a home, or the one
    /// of a newer leader that gives it back.</summary>
    [Theory]
    [InlineData(13)]
    [InlineData(14)]
    [InlineData(15)]
    [Reaches("log: entries with places of their own cut off")]
    public void A_power_cut_at_any_write_loses_no_large_write_and_none_of_their_places(ulong seed)
    {
        for (int n = 1; CutAt(seed, LargeRegion, n); n++) { Assert.True(n < 3000); }
    }

    /// <summary>The test above would find them.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.RecordBeforePayload))]
    [InlineData(nameof(SabotageKind.PlaceReusedEarly))]
    [InlineData(nameof(SabotageKind.PlaceNeverFreed))]
    public void A_defect_in_the_order_of_large_writes_is_noticed(string kind)
    {
        bool isNoticed = false;
        Invariant.ThrowsOnThisThread = true;
        Sabotage.Use(Enum.Parse<SabotageKind>(kind));
        for (ulong seed = 100; seed < 150 && !isNoticed; seed++)
        {
            try
            {
                for (int n = 1; CutAt(seed, LargeRegion, n); n += 7) { }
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

    /// <summary>A life that ends with its <paramref name="n"/>th write, and the check of the next one.</summary>
    /// <returns>False = it had fewer writes.</returns>
    private static bool CutAt(ulong seed, int dataBytes, int n)
    {
        using LoggedObjectWorld world = new(seed, dataBytes: dataBytes)
        {
            IsRoomShort = dataBytes == SmallRegion,
            LeaderPercent = dataBytes == SmallRegion ? 5 : 30,
        };
        Assert.True(world.TryOpen());
        for (int step = 0; step < 200; step++) { world.Step(); }
        world.Device.CutAtWrite = world.Device.Writes + n;
        for (int step = 0; step < 100 && !world.Device.IsCut; step++) { world.Step(); }
        bool isCut = world.Device.IsCut;
        world.Crash(onlyProcess: false);
        Assert.True(world.TryOpen(), $"cut at write {n}");
        world.Check();
        world.CommitAll();
        world.Check();
        return isCut;
    }
}
