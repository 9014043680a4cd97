using Fastblock.Native.Base;

namespace Fastblock.Tests.Sim.Harness;

/// <summary>How a seed is run, beside the seed itself: part of what a replay must repeat.</summary>
internal sealed record SimOptions
{
    /// <summary>Trouble lasts so long, and the load is spread over it; 0 = the seed decides (some seconds).</summary>
    public int TroubleSeconds { get; init; }

    /// <summary>True if the devices of OSDs are nearly full.</summary>
    public bool IsRoomShort { get; init; }

    /// <summary>True if OSDs differ in their number of shards.</summary>
    public bool HasOwnShards { get; init; }

    /// <summary>True if half of the seeds have bands and narrow watches.</summary>
    public bool HasBands { get; init; }

    /// <summary>These options as the runner takes them, each after a space. The defect is left out.</summary>
    public string Arguments =>
        $"{(TroubleSeconds == 0 ? "" : $" --virtual-seconds {TroubleSeconds}")}{(IsRoomShort ? " --full" : "")}"
        + (HasOwnShards ? " --own-shards" : "") + (HasBands ? " --bands" : "");

    /// <summary>The defect that is switched on.</summary>
    public SabotageKind Sabotage { get; init; }

    /// <summary>Every event goes to this file; null = no file.</summary>
    public string? TracePath { get; init; }
}
