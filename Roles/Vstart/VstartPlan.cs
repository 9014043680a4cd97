using System;
using System.Collections.Generic;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Vstart;

/// <summary>Decides the settings of a cluster: from the options for a new one, from its
/// folder for an existing one.</summary>
internal static class VstartPlan
{
    /// <summary>Decides the settings of the cluster. Changes nothing: impossible settings are refused
    /// before anything is created.</summary>
    /// <param name="isRunning">True if any server of the cluster runs.</param>
    /// <returns>The settings; without addresses of monitors if the cluster must be created.</returns>
    public static VstartSettings Decide(VstartOptions options, VstartDirectory directory, bool isRunning)
    {
        VstartSettings? settings = directory.HasCluster ? VstartSettings.Load(directory.Settings) : null;
        if (settings is null) { return NewSettings(options, new VstartSettings { Replicas = 0 }); }
        if (settings.InMemory && !isRunning) { return NewSettings(options, settings); }
        CheckUnchanged(options, settings, directory);
        return options.Osds > settings.Osds ? settings with { Osds = (int)options.Osds } : settings;
    }

    /// <summary>Writes the settings, and the configuration for the command line, into the cluster's folder.</summary>
    /// <param name="settings">The result of <see cref="Decide"/>.</param>
    /// <param name="mons">Number of monitors of a new cluster; null = as many as this folder's last
    /// cluster had, or the default.</param>
    public static VstartSettings Save(VstartSettings settings, int? mons, VstartDirectory directory, FreePorts ports)
    {
        if (settings.MonAddresses.Count == 0)
        {
            int count = mons ?? VstartOptions.MonsDefault;
            if (directory.HasCluster)
            {
                count = mons ?? VstartSettings.Load(directory.Settings).MonAddresses.Count;
                VstartServers.Tell(
                    "vstart: this cluster had its data in memory, which is gone: making an empty one in its place, "
                    + $"{settings.Osds} OSDs of {SizeText.FormatExact(settings.SizeBytes)} "
                    + $"{(settings.InMemory ? "in memory" : "in files")}, {settings.Pgs} PGs");
                directory.Wipe();
            }
            settings = settings with { MonAddresses = TakeMonPorts(count, ports) };
        }
        settings.Save(directory.Settings);
        VstartConfig.Save(directory.Config, settings.MonAddresses);
        return settings;
    }

    private static List<string> TakeMonPorts(int count, FreePorts ports)
    {
        List<string> mons = [];
        int port = MonNames.PortDefault;
        for (int i = 0; i < count; i++)
        {
            int taken = ports.Take(port);
            mons.Add($"127.0.0.1:{taken}");
            port = taken + 1;
        }
        return mons;
    }

    /// <param name="before">Settings of the folder's last cluster, or the defaults. They apply to
    /// options that are not given.</param>
    private static VstartSettings NewSettings(VstartOptions options, VstartSettings before)
    {
        int osds = options.Osds ?? before.Osds;
        int replicasDefault = osds >= VstartOptions.ReplicasDefault ? VstartOptions.ReplicasDefault : 1;
        bool inMemory = options.InMemory ?? before.InMemory;
        VstartSettings settings = before with
        {
            Osds = osds,
            OsdsPerHost = options.OsdsPerHost ?? before.OsdsPerHost,
            Replicas = options.Replicas
                ?? (before.Replicas is > 0 and int replicas && replicas <= osds ? replicas : replicasDefault),
            Pgs = options.Pgs ?? before.Pgs,
            Shards = options.Shards ?? before.Shards,
            SizeBytes = options.SizeBytes
                ?? (inMemory ? VstartMemory.DeviceBytes(before.SizeBytes, osds, MemoryLimit.Own) : before.SizeBytes),
            InMemory = inMemory,
            Keys = VstartKeys.Wanted,
            MonAddresses = [],
            MetricsPorts = new(StringComparer.Ordinal),
        };
        if (settings.Replicas > osds)
        {
            throw new OperatorException(ExitCode.Usage,
                $"--replicas {settings.Replicas}: needs at least as many OSDs (--osds {osds})");
        }
        FormatOptions format = new()
        {
            Cluster = default,
            Kind = NodeKind.Osd,
            NodeId = 0,
            Device = default,
            Shards = settings.Shards,
        };
        if (DeviceGeometry.TryPlan(settings.SizeBytes, format, out _, out string whyNot) is not LabelStatus.Ok)
        {
            throw new OperatorException(ExitCode.Usage,
                $"--size {SizeText.FormatExact(settings.SizeBytes)} with --shards {settings.Shards}: {whyNot}");
        }
        return settings;
    }

    /// <summary>Refuses options that differ from settings that are fixed when a cluster is created.</summary>
    private static void CheckUnchanged(VstartOptions options, VstartSettings settings, VstartDirectory directory)
    {
        string? whyNot = options.Mons is int mons && mons != settings.MonAddresses.Count
            ? $"it has {settings.MonAddresses.Count} monitors, not {mons}"
            : options.Osds < settings.Osds ? $"it has {settings.Osds} OSDs; they cannot become fewer"
            : options.OsdsPerHost is int each && each != settings.OsdsPerHost
                ? $"it has {settings.OsdsPerHost} OSDs for each host, not {each}"
            : options.Replicas is int replicas && replicas != settings.Replicas
                ? $"pool {VstartCluster.PoolName} has {settings.Replicas} replicas, not {replicas}"
            : options.Shards is int shards && shards != settings.Shards
                ? $"its OSDs have {settings.Shards} shards, not {shards}"
            : options.Pgs is int pgs && pgs != settings.Pgs
                ? $"pool {VstartCluster.PoolName} has {settings.Pgs} PGs, not {pgs}"
            : options.SizeBytes is long size && size != settings.SizeBytes
                ? $"its devices have {SizeText.FormatExact(settings.SizeBytes)}, not {SizeText.FormatExact(size)}"
            : options.InMemory is bool inMemory && inMemory != settings.InMemory
                ? $"its devices are {(settings.InMemory ? "in memory" : "files")}"
            : null;
        if (whyNot is not null)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"the cluster in {directory.Root} cannot be changed: {whyNot}");
        }
    }
}
