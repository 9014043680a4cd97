using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>Data at the beginning of a device that has no fastblock label. An mkfs must not overwrite a file
/// system that is still needed.</summary>
/// <param name="What">Description of the data.</param>
/// <param name="Offset">Offset of the bytes that identify it.</param>
internal sealed record ForeignData(string What, long Offset)
{
    /// <summary>Number of bytes that are examined. Tools that clear a device clear at least this much.</summary>
    public const int LookedAtBytes = (int)Units.MiB;

    public const string Gpt = "a GPT partition table";
    public const string Md = "a member of a Linux RAID";

    private const string Unknown = "data that is not zero";

    /// <summary>The first bytes of a blobstore of SPDK.</summary>
    public static ReadOnlySpan<byte> BlobStoreMagic => "SPDKBLOB"u8;

    public static ReadOnlySpan<byte> MdMagic => [0xFC, 0x4E, 0x2B, 0xA9];

    /// <summary>True if the data is a label, or a shard's superblock.</summary>
    public bool IsOurs => Offset is HeaderBlock.MagicAt or (HeaderBlock.AreaBytes + HeaderBlock.MagicAt)
        && What != Unknown;

    /// <summary>Pages of 4, 8, 16 and 64 KiB.</summary>
    private static ReadOnlySpan<int> SwapPages => [4096, 8192, 16384, 65536];

    /// <returns>None with null = there is nothing but zeros; or the status of the device.</returns>
    public static async ReactorTask<(Errno Status, ForeignData? Found)> FindAsync(IBlockDevice device)
    {
        int bytes = (int)Math.Min(LookedAtBytes, device.SizeBytes);
        using AlignedMemory memory = new(bytes);
        Errno status = await memory.Request(IoKind.Read, 0, 0, bytes).RunAsync(device);
        return (status, status is Errno.None ? Find(memory.Span(0, bytes)) : null);
    }

    /// <param name="head">The beginning of a device, whole blocks.</param>
    /// <returns>The most specific description of the data; null = only zeros.</returns>
    public static ForeignData? Find(ReadOnlySpan<byte> head)
    {
        int first = head.IndexOfAnyExcept((byte)0);
        if (first < 0) { return null; }
        return FindOurs(head) ?? FindSignature(head) ?? new ForeignData(Unknown, first);
    }

    /// <summary>Finds the signature of another program, whatever is left of a fastblock device around it.</summary>
    public static ForeignData? FindSignature(ReadOnlySpan<byte> head) =>
        FindVolume(head) ?? FindFileSystem(head) ?? FindSwap(head) ?? FindPartitions(head);

    private static ForeignData? FindOurs(ReadOnlySpan<byte> head) =>
        At(head, MkfsMark.OffsetBytes + 8, "FSTBMKFS"u8, "the mark of another mkfs that was cut short")
        ?? At(head, HeaderBlock.AreaBytes + 8, "FSTBSHRD"u8,
            "a fastblock device without its labels, or what an mkfs left that was cut short")
        ?? At(head, HeaderBlock.MagicAt, "FSTBLABL"u8, "a fastblock device");

    private static ForeignData? FindVolume(ReadOnlySpan<byte> head)
    {
        for (int sector = 0; sector < 4; sector++)
        {
            if (At(head, sector * Units.SectorBytes, "LABELONE"u8, "an LVM physical volume") is { } lvm) { return lvm; }
        }
        return At(head, 0, [(byte)'L', (byte)'U', (byte)'K', (byte)'S', 0xBA, 0xBE], "an encrypted LUKS volume")
            ?? At(head, 0, MdMagic, Md)
            ?? At(head, 4096, MdMagic, Md)
            ?? At(head, 16384, [1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1], "a member of a ZFS pool")
            ?? At(head, 0, BlobStoreMagic, "a blobstore of SPDK")
            ?? At(head, 0, "bluestore block device"u8, "a Ceph BlueStore device");
    }

    private static ForeignData? FindFileSystem(ReadOnlySpan<byte> head) =>
        At(head, 1080, [0x53, 0xEF], "an ext2, ext3 or ext4 file system")
        ?? At(head, 0, "XFSB"u8, "an XFS file system")
        ?? At(head, 65600, "_BHRfS_M"u8, "a btrfs file system")
        ?? At(head, 3, "NTFS    "u8, "an NTFS file system")
        ?? At(head, 82, "FAT32   "u8, "a FAT file system")
        ?? At(head, 54, "FAT1"u8, "a FAT file system");

    private static ForeignData? FindSwap(ReadOnlySpan<byte> head)
    {
        foreach (int page in SwapPages)
        {
            if (At(head, page - 10, "SWAPSPACE2"u8, "swap space") is { } swap) { return swap; }
        }
        return null;
    }

    /// <summary>Finds a partition table. This comes last: a boot sector may also belong to a file system, and
    /// a GPT follows an MBR.</summary>
    private static ForeignData? FindPartitions(ReadOnlySpan<byte> head) =>
        At(head, 512, "EFI PART"u8, Gpt)
        ?? At(head, 4096, "EFI PART"u8, Gpt)
        ?? At(head, 510, [0x55, 0xAA], "an MBR partition table or boot sector");

    /// <summary>Returns the description if the magic lies at the offset.</summary>
    public static ForeignData? At(ReadOnlySpan<byte> head, int offset, ReadOnlySpan<byte> magic, string what) =>
        offset + magic.Length <= head.Length && head.Slice(offset, magic.Length).SequenceEqual(magic)
            ? new ForeignData(what, offset) : null;
}
