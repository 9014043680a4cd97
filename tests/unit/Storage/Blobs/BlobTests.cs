using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Tables;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Blobs;

public sealed class BlobTests
{
    [Fact]
    public void The_map_agrees_with_a_dictionary()
    {
        Prng prng = new(1);
        using UnmanagedMap<U64Key, ulong> map = new();
        Dictionary<ulong, ulong> model = [];
        for (int i = 0; i < 50_000; i++)
        {
            ulong key = prng.Below(500ul);
            if (prng.Chance(500_000))
            {
                map.Set(new U64Key(key), (ulong)i);
                model[key] = (ulong)i;
            }
            else { Assert.Equal(model.Remove(key), map.Remove(new U64Key(key))); }
            Assert.Equal(model.Count, map.Count);
            ulong probe = prng.Below(500ul);
            Assert.Equal(model.TryGetValue(probe, out ulong expected), map.TryGet(new U64Key(probe), out ulong value));
            Assert.Equal(expected, value);
        }
    }

    [Fact]
    public void A_device_that_lacks_storage_gets_freed_units_first_and_no_run_beyond_its_storage()
    {
        using AuBitmap bitmap = new(100) { Unbacked = 91 };
        Assert.Equal(0u, bitmap.TryAllocateRun(8));
        uint[] freed = [1, 3, 5];
        foreach (uint au in freed) { bitmap.Release(au); }
        Assert.Equal(BlobGeometry.None, bitmap.TryAllocateRun(2));
        Assert.All(freed, _ => Assert.Contains(bitmap.TryAllocate(), freed));
        Assert.Equal(8u, bitmap.TryAllocate());
    }

    [Fact]
    public void A_sweep_takes_each_free_unit_that_is_not_known_as_freed()
    {
        using AuBitmap bitmap = new(300);
        List<uint> unknown = [], swept = [];
        for (uint au = 0; au < 300; au++)
        {
            if (au % 7 == 0 || au is >= 60 and < 192) { Assert.True(bitmap.TryMark(au)); } else { unknown.Add(au); }
        }
        bitmap.Release(14);
        uint first = 0;
        while (bitmap.BeginDiscardOfUnknown(most: 4, ref first) is > 0 and int count)
        {
            Assert.Equal(unknown.Count + 1 - count, (int)bitmap.Free);
            bitmap.EndDiscard(first, count);
            for (int i = 0; i < count; i++) { swept.Add(first++); }
        }
        Assert.Equal(unknown, swept);
    }

    [Theory]
    [InlineData(1u)]
    [InlineData(63u)]
    [InlineData(64u)]
    [InlineData(65u)]
    [InlineData(1000u)]
    public void The_bitmap_hands_out_every_unit_once_and_again_after_its_release(uint count)
    {
        using AuBitmap bitmap = new(count);
        Assert.Equal(count, bitmap.Free);
        HashSet<uint> taken = [];
        for (uint i = 0; i < count; i++)
        {
            uint au = bitmap.TryAllocate();
            Assert.True(au < count && taken.Add(au));
        }
        Assert.Equal(BlobGeometry.None, bitmap.TryAllocate());
        Assert.False(bitmap.TryMark(count / 2));
        bitmap.Release(count / 2);
        Assert.Equal(count / 2, bitmap.TryAllocate());
        Assert.False(bitmap.TryMark(count));
    }

    [Fact]
    public void Units_allocated_one_after_the_other_lie_one_after_the_other()
    {
        using AuBitmap bitmap = new(300);
        for (uint i = 0; i < 300; i++) { Assert.Equal(i, bitmap.TryAllocate()); }
    }

    [Fact]
    public void A_run_is_taken_from_freed_units_and_a_single_unit_leaves_them_alone()
    {
        using AuBitmap bitmap = new(1000);
        for (int i = 0; i < 100; i++) { _ = bitmap.TryAllocate(); }
        foreach (uint au in new uint[] { 7, 8, 40, 41, 42, 43, 20 }) { bitmap.Release(au); }
        Assert.Equal(100u, bitmap.TryAllocate());
        Assert.Equal(40u, bitmap.TryAllocateRun(4));
        Assert.Equal(101u, bitmap.TryAllocateRun(3));
        Assert.Equal(7u, bitmap.TryAllocateRun(2));
        Assert.Equal(897u, bitmap.Free);
    }

    [Fact]
    public void Freed_units_are_found_as_one_run_when_there_is_no_other()
    {
        using AuBitmap bitmap = new(64);
        for (int i = 0; i < 64; i++) { _ = bitmap.TryAllocate(); }
        foreach (uint au in new uint[] { 12, 10, 13, 11 }) { bitmap.Release(au); }
        Assert.Equal(BlobGeometry.None, bitmap.TryAllocateRun(4));
        Assert.Equal(10u, bitmap.TryAllocateRun(4));
        Assert.Equal(BlobGeometry.None, bitmap.TryAllocate());
    }

    [Fact]
    public void Only_what_nobody_has_needed_for_a_while_is_discarded_and_nobody_gets_it_meanwhile()
    {
        using AuBitmap bitmap = new(20);
        for (int i = 0; i < 20; i++) { _ = bitmap.TryAllocate(); }
        for (uint au = 0; au < 10; au++) { bitmap.Release(au); }
        _ = bitmap.CountUnneeded();
        for (uint au = 0; au < 6; au++) { Assert.Equal(au, bitmap.TryAllocate()); }
        for (uint au = 0; au < 6; au++) { bitmap.Release(au); }
        Assert.Equal(4, bitmap.CountUnneeded());
        Assert.Equal(3, bitmap.BeginDiscard(3, out uint first));
        Assert.Equal((6u, 7u), (first, bitmap.Free));
        for (int i = 0; i < 7; i++) { Assert.False(bitmap.TryAllocate() is 6 or 7 or 8 or BlobGeometry.None); }
        Assert.Equal(BlobGeometry.None, bitmap.TryAllocate());
        Assert.Equal(0, bitmap.BeginDiscard(3, out _));
        bitmap.EndDiscard(first, 3);
        Assert.Equal(6u, bitmap.TryAllocateRun(3));
        Assert.Equal(0, bitmap.CountUnneeded());
    }

    [Fact]
    public void A_unit_of_a_refused_record_can_be_marked_for_another()
    {
        using AuBitmap bitmap = new(20);
        Assert.True(bitmap.TryMark(3));
        bitmap.Release(3);
        Assert.True(bitmap.TryMark(3));
        Assert.False(bitmap.TryMark(3));
        Assert.Equal(0, bitmap.Freed);
        Assert.Equal(19u, bitmap.Free);
    }

    /// <summary>As after a restart, when the search begins at the start of the device.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_run_of_units_is_found_behind_what_is_full_or_cut_up(uint everyNth)
    {
        using AuBitmap bitmap = new(10_000);
        for (uint au = 0; au < 3000; au += everyNth) { Assert.True(bitmap.TryMark(au)); }
        uint found = BlobGeometry.None;
        for (int i = 0; i < 4 && found == BlobGeometry.None; i++) { found = bitmap.TryAllocateRun(2); }
        Assert.Equal(everyNth == 1 ? 3000u : 2999u, found);
    }

    [Fact]
    public void Pages_agree_with_a_set_and_give_their_units_back()
    {
        Prng prng = new(2);
        BlobGeometry geometry = new(0, 40 * 16384, 16384);
        using AuBitmap bitmap = new(geometry.AuCount);
        using PageSweep pages = new(geometry, bitmap);
        List<uint> held = [];
        for (int i = 0; i < 20_000; i++)
        {
            if (prng.Chance(i % 4000 < 2000 ? 600_000 : 400_000))
            {
                uint page = pages.TryAllocate(1, prefersUnit: i % 3 == 0, mayTakeUnit: true);
                Assert.Equal(page == BlobGeometry.None, held.Count == 160);
                if (page == BlobGeometry.None) { continue; }
                Assert.DoesNotContain(page, held);
                held.Add(page);
            }
            else if (held.Count > 0)
            {
                int at = prng.Below(held.Count);
                pages.Release(new PageRun(held[at], 1));
                held.RemoveAt(at);
            }
            Assert.Equal(held.Count, pages.UsedPages);
            int units = held.Select(page => page / 4).Distinct().Count();
            Assert.Equal((units * 4) - held.Count, pages.Vacancies);
            Assert.Equal(geometry.AuCount - (uint)units, bitmap.Free);
        }
        foreach (uint page in held) { pages.Release(new PageRun(page, 1)); }
        Assert.Equal(geometry.AuCount, bitmap.Free);
    }

    [Fact]
    public void A_page_and_a_unit_cannot_be_marked_over_each_other()
    {
        BlobGeometry geometry = new(0, 8 * 16384, 16384);
        using SpaceAllocator blobs = new(geometry);
        Assert.True(blobs.TryMarkAu(1));
        Assert.False(blobs.TryMarkPage(5));
        Assert.True(blobs.TryMarkPage(8));
        Assert.False(blobs.TryMarkPage(8));
        Assert.True(blobs.TryMarkPage(9));
        Assert.False(blobs.TryMarkAu(2));
        Assert.False(blobs.TryMarkPage(32));
    }

    [Fact]
    public void Dropped_space_waits_for_its_record_and_for_older_reads_only()
    {
        using SpaceAllocator blobs = new(new BlobGeometry(0, 8 * 16384, 16384));
        uint au = blobs.TryAllocateAu();
        ReadPin old = new(), young = new();
        blobs.Drop(blobs.Geometry.PagesOf(au));
        blobs.Advance(100);
        Assert.Equal(7u, blobs.FreeAus); // no record says so
        blobs.CommitDropped(1, sequence: 5);
        blobs.Advance(4);
        Assert.Equal(7u, blobs.FreeAus); // not durable
        blobs.Pins.Begin(old);
        blobs.Advance(5);
        Assert.Equal(7u, blobs.FreeAus); // a read is under way
        blobs.Pins.Begin(young);
        blobs.Pins.End(old);
        blobs.Advance(5);
        Assert.Equal(8u, blobs.FreeAus);
        Assert.Equal(0, blobs.LeavingAus);
        blobs.Pins.End(young);
        Assert.Equal(0, blobs.Pins.Active);
    }
}
