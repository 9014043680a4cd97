using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Migration;

/// <summary>Brings the monitors' records of any earlier release to what this one expects. Nothing is copied. See
/// docs/design/monitors.md, "Levels".</summary>
internal static class MonMigration
{
    /// <summary>Flags that earlier releases set on first use. This release reads none of them. A leader of 0.4.0 would
    /// run no schedules without them, and would admit older servers.</summary>
    public const ulong Flags = (ulong)ClusterFlag.Snapshots | (ulong)ClusterFlag.Splits | (ulong)ClusterFlag.Sums;

    /// <returns>The record that a leader must commit before it decides anything; null if the present one will do.
    /// </returns>
    public static ClusterInfo? Migrate(ClusterInfo cluster) =>
        (cluster.Flags & Flags) == Flags ? null : cluster with { Flags = cluster.Flags | Flags };
}
