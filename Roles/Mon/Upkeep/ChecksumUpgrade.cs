using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Upkeep;

/// <summary>Gives an upgraded cluster block sums, and has each PG scrub its blocks with plain CRCs once
/// (docs/design/object-store.md, "Checksums").</summary>
internal static class ChecksumUpgrade
{
    /// <summary>Time for which health stays silent. Operators wait for HEALTH_OK between the steps of an upgrade.
    /// </summary>
    public const long PatienceNanos = 3600 * Units.NanosPerSecond;

    /// <summary>Returns the record of a cluster whose level rises. It needs the scrub even if it has sums: the previous
    /// release compared neither the blocks of snapshots nor those of busy objects.</summary>
    public static ClusterInfo Begin(ClusterInfo cluster, long wallMillis) =>
        cluster.With(ClusterFlag.Sums) with { ScrubDueMillis = Math.Max(1, wallMillis) };

    /// <summary>Ends the upgrade when the leaders of all PGs have reported their scrubs.</summary>
    public static async ReactorTask FinishAsync(MonFacts facts, MonChanges changes)
    {
        if (facts.Map.Cluster is not { ScrubDueMillis: not 0 }) { return; }
        foreach (PgInfo pg in facts.Map.Pgs)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!IsScrubbed(facts, pg)) { return; }
        }
        changes.Put(MapKeys.Cluster, (facts.Map.Cluster with { ScrubDueMillis = 0 }).ToBytes());
    }

    /// <summary>Lists for health what has been outstanding for long.</summary>
    public static async ReactorTask<List<string>> ListOverdueAsync(MonFacts facts, long nowNanos)
    {
        ClusterInfo cluster = facts.Map.Cluster!;
        if (!cluster.HasOwnLevel && !cluster.Has(ClusterFlag.Sums) && nowNanos - facts.SinceNanos > PatienceNanos)
        {
            return ["new blocks get plain CRCs until all monitors and OSDs are upgraded"];
        }
        long dueForMillis = facts.ReadWallMillis() - cluster.ScrubDueMillis;
        if (cluster.ScrubDueMillis == 0 || dueForMillis <= PatienceNanos / Units.NanosPerMilli) { return []; }
        int left = 0;
        foreach (PgInfo pg in facts.Map.Pgs)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!IsScrubbed(facts, pg)) { left++; }
        }
        return left == 0 ? [] : [$"PGs whose first scrub since the upgrade has not ended: {left}"];
    }

    private static bool IsScrubbed(MonFacts facts, PgInfo pg) => facts.LeaderStat(pg) is { OldBlocksChecked: true };
}
