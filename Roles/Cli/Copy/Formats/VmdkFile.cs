using System;
using System.Buffers.Binary;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Lets only a VMDK that is whole in one file reach QEMU. With a capacity of 0, QEMU would open the files that
/// the descriptor names. It would also read a part of a split disk as a disk, and missing tables as holes.</summary>
internal static class VmdkFile
{
    private const int CapacityAt = 12, GrainAt = 20, DescriptorAt = 28, TableEntriesAt = 44, DirectoryAt = 56;
    private const int DescriptorBytes = 20 * Units.SectorBytes;

    /// <summary>Offset of the directory in a stream, whose last sector but one repeats the header.</summary>
    private const ulong InFooter = ulong.MaxValue;

    public static QemuReader Open(InputFile file)
    {
        QemuDisk disk = new(file, DiskFormats.Vmdk);
        byte[] header = file.ReadAt(0, Units.SectorBytes, "the end of its header"), text = new byte[DescriptorBytes];
        file.Position = Locate(file, Get(header, DescriptorAt), 0, "its descriptor");
        string descriptor = Encoding.Latin1.GetString(text, 0, file.Read(text)).Split('\0')[0].ToLowerInvariant();
        string[] lines = string.Concat(descriptor.Where(letter => letter is not (' ' or '"' or '\r'))).Split('\n');
        if (Has("parentfilenamehint") || (Has("parentcid=") && !Has("parentcid=ffffffff")))
        {
            throw QemuDisk.NeedsParent(file);
        }
        if (Get(header, CapacityAt) == 0 || !(Has("createtype=monolithicsparse") || Has("createtype=streamoptimized")))
        {
            throw file.Refusal("is damaged, or one of several files of a VMDK: if you trust them, join them with "
                + "'qemu-img convert -O qcow2'");
        }
        if (Get(header, DirectoryAt) == InFooter)
        {
            header = file.ReadAt(Math.Max(0, file.Length - (2 * Units.SectorBytes)), Units.SectorBytes, "its footer");
            if (!header.AsSpan().StartsWith("KDMV"u8)) { throw file.CutOff("its footer"); }
        }
        RequireTables(file, header);
        return new QemuReader(disk);

        bool Has(string start) => Array.Exists(lines, line => line.StartsWith(start, StringComparison.Ordinal));
    }

    private static void RequireTables(InputFile file, byte[] header)
    {
        ulong grain = Get(header, GrainAt), capacity = Get(header, CapacityAt);
        uint entries = BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(TableEntriesAt));
        if (capacity == 0 || entries == 0 || grain is 0 or > uint.MaxValue)
        {
            throw file.Refusal("is damaged: its header has impossible sizes");
        }
        file.Position = Locate(file, Get(header, DirectoryAt), 0, "its directory");
        Span<byte> entry = stackalloc byte[sizeof(uint)];
        for (ulong table = 0; table <= (capacity - 1) / (grain * entries); table++)
        {
            file.ReadAll(entry, "the end of its directory");
            _ = Locate(file, BinaryPrimitives.ReadUInt32LittleEndian(entry), (long)entries * sizeof(uint), "a table");
        }
    }

    private static long Locate(InputFile file, ulong sector, long bytes, string what) =>
        bytes <= file.Length && sector <= (ulong)(file.Length - bytes) / Units.SectorBytes
            ? (long)sector * Units.SectorBytes : throw file.CutOff(what);

    private static ulong Get(byte[] header, int at) => BinaryPrimitives.ReadUInt64LittleEndian(header.AsSpan(at));
}
