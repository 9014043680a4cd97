using System;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using Fastblock.Native.Base;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>What a written sector holds: image, sector and write number, repeated in a way that fills all 512 bytes, so
/// that a byte from anywhere else is seen. Number 0 is a sector of zeros.</summary>
internal static class Stamp
{
    private const ulong Magic = 0x5354_414D_505F_3031;

    public static void Fill(Span<byte> sector, ulong image, long sectorIndex, long write)
    {
        Invariant.Require(sector.Length == Units.SectorBytes);
        Unpack(FirstRow(image, sectorIndex, write), sector);
    }

    /// <summary>Which write a sector holds. False: it is not a whole stamp of this very place.</summary>
    public static bool TryRead(ReadOnlySpan<byte> sector, ulong image, long sectorIndex, out long write)
    {
        bool isWhole = TryPack(sector, out Vector256<ulong> first);
        write = unchecked((long)first[3]);
        return isWhole && (first == default || first == FirstRow(image, sectorIndex, write));
    }

    /// <summary>True if the whole sector follows from its first row, as a stamp or zeros do.</summary>
    public static bool TryPack(ReadOnlySpan<byte> sector, out Vector256<ulong> first)
    {
        ReadOnlySpan<Vector256<ulong>> rows = MemoryMarshal.Cast<byte, Vector256<ulong>>(sector);
        Vector256<ulong> expected = first = rows[0], step = StepAfter(expected), offset = default, wrong = default;
        foreach (Vector256<ulong> row in rows)
        {
            wrong |= row ^ expected ^ offset;
            offset += step;
        }
        return wrong == default;
    }

    /// <summary>Fills a sector from its first row.</summary>
    public static void Unpack(Vector256<ulong> first, Span<byte> sector)
    {
        Vector256<ulong> step = StepAfter(first), offset = default;
        foreach (ref Vector256<ulong> row in MemoryMarshal.Cast<byte, Vector256<ulong>>(sector))
        {
            row = first ^ offset;
            offset += step;
        }
    }

    private static Vector256<ulong> FirstRow(ulong image, long sectorIndex, long write) =>
        Vector256.Create(Magic, image, unchecked((ulong)sectorIndex), unchecked((ulong)write));

    /// <summary>Each row of a stamp has its offset in its magic number.</summary>
    private static Vector256<ulong> StepAfter(Vector256<ulong> first) =>
        first == default ? default : Vector256.CreateScalar((ulong)Vector256<byte>.Count);

    /// <summary>A sector's contents in words, for reports.</summary>
    public static string Describe(ReadOnlySpan<byte> sector) =>
        $"magic {BinaryPrimitives.ReadUInt64LittleEndian(sector):x} image "
        + $"{BinaryPrimitives.ReadUInt64LittleEndian(sector[8..])} "
        + $"sector {BinaryPrimitives.ReadInt64LittleEndian(sector[16..])} write "
        + $"{BinaryPrimitives.ReadInt64LittleEndian(sector[24..])}";
}
