using System;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>The format and the packing that the operator has stated, by --format or by the name of a file.</summary>
/// <param name="Format">Null = none is stated.</param>
/// <param name="Insists">True for --format: a raw disk may then look like anything.</param>
internal readonly record struct DiskKind(string? Format, bool IsPacked, bool Insists)
{
    private static readonly string[] Formats =
    [
        DiskFormats.Raw, DiskFormats.Qcow2, DiskFormats.Vmdk, DiskFormats.Ova, DiskFormats.Vhd, DiskFormats.Vhdx,
        DiskFormats.Vdi,
    ];

    private static readonly string[] Packings = ["gz", "xz", "zst", "bz2", "gzip", "zstd", "bzip2"];

    /// <summary>Values of --format for an import.</summary>
    public static string[] Choices => [.. Formats, "raw.gz", "raw.xz", "raw.zst", "raw.bz2"];

    public static DiskKind Of(string name, string? option) =>
        option is null ? OfName(name) : OfName("." + option) with { Insists = true };

    public static DiskKind OfName(string name)
    {
        bool isPacked = Array.IndexOf(Packings, EndingOf(name)) >= 0;
        if (isPacked) { name = name[..name.LastIndexOf('.')]; }
        string? format = EndingOf(name) switch
        {
            "qcow" or "qcow2c" => DiskFormats.Qcow2,
            "vpc" or "vhdfixed" => DiskFormats.Vhd,
            DiskFormats.Vmdk when name.EndsWith("-flat.vmdk", StringComparison.OrdinalIgnoreCase) => DiskFormats.Raw,
            string ending => Array.IndexOf(Formats, ending) >= 0 ? ending : null,
        };
        return new DiskKind(format, isPacked, Insists: false);
    }

    /// <summary>Returns the part after the last dot, in lower case.</summary>
    public static string EndingOf(string name) =>
        name.LastIndexOf('.') is >= 0 and int dot ? name[(dot + 1)..].ToLowerInvariant() : "";
}
