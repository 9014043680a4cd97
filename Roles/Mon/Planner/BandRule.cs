using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>The band that suits an image in one pool (docs/design/bands.md, "Balance").</summary>
internal sealed class BandRule(ClusterMap map, PoolInfo pool)
{
    /// <summary>A strand of a new image takes at most this part of the median shard.</summary>
    private const int NewParts = 16384;

    /// <summary>A strand that may take more than this part makes the shards uneven.</summary>
    private const int NarrowParts = 64;

    private long? _shardBytes;

    /// <summary>Size of the median shard; 0 = the pool has no OSD.</summary>
    private long ShardBytes => _shardBytes ??= FindMedian();

    /// <summary>Returns the narrowest band whose strands are small enough.</summary>
    public Band For(long imageBytes)
    {
        long strandBytes = Math.Max(ShardBytes / NewParts, pool.ObjectBytes);
        Band band = new(PgRange.DepthOf(ClusterLimits.MinStrands));
        while (!band.IsWide && imageBytes > band.Strands * strandBytes) { band = new Band(band.Bits + 1); }
        return band;
    }

    /// <returns>Null unless an image of this size has outgrown its band.</returns>
    public string? WhyNarrow(ImageId image, long imageBytes)
    {
        int strands = Band.Of(image).Strands;
        if (strands >= pool.PgCount || ShardBytes == 0) { return null; }
        long strandBytes = imageBytes / strands;
        // A wider band would not help a strand that holds a single object.
        if (strandBytes <= Math.Max(ShardBytes / NarrowParts, pool.ObjectBytes)) { return null; }
        return $"lies in {strands} of {pool.PgCount} PGs, with up to {SizeText.Format(strandBytes)} in each";
    }

    private long FindMedian()
    {
        List<long> sizes = new(map.OsdCount);
        foreach (OsdInfo osd in map.Osds)
        {
            if (osd is { In: true, Weight: > 0, Shards: > 0 } && pool.Admits(osd))
            {
                sizes.Add(osd.SizeBytes / osd.Shards);
            }
        }
        sizes.Sort();
        return sizes.Count == 0 ? 0 : sizes[sizes.Count / 2];
    }
}
