using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Device;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Goal: the zeros that prepare a file for writes never replace anything that is needed. Method: prewrites
/// end late, fail, or meet a power cut, and the model of <see cref="LoggedObjectWorld"/> checks what is left.</summary>
public sealed class PrewriteTests
{
    private const int Segments = 16;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_power_cut_at_any_write_loses_nothing(ulong seed)
    {
        HashSet<bool> wasCutInData = [];
        for (int cut = 1; cut <= 150; cut++)
        {
            using LoggedObjectWorld world = New(seed);
            world.Device.CutAtWrite = world.Device.Writes + cut;
            for (int i = 0; !world.Device.IsCut; i++) { WriteAlone(world, i); }
            Assert.True(cut < 150 || world.Device.Prewrites > 5);
            wasCutInData.UnionWith(world.Device.RunningPrewrites.ConvertAll(world.IsData));
            Reopen(world);
            for (int i = 0; i < 8; i++) { WriteAlone(world, i); }
            Reopen(world);
        }
        Assert.True(wasCutInData.Count == 2, "the cuts have missed the prewrites of the log or of units");
    }

    [Fact]
    public void The_log_waits_for_a_late_prewrite_of_its_segment()
    {
        using LoggedObjectWorld world = New(3);
        world.Device.Holds = request => request.Kind is IoKind.Prewrite && !world.IsData(request.OffsetBytes);
        for (int i = 0; i < 24; i++)
        {
            _ = world.TryWrite(0, 0, i % 16, 1);
            world.Iterate(50);
        }
        Assert.True(world.Log!.DurableSequence < world.Log.LastSequence, "the log has not waited");
        world.Device.Holds = null;
        world.Settle();
        Reopen(world);
    }

    [Fact]
    public void Writes_avoid_the_units_of_a_late_prewrite()
    {
        using LoggedObjectWorld world = New(4);
        world.Device.Holds = request => request.Kind is IoKind.Prewrite && world.IsData(request.OffsetBytes);
        for (int i = 0; i < 32; i++) { WriteAlone(world, i); }
        world.Device.Holds = null;
        world.Iterate(50);
        world.Check();
        Reopen(world);
    }

    [Fact]
    public void Each_segment_is_prewritten_once_and_only_while_it_is_free()
    {
        using LoggedObjectWorld world = New(5);
        HashSet<long> places = [];
        world.Device.Fails = (kind, offset, _) =>
        {
            if (kind is not IoKind.Prewrite || world.IsData(offset)) { return false; }
            Assert.True(places.Add(offset), "a segment is prewritten twice");
            // The oldest segment, and the two that an older superblock may name.
            for (ulong back = 0; back <= 2; back++)
            {
                long needed = world.OffsetOf(world.Log!.RangeOf(world.Log.OldestSegment + Segments - back).Start);
                Assert.True(offset != needed, "a live segment is prewritten");
            }
            return false;
        };
        for (int i = 0; world.Log!.HeadSegment < 3 * Segments; i++)
        {
            WriteAlone(world, i);
            world.Sleep(10 * Units.NanosPerMilli);
        }
        Assert.Equal(Segments, places.Count);
        Reopen(world);
    }

    [Fact]
    public void The_units_of_a_failed_prewrite_do_not_count_as_stored()
    {
        using LoggedObjectWorld world = New(6);
        int failed = 0;
        world.Device.Fails = (kind, offset, _) =>
        {
            failed += kind is IoKind.Prewrite && world.IsData(offset) ? 1 : 0;
            return kind is IoKind.Prewrite;
        };
        for (int i = 0; i < 32; i++)
        {
            WriteAlone(world, i);
            Assert.Equal(0, world.Store!.Blobs.FreedAus);
        }
        world.Iterate(50);
        Assert.Equal((true, 0), (failed > 0, world.Store!.Blobs.LeavingAus));
        Reopen(world);
    }

    [Fact]
    public void No_unit_is_prewritten_on_a_file_system_that_is_nearly_full()
    {
        using LoggedObjectWorld world = New(7);
        world.Store!.Budget.IsStorageScarce = true;
        world.Device.Holds = request => request.Kind is IoKind.Prewrite && world.IsData(request.OffsetBytes);
        for (int i = 0; i < 16; i++) { WriteAlone(world, i); }
        Assert.Equal(0, world.Store.Blobs.LeavingAus);
        world.Store.Budget.IsStorageScarce = false;
        for (int i = 16; i < 32; i++) { WriteAlone(world, i); }
        Assert.True(world.Store.Blobs.LeavingAus > 0);
    }

    [Fact]
    public void Prewrites_in_the_wrong_place_are_noticed()
    {
        _ = Defect.MustBeNoticed(SabotageKind.BatchRacesPrewrite, "has not waited",
            The_log_waits_for_a_late_prewrite_of_its_segment);
        _ = Defect.MustBeNoticed(SabotageKind.UnitRacesPrewrite, "BadMessage",
            Writes_avoid_the_units_of_a_late_prewrite);
        _ = Defect.MustBeNoticed(SabotageKind.LiveSegmentPrewritten, "a live segment",
            Each_segment_is_prewritten_once_and_only_while_it_is_free);
    }

    private static LoggedObjectWorld New(ulong seed)
    {
        LoggedObjectWorld world =
            new LoggedObjectWorld(seed, Segments, dataBytes: 2 << 20, groups: 1).Begin();
        world.Device.GainsByPrewrites = true;
        return world;
    }

    private static void WriteAlone(LoggedObjectWorld world, int number)
    {
        _ = world.Write(0, (uint)(number / 16 % world.Objects), number % 16, 1);
        if (!world.Device.IsCut) { world.Settle(); }
    }

    private static void Reopen(LoggedObjectWorld world)
    {
        world.Crash(onlyProcess: false);
        Assert.True(world.TryOpen());
        world.Check();
    }
}
