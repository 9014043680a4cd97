using System;
using System.Buffers.Binary;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Checks the footer of a VHD. QEMU would read a cut file, or a child without its parent, as a disk.</summary>
internal static class VhdFile
{
    private const int CreatorAt = 28, SizeAt = 48, TypeAt = 60, ChecksumAt = 64;
    private const uint Fixed = 2, Dynamic = 3;

    public static bool HasFooter(InputFile file) => !file.IsPipe && IsFooter(file.LastSector());

    /// <returns>Null if the file is no VHD.</returns>
    public static IDiskReader? Open(InputFile file)
    {
        file.Spool();
        byte[] footer = file.LastSector();
        if (!IsFooter(footer)) { return IsFooter(file.Peek()) ? throw file.CutOff("its footer") : null; }
        uint sum = (uint)footer.Where((_, at) => at is < ChecksumAt or >= ChecksumAt + sizeof(uint)).Sum(one => one);
        if (~sum != BinaryPrimitives.ReadUInt32BigEndian(footer.AsSpan(ChecksumAt)))
        {
            throw file.Refusal("is damaged: its footer has a wrong checksum");
        }
        uint type = BinaryPrimitives.ReadUInt32BigEndian(footer.AsSpan(TypeAt));
        if (type == Fixed)
        {
            long size = DiskSize.Require(file, BinaryPrimitives.ReadUInt64BigEndian(footer.AsSpan(SizeAt)));
            return size <= file.Length - Units.SectorBytes ? new RawReader(file.Part(file.Name, 0, size), size)
                : throw file.CutOff("the end of its disk");
        }
        if (type != Dynamic) { throw QemuDisk.NeedsParent(file); }
        if (!IsFooter(file.Peek())) { throw file.Refusal("is damaged: it lacks the copy of its footer"); }

        // Only Virtual PC goes by the geometry. Older QEMU assumes that of unknown makers, and drops the last sectors.
        bool usesGeometry = footer.AsSpan(CreatorAt).StartsWith("vpc "u8);
        return new QemuReader(new QemuDisk(file, "vpc", usesGeometry ? "" : "\"force_size_calc\":\"current_size\","));
    }

    private static bool IsFooter(ReadOnlySpan<byte> sector) => sector.StartsWith("conectix"u8);
}
