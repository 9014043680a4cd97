using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Osd;

/// <summary>Metrics of an OSD for Prometheus: the shards' own plain counters, read at scrape time.</summary>
internal static class OsdMetrics
{
    /// <summary>Starts to serve metrics; returns null if <paramref name="address"/> is empty.</summary>
    public static MetricsServer? TryServe(OsdServer server, MetricsRegistry registry, string address, MetricsKeys keys,
        Func<(bool IsHealthy, string Text)> health, Log log)
    {
        server.OnStarted = () => Register(registry, server);
        return MetricsEndpoint.TryServe(address, registry, health,
            keys with { AreKeysRequired = () => server.Keys is not { IsKnownToBeOpen: true } }, log);
    }

    /// <summary>Returns the line of /health; from any thread.</summary>
    public static (bool IsHealthy, string Text) HealthOf(OsdServer server) =>
        server.Failure != Errno.None ? (false, $"failed: {server.Failure}")
        : server.WaitsFor is { Length: > 0 } why ? (false, $"the monitors do not let this OSD in yet: {why}")
            : (true, "ok");

    private static void Register(MetricsRegistry registry, OsdServer server)
    {
        foreach (OsdShard shard in server.Shards)
        {
            KeyValuePair<string, object?>[] labels =
            [
                new("osd", server.Identity!.Id.Value),
                new("shard", shard.Index),
            ];
            OsdCounters counters = shard.Counters;
            registry.AddCounter("fastblock_osd_reads", "Reads answered.", () => counters.Reads, labels);
            registry.AddHistogram("fastblock_osd_read_latency", "From the arrival of a read to its answer.",
                counters.ReadLatency, labels);
            registry.AddHistogram("fastblock_osd_write_latency",
                "From the arrival of a write to its answer: merged, replicated, applied.",
                counters.WriteLatency, labels);
            foreach ((string stage, LatencyHistogram nanos) in
                ((string, LatencyHistogram)[])[("wait", counters.WriteWait), ("storage", counters.WriteStorage),
                    ("majority", counters.WriteMajority)])
            {
                registry.AddHistogram("fastblock_osd_write_stage",
                    "The parts of a write's latency: until it is logged, until the log has it, until a majority has.",
                    nanos, [.. labels, new("stage", stage)]);
            }
            registry.AddCounter("fastblock_osd_read_bytes", "Bytes of reads answered.",
                () => counters.ReadBytes, labels);
            registry.AddCounter("fastblock_osd_writes", "Writes, discards and session changes acknowledged.",
                () => counters.Writes, labels);
            registry.AddCounter("fastblock_osd_write_bytes", "Bytes of writes acknowledged.",
                () => counters.WriteBytes, labels);
            registry.AddCounter("fastblock_osd_partial_writes",
                "Writes and discards of clients that cover a block only in part: existing data was read first.",
                () => counters.PartialWrites, labels);
            registry.AddCounter("fastblock_osd_checksum_mismatches", "Writes that arrived damaged.",
                () => counters.ChecksumMismatches, labels);
            registry.AddCounter("fastblock_osd_read_errors", "Blocks that the device did not give back undamaged.",
                () => counters.ReadErrors, labels);
            registry.AddCounter("fastblock_osd_repaired_blocks",
                "Damaged blocks that were written again from a good copy.", () => counters.RepairedBlocks, labels);
            registry.AddCounter("fastblock_osd_reads_by_follower", "Reads served for PGs that this OSD follows in.",
                () => counters.ReadsByFollower, labels);
            registry.AddCounter("fastblock_osd_forwarded_requests",
                "Requests passed on to a leader that their client does not reach.", () => counters.Forwarded, labels);
            registry.AddHistogram("fastblock_osd_split_pause",
                "Time in which a split kept half of a PG from being served.", counters.SplitPause, labels);
            registry.AddHistogram("fastblock_osd_share_wait",
                "Waits of requests for their image's turn; not part of the latencies.", counters.ShareWait, labels);
            registry.AddCounter("fastblock_osd_share_refusals",
                "Requests sent back because too many of their image waited.", () => counters.ShareRefusals, labels);
            registry.AddGauge("fastblock_osd_share_bound",
                "Unanswered work that busy images may have, in requests of 4 KiB; 0 = no bound.",
                () => shard.Shares.Bound, labels);
            registry.AddGauge("fastblock_osd_shunned", "1 while the shard leads only where no other OSD can.",
                () => shard.Host.IsShunned ? 1 : 0, labels);
            registry.AddGauge("fastblock_osd_device_read_seconds", "Recent time of the device for a read.",
                () => (double)shard.Outliers.ReadNanos / Units.NanosPerSecond, labels);
            registry.AddGauge("fastblock_osd_device_write_seconds",
                "Recent time of the device for a write; 0 = there was none of late.",
                () => (double)shard.Outliers.WriteNanos / Units.NanosPerSecond, labels);
            registry.AddCounter("fastblock_osd_reads_from_peers",
                "Reads of damaged blocks answered from another replica.", () => counters.ReadsFromPeers, labels);
            registry.AddGauge("fastblock_osd_damaged_blocks", "Blocks known to be damaged and not repaired yet.",
                () => shard.Repairs.Known, labels);
            registry.AddGauge("fastblock_osd_unrepairable_blocks",
                "Damaged blocks of which no replica has a good copy.", () => shard.Repairs.Hopeless, labels);
            registry.AddCounter("fastblock_osd_scrubbed_bytes", "Data read and checked for scrubs.",
                () => counters.ScrubbedBytes, labels);
            registry.AddCounter("fastblock_osd_scrubbed_objects", "Objects that scrubs led by this OSD compared.",
                () => counters.ScrubbedObjects, labels);
            registry.AddCounter("fastblock_osd_scrub_differences",
                "Objects whose replicas differ although each matches its checksums.",
                () => counters.ScrubDifferences, labels);
            registry.AddCounter("fastblock_osd_repaired_differences",
                "Objects whose replicas differed and were brought in line.",
                () => counters.RepairedDifferences, labels);
            registry.AddCounter("fastblock_osd_recovered_objects", "Objects taken over from other replicas.",
                () => counters.RecoveredObjects, labels);
            registry.AddCounter("fastblock_osd_recovered_bytes", "Data taken over from other replicas.",
                () => counters.RecoveredBytes, labels);
            registry.AddCounter("fastblock_osd_handed_over_objects",
                "Objects sent to other replicas that the log no longer reached.",
                () => counters.HandedOverObjects, labels);
            registry.AddCounter("fastblock_osd_handed_over_bytes",
                "Data sent to other replicas that the log no longer reached.", () => counters.HandedOverBytes, labels);
            registry.AddGauge("fastblock_osd_recoveries_in", "Replicas here that are being backfilled now.",
                () => shard.Recovery.In, labels);
            registry.AddGauge("fastblock_osd_recoveries_out", "Replicas elsewhere that PGs led here fill now.",
                () => shard.Recovery.Out, labels);
            registry.AddGauge("fastblock_osd_recoveries_waiting",
                "Backfills of PGs led here that wait until others have ended.", () => shard.Recovery.Waiting, labels);
            registry.AddGauge("fastblock_osd_recovery_budget_bytes_per_second",
                "What may be copied at present beside clients; 0 = no limit, no client is there.",
                () => shard.Recovery.BytesPerSecond, labels);
            TransportCounters net = shard.Transport.Counters;
            registry.AddCounter("fastblock_osd_net_frames_sent", "Messages sent, to peers, clients and monitors.",
                () => net.FramesSent, labels);
            registry.AddCounter("fastblock_osd_net_frames_received", "Messages received.",
                () => net.FramesReceived, labels);
            registry.AddCounter("fastblock_osd_net_sent_bytes", "Bytes of the messages sent.",
                () => net.BytesSent, labels);
            registry.AddCounter("fastblock_osd_checksum_misses",
                "Reads that took a second one for their checksums: osd.checksum_cache_mib is small for what is read "
                    + "often.",
                () => shard.Objects.Statistics.CrcPageMisses, labels);
            registry.AddGauge("fastblock_osd_writes_once", "Always 1: small writes are written once.", () => 1, labels);
            registry.AddGauge("fastblock_osd_scattered_bytes",
                "Data that small writes have scattered, from when it leaves the log until it is gathered.",
                () => (double)shard.Objects.ScatteredBytes, labels);
            registry.AddGauge("fastblock_osd_snapshot_bytes", "Blocks that only snapshots need, with their tables.",
                () => (double)shard.Objects.Budget.Kept * Units.BlockBytes, labels);
            registry.AddGauge("fastblock_osd_snapshot_memory_bytes", "Memory that objects take for their snapshots.",
                () => shard.Objects.History.MemoryBytes, labels);
            registry.AddGauge("fastblock_osd_snapshot_trims",
                "Parts of images, one for each PG, that still hold blocks of removed snapshots.",
                () => shard.Objects.History.Catalog.DueCount + (shard.Objects.History.Trimmer.IsRunning ? 1 : 0),
                labels);
            registry.AddCounter("fastblock_osd_bad_place_pages",
                "Tables of scattered data that the device did not give back undamaged.",
                () => shard.Objects.Statistics.BadPlacePages, labels);
            registry.AddCounter("fastblock_osd_gathered_bytes", "Scattered data that was copied together again.",
                () => shard.Objects.Statistics.SlotsGathered * shard.Objects.Options.AuBytes, labels);
            registry.AddCounter("fastblock_osd_device_read_bytes",
                "Bytes read from the device, for clients and otherwise.", () => shard.Part.BytesRead, labels);
            registry.AddCounter("fastblock_osd_device_written_bytes",
                "Bytes written to the device: log, data, and what moves from the one to the other.",
                () => shard.Part.BytesWritten, labels);
            foreach ((string use, Func<double> bytes) in ((string, Func<double>)[])
            [
                ("objects", () => shard.Objects.Onodes.MemoryBytes + shard.Kv.MemoryBytes),
                ("log", () => shard.Objects.Overlay.MemoryBytes + shard.SharedLog.IndexBytes),
                ("checksums", () => shard.Objects.CrcPages.MemoryBytes),
                ("buffers", () => shard.Reactor.Buffers.RegionBytes),
            ])
            {
                registry.AddGauge("fastblock_osd_memory_bytes",
                    "Memory outside of the runtime's heap: records of objects, of blocks in the log, checksums, "
                        + "buffers.",
                    bytes, [.. labels, new("use", use)]);
            }
            registry.AddGauge("fastblock_osd_size_bytes", "Space for data.", () => shard.Objects.TotalBytes, labels);
            registry.AddGauge("fastblock_osd_used_bytes", "Space taken, by data that lies in the log still as well.",
                () => shard.Objects.HeldBytes, labels);
            registry.AddGauge("fastblock_osd_log_size_bytes", "Size of the log.",
                () => shard.SharedLog.TotalBytes, labels);
            registry.AddGauge("fastblock_osd_log_used_bytes", "Log that cannot be re-used yet.",
                () => shard.SharedLog.UsedBytes, labels);
            registry.AddGauge("fastblock_osd_log_record_bytes",
                "Log that live records take. Above a third of the log the shard is full.",
                () => shard.Kv.LogBytes, labels);
            registry.AddGauge("fastblock_osd_sessions", "Sessions of images, summed over the replicas here.",
                () => shard.LastRecords.Sessions, labels);
            registry.AddGauge("fastblock_osd_pgs", "Placement groups with a replica here.",
                () => shard.Pgs.Count, labels);
        }
    }
}
