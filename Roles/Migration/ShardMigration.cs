using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Migration;

/// <summary>Brings a shard of any release to the present format, before its log is opened. Releases up to 0.4.0 set
/// each refuse feature when they first used it. This version uses them all without asking, so it sets them in advance.
/// <para>No data is converted: what those releases wrote without a feature is also valid with it. The result is what
/// 0.4.0 leaves after its own switches, so that release can still open the shard. See docs/design/object-store.md.
/// </para></summary>
internal static class ShardMigration
{
    /// <returns>None, or the device's error.</returns>
    public static async ReactorTask<Errno> RunAsync(ShardLayout layout)
    {
        // The newest superblock does not tell. After a crash, an older one may lack the features, and damage to the
        // newest would then let an old release in.
        bool hasFeatures = (layout.FeaturesOfAllPlaces & ShardSuperblock.OsdFeatures) == ShardSuperblock.OsdFeatures;
        if (hasFeatures && !layout.Superblock.Flags.HasFlag(SuperblockFlags.FormatOpen)) { return Errno.None; }
        return await layout.UpdateBothPairsAsync(static old => old with
        {
            RefuseFeatures = old.RefuseFeatures | ShardSuperblock.OsdFeatures,
            Flags = old.Flags & ~SuperblockFlags.FormatOpen,
        });
    }
}
