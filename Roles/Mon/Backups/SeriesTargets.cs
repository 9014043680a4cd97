using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>Finds the images, the name and the plan of a series. Keep one instance for many series.</summary>
internal sealed class SeriesTargets(MonFacts facts)
{
    /// <summary>The members of groups that have a plan; looked up only.</summary>
    private readonly HashSet<(ulong Repo, ulong Image)> _grouped = [];
    private (BackupTable?, ulong SetupVersion) _groupedAsOf;

    /// <summary>Why each pool is full, or null; looked up only.</summary>
    private readonly Dictionary<PoolId, string?> _full = [];
    private (BackupTable?, ulong Revision) _fullAsOf;

    private ClusterMap Map => facts.Map;
    private BackupTable Table => facts.Store.Backups;

    /// <returns>POOL, POOL/IMAGE or POOL/GROUP.</returns>
    public static string NameOf(ClusterMap map, PlanRecord plan)
    {
        if (map.Snapshots.Groups.TryGetValue(plan.Group, out ImageGroupRecord? group)) { return map.FullName(group); }
        if (plan.Image != 0) { return map.FullName(new ImageId(plan.Image)); }
        return map.FullName(new PoolId(plan.Pool), "").TrimEnd('/');
    }

    /// <returns>POOL/IMAGE or POOL/GROUP. A new mirror has the name that its standby will get.</returns>
    public static string NameOf(ClusterMap map, SeriesRecord series)
    {
        if (map.Snapshots.Groups.TryGetValue(series.Group, out ImageGroupRecord? group)) { return map.FullName(group); }
        if (series.Image != 0) { return map.FullName(new ImageId(series.Image)); }
        if (series.Mirror is not { } mirror) { return $"group {series.Group}"; }
        return mirror.Pool.Length == 0 ? mirror.Name : $"{mirror.Pool}/{mirror.Name.Split('/')[^1]}";
    }

    public IReadOnlyList<ulong> ImagesOf(SeriesRecord series)
    {
        if (series.Role is not SeriesRole.Primary && series.Members.Count > 0)
        {
            return [.. series.Members.Select(one => one.Image).Order()];
        }
        if (series.Image != 0) { return [series.Image]; }
        return Map.Snapshots.Groups.GetValueOrDefault(series.Group)?.Images ?? [];
    }

    /// <returns>Null if the image is removed.</returns>
    public ImageInfo? FindImage(ulong id) => Map.TryGetImage(new ImageId(id), out ImageInfo? image)
        && image is { State: ImageState.Ready, IsRetired: false } ? image : null;

    /// <summary>False if the target or the repository is removed. The upkeep then deletes the record.</summary>
    public bool Exists(PlanRecord plan)
    {
        if (!Table.Repos.ContainsKey(plan.Repo)) { return false; }
        bool isOfPool = plan is { Image: 0, Group: 0 };
        return isOfPool ? Map.TryGetPool(new PoolId(plan.Pool), out _) : Exists(plan.Image, plan.Group);
    }

    /// <inheritdoc cref="Exists(PlanRecord)"/>
    public bool Exists(SeriesRecord series) => Table.Repos.ContainsKey(series.Repo)
        && (series.Role is not SeriesRole.Primary || Exists(series.Image, series.Group));

    /// <summary>Finds the plan that covers the target of a series, whatever its role is.</summary>
    public PlanRecord? PlanOf(SeriesRecord series)
    {
        if (Table.FindPlan(series.Repo, 0, series.Image, series.Group) is { } own) { return own; }
        if (FindImage(series.Image) is not { } image) { return null; }
        if (Table.FindPlan(series.Repo, image.Pool.Value, 0, 0) is not { } ofPool) { return null; }
        // The plan of a pool leaves out the images that are backed up with their group.
        return IsGrouped(series.Repo, series.Image) ? null : ofPool;
    }

    /// <returns>The rules by which a series is backed up; null without a plan, and for a standby.</returns>
    public PlanRules? RulesOf(SeriesRecord series) =>
        series.Role is SeriesRole.Primary or SeriesRole.Demoting ? PlanOf(series)?.Rules : null;

    /// <returns>The reason why a primary has nothing to back up, and so is never late; null if it has.</returns>
    public string? WhyIdle(SeriesRecord series)
    {
        if (series.Role is not SeriesRole.Primary) { return null; }
        IReadOnlyList<ulong> images = ImagesOf(series);
        if (images.Count == 0) { return "the group has no images"; }
        if (images.Any(id => FindImage(id) is { IsStandby: true })) { return "it is a standby"; }
        return series.Image == 0 || FindImage(series.Image) is { IsNamed: true, IsEmptied: false } ? null
            : "it is deleted, or in the trash";
    }

    /// <returns>The reason why a primary can have no snapshot for now; null if it can.</returns>
    public string? WhyUnfinished(SeriesRecord series)
    {
        if (series.Role is not SeriesRole.Primary) { return null; }
        ImageInfo? unfinished = ImagesOf(series).Select(FindImage).FirstOrDefault(one => one?.Unfinished is not null);
        return unfinished is null ? null : UnfinishedText.Of(Map, unfinished);
    }

    /// <summary>A new snapshot in a full pool stops the overwrites that still work. So a plan takes one only to
    /// replace one that it holds, whose space then returns.</summary>
    /// <returns>The reason why a plan must take none; null if it may.</returns>
    public string? WhyNoRoom(SeriesRecord series)
    {
        if (series is not { Role: SeriesRole.Primary, Waiting.Count: 0 }) { return null; }
        if (ImagesOf(series).Select(WhyFull).FirstOrDefault(why => why is not null) is not { } full) { return null; }
        bool holdsBase = series.Base is { } held
            && held.Images.All(id => Map.Snapshots.Find(new ImageId(id), held.Id) is not null);
        return holdsBase ? null : $"{full}; a snapshot would stop overwrites, too, so free some space first";
    }

    /// <summary>True if the repository has moved, and no job has looked for the series' files in the new place.
    /// </summary>
    public bool IsUnchecked(SeriesRecord series) => series is { Role: SeriesRole.Primary, State.Catalog.Length: > 0 }
        && Table.Repos.GetValueOrDefault(series.Repo) is { } repo && series.State.CheckedMove != repo.Moved;

    /// <summary>True if the key slots of an image have changed since the base was taken.</summary>
    public bool HasNewKeys(SeriesRecord series)
    {
        if (series.Base is not { } held) { return false; }
        // The id of a snapshot is a revision of the store.
        return held.Images.Any(id =>
            facts.Store.TryGet(MapKeys.ImageKey(new ImageId(id)), out StoreValue keys) && keys.Revision > held.Id);
    }

    private string? WhyFull(ulong id)
    {
        if (FindImage(id) is not { } image || !Map.TryGetPool(image.Pool, out PoolInfo? pool)) { return null; }
        if (_fullAsOf != (Table, facts.Store.Revision))
        {
            _fullAsOf = (Table, facts.Store.Revision);
            _full.Clear();
        }
        if (_full.TryGetValue(pool.Id, out string? why)) { return why; }
        why = FullPool.WhyFull(Map, pool);
        _full[pool.Id] = why;
        return why;
    }

    private bool Exists(ulong image, ulong group) =>
        group != 0 ? Map.Snapshots.Groups.ContainsKey(group) : FindImage(image) is not null;

    /// <summary>True if the image is in a group that has a plan for the repository.</summary>
    public bool IsGrouped(ulong repo, ulong image)
    {
        if (_groupedAsOf != (Table, Table.SetupVersion))
        {
            _groupedAsOf = (Table, Table.SetupVersion);
            _grouped.Clear();
            foreach (PlanRecord plan in Table.Plans.Values)
            {
                if (!Map.Snapshots.Groups.TryGetValue(plan.Group, out ImageGroupRecord? group)) { continue; }
                _grouped.UnionWith(group.Images.Select(id => (plan.Repo, id)));
            }
        }
        return _grouped.Contains((repo, image));
    }
}
