using System;
using Fastblock.Native.Base;
using Fastblock.Net.Transport.Secure;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>Queues frames on a stream: plain, signed or encrypted.</summary>
internal static class FrameWriter
{
    /// <param name="seal">Protects this direction; null = a plain connection. It counts only frames that are
    /// queued.</param>
    /// <param name="payloadBytes">Size of all parts together.</param>
    /// <returns>None; Again = the queue is full; NotConnected.</returns>
    public static Errno TrySend(IFrameStream stream, FrameSeal? seal, FrameType type, ReadOnlySpan<byte> body,
        ReadOnlySpan<PayloadPart> payload = default, int payloadBytes = 0)
    {
        Span<byte> header = stackalloc byte[FrameHeader.SizeBytes];
        if (seal is null)
        {
            FrameHeader.Write(header, type, body, payloadBytes);
            return stream.TrySend(header, body, payload);
        }
        int frameBytes = FrameHeader.SizeBytes + body.Length + payloadBytes;
        Errno status = stream.HasRoomFor(frameBytes);
        if (status is not Errno.None) { return status; }
        FrameHeader.WriteStart(header, type, body.Length, payloadBytes);
        if (!seal.Encrypts(type))
        {
            seal.Sign(header, body, frameBytes);
            return stream.TrySend(header, body, payload);
        }
        Span<byte> frame = stream.Reserve(frameBytes);
        seal.Begin(header, frameBytes);
        seal.Transform(body, frame[FrameHeader.SizeBytes..]);
        int at = FrameHeader.SizeBytes + body.Length;
        foreach (ref readonly PayloadPart part in payload)
        {
            seal.Transform(part.Buffer.Span(part.Offset, part.Length), frame[at..]);
            at += part.Length;
        }
        seal.Finish(header);
        header.CopyTo(frame);
        return Errno.None;
    }
}
