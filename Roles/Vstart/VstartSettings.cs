using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings.Toml;

namespace Fastblock.Roles.Vstart;

/// <summary>Settings of a vstart cluster, kept in DIR/vstart.toml for the next start.</summary>
internal sealed record VstartSettings
{
    public int Osds { get; init; } = VstartOptions.OsdsDefault;
    public int OsdsPerHost { get; init; } = 1;
    public int Replicas { get; init; } = VstartOptions.ReplicasDefault;
    public int Pgs { get; init; } = VstartOptions.PgsDefault;
    public int Shards { get; init; } = 1;
    public long SizeBytes { get; init; } = 4 * Units.GiB;
    public bool InMemory { get; init; }

    /// <summary>Port on which the export last listened.</summary>
    public int NbdPort { get; init; } = VstartOptions.NbdPortDefault;

    /// <summary>Port on which the NVMe gateway last listened; 0 = there was none.</summary>
    public int NvmfPort { get; init; }

    /// <summary>How far the cluster is on its way to requiring keys, as <see cref="VstartKeys"/> says; empty = an older
    /// version made it, and it stays as it is.</summary>
    public string Keys { get; init; } = "";
    public IReadOnlyList<string> MonAddresses { get; init; } = [];

    /// <summary>Port on which each server serves /metrics.</summary>
    public SortedDictionary<string, int> MetricsPorts { get; init; } = new(StringComparer.Ordinal);

    /// <summary>Number of processes that run OSDs.</summary>
    public int Hosts => (Osds + OsdsPerHost - 1) / OsdsPerHost;

    public void Save(string path)
    {
        List<string> quoted = [];
        foreach (string address in MonAddresses) { quoted.Add($"\"{address}\""); }
        List<string> metrics = [];
        foreach ((string server, int port) in MetricsPorts) { metrics.Add($"\"{server}\" = {port}"); }
        VstartDirectory.Write(path, $"""
            # Written by 'fastblock vstart' when it made this cluster.
            osds = {Osds}
            osds_per_host = {OsdsPerHost}
            replicas = {Replicas}
            pgs = {Pgs}
            shards = {Shards}
            size_bytes = {SizeBytes}
            nbd_port = {NbdPort}
            nvmf_port = {NvmfPort}
            in_memory = {(InMemory ? "true" : "false")}
            keys = "{Keys}"
            mon_addresses = [{string.Join(", ", quoted)}]

            [metrics_ports]
            {string.Join("\n", metrics)}

            """);
    }

    public static VstartSettings Load(string path)
    {
        byte[] bytes = SmallFile.ReadBytes(path, TomlLimits.FileBytesMax);
        if (!TomlReader.TryRead(bytes, out TomlTable? document, out TomlError? error))
        {
            throw new OperatorException(ExitCode.Usage, $"{path}: {error}");
        }
        List<string> addresses = [];
        if (document.TryGet("mon_addresses", out TomlNode? list) && list is TomlArray array)
        {
            foreach (TomlNode item in array.Items)
            {
                if (item is TomlScalar { Kind: TomlKind.Text } text) { addresses.Add(text.Text); }
            }
        }
        if (addresses.Count == 0) { throw new OperatorException(ExitCode.Usage, $"{path}: mon_addresses is missing"); }
        return new VstartSettings
        {
            Osds = (int)Number("osds", 1, 64),
            OsdsPerHost = document.TryGet("osds_per_host", out _) ? (int)Number("osds_per_host", 1, 64) : 1,
            Replicas = (int)Number("replicas", 1, 5),
            Pgs = (int)Number("pgs", 1, 16384),
            Shards = (int)Number("shards", 1, 64),
            NbdPort = (int)Number("nbd_port", 1, 65535),
            NvmfPort = document.TryGet("nvmf_port", out _) ? (int)Number("nvmf_port", 0, 65535) : 0,
            SizeBytes = Number("size_bytes", 1, long.MaxValue),
            InMemory = document.TryGet("in_memory", out TomlNode? node)
                && node is TomlScalar { Kind: TomlKind.Boolean, Boolean: true },
            Keys = document.TryGet("keys", out TomlNode? keys) && keys is TomlScalar { Kind: TomlKind.Text } step
                ? step.Text : "",
            MonAddresses = addresses,
            MetricsPorts = Ports(),
        };

        SortedDictionary<string, int> Ports()
        {
            SortedDictionary<string, int> ports = new(StringComparer.Ordinal);
            if (!document.TryGet("metrics_ports", out TomlNode? value) || value is not TomlTable table)
            {
                return ports;
            }
            foreach (string server in table.Names)
            {
                if (table.TryGet(server, out TomlNode? port)
                    && port is TomlScalar { Kind: TomlKind.Integer, Integer: > 0 and < 65536 } number)
                {
                    ports[server] = (int)number.Integer;
                }
            }
            return ports;
        }

        long Number(string name, long first, long last) =>
            document.TryGet(name, out TomlNode? value) && value is TomlScalar { Kind: TomlKind.Integer } number
                && number.Integer >= first && number.Integer <= last ? number.Integer
                : throw new OperatorException(ExitCode.Usage,
                    $"{path}: {name} is missing or not from {first} to {last}");
    }
}
