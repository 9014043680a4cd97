using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Chooses the reader of a VHDX. QEMU reads only sectors of 512 bytes, so a file with larger ones is checked
/// here.</summary>
internal static class VhdxFile
{
    private const int AreaBytes = 64 << 10, RegionsAt = 3 * AreaBytes, HeaderBytes = 4096;
    private const int GuidBytes = 16, EntryBytes = 32, ChecksumAt = 4, SequenceAt = 8, LogAt = 48;
    private const uint HasParent = 2;

    private static readonly Guid TableRegion = new("2DC27766-F623-4200-9D64-115E9BFD4A08");
    private static readonly Guid MetadataRegion = new("8B7CA206-4790-4B9A-B8FE-575F050F886E");
    private static readonly Guid ParametersItem = new("CAA16737-FA36-4D43-B3B6-33F0AA44E76B");
    private static readonly Guid SizeItem = new("2FA54224-CD1B-4876-B211-5DBED83BF4B8");
    private static readonly Guid SectorItem = new("8141BF1D-A96F-4709-BA47-F233A8FAAB5F");

    public static IDiskReader Open(InputFile file)
    {
        QemuDisk disk = new(file, DiskFormats.Vhdx);
        byte[] regions = file.ReadAt(RegionsAt, AreaBytes, "its list of regions");
        long table = FindRegion(file, regions, TableRegion, "its table");
        long metadata = FindRegion(file, regions, MetadataRegion, "its metadata");
        if (BinaryPrimitives.ReadUInt32LittleEndian(Item(SectorItem, sizeof(uint))) != Units.BlockBytes)
        {
            return new QemuReader(disk,
                (_, bytes) => new VhdxBlocks(file, table, disk.ClusterBytes(), Units.SectorBytes, bytes).Map());
        }
        if (!IsSound(regions)) { throw file.Refusal("is damaged: its list of regions has a wrong checksum"); }
        RequireClosed(file);
        byte[] parameters = Item(ParametersItem, 2 * sizeof(uint));
        if ((BinaryPrimitives.ReadUInt32LittleEndian(parameters.AsSpan(sizeof(uint))) & HasParent) != 0)
        {
            throw QemuDisk.NeedsParent(file);
        }
        long blockBytes = BinaryPrimitives.ReadUInt32LittleEndian(parameters);
        long size = DiskSize.Require(file, BinaryPrimitives.ReadUInt64LittleEndian(Item(SizeItem, sizeof(ulong))));
        if (!long.IsPow2(blockBytes) || blockBytes is < Units.MiB or > 256 * Units.MiB || size % Units.BlockBytes != 0)
        {
            throw file.Refusal("is damaged: its metadata has impossible sizes");
        }
        return new LargeVhdxReader(file, new VhdxBlocks(file, table, blockBytes, Units.BlockBytes, size));

        byte[] Item(Guid id, int bytes) => ReadItem(file, metadata, id, bytes);
    }

    /// <summary>The newer of two headers counts. It names a log until all changes have reached their places.</summary>
    private static void RequireClosed(InputFile file)
    {
        byte[]? newest = null;
        foreach (int at in (ReadOnlySpan<int>)[AreaBytes, 2 * AreaBytes])
        {
            byte[] header = file.ReadAt(at, HeaderBytes, "its headers");
            if (!header.AsSpan().StartsWith("head"u8) || !IsSound(header)) { continue; }
            if (newest is null || SequenceOf(header) > SequenceOf(newest)) { newest = header; }
        }
        if (newest is null) { throw file.Refusal("is damaged: both its headers have wrong checksums"); }
        if (newest.AsSpan(LogAt, GuidBytes).ContainsAnyExcept((byte)0))
        {
            throw file.Refusal("was not closed cleanly: stop its guest, and copy it again");
        }

        static ulong SequenceOf(byte[] header) => BinaryPrimitives.ReadUInt64LittleEndian(header.AsSpan(SequenceAt));
    }

    private static bool IsSound(byte[] structure)
    {
        byte[] summed = [.. structure];
        summed.AsSpan(ChecksumAt, sizeof(uint)).Clear();
        return Crc32C.Compute(summed) == BinaryPrimitives.ReadUInt32LittleEndian(structure.AsSpan(ChecksumAt));
    }

    private static long FindRegion(InputFile file, byte[] regions, Guid id, string what)
    {
        for (int at = GuidBytes; at + EntryBytes <= regions.Length; at += EntryBytes)
        {
            long place = BinaryPrimitives.ReadInt64LittleEndian(regions.AsSpan(at + GuidBytes));
            if (new Guid(regions.AsSpan(at, GuidBytes)) == id && place > 0 && place < file.Length) { return place; }
        }
        throw file.CutOff(what);
    }

    private static byte[] ReadItem(InputFile file, long metadata, Guid id, int bytes)
    {
        byte[] items = file.ReadAt(metadata, AreaBytes, "the end of its metadata");
        for (int at = EntryBytes; at < items.Length; at += EntryBytes)
        {
            if (new Guid(items.AsSpan(at, GuidBytes)) != id) { continue; }
            long place = metadata + BinaryPrimitives.ReadUInt32LittleEndian(items.AsSpan(at + GuidBytes));
            return file.ReadAt(place, bytes, "the end of its metadata");
        }
        throw file.Refusal("is damaged: its metadata is incomplete");
    }
}
