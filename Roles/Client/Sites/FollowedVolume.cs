using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Client.Sites;

/// <summary>A volume of another cluster's pool that this cluster is to mirror.</summary>
/// <param name="Images">The names that its standbys get here.</param>
internal sealed record FollowedVolume(SeriesFolder Folder, MirrorRecord Mirror, List<ImageSpec> Images)
{
    /// <summary>Lists the volumes of the pool that have a plan and a backup, and that this cluster lacks.</summary>
    /// <param name="known">The lineages that this cluster has in the repository.</param>
    public static List<FollowedVolume> ListNew(Repository repo, SiteView primary, FollowedPool pool,
        HashSet<ulong> known)
    {
        List<FollowedVolume> volumes = [];
        foreach (SiteSeries series in primary.SeriesIn(repo))
        {
            if (series is not { Planned: true, HasBackups: true } || known.Contains(series.Lineage)) { continue; }
            if (primary.NameOf(series.Image, series.Group) is not { } name || name.Pool != pool.Name) { continue; }
            if (SeriesFolder.Parse(series.Folder) is not { } folder) { continue; }
            List<ImageSpec> images = [.. primary.ImagesOf(series).Select(primary.NameOf).Select(Local)];
            volumes.Add(new FollowedVolume(folder, new MirrorRecord(pool.Mirror) { Name = $"{name}" }, images));
        }
        return volumes;

        ImageSpec Local(ImageSpec name) => pool.Mirror.Pool.Length == 0 ? name : new(pool.Mirror.Pool, name.Image);
    }

    /// <returns>Null if this cluster has room for the names of its standbys.</returns>
    public string? WhyNotIn(ClusterMap map)
    {
        if (Images.Find(one => !map.TryGetPool(one.Pool, out _)) is { } homeless)
        {
            return $"{Mirror.Name} is not mirrored, since there is no pool '{homeless.Pool}': make it";
        }
        return Images.Find(one => map.TryGetImage(one.Pool, one.Image, out _)) is { } taken
            ? $"{Mirror.Name} is not mirrored, since there is an image '{taken}' already: rename that" : null;
    }

    public MirrorChangeRequest ToRequest(ulong repo) =>
        new() { Change = MirrorChange.Add, Repo = repo, Follow = Folder.ToStep(), Mirror = Mirror };
}
