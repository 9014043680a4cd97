using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Spdk;

/// <summary>Transfers that return when they are done, for a blobstore's metadata. They borrow the disk's first queue,
/// before any reactor has it.</summary>
internal sealed unsafe class WaitedDisk : IDisposable
{
    private const int ChunkBytes = (int)Units.MiB;

    private readonly BufferPool _noBuffers = new([]);
    private readonly AlignedMemory _chunk = new(ChunkBytes);
    private readonly Request _request = new();
    private readonly Reactor _reactor;
    private readonly SpdkDevice _device;

    public WaitedDisk(SpdkDisk disk, bool isReadOnly)
    {
        _reactor = new Reactor(0, BootClock.Instance, new Prng(0), new NullEventSource(), _noBuffers);
        DiskExtents whole = new();
        whole.Add(0, disk.SizeBytes);
        _device = new SpdkDevice(_reactor, disk, 0, whole) { IsReadOnly = isReadOnly };
    }

    /// <summary>Reads, or writes durably. Offset and length may come from damaged metadata.</summary>
    /// <param name="memory">Any memory; null = zeros are written.</param>
    public Errno Transfer(IoKind kind, long offset, byte* memory, long bytes)
    {
        if (offset < 0 || bytes < 0 || (offset | bytes) % Units.BlockBytes != 0 || bytes > _device.SizeBytes - offset)
        {
            return Errno.Invalid;
        }
        for (long at = 0; at < bytes; at += ChunkBytes)
        {
            Span<byte> chunk = _chunk.Span(0, (int)Math.Min(ChunkBytes, bytes - at));
            if (memory is null) { chunk.Clear(); }
            else if (kind is IoKind.Write) { new Span<byte>(memory + at, chunk.Length).CopyTo(chunk); }
            _request.Prepare(kind, offset + at, durable: true);
            _ = _request.TryAddSegment(_chunk.Pointer, chunk.Length);
            _request.IsDone = false;
            _device.Submit(_request);
            while (!_request.IsDone)
            {
                if (!_reactor.RunOnce()) { _ = Libc.sched_yield(); }
            }
            if (_request.Status is not Errno.None) { return _request.Status; }
            if (kind is IoKind.Read) { chunk.CopyTo(new Span<byte>(memory + at, chunk.Length)); }
        }
        return Errno.None;
    }

    public void Dispose()
    {
        _request.Dispose();
        _chunk.Dispose();
        _noBuffers.Dispose();
    }

    private sealed class Request : IoRequest
    {
        public bool IsDone { get; set; }
        public Errno Status { get; private set; }

        protected override void OnCompleted(Errno status) => (IsDone, Status) = (true, status);
    }
}
