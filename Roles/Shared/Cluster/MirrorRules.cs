using System.Linq;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Facts about a mirror's series on which commands and monitors must agree.</summary>
internal static class MirrorRules
{
    /// <summary>Period of a standby that has applied no backup yet.</summary>
    public const long FirstCopyMillis = 3_600_000;

    /// <summary>The highest era that a folder can have. Only a forged name comes near it.</summary>
    public const uint MaxEra = int.MaxValue - 1;

    /// <summary>True if no worker has written the standbys since their demotion. They are newer than the base then, and
    /// a rollback would lose writes.</summary>
    public static bool IsUntouched(SeriesRecord series) => series.Mirror is { Heir.IsEmpty: false };

    /// <summary>True if the standby has applied the last backup of a primary that was demoted for this cluster.
    /// </summary>
    public static bool IsHeir(SeriesRecord series, ClusterInfo cluster) =>
        series.State?.Heir == UuidBytes.ToBytes(cluster.Uuid);

    /// <summary>True for an heir whose base still reads like the last backup of the former primary.</summary>
    public static bool HasInheritedBase(SeriesRecord series) =>
        series.Base is { } held && held.Id == series.Mirror?.InheritedBase;

    /// <summary>Returns the snapshot to which a promotion rolls a member back; 0 = it was never complete.</summary>
    public static ulong CompleteSnapshot(SeriesRecord series, MirrorMember member) =>
        series.Base is { } held && held.Images.Contains(member.Image) && !HasOwnState(series, member) ? held.Id
            : member.LastSnapshot;

    /// <summary>True from a rejoin until its first cycle ends. The snapshot of the rejoin then has writes that the base
    /// lacks.</summary>
    public static bool HasOwnState(SeriesRecord series, MirrorMember member) =>
        member.LastSnapshot > (series.Base?.Id ?? 0);

    /// <summary>True for a standby whose base is its newest complete state.</summary>
    public static bool IsAtBase(SeriesRecord series) => series is { Role: SeriesRole.Standby, Base: not null }
        && !series.Members.Any(member => HasOwnState(series, member));

    /// <summary>True for a standby that has no complete state to go back to.</summary>
    public static bool HasNoState(SeriesRecord series) => series is { Role: SeriesRole.Standby, Base: null }
        && !series.Members.Any(member => HasOwnState(series, member));

    /// <returns>Null unless the image is a standby from before the last applied backup, which lacks it.</returns>
    public static MirrorMember? FormerMember(SeriesRecord series, ulong image) =>
        IsAtBase(series) && !series.Base.Images.Contains(image)
            ? series.Members.FirstOrDefault(member => member.Image == image && member.LastSnapshot != 0) : null;

    public static string NameOf(SeriesRole role) => role switch
    {
        SeriesRole.Primary => "primary",
        SeriesRole.Demoting => "demoting",
        SeriesRole.Standby => "standby",
        SeriesRole.Promoting => "promoting",
        _ => "unknown",
    };

    /// <summary>Returns the pool of this cluster that gets the standbys of a followed one.</summary>
    public static string PoolOf(FollowedPool pool) => pool.Mirror.Pool.Length > 0 ? pool.Mirror.Pool : pool.Name;
}
