using System;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Completes the commands that health recommends for a lack of space.</summary>
internal static class RoomAdvice
{
    private const string PoolGap = "du POOL'", SizeGap = " --max-used SIZE'";

    /// <summary>Proposes half as much again for a pool at its quota. For full OSDs it names the largest pool that the
    /// caller sees.</summary>
    public static async ReactorTask FillAsync(HealthResult result, ClusterMap map, FullPools pools, MapView view)
    {
        if (!result.Items.Any(item => Has(item, PoolGap) || Has(item, SizeGap))) { return; }
        (PoolInfo? largest, long most) = (null, -1);
        foreach (PoolInfo pool in map.Pools.Where(pool => view.Sees(pool.Id)))
        {
            long stored = (await pools.MeasureAsync(pool)).Bytes;
            if (stored > most) { (largest, most) = (pool, stored); }
            long quota = long.Min(long.Max(stored, pool.MaxUsedBytes), long.MaxValue / 2);
            Fill($" {pool.Name}{SizeGap}", $" {pool.Name} --max-used {SizeText.FormatAtLeast(quota + (quota / 2))}'");
        }
        if (largest is not null) { Fill(PoolGap, $"du {largest.Name}'"); }

        void Fill(string gap, string text)
        {
            foreach (HealthItem item in result.Items)
            {
                item.Advice = item.Advice.Replace(gap, text, StringComparison.Ordinal);
            }
        }
    }

    private static bool Has(HealthItem item, string gap) => item.Advice.Contains(gap, StringComparison.Ordinal);
}
