using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>The master boot record of a raw disk: the only hint at the size that the disk should have. A GPT disk has
/// one, too, whose single entry covers the disk.</summary>
internal static class PartitionTable
{
    private const int TableAt = 446, EntryBytes = 16, Entries = 4;

    /// <summary>Returns the end of the last partition. That is too small for a disk with sectors of 4 KiB.</summary>
    /// <returns>0 if the sector has no table, or the disk is too large for one.</returns>
    public static long EndBytes(ReadOnlySpan<byte> firstSector)
    {
        if (firstSector is not [.., 0x55, 0xAA] || firstSector.Length != Units.SectorBytes) { return 0; }
        long end = 0;
        for (int i = 0; i < Entries; i++)
        {
            ReadOnlySpan<byte> entry = firstSector.Slice(TableAt + (i * EntryBytes), EntryBytes);
            // The boot sector of a file system has code or text here.
            if (entry[0] is not (0 or 0x80)) { return 0; }
            uint first = BinaryPrimitives.ReadUInt32LittleEndian(entry[8..]);
            uint count = BinaryPrimitives.ReadUInt32LittleEndian(entry[12..]);
            if (entry[4] != 0 && count != uint.MaxValue) { end = long.Max(end, (long)first + count); }
        }
        return end * Units.SectorBytes;
    }
}
