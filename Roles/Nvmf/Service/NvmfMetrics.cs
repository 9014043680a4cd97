using System;
using System.Collections.Generic;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>Metrics of a gateway. docs/reference/metrics.md lists the names.</summary>
internal sealed class NvmfMetrics(MetricsRegistry metrics, Gateway gateway)
{
    private readonly Dictionary<(string Nqn, uint Nsid), GatewayVolume> _known = [];

    /// <summary>Registers what each core counts.</summary>
    public void RegisterCores()
    {
        metrics.AddGauge("fastblock_nvmf_controllers", "Hosts connected now, once for each path.",
            () => gateway.ControllerCount);
        foreach (TargetCore core in gateway.Cores)
        {
            KeyValuePair<string, object?> label = new("core", core.Index);
            metrics.AddGauge("fastblock_nvmf_queues", "Connections now: one for each queue of a host.",
                () => core.QueueCount, label);
            metrics.AddGauge("fastblock_nvmf_rdma_queues", "Connections over RDMA now.", () => core.RdmaCount, label);
            metrics.AddCounter("fastblock_nvmf_connections", "Connections accepted.", () => core.Stats.Connections,
                label);
            metrics.AddCounter("fastblock_nvmf_protocol_errors", "Connections closed because of what the host sent.",
                () => core.Stats.ProtocolErrors, label);
            metrics.AddCounter("fastblock_nvmf_unproved", "Connections of hosts that did not authenticate themselves.",
                () => core.Stats.Unproved, label);
            metrics.AddHistogram("fastblock_nvmf_read_latency", "From the arrival of a read command to its answer.",
                core.Stats.ReadLatency, label);
            metrics.AddHistogram("fastblock_nvmf_write_latency", "From the arrival of a write command to its answer.",
                core.Stats.WriteLatency, label);
        }
    }

    /// <summary>Registers the volumes that are new, and removes those that are gone.</summary>
    public void Follow()
    {
        HashSet<(string Nqn, uint Nsid)> now = [];
        foreach (SubsystemInfo subsystem in gateway.Subsystems)
        {
            foreach (NamespaceInfo one in subsystem.Namespaces)
            {
                if (!gateway.TryGetVolume(one, out GatewayVolume? volume)) { continue; }
                (string Nqn, uint Nsid) key = (subsystem.Nqn, one.Nsid);
                _ = now.Add(key);
                if (_known.TryGetValue(key, out GatewayVolume? known) && known == volume) { continue; }
                if (known is not null) { metrics.RemoveAll(LabelsOf(key)); }
                _known[key] = volume;
                Register(LabelsOf(key), volume);
            }
        }
        foreach ((string Nqn, uint Nsid) key in ((string, uint)[])[.. _known.Keys])
        {
            if (now.Contains(key)) { continue; }
            _ = _known.Remove(key);
            metrics.RemoveAll(LabelsOf(key));
        }
    }

    private static KeyValuePair<string, object?>[] LabelsOf((string Nqn, uint Nsid) key) =>
        [new("subsystem", key.Nqn), new("nsid", key.Nsid)];

    private void Register(KeyValuePair<string, object?>[] labels, GatewayVolume volume)
    {
        void Count(string name, string help, Func<VolumeStats, long> read) =>
            metrics.AddCounter(name, help, () => volume.Total(read), labels);
        Count("fastblock_nvmf_reads", "Read commands of hosts.", stats => stats.Reads);
        Count("fastblock_nvmf_read_bytes", "Bytes read by hosts.", stats => stats.ReadBytes);
        Count("fastblock_nvmf_writes", "Write commands of hosts.", stats => stats.Writes);
        Count("fastblock_nvmf_written_bytes", "Bytes written by hosts.", stats => stats.WrittenBytes);
        Count("fastblock_nvmf_flushes", "Flush commands of hosts.", stats => stats.Flushes);
        Count("fastblock_nvmf_discards", "Commands that free blocks or fill them with zeros.", stats => stats.Discards);
        Count("fastblock_nvmf_errors", "Commands of hosts that ended with an error.", stats => stats.Errors);
        ClientMetrics.RegisterWaits(metrics, volume.ClientStats, labels);
    }
}
