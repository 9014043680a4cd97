using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Finds the blocks and the holes of a VHDX. QEMU reports all of it as data, and reading an empty terabyte
/// takes many minutes.</summary>
/// <param name="table">Offset of the table of blocks in the file.</param>
internal sealed class VhdxBlocks(InputFile file, long table, long blockBytes, int sectorBytes, long sizeBytes)
{
    private const ulong StateBits = 7, Present = 6;

    /// <summary>After the entries for this many sectors, the table has one for a bitmap.</summary>
    private const long ChunkSectors = 1L << 23;

    public long BlockBytes => blockBytes;
    public long SizeBytes => sizeBytes;

    public DataRanges Map()
    {
        DataRanges ranges = new(), stored = DataRanges.Of(file);
        for (long at = 0; at < sizeBytes; at += blockBytes)
        {
            long length = Math.Min(blockBytes, sizeBytes - at);
            if (Locate(at) is { } place && stored.HasData(place, length)) { ranges.Add(at, at + length); }
        }
        return ranges;
    }

    /// <returns>The place in the file of a byte of the disk; null if its block reads as zeros.</returns>
    public long? Locate(long offset)
    {
        long start = offset - (offset % blockBytes);
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        file.Position = table + (((start / blockBytes) + (start / (ChunkSectors * sectorBytes))) * sizeof(ulong));
        file.ReadAll(bytes, "the end of its table");
        ulong entry = BinaryPrimitives.ReadUInt64LittleEndian(bytes), place = entry - (entry % Units.MiB);
        long length = Math.Min(blockBytes, sizeBytes - start);
        if ((entry & StateBits) is <= 3 or 5) { return null; }
        if ((entry & StateBits) != Present) { throw file.Refusal("is damaged: a block has an impossible state"); }
        if (length > file.Length || place > (ulong)(file.Length - length)) { throw file.CutOff("a block of data"); }
        return (long)place + (offset - start);
    }
}
