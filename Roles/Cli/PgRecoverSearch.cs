using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Cli;

/// <summary>Finds the PGs for <c>pg recover --all</c>.</summary>
internal static class PgRecoverSearch
{
    /// <summary>Time after which a PG without a leader is reported. An ordinary election takes at most a second, and a
    /// new leading monitor has heard from every OSD within two.</summary>
    private const long PatienceNanos = 5 * Units.NanosPerSecond;

    private const long PollNanos = 200 * Units.NanosPerMilli;

    /// <summary>The PGs that were found.</summary>
    /// <param name="SilentOsd">An OSD that counts as up, but has not reported during the search. More PGs may then
    /// be lost.</param>
    public sealed record Result(List<PgId> Pgs, uint? SilentOsd = null);

    /// <summary>Returns the PGs without a majority, those with a diverged replica, and those that remain without a
    /// leader for some seconds. It first waits for each OSD to report again, or to be marked down: the last report of
    /// a dead OSD may show a leader.</summary>
    /// <param name="mons">Client of the monitors. Its map must be as new as the cluster
    /// was when the command began.</param>
    /// <param name="reactor">Reactor of <paramref name="mons"/>.</param>
    /// <param name="timeoutNanos">Limit for the whole search.</param>
    public static async ReactorTask<Result> FindAsync(MonClient mons, Reactor reactor, long timeoutNanos)
    {
        long began = reactor.NowNanos;
        long end = began + timeoutNanos;
        while (true)
        {
            long waitedMillis = (reactor.NowNanos - began) / Units.NanosPerMilli;
            ControlReply reply = await new MonCalls(mons, Math.Max(0, end - reactor.NowNanos))
                .AskAsync(new ControlRequest { PgStats = new PgStatsRequest() }, "pg recover");
            PgStatsResult stats = reply.PgStatsResult;
            List<PgId> found = [];
            uint? silent = stats.OldestReportMs > waitedMillis ? stats.OldestReportOsd : null;
            bool mayPass = silent is not null;
            foreach (PgStatus status in stats.Pgs)
            {
                PgId id = new(status.Pg);
                bool isPending = mons.Map.TryGetPg(id, out PgInfo? pg) && pg.Recovery is { IsPending: true };
                bool isLeaderless = status.State is "inactive" or "unknown";
                bool hasDiverged = pg?.Undecided(mons.Map).Count > 0;
                if (isPending || isLeaderless || hasDiverged || status.State == "noquorum") { found.Add(id); }
                mayPass |= isLeaderless && !isPending;
            }
            // Half of the time is kept for the PGs, if there are any.
            long spare = found.Count > 0 ? timeoutNanos / 2 : timeoutNanos - (2 * PollNanos);
            if (!mayPass || reactor.NowNanos - began >= Math.Min(PatienceNanos, spare))
            {
                return new Result(found, silent);
            }
            await reactor.Delay(PollNanos);
        }
    }
}
