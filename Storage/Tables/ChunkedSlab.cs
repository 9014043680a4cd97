using System;
using System.Collections.Generic;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Storage.Tables;

/// <summary>Numbered records of one fixed size in unmanaged memory. Grows chunk by chunk, so a record's address never
/// changes and growing copies none of them. Freed numbers are reused, the newest first (deterministic).</summary>
internal sealed unsafe class ChunkedSlab : IDisposable
{
    /// <summary>"No record" in links.</summary>
    public const uint None = uint.MaxValue;

    private const int ChunkShift = 10;
    private const int ChunkRecords = 1 << ChunkShift;

    /// <summary>Maximum bytes allocated at once: enough for a few huge pages.</summary>
    private const long PieceBytesMax = 8 * Units.MiB;

    private readonly int _recordBytes;
    private readonly List<nint> _pieces = []; // each holds one or more chunks
    private byte*[] _chunks = new byte*[16];
    private int _chunkCount;
    private int _allocatedChunks;
    private uint _end;
    // freed numbers, with room for all; kept outside the records, so that an allocation need not wait for a record's
    // memory
    private uint* _free;
    private int _freeCount;

    /// <param name="recordBytes">Size of a record: a multiple of 8, so that its fields are aligned.</param>
    public ChunkedSlab(int recordBytes)
    {
        Invariant.Require(recordBytes >= 8 && recordBytes % 8 == 0);
        _recordBytes = recordBytes;
        MakeRoomForFree();
    }

    /// <summary>Number of records in use.</summary>
    public int Count { get; private set; }

    /// <summary>Memory of the slab in bytes, free records included.</summary>
    public long MemoryBytes =>
        ((long)_allocatedChunks * ChunkRecords * _recordBytes) + ((long)_chunks.Length * ChunkRecords * sizeof(uint));

    /// <summary>Upper bound of all numbers ever handed out, itself not in use.</summary>
    public uint End => _end;

    /// <summary>Start of record <paramref name="number"/>; fixed until <see cref="Dispose"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public byte* At(uint number) =>
        _chunks[number >> ChunkShift] + ((nint)(number & (ChunkRecords - 1)) * _recordBytes);

    /// <summary>Allocates a zeroed record and returns its number.</summary>
    public uint Allocate()
    {
        uint number = _freeCount > 0 ? _free[--_freeCount] : _end++;
        if (number >> ChunkShift == _chunkCount) { AddChunk(); }
        Count++;
        new Span<byte>(At(number), _recordBytes).Clear();
        return number;
    }

    public void Free(uint number)
    {
        Count--;
        _free[_freeCount++] = number;
    }

    public void Dispose()
    {
        foreach (nint piece in _pieces) { NativeMemory.Free((void*)piece); }
        _pieces.Clear();
        (_chunkCount, _allocatedChunks) = (0, 0);
        NativeMemory.Free(_free);
        _free = null;
        GC.SuppressFinalize(this);
    }

    private void MakeRoomForFree() =>
        _free = (uint*)NativeMemory.Realloc(_free, (nuint)_chunks.Length * ChunkRecords * sizeof(uint));

    private void AddChunk()
    {
        if (_chunkCount == _allocatedChunks) { AllocateChunks(); }
        _chunkCount++;
    }

    /// <summary>Adds as many chunks as the slab has, up to a limit. So a large table lies in few large
    /// pieces.</summary>
    private void AllocateChunks()
    {
        long chunkBytes = (long)ChunkRecords * _recordBytes;
        int count = (int)Math.Clamp(_allocatedChunks, 1, Math.Max(1, PieceBytesMax / chunkBytes));
        byte* piece = (byte*)NativeMemory.Alloc((nuint)(count * chunkBytes));
        LargeMemory.Advise(piece, count * chunkBytes);
        _pieces.Add((nint)piece);
        while (_allocatedChunks + count > _chunks.Length)
        {
            byte*[] larger = new byte*[_chunks.Length * 2];
            Array.Copy(_chunks, larger, _allocatedChunks);
            _chunks = larger;
            MakeRoomForFree();
        }
        for (int i = 0; i < count; i++) { _chunks[_allocatedChunks++] = piece + (i * chunkBytes); }
    }
}
