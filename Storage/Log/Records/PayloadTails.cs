using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Log.Records;

/// <summary>A digest of the last 8 bytes of each sector of a batch's payload. All blocks that end in their own CRC-32C
/// have the same CRC-32C, and so have all blocks whose sectors do. By checksums alone, a stale block of that kind would
/// pass for one that a power cut kept from the device. Its own CRC tells it apart, so the digest need not read the rest
/// (docs/decisions/equal-checksums.md).</summary>
internal static class PayloadTails
{
    /// <summary>Digest of a batch without payload, or of a version that made none.</summary>
    public const ulong None = 0;

    /// <summary>Adds whole blocks to a digest, which begins as <see cref="None"/>.</summary>
    public static ulong Add(ulong digest, ReadOnlySpan<byte> blocks)
    {
        for (; blocks.Length >= Units.BlockBytes; blocks = blocks[Units.BlockBytes..])
        {
            // The terms do not wait for each other. Each is mixed with its place, so their order matters.
            ulong sum = 0, place = 0;
            for (int at = Units.SectorBytes - sizeof(ulong); at < Units.BlockBytes; at += Units.SectorBytes)
            {
                sum = unchecked(sum + Mix.Bits(BinaryPrimitives.ReadUInt64LittleEndian(blocks[at..]) + place));
                place = unchecked(place + Mix.Step);
            }
            digest = Mix.Fold(digest, sum);
        }
        return digest;
    }
}
