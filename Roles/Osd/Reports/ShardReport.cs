using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Reports;

/// <summary>A shard's part of the next heartbeat. The shard makes it, hands it over, and does
/// not change it afterwards.</summary>
/// <param name="Shard">Index of the shard.</param>
/// <param name="IsFull">True if all PGs are listed, not only those that changed.</param>
/// <param name="Pgs">Statistics of the PGs.</param>
/// <param name="SizeBytes">Total bytes for data.</param>
/// <param name="UsedBytes">Bytes in use.</param>
/// <param name="Corruptions">Damaged records and blocks found since the start.</param>
internal sealed record ShardReport(
    int Shard, bool IsFull, IReadOnlyList<PgStat> Pgs, long SizeBytes, long UsedBytes, long Corruptions)
{
    /// <summary>True if the shard takes no new data.</summary>
    public bool HasNoRoom { get; init; }

    /// <summary>Time at which the shard last refused a client for lack of space; null = never.</summary>
    public long? RefusedForRoomAtNanos { get; init; }

    public ShardRecords? Records { get; init; }

    /// <summary>The images that take the most room in the PGs that the shard leads.</summary>
    public IReadOnlyList<ImageBytes> LargestImages { get; init; } = [];

    /// <summary>Room in the storage below the whole device, such as a file system.</summary>
    public DeviceRoom Room { get; init; }

    /// <summary>True if the device has long left a request unanswered.</summary>
    public bool IsHung { get; init; }

    public OsdCondition Condition { get; init; } = new();

    public PeerReport Peers { get; init; } = PeerReport.Empty;

    /// <summary>Position of the shard's log.</summary>
    public LogPosition Position { get; init; }

    /// <summary>Runs of that log, by which the monitors' word is judged.</summary>
    public ShardRuns? Runs { get; init; }

    /// <summary>True if the shard waits for the monitors to confirm its position.</summary>
    public bool HasDispute { get; init; }

    /// <summary>True if a PG with other voters has a leader.</summary>
    public bool HasWorkingPg { get; init; }
}
