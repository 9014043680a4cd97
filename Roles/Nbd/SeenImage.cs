using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nbd;

/// <summary>The state of an image on which a process may rely: that of its first read, or of its last write.</summary>
internal sealed record SeenImage(bool HasWriters, ulong OwnerGeneration, ulong ClosedGeneration, ulong SizeGeneration)
{
    /// <summary>Total time since then for which the process has had no connection to the image.</summary>
    public long AwayNanos { get; init; }

    /// <summary>True if <see cref="OwnerGeneration"/> is from a failed attempt of this process. Its release changes
    /// the closed generation at some later time.</summary>
    public bool IsOfUnusedGrant { get; init; }

    public static SeenImage Of(ImageInfo info) =>
        new(info.HasWriters, info.OwnerGeneration, info.ClosedGeneration, info.SizeGeneration);
}
