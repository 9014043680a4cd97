using System;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>Stored description of a volume, which outlives the process.</summary>
internal sealed record VolumeSpec(string Name, ImageSpec Image, bool IsReadOnly)
{
    /// <summary>Smallest I/O that the disk reports to its guest: 512 or 4096. Raised to the image's sectors.</summary>
    public int BlockBytes { get; init; } = 512;

    /// <summary>Cores of which one is to serve the first queue; 0 = any.</summary>
    public ulong CoreMask { get; init; }

    /// <summary>Id of the image, because another image may now have its name; 0 = not known yet.</summary>
    public ulong ImageId { get; init; }

    /// <summary>The same for a snapshot; 0 = the live image.</summary>
    public ulong SnapshotId { get; init; }

    /// <summary>True while the guest runs on another host: it will migrate here, or has migrated away. The image is
    /// taken only when the guest starts here.</summary>
    public bool IsIncoming { get; init; }

    /// <summary>Instance of this process when it started to give the image back. If it ended before that was done, the
    /// next process may still take the image.</summary>
    public Guid GivenBackBy { get; init; }

    /// <summary>True if another client has taken the image over. The guest may still run, and must never
    /// write to the image again.</summary>
    public bool IsLost { get; init; }

    /// <summary>Limits of this volume alone. Those of the image hold, too.</summary>
    public IoLimits Limits { get; init; } = IoLimits.None;
}
