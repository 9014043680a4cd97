using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>Guards the flags of a cluster that every server must know: before one is set, and afterwards.</summary>
internal static class ServerFeatures
{
    /// <returns>Null if the cluster admits a server of this level with these features, otherwise the reason.</returns>
    public static string? WhyTooOld(ClusterInfo? cluster, uint level, HelloFeatures features, string server)
    {
        if ((Levels.WhyNot(level, features, server) ?? cluster?.WhyNotLevel(level, server)) is { } otherRelease)
        {
            return otherRelease;
        }
        string? unknown = Lacks(ClusterFlag.Splits, HelloFeatures.Splits) ? "split PGs or unequal OSDs"
            : Lacks(ClusterFlag.Sums, HelloFeatures.BlockSums) ? "the checksums of 0.4.0"
            : Lacks(ClusterFlag.Sites, HelloFeatures.Sites) ? "repositories of backups" : null;
        return unknown is null ? null
            : $"the cluster uses {unknown}, which the version of {server} does not know: upgrade fastblock there";

        bool Lacks(ClusterFlag flag, HelloFeatures feature) => cluster?.Has(flag) == true && !features.HasFlag(feature);
    }

    /// <summary>Sets the flag of the checksums again if an OSD has switched: this store was restored from before the
    /// switch. It would admit an older OSD, which takes the blocks of its peers for damaged.</summary>
    public static void FollowOsds(MonFacts facts, MonChanges changes)
    {
        if (facts.Map.Cluster is not { } cluster || cluster.Has(ClusterFlag.Sums)) { return; }
        if (facts.Map.Osds.Exists(osd => facts.TryGetReport(osd.Id, out OsdReport? report) && report!.KeepsSums)
            && facts.AllMonsHave(HelloFeatures.BlockSums))
        {
            changes.Put(MapKeys.Cluster, (cluster with { Flags = cluster.Flags | (ulong)ClusterFlag.Sums }).ToBytes());
        }
    }

    /// <returns>Null if all monitors and OSDs have announced a feature, otherwise the refusal.</returns>
    public static ControlReply? WhyNotAll(MonFacts facts, HelloFeatures feature)
    {
        if (!facts.AllMonsHave(feature)) { return Refuse("a monitor", mayPass: !facts.KnowsMons); }
        foreach (OsdInfo osd in facts.Map.Osds)
        {
            _ = facts.TryGetReport(osd.Id, out OsdReport? report);
            if (osd.Boots == 0 || report?.Features.HasFlag(feature) == true) { continue; }
            // A cluster with sums admits no version without splits, so a lost OSD cannot come back with one.
            if (osd is { Up: false, In: false } && feature is HelloFeatures.Splits
                && facts.Map.Cluster!.Has(ClusterFlag.Sums))
            {
                continue;
            }
            return Refuse($"osd.{osd.Id.Value}", mayPass: osd.Up && report is not { HasStats: true });
        }
        return null;

        static ControlReply Refuse(string server, bool mayPass) => ControlCodec.Reply(
            mayPass ? ControlStatus.StatusAgain : ControlStatus.StatusWrongState,
            $"{server} is not known to have this version: start all monitors and OSDs, upgraded, or remove those "
                + "that are gone for good", ErrorCode.UpgradeNeeded);
    }
}
