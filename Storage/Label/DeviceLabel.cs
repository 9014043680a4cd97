using System;

namespace Fastblock.Storage.Label;

/// <summary>Label of a device: its owner, its parts and its features.</summary>
internal sealed record DeviceLabel
{
    public required Guid Cluster { get; init; }
    public required NodeKind Kind { get; init; }
    public required uint NodeId { get; init; }
    public required Guid Device { get; init; }
    public required int Shards { get; init; }
    public required long DeviceBytes { get; init; }

    /// <summary>Start of the first shard's part in bytes.</summary>
    public required long FirstPartBytes { get; init; }

    public required long PartBytes { get; init; }
    public required ulong Sequence { get; init; }
    public required ulong RefuseFeatures { get; init; }
    public required ulong ReadOnlyFeatures { get; init; }
    public required ulong IgnoreFeatures { get; init; }
    public required long CreatedWallMillis { get; init; }

    /// <summary>Returns the start of the part of <paramref name="shard"/> on the device, in bytes.</summary>
    public long PartOffset(int shard) => FirstPartBytes + (shard * PartBytes);
}
