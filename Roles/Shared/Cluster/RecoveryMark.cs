using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The mark of a snapshot that a recovery may have changed. Nothing reads such a snapshot until the operator
/// trusts it. That trust is a label with the recovery's revision, so a later recovery marks the snapshot
/// again.</summary>
internal static class RecoveryMark
{
    public const string Label = "recovery.trusted";

    public static string ValueFor(ulong revision) => revision.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns the revision of the last recovery of any pool that holds a snapshot's data; 0 = none.</summary>
    public static ulong LastRecovery(ClusterMap map, SnapshotRecord snapshot)
    {
        if (!map.TryGetImage(new ImageId(snapshot.Image), out ImageInfo? image)) { return 0; }
        return image.PoolsOf(snapshot.Id).Max(id => map.TryGetPool(id, out PoolInfo? pool) ? pool.RecoveredAt : 0);
    }

    /// <summary>Returns the revision of a snapshot's mark, also if the monitors are of the previous release and report
    /// none; 0 = it has none.</summary>
    /// <param name="map">Has the snapshot's image.</param>
    public static ulong Of(ClusterMap map, SnapshotStatus status)
    {
        if (status.MarkedAt != 0 || !status.UnsafeBase) { return status.MarkedAt; }
        ulong revision = LastRecovery(map, status.Record);
        return status.Labels.TryGetValue(Label, out string? trusted) && trusted == ValueFor(revision) ? 0 : revision;
    }

    /// <param name="snapshot">pool/image@snapshot.</param>
    public static string Refusal(string snapshot) => $"a recovery may have changed {snapshot}, which can then return "
        + $"older data: use a backup, or run 'fastblock snap trust {snapshot}' and check its contents";
}
