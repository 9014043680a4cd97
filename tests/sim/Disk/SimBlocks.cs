using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Checks;

namespace Fastblock.Tests.Sim.Disk;

/// <summary>Memory of blocks for the disks of all runs of a thread, used again and again: a run writes gigabytes, and
/// the collector would have to follow every one of these arrays. Each has one owner at a time.
/// <para>Most blocks are packed, so that disks fit into the processor's caches. The length of an array tells its form:
/// the first row of each sector's <see cref="Stamp"/>, one sector that zeros follow, or the whole block.</para>
/// </summary>
internal static class SimBlocks
{
    private const int Sectors = Units.BlockBytes / Units.SectorBytes;
    private const int StampsBytes = Sectors * 32;

    /// <summary>Saves the type check that a store of an array into an array costs.</summary>
    private readonly record struct Block(byte[] Bytes);

    [ThreadStatic]
    private static Stack<Block>[]? _free;

    /// <summary>A block with these contents.</summary>
    public static byte[] Pack(ReadOnlySpan<byte> contents)
    {
        Span<Vector256<ulong>> rows = stackalloc Vector256<ulong>[Sectors];
        for (int i = 0; i < Sectors; i++)
        {
            if (Stamp.TryPack(contents.Slice(i * Units.SectorBytes, Units.SectorBytes), out rows[i])) { continue; }
            bool isShort = !contents[Units.SectorBytes..].ContainsAnyExcept((byte)0);
            return Clone(isShort ? contents[..Units.SectorBytes] : contents);
        }
        return Clone(MemoryMarshal.AsBytes(rows));
    }

    /// <param name="block">Null = zeros.</param>
    public static void Unpack(byte[]? block, Span<byte> into)
    {
        ReadOnlySpan<byte> packed = block;
        if (packed.Length != StampsBytes)
        {
            packed.CopyTo(into);
            into[packed.Length..].Clear();
            return;
        }
        ReadOnlySpan<Vector256<ulong>> rows = MemoryMarshal.Cast<byte, Vector256<ulong>>(packed);
        for (int i = 0; i < Sectors; i++)
        {
            Stamp.Unpack(rows[i], into.Slice(i * Units.SectorBytes, Units.SectorBytes));
        }
    }

    /// <summary>A copy of a packed block, for another owner.</summary>
    public static byte[] Clone(ReadOnlySpan<byte> packed)
    {
        byte[] block = FreeOf(packed.Length).TryPop(out Block free) ? free.Bytes
            : GC.AllocateUninitializedArray<byte>(packed.Length);
        packed.CopyTo(block);
        return block;
    }

    /// <summary>Nobody refers to it any more.</summary>
    public static void Return(byte[]? block)
    {
        if (block != null) { FreeOf(block.Length).Push(new Block(block)); }
    }

    /// <summary>Leaves the unused blocks of this thread to the collector.</summary>
    public static void Forget() => _free = null;

    private static Stack<Block> FreeOf(int bytes) =>
        (_free ??= [new(), new(), new()])[bytes switch { StampsBytes => 0, Units.SectorBytes => 1, _ => 2 }];
}
