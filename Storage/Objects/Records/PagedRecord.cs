using System;
using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Records;

/// <summary>Format 2 of an object's record, for objects with patches or scattered slots. Objects have at most 64 slots.
/// docs/internals/on-disk-format-objects.md describes the format, and PagedFormatTests pins it.</summary>
internal static class PagedRecord
{
    public const byte FormatVersion = 2;
    public const int MaxSlots = 64;

    private const byte AllPresent = 1;
    private const int PatchCountAt = 2;
    private const int VersionAt = 8;
    private const int CrcsAt = 16;
    private const int UnitSlotsAt = 24;
    private const int RunStartsAt = 32;
    private const int ScatteredAt = 40;
    private const int PatchedAt = 48;
    private const int HeaderBytes = 56;
    private const int TableBytes = 8;
    internal const int PatchBytes = 10;

    public const int MaxBytes = HeaderBytes + TableBytes + (MaxSlots * (sizeof(uint) + sizeof(ushort)))
        + (Patch.Most * PatchBytes);

    /// <summary>Encodes a record. Slots and patches without a block that is present are left out.</summary>
    /// <returns>Bytes written to <paramref name="into"/>.</returns>
    public static int Write(in OnodeRecord.Header header, ReadOnlySpan<uint> units, ReadOnlySpan<ulong> present,
        int blocksPerUnit, ReadOnlySpan<Patch> patches, Span<byte> into)
    {
        (ulong whole, ulong starts, ulong scattered, ulong patched) = (0, 0, 0, 0);
        bool all = true;
        long distance = long.MinValue; // of the current run's units from their slots
        for (int slot = 0; slot < units.Length; slot++)
        {
            uint blocks = BlocksOf(present, slot, blocksPerUnit);
            if (blocks == 0 || units[slot] >= Onode.Promised) { continue; }
            all &= BitOperations.PopCount(blocks) == blocksPerUnit;
            if (units[slot] == Onode.Scattered) { scattered |= 1UL << slot; }
            else if (units[slot] == Onode.Patched) { patched |= 1UL << slot; }
            else
            {
                whole |= 1UL << slot;
                starts |= units[slot] - (long)slot == distance ? 0 : 1UL << slot;
                distance = units[slot] - (long)slot;
            }
        }

        into[..HeaderBytes].Clear();
        (into[0], into[1]) = (FormatVersion, all ? AllPresent : (byte)0);
        BinaryPrimitives.WriteUInt64LittleEndian(into[VersionAt..], header.Version);
        WriteTable(into[CrcsAt..], new TablePage(header.CrcPage, header.CrcPageSum));
        BinaryPrimitives.WriteUInt64LittleEndian(into[UnitSlotsAt..], whole);
        BinaryPrimitives.WriteUInt64LittleEndian(into[RunStartsAt..], starts);
        BinaryPrimitives.WriteUInt64LittleEndian(into[ScatteredAt..], scattered);
        BinaryPrimitives.WriteUInt64LittleEndian(into[PatchedAt..], patched);
        int at = HeaderBytes;
        if (scattered != 0)
        {
            WriteTable(into[at..], header.Places);
            at += TableBytes;
        }
        for (ulong left = starts; left != 0; left &= left - 1, at += sizeof(uint))
        {
            BinaryPrimitives.WriteUInt32LittleEndian(into[at..], units[BitOperations.TrailingZeroCount(left)]);
        }
        for (ulong left = all ? 0 : whole | scattered | patched; left != 0; left &= left - 1, at += sizeof(ushort))
        {
            uint blocks = BlocksOf(present, BitOperations.TrailingZeroCount(left), blocksPerUnit);
            BinaryPrimitives.WriteUInt16LittleEndian(into[at..], (ushort)blocks);
        }
        foreach (Patch patch in patches)
        {
            if (!IsSet(present, patch.Block)) { continue; }
            MemoryMarshal.Write(into[at..], in patch);
            at += PatchBytes;
            into[PatchCountAt]++;
        }
        return at;
    }

    /// <inheritdoc cref="OnodeRecord.TryRead"/>
    public static bool TryRead(ReadOnlySpan<byte> value, Span<uint> units, Span<ulong> present, int blocksPerUnit,
        out OnodeRecord.Header header)
    {
        header = default;
        if (value.Length < HeaderBytes || value[1] > AllPresent || value[PatchCountAt] > Patch.Most
            || value[(PatchCountAt + 1)..VersionAt].ContainsAnyExcept((byte)0))
        {
            return false;
        }
        ulong whole = BinaryPrimitives.ReadUInt64LittleEndian(value[UnitSlotsAt..]);
        ulong starts = BinaryPrimitives.ReadUInt64LittleEndian(value[RunStartsAt..]);
        ulong scattered = BinaryPrimitives.ReadUInt64LittleEndian(value[ScatteredAt..]);
        ulong patched = BinaryPrimitives.ReadUInt64LittleEndian(value[PatchedAt..]);
        ulong named = whole | scattered | patched;
        bool all = value[1] == AllPresent;
        int runsAt = HeaderBytes + (scattered == 0 ? 0 : TableBytes);
        int mapsAt = runsAt + (BitOperations.PopCount(starts) * sizeof(uint));
        int patchesAt = mapsAt + (all ? 0 : BitOperations.PopCount(named) * sizeof(ushort));
        bool isSound = (whole & scattered) == 0 && ((whole | scattered) & patched) == 0 && (starts & ~whole) == 0
            && BitOperations.TrailingZeroCount(starts) == BitOperations.TrailingZeroCount(whole)
            && MaxSlots - BitOperations.LeadingZeroCount(named) <= units.Length
            && value.Length == patchesAt + (value[PatchCountAt] * PatchBytes);
        if (!isSound) { return false; }

        header.Version = BinaryPrimitives.ReadUInt64LittleEndian(value[VersionAt..]);
        (header.CrcPage, header.CrcPageSum) = ReadTable(value[CrcsAt..]);
        header.Places = scattered == 0 ? TablePage.None : ReadTable(value[HeaderBytes..]);
        units.Fill(Onode.Unmapped);
        present.Clear();
        long distance = 0;
        for (ulong left = named; left != 0; left &= left - 1)
        {
            int slot = BitOperations.TrailingZeroCount(left);
            if ((starts >> slot & 1) != 0)
            {
                distance = BinaryPrimitives.ReadUInt32LittleEndian(value[runsAt..]) - (long)slot;
                runsAt += sizeof(uint);
            }
            bool isUnit = (whole >> slot & 1) != 0;
            uint blocks = all ? (1u << blocksPerUnit) - 1 : BinaryPrimitives.ReadUInt16LittleEndian(value[mapsAt..]);
            mapsAt += all ? 0 : sizeof(ushort);
            if ((isUnit && distance + slot >= Onode.Scattered) || blocks == 0 || blocks >> blocksPerUnit != 0)
            {
                return false;
            }
            units[slot] = isUnit ? (uint)(distance + slot) : (patched >> slot & 1) != 0 ? Onode.Patched
                : Onode.Scattered;
            present[slot * blocksPerUnit >> 6] |= (ulong)blocks << (slot * blocksPerUnit & 63);
        }
        return (scattered == 0 || header.Places.Exists) && ArePatchesSound(PatchesOf(value), present, header.CrcPage);
    }

    /// <summary>The patches of a record that <see cref="OnodeRecord.TryRead"/> has accepted.</summary>
    public static ReadOnlySpan<Patch> PatchesOf(ReadOnlySpan<byte> value) => value[0] == FormatVersion
        ? MemoryMarshal.Cast<byte, Patch>(value[^(value[PatchCountAt] * PatchBytes)..])
        : default;

    /// <summary>True if the patches are in order and have data, and if every other block has a checksum.</summary>
    private static bool ArePatchesSound(ReadOnlySpan<Patch> patches, ReadOnlySpan<ulong> present, uint crcPage)
    {
        int last = -1;
        foreach (Patch patch in patches)
        {
            if (patch.Block <= last || patch.Block >= present.Length * 64 || !IsSet(present, patch.Block))
            {
                return false;
            }
            last = patch.Block;
        }
        return crcPage != BlobGeometry.None || OnodeRecord.CountBits(present, 0, present.Length * 64) == patches.Length;
    }

    private static bool IsSet(ReadOnlySpan<ulong> map, int block) => (map[block >> 6] >> (block & 63) & 1) != 0;

    /// <summary>The bits of one slot's blocks.</summary>
    private static uint BlocksOf(ReadOnlySpan<ulong> present, int slot, int blocksPerUnit) =>
        (uint)(present[slot * blocksPerUnit >> 6] >> (slot * blocksPerUnit & 63) & ((1UL << blocksPerUnit) - 1));

    private static void WriteTable(Span<byte> into, TablePage table)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(into, table.Page);
        BinaryPrimitives.WriteUInt32LittleEndian(into[sizeof(uint)..], table.Sum);
    }

    private static TablePage ReadTable(ReadOnlySpan<byte> from) => new(
        BinaryPrimitives.ReadUInt32LittleEndian(from), BinaryPrimitives.ReadUInt32LittleEndian(from[sizeof(uint)..]));
}
