using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>The partition table at the start of a disk: the only hint at the size of a raw disk, and of its sectors.
/// A GPT disk has a master boot record (MBR), too, whose single entry covers up to 2^32 sectors.</summary>
internal sealed class PartitionTable
{
    /// <summary>Reaches to the end of a GPT's header, which is in the second sector.</summary>
    public const int HeadBytes = Units.BlockBytes + Units.SectorBytes;

    private const int TableAt = 446, EntryBytes = 16, Entries = 4, TypeAt = 4, FirstAt = 8, CountAt = 12;
    private const int OwnSectorAt = 24, BackupSectorAt = 32;
    private const byte ProtectsGpt = 0xEE;

    /// <param name="head">The disk's first bytes, up to <see cref="HeadBytes"/>.</param>
    public PartitionTable(ReadOnlySpan<byte> head)
    {
        if (!HasMbr(head)) { return; }
        bool isProtective = false;
        for (int i = 0; i < Entries; i++)
        {
            ReadOnlySpan<byte> entry = head.Slice(TableAt + (i * EntryBytes), EntryBytes);
            if (entry[TypeAt] == 0) { continue; }
            isProtective |= entry[TypeAt] == ProtectsGpt;
            uint first = BinaryPrimitives.ReadUInt32LittleEndian(entry[FirstAt..]);
            uint count = BinaryPrimitives.ReadUInt32LittleEndian(entry[CountAt..]);
            if (count == uint.MaxValue) { continue; }
            FirstSector = EndSector == 0 ? first : long.Min(FirstSector, first);
            EndSector = long.Max(EndSector, (long)first + count);
        }
        if (!isProtective) { return; } // a GPT header would be left over from an earlier table
        foreach (int sectorBytes in (ReadOnlySpan<int>)[Units.SectorBytes, Units.BlockBytes])
        {
            if (FindGptEnd(head, sectorBytes) is not { } end) { continue; }
            GptSectorBytes = sectorBytes;
            EndSector = long.Max(EndSector, end);
            return;
        }
    }

    /// <summary>Size of a sector, by the place of the GPT; 0 = there is none. An MBR does not tell it.</summary>
    public int GptSectorBytes { get; }

    /// <summary>First sector of the MBR's first partition.</summary>
    public long FirstSector { get; }

    /// <summary>Number of sectors that the table needs; 0 = there is none.</summary>
    public long EndSector { get; }

    /// <summary>Returns the least size of the disk.</summary>
    /// <param name="sectorBytes">Counts only without a GPT.</param>
    public long EndBytes(int sectorBytes) => EndSector * (GptSectorBytes == 0 ? sectorBytes : GptSectorBytes);

    private static bool HasMbr(ReadOnlySpan<byte> head)
    {
        if (head.Length < Units.SectorBytes || head[..Units.SectorBytes] is not [.., 0x55, 0xAA]) { return false; }
        for (int i = 0; i < Entries; i++)
        {
            // The boot sector of a file system has code or text here.
            if (head[TableAt + (i * EntryBytes)] is not (0 or 0x80)) { return false; }
        }
        return true;
    }

    /// <returns>The sector after the backup of the header; null if the second sector has no header.</returns>
    private static long? FindGptEnd(ReadOnlySpan<byte> head, int sectorBytes)
    {
        if (head.Length < sectorBytes + Units.SectorBytes) { return null; }
        ReadOnlySpan<byte> header = head[sectorBytes..];
        if (!header.StartsWith("EFI PART"u8) || BinaryPrimitives.ReadUInt64LittleEndian(header[OwnSectorAt..]) != 1)
        {
            return null;
        }
        ulong backup = BinaryPrimitives.ReadUInt64LittleEndian(header[BackupSectorAt..]);
        return (long)ulong.Min(backup, (ulong)(long.MaxValue / sectorBytes) - 1) + 1;
    }
}
