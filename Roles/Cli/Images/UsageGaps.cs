using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Checks that the answers of OSDs cover each object of a pool once. PGs may split, and change their leaders,
/// between two answers.</summary>
internal static class UsageGaps
{
    /// <returns>Default if the request is about several images, whose bands differ.</returns>
    public static ImageId OnlyImageOf(ImageUsageRequest request) => new(request.Images.Count > 1 ? 0 : request.Image);

    /// <param name="image">Only the PGs of this image count; default = all.</param>
    /// <returns>Numbers of the PGs that no answer has, and of those that were counted in part or twice.</returns>
    public static (int Missing, int Unsettled) Find(ClusterMap map, PoolInfo pool, List<ImageUsageResult> answers,
        ImageId image = default)
    {
        Dictionary<uint, int> depths = [];
        int missing = 0, unsettled = 0;
        foreach (ImageUsageResult answer in answers)
        {
            for (int i = 0; i < answer.Pgs.Count; i++)
            {
                PgId id = new(answer.Pgs[i]);
                if (id.Pool != pool.Id) { continue; }
                int depth = i < answer.Depths.Count ? answer.Depths[i] : DepthInMap(id.Number);
                if (!depths.TryAdd(id.Number, depth) || depth < 0) { unsettled++; }
            }
        }
        for (uint number = 0; number < pool.FirstPgCount; number++)
        {
            Visit(new PgRange(number, PgRange.DepthOf(pool.FirstPgCount)));
        }
        return (missing, unsettled + depths.Count); // the rest are children whose parents were counted whole

        void Visit(PgRange range)
        {
            bool isCounted = depths.Remove(range.Number, out int depth);
            if (!isCounted || depth < 0)
            {
                depth = map.TryGetPg(new PgId(pool.Id, range.Number), out PgInfo? pg) ? pg.Depth : 0;
            }
            for (; range.Depth < depth && range.Child.Number < ClusterLimits.MaxPgsPerPool; range = range.Kept)
            {
                Visit(range.Child);
            }
            if (!isCounted && range.Meets(image)) { missing++; }
        }

        int DepthInMap(uint number) =>
            map.TryGetPg(new PgId(pool.Id, number), out PgInfo? pg) && map.ForkingChildOf(pg) is null ? pg.Depth : -1;
    }
}
