using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Collects the images that have outgrown their bands, and the pools that should have bands.</summary>
internal sealed class BandHealth(ClusterMap map, MapView view)
{
    /// <summary>Number of wide images whose sessions take about 60 MB on each OSD.</summary>
    public const int ManyImages = 1000;

    private readonly Dictionary<PoolId, BandRule> _rules = // looked up only
        map.Pools.ToDictionary(pool => pool.Id, pool => new BandRule(map, pool));

    private readonly Dictionary<PoolId, long> _wide = []; // looked up only

    /// <summary>The details of <see cref="HealthCode.ImageNarrow"/>.</summary>
    public List<string> Narrow { get; } = [];

    public void Add(ImageInfo image)
    {
        if (Band.Of(image.Id).IsWide) { _wide[image.Pool] = _wide.GetValueOrDefault(image.Pool) + 1; }
        else if (image.IsNamed && _rules.GetValueOrDefault(image.Pool)?.WhyNarrow(image.Id, image.SizeBytes) is { } why)
        {
            Narrow.Add(view.Sees(image.Pool, image.Id) ? $"{map.FullName(image.Id)} {why}" : $"image {image.Id.Value}");
        }
    }

    /// <summary>Returns the details of <see cref="HealthCode.PoolWithoutBands"/>.</summary>
    public List<string> ListPools() =>
    [
        .. map.Pools.Where(pool => !pool.HasBands && _wide.GetValueOrDefault(pool.Id) >= ManyImages)
            .Select(pool => $"pool {pool.Name}: fastblock pool set {pool.Name} --bands on"),
    ];
}
