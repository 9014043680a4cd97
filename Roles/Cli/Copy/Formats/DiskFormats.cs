using System;
using System.Text;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Chooses the format of a file. Its contents never choose: a guest can make its raw disk look like any
/// format. They only lead to a refusal.</summary>
internal static class DiskFormats
{
    public const string Raw = "raw", Qcow2 = "qcow2";

    private const string Convert = "convert it with 'qemu-img convert -O qcow2'", Unpack = "unpack it into a pipe";

    private static readonly (int At, string Magic, string Name, string Advice)[] Known =
    [
        (0, "QFI\u00fb", Qcow2, "give --format qcow2"),
        (0, "rbd diff v", "a diff", "use 'image import-diff'"),
        (0, "rbd image v2", "export format 2 of rbd", "export it with --export-format 1"),
        (0, "KDMV", "VMDK", Convert),
        (0, "# Disk DescriptorFile", "VMDK", Convert),
        (0, "vhdxfile", "VHDX", Convert),
        (0, "conectix", "VHD", Convert),
        (64, "\u007f\u0010\u00da\u00be", "VDI", Convert),
        (0, "\u001f\u008b\u0008", "gzip", Unpack),
        (0, "\u00fd7zXZ", "xz", Unpack),
        (0, "(\u00b5/\u00fd", "zstd", Unpack),
        (4, "1AY&SY", "bzip2", Unpack),
        (257, "ustar", "tar", Unpack),
    ];

    /// <summary>Returns the format that the end of a file's name gives, or null.</summary>
    public static string? OfName(string path) =>
        Array.Find([Raw, Qcow2], format => path.EndsWith("." + format, StringComparison.OrdinalIgnoreCase));

    /// <param name="format">Null = raw, unless the file looks like something else.</param>
    /// <param name="sizeBytes">Size that the disk must have; 0 = any.</param>
    public static IDiskReader Open(InputFile file, string? format, long sizeBytes = 0)
    {
        string head = Encoding.Latin1.GetString(file.Peek());
        if (head.Length == 0) { throw file.Refusal("is empty"); }
        foreach ((int at, string magic, string name, string advice) in format is null ? Known : [])
        {
            if (head.Length < at || !head.AsSpan(at).StartsWith(magic, StringComparison.Ordinal)) { continue; }
            throw new OperatorException(ExitCode.Usage,
                $"{file.Name} looks like {name}: {advice}; if it is a guest's raw disk, give --format raw");
        }
        IDiskReader reader = format == Qcow2 ? new Qcow2Reader(file) : new RawReader(file, sizeBytes);
        return sizeBytes == 0 || sizeBytes == reader.SizeBytes ? reader
            : throw file.Refusal($"holds a disk of {reader.SizeBytes} bytes, and --size says {sizeBytes}");
    }
}
