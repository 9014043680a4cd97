using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nbd;

/// <summary>The state of an image on which a connection may rely.</summary>
internal sealed record SeenImage(bool HasWriters, ulong OwnerGeneration, ulong ClosedGeneration, ulong SizeGeneration)
{
    /// <summary>True if <see cref="OwnerGeneration"/> is from a failed attempt of this connection. Its release changes
    /// the closed generation at some later time.</summary>
    public bool IsOfUnusedGrant { get; init; }

    public static SeenImage Of(ImageInfo info) =>
        new(info.HasWriters, info.OwnerGeneration, info.ClosedGeneration, info.SizeGeneration);
}
