using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Upkeep;

/// <summary>Has each PG of an upgraded cluster scrub its blocks with plain CRCs once
/// (docs/design/object-store.md, "Checksums").</summary>
internal sealed class ChecksumUpgrade(MonFacts facts)
{
    /// <summary>Time without progress for which health stays silent. Operators wait for HEALTH_OK, and a scrub of
    /// large disks takes days.</summary>
    public const long PatienceNanos = 3600 * Units.NanosPerSecond;

    private const long LookNanos = 60 * Units.NanosPerSecond;

    private (int PgsLeft, ulong Objects) _progress;
    private long _progressNanos;
    private long _nextLookNanos;

    /// <summary>Returns the record of a cluster whose level rises. It needs the scrub even if it has sums: nothing
    /// tells which release has made it, and the previous one compared neither the blocks of snapshots nor those of busy
    /// objects.</summary>
    public static ClusterInfo Begin(ClusterInfo cluster, long wallMillis) =>
        cluster with { ScrubDueMillis = Math.Max(1, wallMillis) };

    /// <summary>Notes the scrubs' progress, and ends the upgrade when the leaders of all PGs have reported theirs.
    /// </summary>
    public async ReactorTask FollowAsync(MonChanges changes, long nowNanos)
    {
        if (facts.Map.Cluster is not { ScrubDueMillis: not 0 }) { return; }
        if (nowNanos >= _nextLookNanos)
        {
            _nextLookNanos = nowNanos + LookNanos;
            (int, ulong) progress = await MeasureAsync();
            if (progress != _progress) { _progressNanos = nowNanos; }
            _progress = progress;
        }
        foreach (PgInfo pg in facts.Map.Pgs)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!IsScrubbed(pg)) { return; }
        }
        changes.Put(MapKeys.Cluster, (facts.Map.Cluster with { ScrubDueMillis = 0 }).ToBytes());
    }

    /// <summary>Lists for health what has made no progress for long.</summary>
    public List<string> ListStalled(long nowNanos)
    {
        ClusterInfo cluster = facts.Map.Cluster!;
        long dueForMillis = facts.ReadWallMillis() - cluster.ScrubDueMillis;
        if (cluster.ScrubDueMillis == 0 || dueForMillis <= PatienceNanos / Units.NanosPerMilli) { return []; }
        bool isStalled = nowNanos - Math.Max(_progressNanos, facts.SinceNanos) > PatienceNanos;
        return isStalled ? [$"PGs whose first scrub since the upgrade makes no progress: {_progress.PgsLeft}"] : [];
    }

    /// <summary>Counts the PGs that are not scrubbed yet, and the objects that their passes have compared.</summary>
    private async ReactorTask<(int PgsLeft, ulong Objects)> MeasureAsync()
    {
        int left = 0;
        ulong objects = 0;
        foreach (PgInfo pg in facts.Map.Pgs)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (IsScrubbed(pg)) { continue; }
            left++;
            objects = unchecked(objects + (facts.LeaderStat(pg)?.ScrubObjects ?? 0));
        }
        return (left, objects);
    }

    private bool IsScrubbed(PgInfo pg) => facts.LeaderStat(pg) is { OldBlocksChecked: true };
}
