using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Finds the holes of a VHDX that QEMU has accepted. QEMU reports all of it as data, and reading an empty
/// terabyte takes many minutes.</summary>
internal static class VhdxBlocks
{
    private const int RegionsAt = 192 << 10, RegionsBytes = 64 << 10, GuidBytes = 16, RegionBytes = 32;
    private const ulong StateBits = 7, Present = 6;

    /// <summary>After the entries for this much of the disk, the table has one for a bitmap.</summary>
    private const long ChunkBytes = (1L << 23) * Units.SectorBytes;

    private static readonly Guid TableRegion = new("2DC27766-F623-4200-9D64-115E9BFD4A08");

    public static DataRanges Map(QemuDisk disk, long sizeBytes)
    {
        InputFile file = disk.Source;
        DataRanges ranges = new(), stored = DataRanges.Of(file);
        long blockBytes = disk.ClusterBytes(), table = FindTable(file);
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        for (long at = 0; at < sizeBytes; at += blockBytes)
        {
            file.Position = table + (((at / blockBytes) + (at / ChunkBytes)) * sizeof(ulong));
            file.ReadAll(bytes, "the end of its table");
            ulong entry = BinaryPrimitives.ReadUInt64LittleEndian(bytes), place = entry - (entry % Units.MiB);
            long length = Math.Min(blockBytes, sizeBytes - at);
            if ((entry & StateBits) is <= 3 or 5) { continue; } // the states that read as zeros
            if ((entry & StateBits) != Present) { throw file.Refusal("is damaged: a block has an impossible state"); }
            if (length > file.Length || place > (ulong)(file.Length - length)) { throw file.CutOff("a block of data"); }
            if (stored.HasData((long)place, length)) { ranges.Add(at, at + length); }
        }
        return ranges;
    }

    private static long FindTable(InputFile file)
    {
        byte[] regions = file.ReadAt(RegionsAt, RegionsBytes, "its list of regions");
        for (int at = GuidBytes; at + RegionBytes <= regions.Length; at += RegionBytes)
        {
            long place = BinaryPrimitives.ReadInt64LittleEndian(regions.AsSpan(at + GuidBytes));
            if (new Guid(regions.AsSpan(at, GuidBytes)) == TableRegion && place > 0 && place < file.Length)
            {
                return place;
            }
        }
        throw file.CutOff("its table");
    }
}
