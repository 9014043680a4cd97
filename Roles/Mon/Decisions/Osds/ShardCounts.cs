using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions.Osds;

/// <summary>Decides on numbers of shards, and gives pools their deals (docs/design/replication.md,
/// "Which shard holds a PG"). A pool is without deals only while all OSDs have the number that it was made for, which
/// is the cluster's default.</summary>
internal static class ShardCounts
{
    public static MonVerdict SetDefault(MonFacts facts, DefaultShardsRequest request)
    {
        if (WhyInvalid(request.Shards) is { } refusal) { return refusal; }
        ClusterInfo cluster = facts.Map.Cluster!;
        int shards = (int)request.Shards;
        if (shards == cluster.Shards) { return MonVerdict.Answer(new ControlReply()); }
        MonChanges changes = new(facts.Store);
        Admit(facts.Map, changes, shards);
        changes.Put(MapKeys.Cluster, (cluster with { Shards = shards }).ToBytes());
        return MonVerdict.Do(changes);
    }

    /// <returns>Null if OSDs may have this number of shards, otherwise the refusal.</returns>
    public static MonVerdict? WhyInvalid(uint shards) => shards is 0 or > ClusterLimits.MaxShards
        ? MonVerdict.Invalid($"an OSD has 1 to {ClusterLimits.MaxShards} shards, not {shards}") : null;

    /// <summary>Prepares all pools for OSDs with a number that <see cref="WhyInvalid"/> has passed.</summary>
    public static void Admit(ClusterMap map, MonChanges changes, int shards)
    {
        if (shards == map.Cluster!.Shards) { return; }
        foreach (PoolInfo pool in map.Pools)
        {
            if (pool.Deals is null) { changes.Put(WithDeals(pool)); }
        }
    }

    /// <summary>Gives a new pool its deals, if it needs any.</summary>
    public static PoolInfo ForNew(ClusterMap map, PoolInfo pool) =>
        map.Osds.Exists(osd => osd.Shards != map.Cluster!.Shards) ? WithDeals(pool) : pool;

    /// <summary>Deals out anew the pools that have split, for an OSD that has never had a replica.</summary>
    public static void OnFirstBoot(ClusterMap map, MonChanges changes, OsdInfo osd)
    {
        OsdId first = new((map.Osds.FindLast(other => other.Boots > 0)?.Id.Value + 1) ?? 0);
        if (Sabotage.Is(SabotageKind.BootedOsdsDealtAgain)) { first = new OsdId(0); }
        if (osd.Id.Value < first.Value) { return; }
        foreach (PoolInfo pool in map.Pools)
        {
            ShardDeals deals = pool.Deals ?? ShardDeals.First(pool.FirstPgCount);
            int dealt = deals.PgCountOf(osd.Id);
            // Without a remainder, both deals give each PG the same shard.
            if (dealt < pool.PgCount && map.Osds.Exists(other =>
                other.Id.Value >= first.Value && dealt % Math.Max(1, other.Shards) != 0))
            {
                changes.Put(pool with { Deals = deals.With(first, pool.PgCount) });
            }
        }
    }

    private static PoolInfo WithDeals(PoolInfo pool) =>
        pool with { Deals = ShardDeals.First(pool.FirstPgCount) };
}
