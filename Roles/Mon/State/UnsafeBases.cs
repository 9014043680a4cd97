using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>The snapshots that are older than a recovery that may have changed them. A diff from one can be
/// wrong.</summary>
internal static class UnsafeBases
{
    public static bool Contain(ClusterMap map, SnapshotRecord snapshot) =>
        RecoveryMark.LastRecovery(map, snapshot) > snapshot.Id;

    /// <returns>The revision of the recovery whose <see cref="RecoveryMark"/> the snapshot has; 0 = none.</returns>
    public static ulong MarkedAt(MonStore store, SnapshotRecord snapshot)
    {
        ulong revision = RecoveryMark.LastRecovery(store.Map, snapshot);
        if (revision <= snapshot.Id) { return 0; }
        _ = store.LabelsOf(snapshot.Image, snapshot.Id).TryGetValue(RecoveryMark.Label, out string? trusted);
        return trusted == RecoveryMark.ValueFor(revision) ? 0 : revision;
    }
}
