using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>Receive buffers of one size, for the streams of one reactor. They are made on demand, and kept.</summary>
internal sealed unsafe class StagingPool(int bufferBytes) : IDisposable
{
    private readonly Stack<nint> _free = new(16);

    public int BufferBytes => bufferBytes;

    /// <summary>Number of buffers that streams have.</summary>
    public int Rented { get; private set; }

    public byte* Rent()
    {
        Rented++;
        return _free.TryPop(out nint buffer) ? (byte*)buffer : (byte*)NativeMemory.Alloc((nuint)bufferBytes);
    }

    public void Return(byte* buffer)
    {
        Rented--;
        _free.Push((nint)buffer);
    }

    public void Dispose()
    {
        while (_free.TryPop(out nint buffer)) { NativeMemory.Free((void*)buffer); }
    }
}
