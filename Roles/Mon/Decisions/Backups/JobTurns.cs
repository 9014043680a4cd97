using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Fences the jobs that may not go on.</summary>
internal static class JobTurns
{
    /// <returns>Null if the job has the turn, otherwise the refusal.</returns>
    public static MonVerdict? WhyLost(MonFacts facts, SeriesRecord? series, ulong turn, long nowNanos)
    {
        if (series is null || !facts.Store.Backups.Repos.ContainsKey(series.Repo))
        {
            return WrongState("the job has lost its turn: its series was removed");
        }
        if (!facts.Workers.HasTurn(series, turn, nowNanos) && !Sabotage.Is(SabotageKind.LateJobAccepted))
        {
            return WrongState("the job has lost its turn: its worker was silent, or the series has changed");
        }
        // A wrong diff would spoil all later backups, because the new base would count as safe.
        return !WasRecovered(facts.Map, series) || Sabotage.Is(SabotageKind.UnsafeBaseUsed) ? null
            : WrongState("the job has lost its turn: a recovery may have changed its snapshots");
    }

    private static bool WasRecovered(ClusterMap map, SeriesRecord series) => BackupTable.HeldBy(series).Any(held =>
        held.Images.Any(id => map.TryGetImage(new ImageId(id), out ImageInfo? image) && image.PoolsOf(held.Id)
            .Any(one => map.TryGetPool(one, out PoolInfo? pool) && pool.RecoveredAt > series.Turn)));
}
