using System;
using System.Buffers.Binary;

namespace Fastblock.Net.Transport.Trunks;

/// <summary>The start of a chunk, little-endian: kind (1 byte), a number of bytes (3), channel (4).</summary>
internal readonly record struct ChunkHead(ChunkKind Kind, uint Channel, int Bytes = 0)
{
    public const int SizeBytes = 8;

    public static ChunkHead Read(ReadOnlySpan<byte> from) => new((ChunkKind)from[0],
        BinaryPrimitives.ReadUInt32LittleEndian(from[4..]), (int)(BinaryPrimitives.ReadUInt32LittleEndian(from) >> 8));

    public void Write(Span<byte> to) =>
        BinaryPrimitives.WriteUInt64LittleEndian(to, (byte)Kind | ((ulong)Bytes << 8) | ((ulong)Channel << 32));
}
