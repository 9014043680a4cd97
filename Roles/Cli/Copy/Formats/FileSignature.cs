using System;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>A kind of file that its first or its last sector shows.</summary>
/// <param name="Format">The format that reads it, or null.</param>
/// <param name="Unpacker">The command that unpacks it, or null.</param>
internal sealed record FileSignature(string Name, string Advice, string? Format = null, string[]? Unpacker = null)
{
    private const string Convert = "if you trust it, convert it with 'qemu-img convert -O qcow2'",
        Unpack = "unpack the disk first", Download = "check its download", Decrypt = "decrypt it first";

    private static readonly FileSignature Vhd = Disk("VHD", DiskFormats.Vhd),
        Zstd = Packed("zst", ["zstd", "-dcq", "--memory=512MB"]),
        Delta = new("a snapshot of VMware, which needs its parent", "consolidate the snapshots first"),
        Descriptor = new("a VMDK descriptor, which only names other files",
            $"import the file that ends with -flat.vmdk if it has one, or {Convert}");

    private static readonly (int At, string Magic, FileSignature Kind)[] Heads =
    [
        (0, "QFI\u00fb", Disk("qcow2", DiskFormats.Qcow2)),
        (0, "KDMV", Disk("VMDK", DiskFormats.Vmdk)),
        (0, "vhdxfile", Disk("VHDX", DiskFormats.Vhdx)),
        (0, "conectix", Vhd),
        (64, "\u007f\u0010\u00da\u00be", Disk("VDI", DiskFormats.Vdi)),
        (0, "\u001f\u008b\u0008", Packed("gz", ["gzip", "-dc"])),
        (0, "\u00fd7zXZ", Packed("xz", ["xz", "-dc", "-T1"])),
        (0, "(\u00b5/\u00fd", Zstd),
        (0, "P*M\u0018", Zstd), // pzstd begins with a frame to skip
        (4, "1AY&SY", Packed("bz2", ["bzip2", "-dc"])),
        (257, "ustar", new("tar", $"give --format ova for an OVA, or else {Unpack}", DiskFormats.Ova)),
        (0, "rbd diff v", new("a diff", "use 'image import-diff'")),
        (0, "rbd image v2", new("export format 2 of rbd", "export it with --export-format 1")),
        (0, "COWD", Delta),
        (0, "\u00be\u00ba\u00fe\u00ca\0\0\0\0", Delta),
        (0, "QED\0", new("QED", Convert)),
        (0, "WithoutFreeSpace", new("a disk of Parallels", Convert)),
        (0, "WithouFreSpacExt", new("a disk of Parallels", Convert)),
        (0, "Bochs Virtual HD", new("a disk of Bochs", Convert)),
        (0, "#!/bin/sh\n#V2.0", new("cloop", Convert)),
        (0, "PK\u0003\u0004", new("zip", Unpack)),
        (0, "PK\u0007\u0008", new("zip", Unpack)),
        (0, "7z\u00bc\u00af'\u001c", new("7z", Unpack)),
        (0, "Rar!\u001a\u0007", new("RAR", Unpack)),
        (0, "\u0004\"M\u0018", new("lz4", Unpack)),
        (0, "\u0002!L\u0018", new("lz4", Unpack)),
        (0, "\u0089LZO\0", new("lzop", Unpack)),
        (0, "LZIP\u0001", new("lzip", Unpack)),
        (0, "]\0\0", new("lzma", Unpack)),
        (0, "\u001f\u009d\u0090", new("the output of 'compress'", Unpack)),
        (0, "07070", new("cpio", Unpack)),
        (0, "MSCF\0\0\0\0", new("a cabinet of Windows", Unpack)),
        (0, "VMA\0", new("a backup of Proxmox VE", "unpack it with 'vma extract'")),
        (0, ":\u00ff&\u00ed", new("a sparse image of Android", "unpack it with 'simg2img'")),
        (0, "partclone-image", new("an image of Partclone", "restore it with 'partclone.restore'")),
        (0, "\0ntfsclone-image", new("an image of ntfsclone", "restore it with 'ntfsclone'")),
        (0, "EVF\t\r\n\u00ff", new("EWF", "unpack it with 'ewfexport'")),
        (0, "MSWIM\0", new("WIM", "it holds files, and no disk")),
        (0, "QEVM\0", new("the saved memory of a guest", "name its disk")),
        (0, "LibvirtQemud", new("the saved memory of a guest", "name its disk")),
        (0, "age-encryption.org/", new("a file that age has encrypted", Decrypt)),
        (0, "Salted__", new("a file that OpenSSL has encrypted", Decrypt)),
        (0, "\u007fELF", new("a program", Download)),
        (0, "%PDF-", new("PDF", Download)),
        (0, "!<arch>\n", new("a Debian package or a library", Download)),
        (0, "\u00ed\u00ab\u00ee\u00db", new("an RPM package", Download)),
        (0, "d8:announce", new("a torrent", Download)),
        (0, "version https://git-lfs", new("a pointer of Git LFS", "run 'git lfs pull'")),
    ];

    private static readonly string[] Markup = ["<!doctype", "<html", "<head", "<body", "<?xml", "<!--"];

    /// <returns>Null if the first sector shows nothing.</returns>
    public static FileSignature? OfHead(InputFile file)
    {
        string head = Encoding.Latin1.GetString(file.Peek());
        foreach ((int at, string magic, FileSignature kind) in Heads)
        {
            if (head.Length >= at && head.AsSpan(at).StartsWith(magic, StringComparison.Ordinal)) { return kind; }
        }
        Encoding encoding = head switch
        {
            ['\u00ff', '\u00fe', ..] => Encoding.Unicode,
            ['\u00fe', '\u00ff', ..] => Encoding.BigEndianUnicode,
            _ => Encoding.UTF8,
        };
        string text = encoding.GetString(file.Peek()).TrimStart('\ufeff').TrimStart();
        if (text.StartsWith("# Disk DescriptorFile", StringComparison.OrdinalIgnoreCase)) { return Descriptor; }
        if (Array.Exists(Markup, tag => text.StartsWith(tag, StringComparison.OrdinalIgnoreCase)))
        {
            return new("HTML or XML, such as an error page or an OVF file", $"{Download}, or name the disk itself");
        }

        // A disk may begin with text, too. But it has whole sectors.
        bool isText = text.All(letter => letter is >= ' ' or '\t' or '\r' or '\n');
        return isText && (file.IsPipe ? head.Length : file.Length) % Units.SectorBytes != 0
            ? new("text", Download) : null;
    }

    /// <returns>Null if the last sector shows nothing.</returns>
    public static FileSignature? OfTail(ReadOnlySpan<byte> sector) => sector.StartsWith("conectix"u8) ? Vhd
        : sector.StartsWith("koly\0\0\0"u8) ? new("DMG", Convert) : null;

    public OperatorException Refusal(InputFile file) => new(ExitCode.Usage, $"{file.Name} looks like {Name}: {Advice}; "
        + $"if it is a guest's raw disk, {(file.IsUnpacked ? "unpack it, and " : "")}give --format raw");

    private static FileSignature Disk(string name, string format) => new(name, $"give --format {format}", format);

    private static FileSignature Packed(string ending, string[] command) => new(command[0],
        $"give the format of the disk inside, as --format raw.{ending} or --format qcow2", Unpacker: command);
}
