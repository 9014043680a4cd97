using System.Linq;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Says by the marks of the map whether a pool refuses new data.</summary>
internal static class FullPool
{
    /// <returns>The cause in words; null if the pool takes new data.</returns>
    public static string? WhyFull(ClusterMap map, PoolInfo pool)
    {
        if (pool.IsFull) { return $"pool {pool.Name} is full: it has reached its quota"; }
        if (!map.Osds.Any(IsFull)) { return null; }
        foreach (PgInfo? pg in map.PgsOf(pool.Id))
        {
            foreach (PgMember voter in pg?.Voters ?? [])
            {
                if (map.TryGetOsd(voter.Osd, out OsdInfo? osd) && IsFull(osd))
                {
                    return $"pool {pool.Name} is full: osd.{osd.Id.Value} has no free space";
                }
            }
        }
        return null;
    }

    private static bool IsFull(OsdInfo osd) => osd is { Up: true, Full: true };
}
