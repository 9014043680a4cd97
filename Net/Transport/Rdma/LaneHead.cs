using System;
using System.Buffers.Binary;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>The start of every message on a lane; bytes of the stream follow. See docs/internals/wire-protocol.md,
/// "Lanes of RDMA".</summary>
/// <param name="Credits">Number of further messages with bytes or an ask that the receiver may send.</param>
/// <param name="Grants">Number of the receiver's asks for which a buffer is posted now.</param>
/// <param name="IsShort">True if the sender has used its last credit, and has more to send.</param>
/// <param name="AskBytes">Number of bytes that come after those of this message, once they are granted.</param>
internal readonly record struct LaneHead(byte Credits, byte Grants, bool IsShort, int AskBytes)
{
    public const int SizeBytes = 8;

    public void Write(Span<byte> to)
    {
        (to[0], to[1], to[2], to[3]) = (Credits, Grants, IsShort ? (byte)1 : (byte)0, 0);
        BinaryPrimitives.WriteInt32LittleEndian(to[4..], AskBytes);
    }

    public static bool TryRead(ReadOnlySpan<byte> message, out LaneHead head)
    {
        head = default;
        if (message.Length < SizeBytes || message[2] > 1 || message[3] != 0) { return false; }
        head = new(message[0], message[1], message[2] == 1, BinaryPrimitives.ReadInt32LittleEndian(message[4..]));
        return head.AskBytes is 0 or (>= LaneLimits.DirectBytes and <= NetLimits.MaxPayloadBytes);
    }
}
