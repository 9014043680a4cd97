using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary>Finds the PGs for <c>pg recover --all</c>.</summary>
internal static class PgRecoverSearch
{
    /// <summary>Time after which a PG without a leader is reported. An ordinary election takes at most a second, and a
    /// new leading monitor has heard from every OSD within two.</summary>
    private const long PatienceNanos = 5 * Units.NanosPerSecond;

    private const long PollNanos = 200 * Units.NanosPerMilli;

    /// <summary>Returns the PGs without a majority, those with a diverged replica, and those that remain without a
    /// leader for some seconds. It first waits for each OSD to report again, or to be marked down: the last report of
    /// a dead OSD may show a leader.</summary>
    /// <param name="mons">Client of the monitors. Its map must be as new as the cluster
    /// was when the command began.</param>
    /// <param name="reactor">Reactor of <paramref name="mons"/>.</param>
    /// <param name="timeoutNanos">Limit for the whole search.</param>
    /// <exception cref="OperatorException">No PG was found, but a report is too old to tell.</exception>
    public static async ReactorTask<List<PgId>> FindAsync(MonClient mons, Reactor reactor, long timeoutNanos)
    {
        long began = reactor.NowNanos;
        long end = began + timeoutNanos;
        long enough = began + Math.Min(PatienceNanos, timeoutNanos / 2);
        while (true)
        {
            long waitedMillis = (reactor.NowNanos - began) / Units.NanosPerMilli;
            ControlReply reply = await new MonCalls(mons, Math.Max(0, end - reactor.NowNanos))
                .AskAsync(new ControlRequest { PgStats = new PgStatsRequest() }, "pg recover");
            List<PgId> found = [];
            long ageMillis = reply.PgStatsResult.OldestReportMs;
            bool mayPass = ageMillis > waitedMillis;
            foreach (PgStatus status in reply.PgStatsResult.Pgs)
            {
                PgId id = new(status.Pg);
                bool isPending = mons.Map.TryGetPg(id, out PgInfo? pg) && pg.Recovery is { IsPending: true };
                bool isLeaderless = status.State is "inactive" or "unknown";
                bool hasDiverged = pg?.Undecided(mons.Map).Count > 0;
                if (isPending || isLeaderless || hasDiverged || status.State == "noquorum") { found.Add(id); }
                mayPass |= isLeaderless && !isPending;
            }
            if (!mayPass) { return found; }
            if (reactor.NowNanos >= enough)
            {
                return found.Count > 0 || ageMillis <= ClusterLimits.FreshReportNanos / Units.NanosPerMilli ? found
                    : throw new OperatorException(ExitCode.WrongState,
                        "an OSD that counts as up has stopped reporting, so the state of its PGs is unknown; ask "
                            + "again when it reports or is marked down");
            }
            await reactor.Delay(PollNanos);
        }
    }
}
