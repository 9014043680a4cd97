using System;
using Fastblock.Native.Base;

namespace Fastblock.Net.Transport;

/// <summary>One connection. Frames arrive whole, in order and at most once, until it is closed; a lost frame always
/// means a closed connection. Belongs to its reactor's thread.</summary>
internal interface IConnection
{
    /// <summary>Hello of the other side; default until up.</summary>
    ref readonly Hello PeerHello { get; }

    bool IsUp { get; }

    /// <summary>True if this process has made the connection, and has to renew it
    /// (<see cref="KeyRules.IsOutdated"/>).</summary>
    bool IsOutdated => false;

    /// <summary>Number of bytes accepted by TrySend and not yet handed to the kernel: the sender's
    /// measure for back-pressure.</summary>
    int QueuedBytes { get; }

    /// <summary>Time at which anything last came from the peer, keep-alive included, by the reactor's clock. While this
    /// side does not take input, it is the current time.</summary>
    long HeardNanos { get; }

    /// <summary>Same as <see cref="HeardNanos"/>, without the peer's own pings. Those arrive even if nothing from this
    /// side reaches the peer.</summary>
    long AnsweredNanos => HeardNanos;

    /// <summary>Object for the owner's own use.</summary>
    object? Tag { get; set; }

    /// <summary>Queues one frame. Everything queued in one loop iteration goes out together at its
    /// end. The body is copied. The payload is not: its buffers are retained until sent, and its
    /// bytes must not change until then.</summary>
    /// <param name="body">The message, at most <see cref="NetLimits.MaxBodyBytes"/> (control: MaxControlBytes).</param>
    /// <param name="payload">Parts that arrive as one contiguous payload, at most
    /// <see cref="NetLimits.MaxPayloadBytes"/>.</param>
    /// <returns>None; Again = the send queue is full; NotConnected.</returns>
    Errno TrySend(FrameType type, ReadOnlySpan<byte> body, ReadOnlySpan<PayloadPart> payload = default);

    /// <summary>Asks the peer for a sign of life. Its answer moves HeardNanos and has no other effect.</summary>
    void Probe();

    /// <summary>Closes the connection; idempotent. OnClosed follows with <paramref name="reason"/>.</summary>
    void Close(Errno reason);
}
