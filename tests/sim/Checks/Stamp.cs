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
        Span<Vector256<ulong>> rows = MemoryMarshal.Cast<byte, Vector256<ulong>>(sector);
        Vector256<ulong> first = FirstRow(image, sectorIndex, write);
        for (int i = 0; i < rows.Length; i++) { rows[i] = RowAt(first, i); }
    }

    /// <summary>Which write a sector holds. False: it is not a whole stamp of this very place.</summary>
    public static bool TryRead(ReadOnlySpan<byte> sector, ulong image, long sectorIndex, out long write)
    {
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(sector);
        write = 0;
        if (words[0] == 0) { return !sector.ContainsAnyExcept((byte)0); }
        write = unchecked((long)words[3]);
        ReadOnlySpan<Vector256<ulong>> rows = MemoryMarshal.Cast<byte, Vector256<ulong>>(sector);
        Vector256<ulong> first = FirstRow(image, sectorIndex, write), wrong = default;
        for (int i = 0; i < rows.Length; i++) { wrong |= rows[i] ^ RowAt(first, i); }
        return wrong == default;
    }

    private static Vector256<ulong> FirstRow(ulong image, long sectorIndex, long write) =>
        Vector256.Create(Magic, image, unchecked((ulong)sectorIndex), unchecked((ulong)write));

    /// <summary>Each row has its offset in its magic number.</summary>
    private static Vector256<ulong> RowAt(Vector256<ulong> first, int row) =>
        first ^ Vector256.CreateScalar((ulong)(row * Vector256<byte>.Count));

    /// <summary>A sector's contents in words, for reports.</summary>
    public static string Describe(ReadOnlySpan<byte> sector) =>
        $"magic {BinaryPrimitives.ReadUInt64LittleEndian(sector):x} image "
        + $"{BinaryPrimitives.ReadUInt64LittleEndian(sector[8..])} "
        + $"sector {BinaryPrimitives.ReadInt64LittleEndian(sector[16..])} write "
        + $"{BinaryPrimitives.ReadInt64LittleEndian(sector[24..])}";
}
