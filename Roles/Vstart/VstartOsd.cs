using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Vstart;

/// <summary>One OSD of a vstart cluster. Its files keep their number when the device gets an OSD with another id.
/// </summary>
internal sealed class VstartOsd(VstartDirectory directory, int index) : IOsdRunner
{
    private readonly VstartServers _servers = new(directory);
    private readonly string _server = $"osd.{index}";

    /// <returns>Null unless the device belongs to a vstart cluster.</returns>
    public static IOsdRunner? Find(string device)
    {
        VstartDirectory directory = new(Path.GetDirectoryName(Path.GetFullPath(device)) ?? "/");
        int count = directory.HasCluster ? VstartSettings.Load(directory.Settings).Osds : 0;
        for (int index = 0; index < count; index++)
        {
            if (directory.OsdDevice(index) == device) { return new VstartOsd(directory, index); }
        }
        return null;
    }

    public static string[] ArgumentsOf(VstartDirectory directory, VstartSettings settings, int index, string device)
    {
        _ = LabelPeek.TryRead(device, out LabelResult read);
        int host = index / settings.OsdsPerHost;
        ulong mask = MaskOf(host, read.Label?.Shards ?? settings.Shards, settings.Hosts);
        string[] shared = settings.OsdsPerHost == 1 ? []
            : ["--host", $"host{host}", "--shared-dir", Path.Combine(directory.Root, $"host{host}")];
        return ["osd", "--device", device, "--core-mask", $"0x{mask:x}", "--config", directory.Config,
            .. VstartKeys.Options(settings, directory), .. shared];
    }

    public void Start(OsdInfo osd)
    {
        using VstartLock held = VstartLock.Take(directory.LockFile, TimeSpan.MaxValue,
            who => VstartServers.Tell($"{who}: waiting for it"));
        VstartSettings settings = VstartSettings.Load(directory.Settings);
        string[] metrics = settings.MetricsPorts.TryGetValue(_server, out int port) && FreePorts.IsFree(port)
            ? ["--metrics", $"127.0.0.1:{port}"] : [];
        _ = _servers.Ensure(_server,
            [.. ArgumentsOf(directory, settings, index, directory.OsdDevice(index)), .. metrics]);
    }

    public void Stop(uint id) => _ = _servers.StopGroup([_server]);

    public void RequireAlive(uint id)
    {
        if (_servers.IsRunning(_server)) { return; }
        throw new OperatorException(ExitCode.Failed, $"osd.{id} has ended:\n{directory.LogTail(_server)}");
    }

    public void Dispose() { }

    /// <summary>Gives an OSD a core for each of its shards. If there are fewer cores, they are shared. OSDs of
    /// one shard are then left to the kernel, which moves them away from cores that other programs take.</summary>
    private static ulong MaskOf(int index, int shards, int osds)
    {
        List<int> cores = [];
        for (int core = 0; core < 64; core++)
        {
            if (CoreSet.IsAllowed(core)) { cores.Add(core); }
        }
        if (shards == 1 && osds > cores.Count) { return 0; }
        ulong mask = 0;
        for (int shard = 0; shard < shards && cores.Count > 0; shard++)
        {
            mask |= 1UL << cores[((index * shards) + shard) % cores.Count];
        }
        return mask;
    }
}
