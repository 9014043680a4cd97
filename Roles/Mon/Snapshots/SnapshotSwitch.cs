using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Snapshots;

/// <summary>Switches snapshots on for a cluster, once. An older OSD would overwrite the blocks that they need, and an
/// older monitor would ignore their locks.</summary>
internal static class SnapshotSwitch
{
    /// <summary>Time after its boot in which a new OSD chooses its format.</summary>
    private const long ChoosingNanos = 3 * Units.NanosPerSecond;

    public static string TooOld(string server) =>
        $"the cluster uses snapshots, which the version of {server} does not know: upgrade fastblock there";

    /// <returns>Null if every OSD can keep snapshots, also those that are down; otherwise the refusal.</returns>
    public static ControlReply? WhyNotOsds(MonFacts facts, long nowNanos, string first = "snapshot")
    {
        if (facts.Map.Cluster!.Has(ClusterFlag.Snapshots)) { return null; }
        List<OsdInfo> down = [], old = [], twice = [];
        foreach (OsdInfo osd in facts.Map.Osds)
        {
            _ = facts.TryGetReport(osd.Id, out OsdReport? report);
            if (osd.Boots == 0 || osd.KeepsSnapshots || report is { KeepsSnapshots: true }) { continue; }
            if (osd.Up && (report?.WritesOnce is null || nowNanos - report.BootedNanos < ChoosingNanos))
            {
                return ControlCodec.Reply(ControlStatus.StatusAgain,
                    $"osd.{osd.Id.Value} has not reported its format yet");
            }
            (!osd.Up ? down : report!.Features.HasFlag(HelloFeatures.Snapshots) ? twice : old).Add(osd);
        }
        if (down.Count + old.Count + twice.Count == 0) { return null; }
        return ControlCodec.Reply(ControlStatus.StatusWrongState,
            $"the first {first} needs all OSDs upgraded, with the format of osd.write_once. "
                + $"{Name("Start or remove", down)}{Name("Upgrade", old)}{Name("The old format is on", twice)}"
                + "'fastblock config set osd write_once all' changes the format; older versions cannot read it",
            ErrorCode.UpgradeNeeded);
    }

    /// <summary>Sets the cluster's flag, unless it is set.</summary>
    public static void TurnOn(ClusterInfo cluster, MonChanges changes)
    {
        if (cluster.Has(ClusterFlag.Snapshots)) { return; }
        changes.Put(MapKeys.Cluster, (cluster with { Flags = cluster.Flags | (ulong)ClusterFlag.Snapshots }).ToBytes());
    }

    private static string Name(string words, List<OsdInfo> osds)
    {
        const int Most = MonLimits.DetailsListed;
        string names = string.Join(", ", osds.Take(Most).Select(osd => $"osd.{osd.Id.Value}"));
        return osds.Count == 0 ? "" : $"{words} {names}{(osds.Count > Most ? $" and {osds.Count - Most} more" : "")}. ";
    }
}
