using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;

namespace Fastblock.Net.Transport.Trunks;

/// <summary>The received bytes of a channel that its reader has not taken, in one piece. It takes at most twice the
/// channel's window.</summary>
internal sealed unsafe class Backlog : IDisposable
{
    /// <summary>Memory that an empty backlog keeps.</summary>
    private const int KeptBytes = (int)(16 * Units.KiB);

    private byte* _memory;
    private int _capacity, _from, _length;

    public ReadOnlySpan<byte> Bytes => new(_memory + _from, _length);

    public void Add(ReadOnlySpan<byte> bytes)
    {
        int length = _length + bytes.Length;
        if (_from + length > _capacity)
        {
            Bytes.CopyTo(new Span<byte>(_memory, _length));
            (_from, _capacity) = (0, Math.Max(KeptBytes, 2 * length));
            _memory = (byte*)NativeMemory.Realloc(_memory, (nuint)_capacity);
        }
        bytes.CopyTo(new Span<byte>(_memory + _from + _length, bytes.Length));
        _length = length;
    }

    public void Remove(int bytes)
    {
        _length -= bytes;
        _from = _length == 0 ? 0 : _from + bytes;
        if (_length == 0 && _capacity > KeptBytes) { Dispose(); }
    }

    public void Dispose()
    {
        NativeMemory.Free(_memory);
        _memory = null;
        _capacity = _from = _length = 0;
    }
}
