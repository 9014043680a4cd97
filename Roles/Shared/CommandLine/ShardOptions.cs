using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Options and advice of the commands that let OSDs differ in their number of shards.</summary>
internal static class ShardOptions
{
    /// <summary>Returns the value of --shards, unless it is out of range.</summary>
    public static int? Check(int? shards) => shards is not (< 1 or > ClusterLimits.MaxShards) ? shards
        : throw new OperatorException(ExitCode.Usage, $"--shards: must be 1 to {ClusterLimits.MaxShards}");

    /// <summary>Says how a pool gets enough PGs for an OSD. A number alone would cut a larger split short, and leave
    /// an automatic pool fixed.</summary>
    public static string AdviceFor(PoolInfo pool, int shards)
    {
        int enough = ShardDeals.EvenCount(pool.PgCount, shards);
        string wait = $"wait until 'fastblock pool ls' shows {enough} PGs";
        if (pool.WantedPgCount >= enough) { return wait; }
        string run = $"run 'fastblock pool set {pool.Name} --pgs {enough}'";
        return pool.HasAutoPgs ? $"{run}, {wait}, and set '--pgs auto' again" : $"{run}, and {wait}";
    }
}
