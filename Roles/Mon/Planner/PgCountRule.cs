using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>The number of PGs that suits a pool (docs/design/splits.md, "The number of PGs"). It depends on the pool's
/// OSDs and its own bytes, never on other pools.</summary>
internal static class PgCountRule
{
    private const int LeastPgs = 16;

    /// <summary>Bounds of the pool's replicas on the mean shard.</summary>
    private const int LeastPerShard = 4, MostPerShard = 256;

    /// <summary>The mean PG takes at most this part of the median shard.</summary>
    private const int PartsOfShard = 32;

    /// <summary>Returns the size of one copy of the pool's data, as its PGs report it.</summary>
    public static async ReactorTask<long> BytesAsync(MonFacts facts, PoolInfo pool)
    {
        long bytes = 0;
        foreach (PgInfo pg in PlannerInput.PgsOf(facts.Map, pool))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            bytes = Units.SaturatingAdd(bytes, facts.BytesOf(pg));
        }
        return bytes;
    }

    /// <summary>Returns at least the pool's present number. OSDs count before their first start.</summary>
    /// <param name="bytes">Size of one copy of the pool's data.</param>
    public static int Wanted(ClusterMap map, PoolInfo pool, long bytes)
    {
        List<long> shardBytes = [];
        long shards = 0;
        int even = 1;
        foreach (OsdInfo osd in map.Osds)
        {
            if (osd is not { In: true, Weight: > 0, Shards: > 0 }) { continue; }
            // The first boot deals the PGs out to the shards, and only then tells the class.
            if (pool.Admits(osd) || osd.Boots == 0) { even = Math.Max(even, ShardDeals.EvenCount(1, osd.Shards)); }
            if (!pool.Admits(osd)) { continue; }
            shards += osd.Shards;
            shardBytes.Add(osd.SizeBytes / osd.Shards);
        }
        shardBytes.Sort();
        int count = Math.Max(pool.PgCount, pool.HasAutoPgs ? LeastPgs : 1);
        while (count < ClusterLimits.MaxPgsPerPool)
        {
            bool mayDouble = 2L * count * pool.Replicas <= MostPerShard * shards; // never without OSDs
            if (!mayDouble) { break; }
            bool hasTooFewPerShard = count * pool.Replicas < LeastPerShard * shards;
            bool isDealtUnevenly = count < even;
            bool hasLargePgs = bytes / count > shardBytes[shardBytes.Count / 2] / PartsOfShard;
            if (!hasTooFewPerShard && !isDealtUnevenly && !hasLargePgs) { break; }
            count *= 2;
        }
        return count;
    }
}
