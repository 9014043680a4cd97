using System.Collections.Generic;
using Fastblock.Net.Transport.Rdma;

namespace Fastblock.Roles.Shared.Metrics;

/// <summary>Metrics that say which way the I/O of a process takes.</summary>
internal static class RdmaMetrics
{
    public static void Register(MetricsRegistry registry)
    {
        for (int i = 0; i < 4; i++)
        {
            bool isWithClient = i >= 2, isByRdma = i % 2 == 1;
            registry.AddGauge("fastblock_net_connections", "Connections for I/O that are up now, by peer and way.",
                () => RdmaCounters.Sum(one => one.Connections(isWithClient, isByRdma)),
                new KeyValuePair<string, object?>("peer", isWithClient ? "client" : "osd"),
                new KeyValuePair<string, object?>("way", isByRdma ? "rdma" : "tcp"));
        }
        const string Sent = "fastblock_net_rdma_sent_bytes";
        const string Help = "Bytes sent by RDMA: copied into messages, or direct from buffer to buffer.";
        registry.AddCounter(Sent, Help, () => RdmaCounters.Sum(one => one.CopiedBytes),
            new KeyValuePair<string, object?>("how", "copied"));
        registry.AddCounter(Sent, Help, () => RdmaCounters.Sum(one => one.DirectBytes),
            new KeyValuePair<string, object?>("how", "direct"));
        registry.AddCounter("fastblock_net_rdma_failures",
            "Times that RDMA could not be added to a connection, or broke.", () => RdmaCounters.Sum(one => one.Failures));
    }
}
