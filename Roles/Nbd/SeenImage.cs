using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nbd;

/// <summary>The state of an image on which a process may rely: that of its first read, or of its last write.</summary>
internal sealed record SeenImage(bool HasWriters, ulong OwnerGeneration, ulong ClosedGeneration, ulong SizeGeneration)
{
    public static SeenImage Of(ImageInfo info) =>
        new(info.HasWriters, info.OwnerGeneration, info.ClosedGeneration, info.SizeGeneration);
}
