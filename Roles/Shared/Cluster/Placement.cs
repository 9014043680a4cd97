using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Maps objects to PGs. The function is part of the format: a change would lose every image. Its values are
/// pinned by a test and described in docs/internals/wire-protocol-control.md, "The map".</summary>
internal static class Placement
{
    /// <summary>Returns the low bits of the object's hash. So a doubling moves an object only from n to n + the old
    /// count.</summary>
    /// <param name="pgCount">A power of two.</param>
    public static uint PgNumber(ObjectId target, int pgCount) => PgRange.HashOf(target) & (uint)(pgCount - 1);

    /// <summary>Returns the number of a pool's PGs, without those that are still forking.</summary>
    public static int CountPgs(ClusterMap map, PoolInfo pool)
    {
        int count = pool.PgCount;
        foreach (PgInfo? pg in map.PgsOf(pool.Id))
        {
            if (pg is { State: not PgState.Forking } && pg.Id.Number >= pool.PgCount) { count++; }
        }
        return count;
    }

    /// <summary>True if a PG may have a session and data of an image of its pool.</summary>
    public static bool Meets(ClusterMap map, PgInfo pg, ImageId image) => Band.Of(image).IsWide
        || !map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) || pool.RangeOf(pg).Meets(image);

    /// <summary>Returns the number of PGs that meet an image, without those that are still forking.</summary>
    public static int CountPgs(ClusterMap map, ImageInfo image) =>
        int.Min(map.CountPgs(image.Pool), Band.Of(image.Id).Strands);

    /// <summary>Returns the PGs that objects of an image belong to, each once.</summary>
    public static IEnumerable<PgId> PgsOf(ClusterMap map, PoolInfo pool, ImageInfo image)
    {
        HashSet<PgId> seen = []; // never iterated
        int all = int.Min(CountPgs(map, pool), Band.Of(image.Id).Strands);
        for (uint index = 0; (long)index * pool.ObjectBytes < image.SizeBytes && seen.Count < all; index++)
        {
            PgId id = map.PgOf(pool, new ObjectId(image.Id, index));
            if (seen.Add(id)) { yield return id; }
        }
    }
}
