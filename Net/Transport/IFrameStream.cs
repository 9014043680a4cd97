using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport;

/// <summary>The bytes in which frames travel: a socket, or a lane of RDMA. Frames are written, protected and checked in
/// the same way on both.</summary>
internal interface IFrameStream
{
    bool IsOpen { get; }

    bool IsPaused { get; }

    /// <summary>Time at which bytes last came in, by the reactor's clock.</summary>
    long LastReceivedNanos { get; }

    /// <summary>Number of bytes accepted and not yet taken by the kernel or the card.</summary>
    int QueuedBytes { get; }

    /// <summary>Stops offering bytes, which in the end stops the sender.</summary>
    void Pause();

    /// <summary>Continues in the next run phase, starting with bytes that were left unconsumed.</summary>
    void Resume();

    /// <summary>Directs the next unconsumed bytes to a buffer, to which the stream keeps a reference meanwhile. Must be
    /// called while bytes are offered, or while the stream is paused.</summary>
    void ReceiveInto(PooledBuffer buffer, int offset, int length);

    /// <summary>Says what <see cref="TrySend"/> would answer to so many bytes.</summary>
    Errno HasRoomFor(long bytes);

    /// <summary>Queues two runs of bytes (copied) and parts of buffers (retained): all or nothing.</summary>
    /// <returns>None; Again = the queue is full; NotConnected.</returns>
    Errno TrySend(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, ReadOnlySpan<PayloadPart> parts);

    /// <summary>Queues bytes for which there is room. The caller writes them before it returns to the loop.</summary>
    Span<byte> Reserve(int bytes);

    /// <summary>Ends the stream and its connection; idempotent.</summary>
    void Close(Errno reason);
}
