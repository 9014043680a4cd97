using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Osd.Commands;

/// <summary>Lets pools split for a new OSD before its first start, which deals their PGs out to its shards for
/// good.</summary>
internal static class SplitWait
{
    /// <summary>Longest time without a new PG, and in all.</summary>
    private const long QuietNanos = 5 * Units.NanosPerSecond, LongestNanos = 20 * Units.NanosPerSecond;

    /// <summary>Waits while automatic pools with too few PGs grow. Then names the pools that have too few.</summary>
    /// <param name="map">Follows the monitors during the wait.</param>
    public static async ReactorTask RunAsync(Reactor reactor, ClusterMap map, int shards)
    {
        (long began, long grew, int pgs) = (reactor.NowNanos, reactor.NowNanos, map.PgCount);
        while (Uneven().Any(pool => pool.HasAutoPgs)
            && reactor.NowNanos < Math.Min(began + LongestNanos, grew + QuietNanos))
        {
            await reactor.Delay(100 * Units.NanosPerMilli);
            if (map.PgCount != pgs) { (grew, pgs) = (reactor.NowNanos, map.PgCount); }
        }
        foreach (PoolInfo pool in Uneven())
        {
            Console.Error.WriteLine(
                $"pool '{pool.Name}' has too few PGs to use {shards} shards evenly. Before this OSD's first start, "
                    + $"{ShardOptions.AdviceFor(pool, shards)}. If that is too late, also run 'fastblock osd remake'");
        }

        IEnumerable<PoolInfo> Uneven() => map.Pools.Where(pool => !ShardDeals.IsEven(pool.PgCount, shards));
    }
}
