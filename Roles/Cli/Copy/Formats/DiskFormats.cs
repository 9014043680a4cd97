using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Chooses the format of a file. Its contents never choose: a guest can make its raw disk look like any
/// format. They only lead to a refusal, or name the unpacker of a file that is stated not to be raw.</summary>
internal static class DiskFormats
{
    public const string Raw = "raw", Qcow2 = "qcow2", Vmdk = "vmdk", Ova = "ova", Vhd = "vhd", Vhdx = "vhdx",
        Vdi = "vdi";

    private static readonly string[] OtherEndings =
        ["zip", "7z", "rar", "lz4", "lzo", "lz", "lzma", "tar", "tgz", "txz", "ovf", "qed", "hds", "dmg", "vma"];

    /// <summary>Returns the format that an export's name gives. Refuses a name that promises another one.</summary>
    public static string OfExport(string path)
    {
        DiskKind kind = DiskKind.OfName(path);
        if (kind is { IsPacked: false, Format: null or Raw or Qcow2 }
            && Array.IndexOf(OtherEndings, DiskKind.EndingOf(path)) < 0)
        {
            return kind.Format ?? Raw;
        }
        throw new OperatorException(ExitCode.Usage, $"{path} would not be what its name says, since an export is raw "
            + "or qcow2: export to - and pack that, or convert the file with 'qemu-img convert'; --format raw or "
            + "--format qcow2 writes under this name all the same");
    }

    /// <summary>Returns the reader of a file. Its programs and temporary files end with that file.</summary>
    /// <param name="format">Null = by the name; else raw, unless the file looks like something else.</param>
    /// <param name="sizeBytes">Size that the disk must have; 0 = any.</param>
    public static IDiskReader Open(InputFile file, string? format, long sizeBytes = 0)
    {
        // An export has whole sectors, and must come back whatever its guest wrote. Few other files have such a size.
        if (DiskKind.EndingOf(file.Name) == Raw && !file.IsPipe && file.Length % Units.SectorBytes == 0)
        {
            format ??= Raw;
        }
        IDiskReader reader = OpenAs(file, DiskKind.Of(file.Name, format), sizeBytes);
        return sizeBytes == 0 || sizeBytes == reader.SizeBytes ? reader
            : throw file.Refusal($"holds a disk of {reader.SizeBytes} bytes, and --size says {sizeBytes}");
    }

    private static IDiskReader OpenAs(InputFile file, DiskKind kind, long sizeBytes)
    {
        bool isRaw = kind.Format is null or Raw;
        FileSignature? found = SignatureOf(file);

        // A fixed VHD begins with the bytes of its guest.
        bool mayBePacked = kind.IsPacked || !(isRaw || (kind.Format == Vhd && VhdFile.HasFooter(file)));
        if (mayBePacked && found?.Unpacker is { } unpacker)
        {
            file = file.Through(unpacker);
            found = SignatureOf(file);
            if (found?.Unpacker is not null) { found = found with { Advice = "it is packed twice, so unpack it" }; }
        }
        else if (kind.IsPacked && isRaw)
        {
            throw found?.Refusal(file) ?? file.Refusal("is not packed by gzip, xz, zstd or bzip2: if it is a raw "
                + "disk, give --format raw");
        }
        if (isRaw)
        {
            return kind.Insists || found is null ? new RawReader(file, sizeBytes, checksTail: !kind.Insists)
                : throw found.Refusal(file);
        }
        if (kind.Format == Vhd) { return VhdFile.Open(file) ?? throw Mismatch(file, Vhd, found); }
        if (kind.Format == Vmdk && found?.Format != Vmdk && IsFlatPart(file.Name))
        {
            throw file.Refusal("is one of several files of a VMDK: if you trust them, join them with "
                + "'qemu-img convert -O qcow2'");
        }
        if (found?.Format != kind.Format) { throw Mismatch(file, kind.Format!, found); }
        if (kind.Format == Ova)
        {
            (InputFile disk, DiskKind inner) = OvaFile.FindDisk(file);
            return OpenAs(disk, inner, sizeBytes);
        }
        return kind.Format switch
        {
            Qcow2 => new Qcow2Reader(file),
            Vmdk => VmdkFile.Open(file),
            Vhdx => VhdxFile.Open(file),
            _ => new QemuReader(new QemuDisk(file, Vdi)),
        };
    }

    /// <summary>True for a name such as disk-f001.vmdk. Such a part has no header.</summary>
    private static bool IsFlatPart(string name) => name.AsSpan(name.LastIndexOf('-') + 1)
        is ['f', >= '0' and <= '9', >= '0' and <= '9', >= '0' and <= '9', '.', ..];

    private static FileSignature? SignatureOf(InputFile file) =>
        file.Peek().IsEmpty ? throw file.Refusal("is empty") : FileSignature.OfHead(file);

    private static OperatorException Mismatch(InputFile file, string format, FileSignature? found) =>
        file.Refusal(found is null
            ? $"is no {format} file, or is cut off or damaged: if it is a raw disk, give --format raw"
            : $"is no {format} file, but looks like {found.Name}: {found.Advice}");
}
