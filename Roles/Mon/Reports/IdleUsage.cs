using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Adds up the bytes of a pool that were not written for a day and for a week. One PG that may have data and
/// does not know makes the sum unknown.</summary>
internal static class IdleUsage
{
    /// <param name="pool">Its sums begin at 0.</param>
    public static void Add(MonFacts facts, PgInfo pg, PgStat? leader, PoolUsage pool)
    {
        if (leader is null ? pg.State is not PgState.Active : LiveBytes(leader) == 0) { return; }
        PgStat? best = leader;
        foreach (PgMember member in pg.Voters)
        {
            // A new or restarted leader may know less than its followers.
            if (facts.StatOf(pg, member) is { } stat && Knowledge(stat) > Knowledge(best)
                && facts.Map.TryGetOsd(member.Osd, out OsdInfo? osd) && osd.Up)
            {
                best = stat;
            }
        }
        long day = best is null ? 0 : Math.Clamp(best.IdleDayBytes, 0, LiveBytes(leader ?? best));
        if (!pool.HasIdleDayBytes || Knowledge(best) < 1) { pool.ClearIdleDayBytes(); }
        else { pool.IdleDayBytes = Units.SaturatingAdd(pool.IdleDayBytes, day); }
        if (!pool.HasIdleWeekBytes || Knowledge(best) < 2) { pool.ClearIdleWeekBytes(); }
        else { pool.IdleWeekBytes = Units.SaturatingAdd(pool.IdleWeekBytes, Math.Clamp(best!.IdleWeekBytes, 0, day)); }
    }

    private static long LiveBytes(PgStat stat) => stat.UsedBytes - stat.SnapshotBytes;

    /// <summary>Returns the number of figures that a replica knows.</summary>
    private static int Knowledge(PgStat? stat) =>
        stat is not { HasIdleDayBytes: true } ? 0 : stat.HasIdleWeekBytes ? 2 : 1;
}
