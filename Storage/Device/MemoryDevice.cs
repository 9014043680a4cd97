using System;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Device;

/// <summary>A device in memory, for tests and for measuring everything but the disk: plain copies, durable at once for
/// as long as the process lives, new blocks read as zeros.</summary>
internal sealed unsafe class MemoryDevice : IBlockDevice, IDisposable
{
    private readonly CompletionQueue _done;
    private readonly MemoryDevice? _owner;
    private byte* _memory;

    /// <param name="sizeBytes">A multiple of 4096. Pages cost real memory only once they are written.</param>
    public MemoryDevice(Reactor reactor, long sizeBytes)
    {
        Invariant.Require(sizeBytes > 0 && sizeBytes % Units.BlockBytes == 0);
        SizeBytes = sizeBytes;
        _done = new CompletionQueue(reactor, Execute);
        _memory = LargeMemory.Allocate(sizeBytes);
    }

    /// <summary>Uses the same memory from another reactor. <paramref name="shared"/> must outlive this device. The
    /// two must not work on the same blocks at once, and shards do not.</summary>
    public MemoryDevice(Reactor reactor, MemoryDevice shared)
    {
        SizeBytes = shared.SizeBytes;
        _done = new CompletionQueue(reactor, Execute);
        _owner = shared;
        _memory = shared._memory;
    }

    ~MemoryDevice() => Free();

    public long SizeBytes { get; }

    public bool HasWriteCache => false;

    /// <summary>Queues the request. The copy happens later, as with a disk, so that the
    /// iteration's messages are sent first.</summary>
    public void Submit(IoRequest request) => _done.Add(request, RequestBounds.Check(request, SizeBytes));

    /// <summary>Takes real memory for the first <paramref name="bytes"/>, where logs and the first units
    /// lie. Blocks while it does.</summary>
    public void Populate(long bytes) =>
        LargeMemory.Populate(_memory, Math.Min(bytes, SizeBytes) / Units.BlockBytes * Units.BlockBytes);

    public byte* ContentsAt(long offsetBytes)
    {
        Invariant.Require(offsetBytes >= 0 && offsetBytes < SizeBytes);
        return _memory + offsetBytes;
    }

    /// <summary>Direct access, for tests that damage or inspect contents.</summary>
    public Span<byte> Contents(long offsetBytes, int lengthBytes)
    {
        Invariant.Require(offsetBytes >= 0 && lengthBytes >= 0 && offsetBytes <= SizeBytes - lengthBytes);
        return new Span<byte>(_memory + offsetBytes, lengthBytes);
    }

    public void Dispose()
    {
        Free();
        GC.SuppressFinalize(this);
    }

    private void Execute(IoRequest request)
    {
        byte* at = _memory + request.OffsetBytes;
        if (request.Kind is IoKind.Discard)
        {
            LargeMemory.Offer(at, request.LengthBytes);
            return;
        }
        if (request.Kind is IoKind.Flush) { return; }
        for (int i = 0; i < request.SegmentCount; i++)
        {
            IoRequest.Segment segment = request.Segments[i];
            if (request.Kind is IoKind.Read) { NativeMemory.Copy(at, segment.Base, segment.Length); }
            else { Store((byte*)segment.Base, at, segment.Length); }
            at += segment.Length;
        }
        if (Avx.IsSupported && request.Kind is IoKind.Write) { Sse.StoreFence(); }
    }

    /// <summary>Copies past the processor's caches, as a disk does. Scattered blocks would displace the
    /// tables.</summary>
    private static void Store(byte* from, byte* to, nuint bytes)
    {
        nuint done = 0;
        for (; Avx.IsSupported && (nuint)to % 64 == 0 && done + 64 <= bytes; done += 64)
        {
            Avx.StoreAlignedNonTemporal(to + done, Avx.LoadVector256(from + done));
            Avx.StoreAlignedNonTemporal(to + done + 32, Avx.LoadVector256(from + done + 32));
        }
        NativeMemory.Copy(from + done, to + done, bytes - done);
    }

    private void Free()
    {
        if (_owner is null) { LargeMemory.Free(_memory, SizeBytes); }
        _memory = null;
    }
}
