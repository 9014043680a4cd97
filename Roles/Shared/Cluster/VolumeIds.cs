using System;
using System.Buffers.Binary;
using System.Globalization;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Identities of volumes towards hosts. They depend on the cluster, the image and the variant alone, so every
/// gateway gives the same ones, for ever.</summary>
internal static class VolumeIds
{
    /// <summary>Model number of all controllers.</summary>
    public const string Model = "fastblock";

    /// <summary>
    /// Returns the UUID of a volume. Its 16 bytes, in their order, are also the NGUID.
    /// <code>
    /// offset  size
    ///      0    10  of the cluster's uuid, with version 8 and the variant of RFC 9562; mixed with the volume's variant
    ///     10     6  image id, big-endian
    /// </code>
    /// </summary>
    /// <param name="variant">See <see cref="NamespaceInfo.Variant"/>.</param>
    public static Guid UuidOf(Guid cluster, ImageId image, ulong variant = 0)
    {
        Span<byte> bytes = stackalloc byte[16];
        _ = cluster.TryWriteBytes(bytes, bigEndian: true, out _);
        if (variant != 0)
        {
            ulong mixed = BinaryPrimitives.ReadUInt64BigEndian(bytes) ^ Mix.Bits(variant);
            BinaryPrimitives.WriteUInt64BigEndian(bytes, mixed);
        }
        bytes[6] = (byte)((bytes[6] & 0x0F) | 0x80);
        bytes[8] = (byte)((bytes[8] & 0x3F) | 0x80);
        BinaryPrimitives.WriteUInt16BigEndian(bytes[10..], unchecked((ushort)(image.Value >> 32)));
        BinaryPrimitives.WriteUInt32BigEndian(bytes[12..], unchecked((uint)image.Value));
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>Returns the serial number of a subsystem with one image or snapshot. NVMe allows 20 characters, so a
    /// long id leaves room for only one letter of the prefix, and the low 32 bits of the snapshot.</summary>
    public static string SerialOf(string prefix, ImageId image, ulong snapshot) => image.Value < Band.FirstId
        ? $"{prefix}{image.Value:x}-{snapshot:x}" : $"{prefix[0]}{image.Value:x}{snapshot & uint.MaxValue:x8}";

    /// <summary>Returns the name under /dev/disk/by-id that every Linux gives the volume: udev's rules take it from the
    /// kernel's "wwid", which is the UUID if there is one.</summary>
    public static string LinkOf(Guid uuid) => $"nvme-uuid.{uuid}";

    /// <summary>Returns the second name, which newer versions of udev add.</summary>
    public static string LinkOf(string serial, uint nsid) =>
        string.Create(CultureInfo.InvariantCulture, $"nvme-{Model}_{serial}_{nsid}");
}
