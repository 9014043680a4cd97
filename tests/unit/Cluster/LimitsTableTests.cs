using System.Collections.Generic;
using System.Globalization;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Nbd;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Storage.Label;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Unit.Cluster;

/// <summary>The manual states every limit of what a cluster carries, with the value that the code has.</summary>
public sealed class LimitsTableTests
{
    private static readonly (string What, string Most)[] Limits =
    [
        ("monitors", Number(MonLimits.Monitors)),
        ("OSDs", Number(ClusterLimits.MaxOsds)),
        ("size of an OSD's device, for each shard", $"{Number(DeviceGeometry.MaxPartBytes / Units.TiB)} TiB"),
        ("shards of an OSD", Number(ClusterLimits.MaxShards)),
        ("pools", Number(ClusterLimits.MaxPools)),
        ("PGs of a pool", Number(ClusterLimits.MaxPgsPerPool)),
        ("replicas", Number(ClusterLimits.MaxReplicas)),
        ("images", Number(ClusterLimits.MaxImages)),
        ("size of an image", $"{Number(ClusterLimits.MaxImageBytes / Units.TiB)} TiB"),
        ("snapshots", Number(ClusterLimits.MaxSnapshots)),
        ("snapshots of an image", Number(ClusterLimits.MaxImageSnapshots)),
        ("ancestors of a clone", Number(ClusterLimits.MaxAncestors)),
        ("writers of an image", Number(ClusterLimits.MaxWriters)),
        ("labels of an image or snapshot", Number(LabelRules.MaxLabels)),
        ("bytes of these labels", Number(LabelRules.MaxBytes)),
        ("hosts that attach an image for reading", Number(ClusterLimits.MaxReadingHosts)),
        ("groups", Number(ClusterLimits.MaxGroups)),
        ("images of a group, or of one moment", Number(ClusterLimits.MaxGroupImages)),
        ("schedules", Number(ClusterLimits.MaxSchedules)),
        ("backup repositories", Number(BackupLimits.Repos)),
        ("backup plans", Number(BackupLimits.Plans)),
        ("series of backups", Number(BackupLimits.Series)),
        ("backups of a series", Number(FormatRules.MaxBackups)),
        ("workers", Number(BackupLimits.Workers)),
        ("readers that the monitors know", Number(MonLimits.Readers)),
        ("images that wait to be freed", Number(MonLimits.ImagesFreeing)),
        ("subsystems of NVMe over Fabrics", Number(ClusterLimits.MaxSubsystems)),
        ("volumes of a subsystem", Number(ClusterLimits.MaxNamespaces)),
        ("NVMe gateways", Number(ClusterLimits.MaxGateways)),
        ("clients with keys", Number(ClusterLimits.MaxClients)),
        ("keys of a client", Number(ClusterLimits.MaxClientKeys)),
        ("rights of a client", Number(ClusterLimits.MaxGrants)),
        ("characters of a name", Number(ClusterLimits.MaxNameChars)),
        ("clients of one monitor", Number(MonLimits.Watchers)),
        ("connections of one NBD server", Number(NbdLimits.MaxConnections)),
        ("requests under way on an NBD connection", Number(NbdLimits.MaxRequests)),
        ("queues of a virtual machine's disk", Number(BlkDevice.MaxQueues)),
    ];

    /// <summary>Rows whose number a cluster may be unable to reach, with what ends first.</summary>
    private static readonly Dictionary<string, string> OnlyAccepted = new()
    {
        ["OSDs"] = "[connections and the planner](#large-clusters)",
        ["pools"] = "[the planner](#large-clusters), by the PGs of all pools",
        ["PGs of a pool"] = "[sessions](#images-and-pgs)",
        ["images"] = "[sessions](#images-and-pgs)",
        ["snapshots"] = "[the monitors' store](#large-clusters)",
        ["clients of one monitor"] = "[the leading monitor](#large-clusters)",
    };

    [Fact]
    public void The_manual_has_the_costs_of_records()
    {
        string formulas = $"""
            ```
            log of a shard   = {RecordBudget.ReplicaBytes} bytes x replicas + {RecordBudget.ClosedSessionBytes} bytes x sessions + 60 to 700 bytes x objects
            an open session  = up to {RecordBudget.OpenSessionBytes} bytes, and 144 for each further writer
            ```

            """;
        GeneratedParts.CheckPart(RepositoryFiles.PathOf("docs", "operate", "limits.md"), "records", formulas);
    }

    [Fact]
    public void The_manual_has_the_limits()
    {
        StringBuilder table = new("| what | accepted | may end earlier by |\n|---|---|---|\n");
        foreach ((string what, string most) in Limits)
        {
            string earlier = OnlyAccepted.TryGetValue(what, out string? why) ? $" {why}" : "";
            _ = table.Append(CultureInfo.InvariantCulture, $"| {what} | {most} |{earlier} |\n");
        }
        GeneratedParts.CheckPart(RepositoryFiles.PathOf("docs", "operate", "limits.md"), "limits", table.ToString());
    }

    private static string Number(long value) => value.ToString("N0", CultureInfo.InvariantCulture);
}
