using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A volume of a subsystem.</summary>
/// <param name="Nsid">Number of the volume in its subsystem, from 1.</param>
/// <param name="Snapshot">0 = the image itself.</param>
/// <param name="IsReused">True if another image has had the number: hosts may still mean that one.</param>
internal readonly record struct NamespaceInfo(uint Nsid, ImageId Image, ulong Snapshot = 0, bool IsReused = false)
{
    /// <summary>Ends the warning for an operator who gives a number to another image.</summary>
    public const string ReuseDanger = "a host that does not compare identifiers, such as SPDK, writes that image's "
        + "data into this one; detach such hosts first, and attach them again";
}
