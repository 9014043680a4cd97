using System;
using System.Buffers.Binary;

namespace Fastblock.Roles.Nvmf.Wire;

/// <summary>Private data with which an RDMA connection is requested, accepted or refused. Each begins with its format,
/// which is 0.</summary>
internal static class RdmaGreeting
{
    // Reasons of a refusal.
    public const byte InvalidLength = 1;
    public const byte InvalidFormat = 2;
    public const byte InvalidQueue = 3;
    public const byte InvalidSendSize = 4;
    public const byte InvalidReceiveSize = 5;
    public const byte NoResources = 6;
    public const byte InvalidReadDepth = 7;

    private const int SizeBytes = 32;

    /// <summary>Reads a host's request.</summary>
    /// <param name="entries">Number of commands that the host may send at a time.</param>
    /// <returns>0, or the reason of a refusal.</returns>
    public static byte Read(ReadOnlySpan<byte> data, out ushort queueId, out int entries)
    {
        (queueId, entries) = (0, 0);
        if (data.Length < SizeBytes) { return InvalidLength; }
        queueId = BinaryPrimitives.ReadUInt16LittleEndian(data[2..]);
        entries = BinaryPrimitives.ReadUInt16LittleEndian(data[6..]) + 1;
        if (BinaryPrimitives.ReadUInt16LittleEndian(data) != 0) { return InvalidFormat; }
        if (BinaryPrimitives.ReadUInt16LittleEndian(data[4..]) == 0) { return InvalidReceiveSize; }
        return entries < 2 ? InvalidSendSize : (byte)0;
    }

    /// <param name="receives">Number of commands that the controller can receive at a time.</param>
    public static byte[] Acceptance(int receives)
    {
        byte[] data = new byte[SizeBytes];
        BinaryPrimitives.WriteUInt16LittleEndian(data.AsSpan(2), (ushort)receives);
        return data;
    }

    public static byte[] Refusal(byte reason) => [0, 0, reason, 0];
}
