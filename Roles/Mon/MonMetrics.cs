using System.Collections.Generic;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Mon;

/// <summary>Metrics of a monitor for Prometheus. They are read at scrape time from another thread: single numbers only,
/// each written by the reactor as a whole.</summary>
internal static class MonMetrics
{
    public static void Register(MetricsRegistry registry, MonServer server)
    {
        KeyValuePair<string, object?>[] labels = [new("mon", server.Id.Value)];
        MonCounters counters = server.Counters;
        registry.AddCounter("fastblock_mon_requests", "Requests received.", () => counters.Requests, labels);
        registry.AddCounter("fastblock_mon_refusals", "Commands refused.", () => counters.Refusals, labels);
        registry.AddCounter("fastblock_mon_transactions", "Changes of the store that were applied.",
            () => counters.Transactions, labels);
        registry.AddCounter("fastblock_mon_conflicts", "Changes that had to be decided again.",
            () => counters.Conflicts, labels);
        registry.AddCounter("fastblock_mon_handovers", "Backfills of monitors that were too far behind.",
            () => counters.StateTransfers, labels);
        registry.AddCounter("fastblock_mon_snapshots_taken", "Snapshots that this monitor has taken as the leader.",
            () => counters.SnapshotsTaken, labels);
        registry.AddCounter("fastblock_mon_snapshot_retries", "Attempts at snapshots that had to be given up.",
            () => counters.SnapshotRetries, labels);
        registry.AddGauge("fastblock_mon_leader", "1 when this monitor leads.", () => counters.IsLeader, labels);
        registry.AddGauge("fastblock_mon_revision", "Revision of the store.", () => counters.Revision, labels);
        registry.AddGauge("fastblock_mon_connections", "Connections of clients, OSDs and tools.",
            () => counters.Sessions, labels);
        registry.AddGauge("fastblock_mon_queued_commands", "Commands waiting for their turn.",
            () => counters.Queued, labels);
        registry.AddGauge("fastblock_mon_pgs_clean",
            "PGs with all replicas where they should be; 0 where the monitor does not lead.",
            () => counters.PgsClean, labels);
        registry.AddGauge("fastblock_mon_pgs_degraded", "PGs that miss a replica; 0 where the monitor does not lead.",
            () => counters.PgsDegraded, labels);
        registry.AddGauge("fastblock_mon_pgs_misplaced",
            "PGs that wait to be moved; 0 where the monitor does not lead.", () => counters.PgsMisplaced, labels);
        registry.AddGauge("fastblock_mon_pgs_recovering",
            "PGs that are being moved or filled; 0 where the monitor does not lead.",
            () => counters.PgsRecovering, labels);
        registry.AddGauge("fastblock_mon_pgs_inactive",
            "PGs without a leader or a majority; 0 where the monitor does not lead.",
            () => counters.PgsInactive, labels);
        registry.AddGauge("fastblock_mon_recovery_left_bytes",
            "Still to be copied to replicas; 0 where the monitor does not lead.",
            () => counters.RecoveryBytesLeft, labels);
        registry.AddGauge("fastblock_mon_recovery_bytes_per_second",
            "How fast replicas are backfilled; 0 where the monitor does not lead.",
            () => counters.RecoveryBytesPerSecond, labels);
        registry.AddGauge("fastblock_mon_recovery_left_seconds",
            "How long that will take, as 'status' shows it; -1 = not known.",
            () => counters.RecoverySecondsLeft, labels);
    }
}
