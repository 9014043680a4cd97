using System;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;

namespace Fastblock.Net.Streams;

/// <summary>A connected socket as front ends need it. Belongs to one reactor. Calls its handler only from the
/// loop, never from within one of these calls.</summary>
internal interface IByteStream
{
    /// <summary>Bytes given to Send that the kernel has not taken yet.</summary>
    int QueuedBytes { get; }

    /// <summary>True if the client has ended its side or is gone. Needed while the stream is paused: OnInputEnded and
    /// OnClosed come only after the unread bytes.</summary>
    bool IsPeerGone { get; }

    /// <summary>Directs the next unconsumed bytes to <paramref name="buffer"/>; OnFilled follows. Call it only from
    /// within OnReceived or OnFilled. The stream keeps its own reference meanwhile.</summary>
    void ReceiveInto(PooledBuffer buffer, int offset, int length);

    /// <summary>Stops receiving, which eventually stops the sender, too.</summary>
    void Pause();

    /// <summary>Resumes receiving, starting with bytes that were left unconsumed.</summary>
    void Resume();

    /// <summary>Queues bytes behind those already queued. The head is copied, the payload retained until it is sent.
    /// Does nothing on a stream that has ended.</summary>
    void Send(ReadOnlySpan<byte> head, ReadOnlySpan<PayloadPart> payload);

    /// <summary>Ends the stream after the queued bytes have been sent and the peer has gone. Incoming bytes are
    /// discarded.</summary>
    void CloseWhenSent();

    /// <summary>Ends the stream now; OnClosed follows.</summary>
    void Abort();
}
