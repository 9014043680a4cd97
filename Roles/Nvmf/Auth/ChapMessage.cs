using System;
using System.Buffers.Binary;

namespace Fastblock.Roles.Nvmf.Auth;

/// <summary>Messages of DH-HMAC-CHAP as the NVMe base specification has them: kinds, sizes, and the fields that most of
/// them share.</summary>
internal static class ChapMessage
{
    // Kinds: the message's type and its number.
    public const ushort Negotiate = 0x0000;
    public const ushort Challenge = 0x0101;
    public const ushort Reply = 0x0201;
    public const ushort Success1 = 0x0301;
    public const ushort Success2 = 0x0401;
    public const ushort Failure2 = 0xF000;
    public const ushort Failure1 = 0xF100;

    /// <summary>Length of a message without its values; the others are shorter.</summary>
    public const int HeadBytes = 16;

    /// <summary>Length of a failure, and of a negotiation without its protocols.</summary>
    public const int ShortBytes = 8;

    /// <summary>Most bytes of one message.</summary>
    public const int MaxBytes = 4096;

    /// <summary>Writes the fields with which each message begins, and zeros behind them.</summary>
    public static void Begin(Span<byte> into, ushort kind, ushort transaction)
    {
        into.Clear();
        BinaryPrimitives.WriteUInt16LittleEndian(into, kind);
        BinaryPrimitives.WriteUInt16LittleEndian(into[4..], transaction);
    }

    public static ushort KindOf(ReadOnlySpan<byte> message) => BinaryPrimitives.ReadUInt16LittleEndian(message);

    public static ushort TransactionOf(ReadOnlySpan<byte> message) =>
        BinaryPrimitives.ReadUInt16LittleEndian(message[4..]);
}
