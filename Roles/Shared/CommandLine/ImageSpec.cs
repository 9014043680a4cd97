using System;
using System.Diagnostics.CodeAnalysis;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>An image as operators name it: <c>pool/image</c>, or <c>pool/image@snapshot</c>.</summary>
internal sealed record ImageSpec(string Pool, string Image)
{
    /// <summary>Name of a snapshot; null = the live image.</summary>
    public string? Snapshot { get; init; }

    /// <summary>The name within the pool, as a client opens it: <c>image</c> or <c>image@snapshot</c>.</summary>
    public string NameInPool => Snapshot is null ? Image : $"{Image}@{Snapshot}";

    /// <summary>The image without the snapshot.</summary>
    public ImageSpec Live => new(Pool, Image);

    /// <summary>Parses "pool/image"; both parts must be valid names.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out ImageSpec? spec)
    {
        spec = Names.TrySplit(text, out string pool, out string image) ? new ImageSpec(pool, image) : null;
        return spec is not null;
    }

    /// <summary>Same as <see cref="TryParse"/>, but throws a usage error.</summary>
    public static ImageSpec Parse(string text) => TryParse(text, out ImageSpec? spec) ? spec
        : throw new OperatorException(ExitCode.Usage, text.Split('@') is [string live, _] && TryParse(live, out _)
            ? $"'{text}' is not an image, but a snapshot: see 'fastblock snap --help'"
            : $"'{text}' is not an image: write pool/image, as in vol/demo ({Names.Rule})");

    /// <summary>Parses "pool/image" or "pool/image@snapshot", or throws a usage error.</summary>
    public static ImageSpec ParseImageOrSnapshot(string text) => text.Split('@', 2) is [string image, string snapshot]
        ? Parse(image) with { Snapshot = ParseSnapshotName(snapshot) } : Parse(text);

    /// <summary>Parses "pool/image@snapshot", or throws a usage error.</summary>
    public static ImageSpec ParseSnapshot(string text) => ParseImageOrSnapshot(text) is { Snapshot: not null } spec
        ? spec : throw new OperatorException(ExitCode.Usage,
            $"'{text}' is not a snapshot: write pool/image@snapshot, as in vol/demo@monday");

    /// <summary>Parses "image" or "image@snapshot", or throws a usage error.</summary>
    public static ImageSpec ParseInPool(string pool, string text) => text.Contains('@', StringComparison.Ordinal)
        ? ParseSnapshot($"{pool}/{text}") : new ImageSpec(pool, ParseName(text, "image"));

    /// <summary>Requires a valid name of a pool or an image; <paramref name="what"/> says which.</summary>
    public static string ParseName(string text, string what) => Names.IsValid(text) ? text
        : throw new OperatorException(ExitCode.Usage, $"'{text}' is not a {what} name: {Names.Rule}");

    public static string ParseSnapshotName(string text) => Names.IsValidSnapshot(text) ? text
        : throw new OperatorException(ExitCode.Usage, $"'{text}' is not a snapshot name: {Names.SnapshotRule}");

    public override string ToString() => $"{Pool}/{NameInPool}";
}
