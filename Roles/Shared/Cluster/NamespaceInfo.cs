using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A volume of a subsystem.</summary>
/// <param name="Nsid">Number of the volume in its subsystem, from 1.</param>
/// <param name="Snapshot">0 = the image itself.</param>
/// <param name="IsReused">True if a version up to 0.4.0 has given it the number of another image. Hosts may still mean
/// that one, so gateways do not serve it.</param>
/// <param name="HasLargeBlocks">True if blocks have 4,096 bytes, not 512. For hosts that is another volume, with
/// another UUID: docs/design/front-ends.md, "Block sizes".</param>
/// <param name="IsReadOnly">True if the hosts of this subsystem may not write.</param>
internal readonly record struct NamespaceInfo(uint Nsid, ImageId Image, ulong Snapshot = 0, bool IsReused = false,
    bool HasLargeBlocks = false, bool IsReadOnly = false)
{
    /// <summary>Bit of <see cref="Variant"/>.</summary>
    public const ulong LargeBlocks = 1UL << 63;

    /// <summary>Bit of the number in a request to add a volume.</summary>
    public const uint LargeBlocksAsked = 1u << 31;

    /// <summary>Bit beside <see cref="Variant"/> in a record. An older gateway then does not serve it.</summary>
    public const ulong ReadOnly = 1UL << 62;

    /// <inheritdoc cref="LargeBlocksAsked"/>
    public const uint ReadOnlyAsked = 1u << 30;

    public int BlockBytes => HasLargeBlocks ? Units.BlockBytes : Units.SectorBytes;

    /// <summary>Tells the volumes of one image apart. Records have it in the place of the snapshot.</summary>
    public ulong Variant => Snapshot | (HasLargeBlocks ? LargeBlocks : 0);

    /// <summary>True if hosts take both for one volume.</summary>
    public bool IsSameAs(in NamespaceInfo other) => Image == other.Image && Variant == other.Variant;
}
