using System;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions;

/// <summary>Checks of fields that several requests have.</summary>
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
