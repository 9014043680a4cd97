using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport;

/// <summary>Data to be sent: copied bytes in chunks of its own, and retained pieces of pooled buffers between
/// them. A stream has two batches: one gathers while the other is being sent.</summary>
internal sealed unsafe class SendBatch : IDisposable
{
    private const int MaxVectors = 1024; // IOV_MAX

    /// <summary>Size up to which chunks grow. One such chunk is kept.</summary>
    private const int ChunkBytesMax = (int)(256 * Units.KiB);

    /// <summary>A piece of a buffer or, without one, of a chunk.</summary>
    private struct Piece
    {
        public PooledBuffer? Buffer;
        public byte* Start;
        public int Length;
    }

    private Piece[] _pieces = new Piece[64];
    private int _count;
    private int _next;       // first piece that is not sent completely
    private int _nextSent;   // bytes of it that are sent
    private byte* _chunk;
    private int _chunkCapacity, _chunkBytes;
    private readonly List<nint> _fullChunks = new(4);
    private IoVector* _vectors;
    private int _vectorCapacity;

    /// <summary>Number of bytes added and not yet sent.</summary>
    public int Bytes { get; private set; }

    public bool IsEmpty => Bytes == 0;

    /// <summary>Memory that <see cref="CopyOut"/> has taken. It is freed when the batch is empty.</summary>
    public int CopiedBytes { get; private set; }

    public static long BytesOf(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, ReadOnlySpan<PayloadPart> parts)
    {
        long bytes = (long)first.Length + second.Length;
        foreach (ref readonly PayloadPart part in parts) { bytes += part.Length; }
        return bytes;
    }

    /// <summary>True if a buffer of the pool is still to be sent.</summary>
    public bool Holds(BufferPool pool) => Array.Exists(_pieces, piece => piece.Buffer is { } held && pool.Owns(held));

    public void Add(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, ReadOnlySpan<PayloadPart> parts)
    {
        Add(first);
        Add(second);
        foreach (ref readonly PayloadPart part in parts) { Add(in part); }
    }

    public void Add(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.IsEmpty) { bytes.CopyTo(Reserve(bytes.Length)); }
    }

    /// <summary>Adds bytes that the caller writes before the batch is sent.</summary>
    public Span<byte> Reserve(int bytes)
    {
        if (bytes > _chunkCapacity - _chunkBytes) { AddChunk(bytes); }
        byte* start = _chunk + _chunkBytes;
        if (_count > 0 && _pieces[_count - 1].Buffer is null
            && _pieces[_count - 1].Start + _pieces[_count - 1].Length == start)
        {
            _pieces[_count - 1].Length += bytes;
        }
        else
        {
            Append(new Piece { Start = start, Length = bytes });
        }
        _chunkBytes += bytes;
        Bytes += bytes;
        return new Span<byte>(start, bytes);
    }

    /// <summary>Adds a part of a buffer, and holds a reference to it until the bytes are sent.</summary>
    public void Add(in PayloadPart part)
    {
        if (part.Length == 0) { return; }
        Invariant.Require((uint)part.Offset <= (uint)part.Buffer.Capacity);
        Invariant.Require((uint)part.Length <= (uint)(part.Buffer.Capacity - part.Offset));
        part.Buffer.Retain();
        Append(new Piece { Buffer = part.Buffer, Start = part.Buffer.Pointer + part.Offset, Length = part.Length });
        Bytes += part.Length;
    }

    /// <summary>Describes the unsent pieces, as many as fit in one call. The header points into this batch, to which
    /// nothing may be added until <see cref="Advance"/>.</summary>
    public void Describe(MessageHeader* header)
    {
        int vectors = Math.Min(_count - _next, MaxVectors);
        if (vectors > _vectorCapacity)
        {
            _vectorCapacity = Math.Min(MaxVectors, Math.Max(16, vectors * 2));
            _vectors = (IoVector*)NativeMemory.Realloc(_vectors, (nuint)(_vectorCapacity * sizeof(IoVector)));
        }
        for (int i = 0; i < vectors; i++)
        {
            ref Piece piece = ref _pieces[_next + i];
            int skip = i == 0 ? _nextSent : 0;
            _vectors[i] = new IoVector { Base = piece.Start + skip, Length = (nuint)(piece.Length - skip) };
        }
        *header = default;
        header->Vectors = _vectors;
        header->VectorCount = (nuint)vectors;
    }

    /// <summary>Returns the unsent bytes of the first piece. The batch must not be empty.</summary>
    /// <param name="part">The same bytes as a part of their buffer; empty if they were copied.</param>
    public ReadOnlySpan<byte> Peek(out PayloadPart part)
    {
        ref Piece piece = ref _pieces[_next];
        byte* start = piece.Start + _nextSent;
        int length = piece.Length - _nextSent;
        part = piece.Buffer is { } buffer ? new PayloadPart(buffer, (int)(start - buffer.Pointer), length) : default;
        return new ReadOnlySpan<byte>(start, length);
    }

    /// <summary>Removes <paramref name="bytes"/> that are sent, and releases buffers
    /// that are sent completely.</summary>
    public void Advance(int bytes)
    {
        Invariant.Require(bytes <= Bytes);
        Bytes -= bytes;
        while (bytes > 0)
        {
            ref Piece piece = ref _pieces[_next];
            int rest = piece.Length - _nextSent;
            if (bytes < rest)
            {
                _nextSent += bytes;
                return;
            }
            bytes -= rest;
            piece.Buffer?.Release();
            piece = default;
            _next++;
            _nextSent = 0;
        }
        if (Bytes == 0) { Reset(); }
    }

    /// <summary>Replaces the retained buffers with copies. The kernel must not be sending them.</summary>
    public void CopyOut()
    {
        foreach (ref Piece piece in _pieces.AsSpan(_next.._count))
        {
            if (piece.Buffer is null) { continue; }
            byte* copy = (byte*)NativeMemory.Alloc((nuint)piece.Length);
            NativeMemory.Copy(piece.Start, copy, (nuint)piece.Length);
            _fullChunks.Add((nint)copy);
            CopiedBytes += piece.Length;
            piece.Buffer.Release();
            piece = piece with { Buffer = null, Start = copy };
        }
    }

    /// <summary>Drops all pieces.</summary>
    public void Clear()
    {
        for (int i = _next; i < _count; i++)
        {
            _pieces[i].Buffer?.Release();
            _pieces[i] = default;
        }
        Bytes = 0;
        Reset();
    }

    public void Dispose()
    {
        Clear();
        NativeMemory.Free(_chunk);
        NativeMemory.Free(_vectors);
        _chunk = null;
        _vectors = null;
        _chunkCapacity = 0;
        _vectorCapacity = 0;
    }

    private void Reset()
    {
        CopiedBytes = 0;
        _count = 0;
        _next = 0;
        _nextSent = 0;
        _chunkBytes = 0;
        foreach (nint chunk in _fullChunks) { NativeMemory.Free((void*)chunk); }
        _fullChunks.Clear();
        if (_chunkCapacity > ChunkBytesMax)
        {
            // One long control message must not hold megabytes per connection for ever.
            NativeMemory.Free(_chunk);
            _chunk = null;
            _chunkCapacity = 0;
        }
    }

    private void Append(Piece piece)
    {
        if (_count == _pieces.Length) { Array.Resize(ref _pieces, _count * 2); }
        _pieces[_count++] = piece;
    }

    /// <summary>Continues in a new chunk. The old one stays in place, since others may still write to it.</summary>
    private void AddChunk(int bytes)
    {
        if (_chunkBytes > 0) { _fullChunks.Add((nint)_chunk); }
        else { NativeMemory.Free(_chunk); }
        _chunkCapacity = Math.Max(bytes, Math.Clamp(_chunkCapacity * 2, 4096, ChunkBytesMax));
        _chunk = (byte*)NativeMemory.Alloc((nuint)_chunkCapacity);
        _chunkBytes = 0;
    }
}
