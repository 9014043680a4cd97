using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Xunit;
using static Fastblock.Tests.Unit.Storage.Objects.PagedWorlds;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>The bytes of format 2 and of place pages, as docs/internals/on-disk-format-objects.md has them.</summary>
public sealed class PagedFormatTests
{
    private const string Golden =
        "0200020000000000" + "0807060504030201" + "09000000D4C3B2A1"
        + "6C00000000000000" + "4400000000000000" + "0001000000000000" + "0002000000000000"
        + "0A0000000D0C0B0A" + "07000000" + "04000000" + "FFFF" + "0100" + "0080" + "0200" + "F000" + "0400"
        + "2100" + "11010000" + "DDCCBBAA" + "9200" + "22020000" + "44332211";

    private readonly uint[] _units = new uint[64];
    private readonly ulong[] _present = new ulong[16];

    [Fact]
    public void Golden_bytes_of_a_record()
    {
        uint[] units = new uint[64];
        Array.Fill(units, Onode.Unmapped);
        (units[2], units[3], units[5], units[6], units[8], units[9]) = (7, 8, 10, 4, Onode.Scattered, Onode.Patched);
        ulong[] present = new ulong[16];
        (present[0], present[1], present[2]) = (0x0001_FFFF_0000_0000, 0x0000_0002_8000_0000, 0x0004_00F0);
        Patch[] patches = [new(33, 0x111, 0xAABBCCDD), new(146, 0x222, 0x11223344)];
        OnodeRecord.Header header = new()
        {
            Version = 0x0102030405060708,
            CrcPage = 9,
            CrcPageSum = 0xA1B2C3D4,
            Places = new TablePage(10, 0x0A0B0C0D),
        };
        Assert.Equal(Golden, Convert.ToHexString(Encode(in header, units, present, 16, patches)));
        byte[] value = Convert.FromHexString(Golden);
        Assert.True(OnodeRecord.TryRead(value, _units, _present, 16, out OnodeRecord.Header back));
        Assert.Equal(header, back);
        Assert.Equal(units, _units);
        Assert.Equal(present, _present);
        Assert.Equal(patches, PagedRecord.PatchesOf(value).ToArray());
    }

    [Theory]
    [InlineData(1, "02")] // an unknown flag
    [InlineData(7, "01")] // a reserved byte
    [InlineData(16, "FFFFFFFF")] // no checksum page, but blocks without a patch
    [InlineData(32, "48")] // the first unit starts no run
    [InlineData(32, "14")] // a run starts at a slot without a unit
    [InlineData(40, "04")] // a slot both has a unit and is scattered
    [InlineData(49, "03")] // a slot is both scattered and patched
    [InlineData(56, "FFFFFFFF")] // no place page
    [InlineData(64, "FAFFFFFF")] // a run ends beyond the numbers of units
    [InlineData(74, "0000")] // a slot without a block
    [InlineData(84, "0000")] // a patch of a hole
    [InlineData(94, "2100")] // two patches of one block
    [InlineData(94, "0004")] // a patch beyond the object
    public void A_record_that_breaks_a_rule_is_refused(int at, string bytes)
    {
        byte[] value = Convert.FromHexString(Golden);
        Convert.FromHexString(bytes).CopyTo(value, at);
        Assert.False(OnodeRecord.TryRead(value, _units, _present, 16, out _));
    }

    [Fact]
    public void A_record_of_another_length_or_of_larger_objects_is_refused()
    {
        byte[] value = [.. Convert.FromHexString(Golden), 0];
        for (int length = 0; length <= value.Length; length++)
        {
            Assert.Equal(length == value.Length - 1,
                OnodeRecord.TryRead(value.AsSpan(0, length), _units, _present, 16, out _));
        }
        Assert.False(OnodeRecord.TryRead(value.AsSpan(..^1), new uint[8], new ulong[2], 16, out _));
        Assert.False(OnodeRecord.TryRead(value.AsSpan(..^1), _units, new ulong[8], 8, out _));
    }

    [Fact]
    public void The_most_fragmented_object_keeps_to_the_memory_limit()
    {
        (uint[] units, ulong[] present) = (new uint[64], new ulong[16]);
        for (uint slot = 0; slot < 64; slot++) { units[slot] = 2 * slot; }
        Array.Fill(present, ~1UL);
        OnodeRecord.Header header = new() { Version = 1, CrcPage = 5 };
        byte[] value = new byte[OnodeRecord.MaxBytes(64, 1024)];
        Assert.Equal(440, OnodeRecord.Write(in header, units, present, 16, value));
        Assert.True(OnodeRecord.ObjectKeyBytes + 440 < ObjectStoreOptions.MeanRecordBytesMax);
        Assert.True(OnodeRecord.TryRead(value.AsSpan(0, 440), _units, _present, 16, out _));
        Assert.Equal(units, _units);
        Assert.Equal(present, _present);
    }

    [Fact]
    public void Random_objects_round_trip_and_changed_bytes_are_an_answer()
    {
        Prng prng = new(1);
        byte[] key = Convert.FromHexString(KeyOf(0));
        for (int round = 0; round < 500; round++)
        {
            (int perUnit, int slots) = (1 << prng.Below(5), round % 4 == 0 ? 64 : 1 + prng.Below(64));
            (uint[] units, ulong[] present, Patch[] patches) = RandomObject(prng, slots, perUnit);
            OnodeRecord.Header header = new() { Version = 1, CrcPage = 5, Places = new TablePage(6, 7) };
            byte[] value = Encode(in header, units, present, perUnit, patches);
            (uint[] unitsBack, ulong[] presentBack) = (new uint[slots], new ulong[present.Length]);
            Assert.True(OnodeRecord.TryRead(value, unitsBack, presentBack, perUnit, out _));
            Assert.Equal(units, unitsBack);
            Assert.Equal(present, presentBack);
            Assert.Equal(patches, PagedRecord.PatchesOf(value).ToArray());
            for (int i = 0; i < 40; i++)
            {
                byte[] changed = Change(prng, value);
                Assert.NotEmpty(ObjectInspect.Describe(key, changed, slots, perUnit));
                if (!OnodeRecord.TryRead(changed, unitsBack, presentBack, perUnit, out _)) { continue; }
                foreach (Patch patch in PagedRecord.PatchesOf(changed))
                {
                    Assert.NotEqual(Onode.Unmapped, unitsBack[patch.Block / perUnit]);
                }
            }
        }
    }

    [Fact]
    public void A_start_survives_any_record_and_keeps_its_counts()
    {
        using ObjectWorld world = New(1);
        world.Scatter(0);
        Assert.True(world.TryWrite(Group, Obj(0), 46, 3));
        world.CleanEverything();
        world.MayRefuseRecords = true;
        byte[] record = world.Records.Durable[KeyOf(0)];
        byte[] device = world.Device.Bytes.ToArray();
        Prng prng = new(2);
        int loaded = 0;
        for (int round = 0; round < 200; round++)
        {
            device.CopyTo(world.Device.Bytes);
            world.Records.Damage(KeyOf(0), Change(prng, record));
            world.Crash();
            Assert.True(world.Run(world.Store.Rebuild.WaitAsync()));
            loaded += world.Store.ObjectCount;
            world.Store.CheckInvariants();
            world.Store.RemoveObject(Group, Obj(0));
            Assert.True(world.RunUntil(() => world.Store.Blobs.UsedPages == 0));
        }
        Assert.InRange(loaded, 20, 180);
    }

    [Fact]
    public void The_sum_of_a_place_page_is_pinned_and_leaves_the_group_out()
    {
        byte[] page = new byte[PlacePageFormat.Bytes];
        for (int i = 0; i < page.Length; i++) { page[i] = (byte)(i % 251); }
        Assert.Equal(0xC04874E4, PlacePageFormat.Sum(new ObjectKey(1, 2, 3), 4, page));
        Assert.Equal(0xC04874E4, PlacePageFormat.Sum(new ObjectKey(9, 2, 3), 4, page));
    }

    [Fact]
    public void A_place_page_on_the_device_has_the_page_of_each_scattered_block()
    {
        using ObjectWorld world = New(1);
        world.Scatter(0);
        byte[] places = PageAt(BinaryPrimitives.ReadUInt32LittleEndian(world.Records.Durable[KeyOf(0)].AsSpan(56)));
        for (int block = 0; block < ScatteredBlocks; block++)
        {
            Assert.Equal(ObjectWorld.Contents(world.StampOf(Group, Obj(0), block)),
                PageAt(BinaryPrimitives.ReadUInt32LittleEndian(places.AsSpan(4 * block))));
        }
        Assert.False(places.AsSpan(4 * ScatteredBlocks).ContainsAnyExcept((byte)0xFF));

        byte[] PageAt(uint page) =>
            world.Device.Bytes.Slice((int)(world.Options.DataOffset + (page * 4096)), 4096).ToArray();
    }

    private static byte[] Encode(
        in OnodeRecord.Header header, uint[] units, ulong[] present, int perUnit, Patch[] patches)
    {
        byte[] value = new byte[OnodeRecord.MaxBytes(units.Length, units.Length * perUnit)];
        return value[..OnodeRecord.Write(in header, units, present, perUnit, value, patches)];
    }

    private static byte[] Change(Prng prng, byte[] value)
    {
        byte[] changed = [.. value];
        int at = prng.Below(changed.Length);
        if (prng.Below(4) == 0) { changed.AsSpan(at, int.Min(4, changed.Length - at)).Fill(0xFF); }
        else { changed[at] ^= (byte)(1 << prng.Below(8)); }
        return changed;
    }

    private static (uint[] Units, ulong[] Present, Patch[] Patches) RandomObject(Prng prng, int slots, int perUnit)
    {
        (uint[] units, ulong[] present) = (new uint[slots], new ulong[((slots * perUnit) + 63) / 64]);
        List<Patch> patches = [];
        bool isFull = prng.Chance(300_000);
        uint distance = 0;
        for (int slot = 0; slot < slots; slot++)
        {
            if (prng.Chance(300_000)) { distance = (uint)prng.Below(1 << 27); }
            units[slot] = prng.Below(8) switch
            {
                0 => Onode.Unmapped,
                1 => Onode.Patched,
                2 => Onode.Scattered,
                _ => distance + (uint)slot,
            };
            for (int block = slot * perUnit; block < (slot + 1) * perUnit && units[slot] != Onode.Unmapped; block++)
            {
                if (!isFull && block % perUnit > 0 && prng.Chance(400_000)) { continue; }
                present[block / 64] |= 1UL << (block % 64);
                if (patches.Count == Patch.Most || !prng.Chance(100_000)) { continue; }
                patches.Add(new Patch((ushort)block, (uint)prng.Below(1 << 30), (uint)prng.Below(1 << 30)));
            }
        }
        return (units, present, [.. patches]);
    }
}
