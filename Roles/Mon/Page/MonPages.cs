using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Mon.Page;

/// <summary>Answers the paths that only monitors serve. Runs on the threads of the HTTP server.</summary>
internal sealed class MonPages(SightFeed feed)
{
    private const string Headers = "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n";

    private readonly Lock _lock = new();
    private ClusterSight? _shown;
    private long _shownAgeSeconds;
    private string _html = "";

    /// <returns>Null for an unknown path.</returns>
    public PageAnswer? Answer(string path) => path switch
    {
        "/" => new PageAnswer("200 OK", "text/html; charset=utf-8", Html(feed.Take()),
            $"{Headers}Referrer-Policy: no-referrer\r\nContent-Security-Policy: {PageAssets.Policy}\r\n"),
        // Prometheus keeps its targets after an error, and drops those that an answer lacks.
        "/targets" => feed.Take() is { Gap: SightGap.None, Overview.KnowsTargets: true } sight
            ? new PageAnswer("200 OK", "application/json", TargetList.Write(sight), Headers)
            : new PageAnswer("503 Service Unavailable", "text/plain",
                "the servers are not known now: the leading monitor is missing or new\n", Headers),
        _ => null,
    };

    /// <summary>Writes the page once for all viewers of the same sight.</summary>
    private string Html(ClusterSight sight)
    {
        long ageMillis = sight.Overview is null ? 0 : (feed.Clock.NowNanos - sight.MadeNanos) / Units.NanosPerMilli;
        lock (_lock)
        {
            if (!ReferenceEquals(sight, _shown) || ageMillis / 1000 != _shownAgeSeconds)
            {
                _html = StatusPage.Write(sight, ageMillis, feed.Clock.WallMillis, feed.ReadHistory());
                (_shown, _shownAgeSeconds) = (sight, ageMillis / 1000);
            }
            return _html;
        }
    }
}
