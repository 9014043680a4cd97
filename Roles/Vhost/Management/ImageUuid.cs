using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>UUID of an image, for programs that need one. It consists of parts of the cluster's and the image's number,
/// in the layout that is free for any use (RFC 9562 §5.8).</summary>
internal static class ImageUuid
{
    private const byte Version = 0x80;
    private const ulong Variant = 1UL << 63;

    public static Guid Of(Guid cluster, ulong imageId, ulong snapshot = 0)
    {
        if (snapshot != 0) { imageId ^= Mix.Bits(snapshot); }
        Span<byte> bytes = stackalloc byte[16];
        _ = cluster.TryWriteBytes(bytes, bigEndian: true, out _);
        bytes[6] = (byte)((bytes[6] & 0x0F) | Version);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], (imageId & (Variant - 1) >> 1) | Variant);
        return new Guid(bytes, bigEndian: true);
    }
}
