using System;
using System.Buffers.Binary;

namespace Fastblock.Storage.Label;

/// <summary>The device label on disk; docs/internals/on-disk-format.md "Label" and LabelTests pin the offsets. Four
/// copies: two in the first 64 KiB of the device, two in the last 64 KiB. The valid copy with the highest sequence
/// number counts.</summary>
internal static class LabelFormat
{
    /// <summary>The bytes "FSTBLABL".</summary>
    public const ulong Magic = 0x4C42414C_42545346;

    public const ushort Version = 1;
    public const int Copies = 4;

    /// <summary>All fields lie in the first sector then, so a power cut tears no label.</summary>
    public const int MaxExtensions = 16;

    /// <summary>Refuse feature: the label lists extensions.</summary>
    public const ulong Extended = 1 << 25;

    public const ulong KnownRefuse = Extended;
    public const ulong KnownReadOnly = 0;

    internal const int ClusterAt = 16;
    internal const int DeviceAt = 32;
    internal const int KindAt = 48;
    internal const int NodeIdAt = 52;
    internal const int SequenceAt = 56;
    internal const int OwnOffsetAt = 64;
    internal const int RefuseAt = 72;
    internal const int ReadOnlyAt = 80;
    internal const int IgnoreAt = 88;
    internal const int DeviceBytesAt = 96;
    internal const int FirstPartAt = 104;
    internal const int PartBytesAt = 112;
    internal const int ShardsAt = 120;
    internal const int CreatedAt = 128;
    internal const int ExtensionCountAt = 136;
    internal const int ExtensionsAt = 144;
    internal const int ExtensionBytes = 16;

    /// <summary>Returns the offset of copy <paramref name="copy"/> on a device of the given size.</summary>
    public static long CopyOffset(int copy, long deviceBytes) =>
        (copy < 2 ? 0 : deviceBytes - HeaderBlock.AreaBytes) + (copy % 2 * HeaderBlock.SecondCopyOffset);

    public static void Write(Span<byte> block, DeviceLabel label, long ownOffset)
    {
        block[..HeaderBlock.BlockBytes].Clear();
        HeaderBlock.WriteGuid(block[ClusterAt..], label.Cluster);
        HeaderBlock.WriteGuid(block[DeviceAt..], label.Device);
        block[KindAt] = (byte)label.Kind;
        BinaryPrimitives.WriteUInt32LittleEndian(block[NodeIdAt..], label.NodeId);
        BinaryPrimitives.WriteUInt64LittleEndian(block[SequenceAt..], label.Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(block[OwnOffsetAt..], ownOffset);
        BinaryPrimitives.WriteUInt64LittleEndian(block[RefuseAt..], label.RefuseFeatures);
        BinaryPrimitives.WriteUInt64LittleEndian(block[ReadOnlyAt..], label.ReadOnlyFeatures);
        BinaryPrimitives.WriteUInt64LittleEndian(block[IgnoreAt..], label.IgnoreFeatures);
        BinaryPrimitives.WriteInt64LittleEndian(block[DeviceBytesAt..], label.DeviceBytes);
        BinaryPrimitives.WriteInt64LittleEndian(block[FirstPartAt..], label.FirstPartBytes);
        BinaryPrimitives.WriteInt64LittleEndian(block[PartBytesAt..], label.PartBytes);
        BinaryPrimitives.WriteInt32LittleEndian(block[ShardsAt..], label.Shards);
        BinaryPrimitives.WriteInt64LittleEndian(block[CreatedAt..], label.CreatedWallMillis);
        BinaryPrimitives.WriteInt32LittleEndian(block[ExtensionCountAt..], label.Extensions.Count);
        for (int i = 0; i < label.Extensions.Count; i++)
        {
            Span<byte> entry = block[(ExtensionsAt + (i * ExtensionBytes))..];
            BinaryPrimitives.WriteInt64LittleEndian(entry, label.Extensions[i].FormerBytes);
            BinaryPrimitives.WriteInt64LittleEndian(entry[sizeof(long)..], label.Extensions[i].PieceBytes);
        }
        HeaderBlock.Seal(block, Magic, Version);
    }

    /// <param name="version">Version that the block itself states. If it is not <see cref="Version"/>, a Valid
    /// block's <paramref name="label"/> is null: nothing else of the block may be interpreted.</param>
    public static BlockState TryRead(ReadOnlySpan<byte> block, long ownOffset, out ushort version,
        out DeviceLabel? label)
    {
        label = null;
        BlockState state = HeaderBlock.Check(block, Magic, out version);
        if (state is not BlockState.Valid || version != Version) { return state; }
        if (BinaryPrimitives.ReadInt64LittleEndian(block[OwnOffsetAt..]) != ownOffset)
        {
            return BlockState.Misdirected;
        }
        DeviceLabel read = new()
        {
            Cluster = HeaderBlock.ReadGuid(block[ClusterAt..]),
            Device = HeaderBlock.ReadGuid(block[DeviceAt..]),
            Kind = (NodeKind)block[KindAt],
            NodeId = BinaryPrimitives.ReadUInt32LittleEndian(block[NodeIdAt..]),
            Sequence = BinaryPrimitives.ReadUInt64LittleEndian(block[SequenceAt..]),
            RefuseFeatures = BinaryPrimitives.ReadUInt64LittleEndian(block[RefuseAt..]),
            ReadOnlyFeatures = BinaryPrimitives.ReadUInt64LittleEndian(block[ReadOnlyAt..]),
            IgnoreFeatures = BinaryPrimitives.ReadUInt64LittleEndian(block[IgnoreAt..]),
            DeviceBytes = BinaryPrimitives.ReadInt64LittleEndian(block[DeviceBytesAt..]),
            FirstPartBytes = BinaryPrimitives.ReadInt64LittleEndian(block[FirstPartAt..]),
            PartBytes = BinaryPrimitives.ReadInt64LittleEndian(block[PartBytesAt..]),
            Shards = BinaryPrimitives.ReadInt32LittleEndian(block[ShardsAt..]),
            CreatedWallMillis = BinaryPrimitives.ReadInt64LittleEndian(block[CreatedAt..]),
        };
        if (!IsSound(read)) { return BlockState.Damaged; }
        label = (read.RefuseFeatures & Extended) == 0 ? read : WithExtensions(block, read);
        return label is null ? BlockState.Damaged : BlockState.Valid;
    }

    /// <returns>Null unless the pieces follow each other within the device.</returns>
    private static DeviceLabel? WithExtensions(ReadOnlySpan<byte> block, DeviceLabel label)
    {
        const int Area = HeaderBlock.AreaBytes;
        int count = BinaryPrimitives.ReadInt32LittleEndian(block[ExtensionCountAt..]);
        if (count is < 1 or > MaxExtensions || label.Kind is not NodeKind.Osd
            || label.DeviceBytes % HeaderBlock.BlockBytes != 0)
        {
            return null;
        }
        LabelExtension[] extensions = new LabelExtension[count];
        (long end, long partBytes) = (label.PartOffset(label.Shards), label.PartBytes);
        for (int i = 0; i < count; i++)
        {
            ReadOnlySpan<byte> entry = block[(ExtensionsAt + (i * ExtensionBytes))..];
            (long former, long piece) = extensions[i] = new LabelExtension(
                BinaryPrimitives.ReadInt64LittleEndian(entry),
                BinaryPrimitives.ReadInt64LittleEndian(entry[sizeof(long)..]));
            bool isSound = former > end && former - end >= Area && former < label.DeviceBytes - Area
                && former % HeaderBlock.BlockBytes == 0
                && piece > 0 && piece % Area == 0 && piece <= DeviceGeometry.MaxPartBytes - partBytes
                && piece <= (label.DeviceBytes - Area - extensions[i].OffsetBytes) / label.Shards;
            if (!isSound) { return null; }
            (end, partBytes) = (extensions[i].PieceOf(label.Shards - 1).EndBytes, partBytes + piece);
        }
        return label with { Extensions = extensions };
    }

    /// <summary>Checks the numbers that later arithmetic relies on. A correct checksum does not prove them
    /// valid.</summary>
    private static bool IsSound(DeviceLabel label) =>
        label.Kind is NodeKind.Osd or NodeKind.Mon
        && label.Shards is >= 1 and <= DeviceGeometry.MaxShards
        && label.FirstPartBytes >= HeaderBlock.AreaBytes
        && label.FirstPartBytes <= label.DeviceBytes
        && label.FirstPartBytes % HeaderBlock.AreaBytes == 0
        && label.PartBytes >= HeaderBlock.AreaBytes
        && label.PartBytes % HeaderBlock.AreaBytes == 0
        && label.PartBytes <= (label.DeviceBytes - label.FirstPartBytes) / label.Shards;
}
