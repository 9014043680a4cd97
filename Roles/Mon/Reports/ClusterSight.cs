using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>The result of one monitor's look at the cluster. Nothing in it is changed afterwards: any thread may read
/// it.</summary>
internal sealed record ClusterSight
{
    /// <summary>Id of the monitor that looked.</summary>
    public uint Mon { get; init; }

    /// <summary>The monitors as far as this one knows them, even without a leader.</summary>
    public IReadOnlyList<MonInfo> Mons { get; init; } = [];

    public bool Leads { get; init; }

    /// <summary>Reason why the look brought no overview.</summary>
    public SightGap Gap { get; init; }

    /// <summary>With a gap, an earlier overview or null.</summary>
    public OverviewResult? Overview { get; init; }

    /// <summary>Time at which the leader made the overview, by this monitor's clock.</summary>
    public long MadeNanos { get; init; }
}
