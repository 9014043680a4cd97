using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>One body that arrives in pieces. The announced length costs only address space. Memory comes page by page
/// with the bytes, and goes back to the system when the body is released.</summary>
internal sealed unsafe class LongBody
{
    private readonly int _length;
    private byte* _memory;

    private LongBody(IFrameStream stream, byte* memory, int length)
    {
        Stream = stream;
        _memory = memory;
        _length = length;
    }

    public IFrameStream Stream { get; }

    public int Filled { get; private set; }

    public bool IsComplete => Filled == _length;

    /// <summary>The bytes that have arrived; valid until the body is released.</summary>
    public Span<byte> Bytes => new(_memory, Filled);

    public static LongBody? TryReserve(IFrameStream stream, int length)
    {
        void* memory = Libc.mmap(null, (nuint)length, Libc.PROT_READ_WRITE,
            Libc.MAP_PRIVATE | Libc.MAP_ANONYMOUS | Libc.MAP_NORESERVE, -1, 0);
        return memory == Libc.MAP_FAILED ? null : new LongBody(stream, (byte*)memory, length);
    }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        Invariant.Require(_memory is not null && bytes.Length <= _length - Filled);
        bytes.CopyTo(new Span<byte>(_memory + Filled, bytes.Length));
        Filled += bytes.Length;
    }

    public void Free()
    {
        if (_memory is not null) { _ = Libc.munmap(_memory, (nuint)_length); }
        _memory = null;
        Filled = 0;
    }
}
