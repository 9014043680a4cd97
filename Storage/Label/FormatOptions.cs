using System;

namespace Fastblock.Storage.Label;

/// <summary>Options of <see cref="LabelledDevice.FormatAsync"/>.</summary>
internal sealed record FormatOptions
{
    public required Guid Cluster { get; init; }
    public required NodeKind Kind { get; init; }

    /// <summary>OSD or monitor number.</summary>
    public required uint NodeId { get; init; }

    /// <summary>New, random uuid for each format of a device. It exposes old contents.</summary>
    public required Guid Device { get; init; }

    /// <summary>Number of equal parts of the device; monitors use 1.</summary>
    public int Shards { get; init; } = 1;

    /// <summary>Log size of each shard in bytes; 0 = part / 8 within [32 MiB, 4 GiB] for an OSD,
    /// the whole part for a monitor.</summary>
    public long LogBytes { get; init; }

    /// <summary>Segment size of the log in bytes; 0 = log / 16, a power of two within [1 MiB, 4 MiB].</summary>
    public int SegmentBytes { get; init; }

    /// <summary>True = the shards stay out of the <see cref="Margins"/>, if the device is large enough.</summary>
    public bool HasMargins { get; init; }

    /// <summary>Time of the format in milliseconds since 1970, for people only.</summary>
    public long CreatedWallMillis { get; init; }

    /// <summary>True = format even if the device carries a valid label.</summary>
    public bool Force { get; init; }
}
