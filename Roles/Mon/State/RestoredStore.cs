using System.Collections.Generic;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>A store of 'mon restore' lacks all later locks. An OSD that has missed them, too, would obey its removals.
/// So it removes no snapshot and no image until most OSDs have come without a newer map, or 'mon recover' is
/// done.</summary>
internal static class RestoredStore
{
    /// <returns>Null if the store's locks count as complete.</returns>
    public static string? WhyKeepsAll(MonStore store) => !store.TryGet(StoreKeys.Restored, out _) ? null
        : "the monitor was restored from a backup, which may lack locks: start the OSDs, then 'fastblock mon recover'; "
            + "put lost OSDs out";

    /// <summary>Ends the doubt if most OSDs have reported. Reports that name a newer map are never taken.</summary>
    public static void Confirm(MonFacts facts, MonChanges changes)
    {
        if (WhyKeepsAll(facts.Store) is null) { return; }
        List<OsdInfo> all = facts.Map.Osds.FindAll(osd => osd is { In: true, Boots: > 0 });
        int heard = all.FindAll(osd => facts.TryGetReport(osd.Id, out OsdReport? one) && one!.SizeBytes > 0).Count;
        if (2 * heard > all.Count || all.Count == 0) { changes.Delete(StoreKeys.Restored); }
    }
}
