using System.Numerics;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions.Pools;

/// <summary>Decides the part of 'pool set' that is about the number of PGs.</summary>
internal static class PgCountChange
{
    /// <returns>Null if the number is valid or 0, otherwise the refusal.</returns>
    public static MonVerdict? WhyInvalid(uint pgs) =>
        BitOperations.PopCount(pgs) <= 1 && pgs <= ClusterLimits.MaxPgsPerPool ? null
        : MonVerdict.Invalid($"the number of PGs must be a power of two, at most {ClusterLimits.MaxPgsPerPool}");

    /// <summary>Returns the pool as a valid request wants it.</summary>
    public static PoolInfo Apply(PoolInfo pool, PoolSetRequest request) =>
        request.AutoPgs ? pool with
        {
            HasAutoPgs = true,
            WantedPgCount = int.Min(pool.WantedPgCount, 2 * pool.PgCount), // only the present round must end
        }
        : request.Pgs == 0 ? pool : pool with
        {
            HasAutoPgs = false,
            WantedPgCount = (int)request.Pgs,
        };

    public static async ReactorTask<MonVerdict?> WhyNotAsync(MonFacts facts, PoolInfo pool, PoolSetRequest request)
    {
        if (WhyInvalid(request.Pgs) is { } invalid) { return invalid; }
        if (request is { AutoPgs: true, Pgs: > 0 }) { return MonVerdict.Invalid("give a number of PGs, or auto"); }
        int present = facts.Map.CountPgs(pool.Id, withForking: true);
        if (request.Pgs > 0 && request.Pgs < present)
        {
            return MonVerdict.WrongState($"pool {pool.Name} has {present} PGs, and PGs never merge");
        }
        if (request.Pgs <= int.Max(pool.PgCount, pool.WantedPgCount)) { return null; }
        return await SplitRoom.WhyNotAsync(facts, pool, (int)request.Pgs, isAutomatic: false) is not { } why ? null
            : MonVerdict.WrongState($"{why}: ask for fewer than {request.Pgs}, add OSDs, or remove images");
    }
}
