using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>Label of a device: its owner, its parts and its features.</summary>
internal sealed record DeviceLabel
{
    /// <summary>More than the margin and the rounding of parts can leave at the end of a device.</summary>
    private const long RestBytesMax = 64 * Units.MiB;

    public required Guid Cluster { get; init; }
    public required NodeKind Kind { get; init; }
    public required uint NodeId { get; init; }
    public required Guid Device { get; init; }
    public required int Shards { get; init; }
    public required long DeviceBytes { get; init; }

    /// <summary>Start of the first shard's part in bytes.</summary>
    public required long FirstPartBytes { get; init; }

    /// <summary>Bytes of a part as it was formatted, without extensions.</summary>
    public required long PartBytes { get; init; }
    public required ulong Sequence { get; init; }
    public required ulong RefuseFeatures { get; init; }
    public required ulong ReadOnlyFeatures { get; init; }
    public required ulong IgnoreFeatures { get; init; }
    public required long CreatedWallMillis { get; init; }

    /// <summary>Room that was added at the end of the device, oldest first.</summary>
    public IReadOnlyList<LabelExtension> Extensions { get; init; } = [];

    /// <summary>Bytes that the extensions add to the data region of each shard.</summary>
    public long AddedBytes
    {
        get
        {
            long sum = 0;
            for (int i = 0; i < Extensions.Count; i++) { sum += Extensions[i].PieceBytes; }
            return sum;
        }
    }

    /// <summary>Size of the device as far as it is in use. Below <see cref="DeviceBytes"/> only if a limit has kept the
    /// shards from taking all of an extension.</summary>
    public long UsedBytes => Extensions is [.., var last] && last.PieceOf(Shards - 1).EndBytes is var end
        && DeviceBytes - end > RestBytesMax ? end : DeviceBytes;

    /// <summary>Returns the ranges of the device that make up the part of a shard.</summary>
    public DevicePiece[] PiecesOf(int shard)
    {
        DevicePiece[] pieces = new DevicePiece[1 + Extensions.Count];
        pieces[0] = new DevicePiece(PartOffset(shard), PartBytes);
        for (int i = 0; i < Extensions.Count; i++) { pieces[1 + i] = Extensions[i].PieceOf(shard); }
        return pieces;
    }

    /// <summary>Returns the start of the part of <paramref name="shard"/> on the device, in bytes.</summary>
    public long PartOffset(int shard) => FirstPartBytes + (shard * PartBytes);
}
