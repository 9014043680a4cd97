using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>The shard of each PG of a pool on each OSD, as the planner's algorithms see it: both by their index in the
/// input. OSDs that are dealt alike share one row.</summary>
internal sealed class PoolShards
{
    private readonly int[][] _rows;

    private PoolShards(int[][] rows, int most)
    {
        _rows = rows;
        Most = most;
    }

    /// <summary>Number of shards of the OSD with the most.</summary>
    public int Most { get; }

    /// <param name="shardOf">By PG: its shard on every OSD.</param>
    public static PoolShards Equal(int[] shardOf, int osds, int shards)
    {
        int[][] rows = new int[osds][];
        Array.Fill(rows, shardOf);
        return new PoolShards(rows, shards);
    }

    /// <param name="pool">It need not be in the map.</param>
    public static PoolShards Of(ClusterMap map, PoolInfo pool, List<PgInfo> pgs, List<OsdId> osds)
    {
        if (pool.Deals is not { } deals)
        {
            return Equal([.. pgs.ConvertAll(pg => pg.Shard)], osds.Count, map.Cluster!.Shards);
        }
        Dictionary<(int Pgs, int Shards), int[]> known = []; // looked up only
        int[][] rows = new int[osds.Count][];
        int most = 1;
        for (int o = 0; o < rows.Length; o++)
        {
            OsdId id = osds[o];
            int shards = map.TryGetOsd(id, out OsdInfo? osd) ? osd.Shards : 1;
            (int, int) kind = (deals.PgCountOf(id), shards);
            if (!known.TryGetValue(kind, out int[]? row))
            {
                row = [.. pgs.ConvertAll(pg => deals.ShardOf(pg.Id, id, shards))];
                known.Add(kind, row);
            }
            rows[o] = row;
            most = Math.Max(most, shards);
        }
        return new PoolShards(rows, most);
    }

    /// <summary>Returns the shard of each PG on an OSD.</summary>
    public int[] On(int osd) => _rows[osd];
}
