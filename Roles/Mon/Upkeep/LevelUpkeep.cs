using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Upkeep;

/// <summary>Raises the cluster's level once all its servers run this release (docs/design/monitors.md,
/// "Levels").</summary>
internal static class LevelUpkeep
{
    public static void Raise(MonFacts facts, MonChanges changes)
    {
        if (facts.Map.Cluster is not { HasOwnLevel: false } cluster || !facts.AllMonsHaveOwnLevel()) { return; }
        if (facts.Map.Osds.Exists(osd => HoldsBack(facts, osd)) || facts.Options.ActsAsOlderRelease()) { return; }
        ClusterInfo raised = ChecksumUpgrade.Begin(cluster with { Level = Levels.Own }, facts.ReadWallMillis());
        // The previous release encrypted only on request. Without keys, there is nothing to encrypt with.
        if (cluster.Auth is not AuthMode.AuthOff) { raised = raised.With(ClusterFlag.Encrypt); }
        changes.Put(MapKeys.Cluster, raised.ToBytes());
    }

    /// <summary>True if the cluster may need an OSD that is not known to run this release.</summary>
    private static bool HoldsBack(MonFacts facts, OsdInfo osd)
    {
        // One that has never run holds no data, and one that is down and out may be gone for good.
        if (osd.Boots == 0 || osd is { Up: false, In: false }) { return false; }
        return !facts.TryGetReport(osd.Id, out OsdReport? report) || report!.Level < Levels.Own;
    }
}
