using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Client.FrontEnd;

/// <summary>Registers the client metrics of an image, the same for every front end.
/// docs/reference/metrics.md lists the names.</summary>
internal static class ClientMetrics
{
    /// <param name="cores">Counters of the image's client on each core; the sum is reported. Called at each
    /// scrape, on the scrape's thread.</param>
    /// <param name="inFlight">I/Os submitted and not completed.</param>
    /// <param name="label">Distinguishes this image, or this core, from the others of the process.</param>
    public static void Register(MetricsRegistry metrics, Func<IEnumerable<ImageClientStats>> cores, Func<long> inFlight,
        KeyValuePair<string, object?> label)
    {
        Count("fastblock_client_requests", "Requests sent to OSDs, repetitions included.", client => client.Sent);
        Count("fastblock_client_repeated_requests", "Requests sent to OSDs again.", client => client.Resent);
        Count("fastblock_client_timeouts", "Requests that were not answered in time.", client => client.TimedOut);
        Count("fastblock_client_redirects", "Answers of OSDs that do not lead the PG.", client => client.Redirected);
        Count("fastblock_client_checksum_errors", "Payloads that were damaged on the way.",
            client => client.ReadChecksumErrors + client.WriteChecksumErrors);
        Count("fastblock_client_inherited_bytes", "Bytes that a clone has read from its ancestors.",
            client => client.InheritedBytes);
        RegisterWaits(metrics, cores, label);
        AddStages("read", client => client.ReadStages);
        AddStages("write", client => client.WriteStages);
        metrics.AddGauge("fastblock_client_io_in_flight", "I/Os submitted and not completed.", () => inFlight(), label);

        void Count(string name, string help, Func<ImageClientStats, long> read) =>
            metrics.AddCounter(name, help, () => cores().Sum(read), label);

        void AddStages(string op, Func<ImageClientStats, RequestStages> read)
        {
            foreach ((string stage, _) in new RequestStages().All)
            {
                metrics.AddHistogram("fastblock_client_stage",
                    "The parts of a request's latency: in the client's queue, on the way, and at the OSD.",
                    () => Sum(cores().Select(client => Array.Find(read(client).All, one => one.Name == stage).Nanos)),
                    label, new("op", op), new("stage", stage));
            }
        }
    }

    /// <summary>Registers the waits for limits and for room.</summary>
    public static void RegisterWaits(MetricsRegistry metrics, Func<IEnumerable<ImageClientStats>> cores,
        params KeyValuePair<string, object?>[] labels)
    {
        metrics.AddCounter("fastblock_client_throttled", "I/Os that have had to wait for a limit.",
            () => cores().Sum(client => client.Throttled), labels);
        metrics.AddCounter("fastblock_client_throttled_seconds", "Sum of the waits of I/Os for a limit.",
            () => cores().Sum(client => client.ThrottledMicros) / 1_000_000, labels);
        metrics.AddCounter("fastblock_client_waits_for_room",
            "Times that a write found no free space, and waited a second.",
            () => cores().Sum(client => client.WaitsForRoom), labels);
    }

    /// <summary>Returns a single histogram without copying it: a histogram takes 18 KB, and most images have only one
    /// client.</summary>
    private static LatencyHistogram Sum(IEnumerable<LatencyHistogram> parts)
    {
        LatencyHistogram? first = null, sum = null;
        foreach (LatencyHistogram part in parts)
        {
            if (first is null)
            {
                first = part;
                continue;
            }
            if (sum is null)
            {
                sum = new LatencyHistogram();
                sum.Add(first);
            }
            sum.Add(part);
        }
        return sum ?? first ?? new LatencyHistogram();
    }
}
