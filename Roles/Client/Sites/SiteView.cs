using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Client.Sites;

/// <summary>The description of a cluster, with its records by their ids. A record may name one that is gone.</summary>
internal sealed class SiteView(SiteDescription description)
{
    public SiteDescription Description => description;

    public Guid Cluster { get; } = UuidBytes.TryRead(description.Cluster, out Guid uuid) ? uuid : Guid.Empty;

    public ulong Site => SeriesFolder.SiteOf(Cluster);

    public Dictionary<uint, PoolRecord> Pools { get; } = description.Pools.ToDictionary(one => one.Id);

    public Dictionary<ulong, SiteImage> Images { get; } = description.Images.ToDictionary(one => one.Id);

    public Dictionary<ulong, ImageGroupRecord> Groups { get; } = description.Groups.ToDictionary(one => one.Id);

    /// <summary>Tells it from the descriptions of other clusters.</summary>
    public string Summary => $"as of {WallTime.Format(description.TakenMs)}, {Images.Count} images in the pools "
        + string.Join(", ", description.Pools.Select(pool => pool.Name).Take(8));

    /// <summary>True if the ids are unique, and the names are such as the monitors accept.</summary>
    public static bool IsValid(SiteDescription site, ulong folder)
    {
        HashSet<uint> pools = [.. site.Pools.Select(one => one.Id)];
        bool isOwn = UuidBytes.TryRead(site.Cluster, out Guid cluster) && SeriesFolder.SiteOf(cluster) == folder;
        bool areIdsUnique = pools.Count == site.Pools.Count
            && site.Images.DistinctBy(one => one.Id).Count() == site.Images.Count
            && site.Groups.DistinctBy(one => one.Id).Count() == site.Groups.Count;
        return isOwn && areIdsUnique && FormatRules.IsTime(site.TakenMs)
            && site.Pools.All(one => Names.IsValid(one.Name))
            && site.Images.All(one => Names.IsValid(one.Name) && pools.Contains(one.Pool))
            && site.Groups.All(one => Names.IsValid(one.Name))
            && site.Repos.All(one => Names.IsValid(one.Name))
            && site.Plans.All(one => one.Rules is not null)
            && site.Clients.All(one => Names.IsValid(one.Name))
            && site.Subsystems.All(one => Nqns.IsValid(one.Nqn)
                && one.Hosts.Concat(one.Secured.Select(host => host.Host)).All(Nqns.IsValid));
    }

    /// <returns>Null if the cluster has not had that repository.</returns>
    public RepoRecord? RecordOf(Repository repo) =>
        description.Repos.FirstOrDefault(one => one.Uuid == repo.Access.Uuid);

    public List<SiteSeries> SeriesIn(Repository repo) =>
        RecordOf(repo) is { } record ? [.. description.Series.Where(one => one.Repo == record.Id)] : [];

    public ImageSpec NameOf(SiteImage image) => new(Pools[image.Pool].Name, image.Name);

    /// <returns>The name of an image, or else of a group; null if it is gone.</returns>
    public ImageSpec? NameOf(ulong image, ulong group)
    {
        if (Images.TryGetValue(image, out SiteImage? found)) { return NameOf(found); }
        return Groups.TryGetValue(group, out ImageGroupRecord? record)
            && Pools.TryGetValue(record.Pool, out PoolRecord? pool) ? new(pool.Name, record.Name) : null;
    }

    /// <summary>Lists the living images of a series.</summary>
    public List<SiteImage> ImagesOf(SiteSeries series)
    {
        IEnumerable<ulong> ids = Groups.TryGetValue(series.Group, out ImageGroupRecord? group) ? group.Images
            : [series.Image];
        return [.. ids.Select(Images.GetValueOrDefault).OfType<SiteImage>()];
    }

    public override string ToString() => $"cluster {Cluster} as of {WallTime.Format(description.TakenMs)}";
}
