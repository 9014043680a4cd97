using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Mon.Decisions.Common;

/// <summary>Checks that several requests need.</summary>
internal static class RequestChecks
{
    /// <summary>True if a text about people or hosts may be kept: short, without control characters.</summary>
    public static bool IsText(string text) => text.Length <= ClusterLimits.MaxTextChars && IsPrintable(text);

    /// <summary>True if a text has no control characters.</summary>
    public static bool IsPrintable(string text)
    {
        foreach (char c in text)
        {
            if (char.IsControl(c)) { return false; }
        }
        return true;
    }

    /// <summary>Keeps the monitor's log from filling up. A full one could not even record a removal.</summary>
    /// <returns>Null if there is room for further records, otherwise the refusal.</returns>
    public static MonVerdict? WhyNoRoom(MonFacts facts, string what)
    {
        (long records, long log, _) = facts.SmallestStore();
        return records <= RecordBudget.FullFrom(log) ? null
            : MonVerdict.WrongState($"the monitor's device is too small for more {what}: see MON_STORE in "
                + "'fastblock health'").With(ErrorCode.NoSpace);
    }

    /// <returns>Null if the images of a pool may grow by these bytes, otherwise the refusal.</returns>
    public static MonVerdict? WhyNotProvision(ClusterMap map, PoolId id, long bytes) =>
        map.TryGetPool(id, out PoolInfo? pool) && pool.MaxProvisionedBytes > 0
        && bytes > pool.MaxProvisionedBytes - map.ProvisionedBytesOf(id)
            ? MonVerdict.WrongState($"{SizeText.Format(bytes)} more exceed the quota of pool {pool.Name}: its images "
                + $"have {SizeText.Format(map.ProvisionedBytesOf(id))} of {SizeText.Format(pool.MaxProvisionedBytes)}; "
                + $"remove some, or an administrator raises it with 'fastblock pool set {pool.Name} --max-provisioned "
                + $"{SizeText.FormatAtLeast(map.ProvisionedBytesOf(id) + bytes)}'")
                .With(ErrorCode.QuotaExceeded) : null;

    /// <summary>True if a device belongs to this cluster, or to none yet.</summary>
    public static bool IsOurCluster(ClusterInfo cluster, Google.Protobuf.ByteString uuid, out string wrong)
    {
        wrong = "";
        Guid ours = cluster.Uuid;
        if (UuidBytes.TryRead(uuid, out Guid theirs) && (theirs == Guid.Empty || theirs == ours)) { return true; }
        wrong = $"the device belongs to cluster {theirs}, this is cluster {ours}";
        return false;
    }
}
