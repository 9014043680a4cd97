using System.Globalization;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The mark of a snapshot that a recovery may have changed. Nothing reads such a snapshot until the operator
/// trusts it. That trust is a label with the recovery's revision, so a later recovery marks the snapshot
/// again.</summary>
internal static class RecoveryMark
{
    public const string Label = "recovery.trusted";

    public static string ValueFor(ulong revision) => revision.ToString(CultureInfo.InvariantCulture);

    /// <param name="snapshot">pool/image@snapshot.</param>
    public static string Refusal(string snapshot) => $"a recovery may have changed {snapshot}, which can then return "
        + $"older data: use a backup, or run 'fastblock snap trust {snapshot}' and check its contents";
}
