using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>What the standbys of a primary have reported, as of the start of a backup.</summary>
internal sealed class KnownStandbys
{
    private readonly List<(SiteName Site, StandbyReport Report)> _reports = [];

    /// <summary>The packs that standbys could not read.</summary>
    public List<PackDamage> Damage => [.. _reports.Select(one => one.Report.Damage).OfType<PackDamage>()];

    public static async ReactorTask<KnownStandbys> ReadAsync(Repository repo, ulong lineage, Guid self)
    {
        KnownStandbys known = new();
        List<SiteName> sites = (await StandbyMarkers.ReadAsync(repo, lineage)).Sites;
        StandbyReports reports = await StandbyReports.ListAsync(repo, lineage);
        foreach (SiteName site in sites)
        {
            if (!UuidBytes.TryRead(site.Cluster, out Guid cluster) || cluster == self) { continue; }
            if (await reports.ReadAsync(cluster) is { } report) { known._reports.Add((site, report)); }
        }
        await reports.PruneAsync();
        return known;
    }

    /// <summary>Returns a standby as the monitors keep it.</summary>
    /// <param name="before">The monitors' state. It stands in for a report that was just being replaced.</param>
    /// <param name="beganMillis">Start of the primary's folder, before which nobody could follow it.</param>
    /// <param name="takenMillis">Time of the new backup.</param>
    public SiteName Describe(SiteName site, SeriesState before, long beganMillis, long takenMillis)
    {
        SiteName described = new() { Cluster = site.Cluster, Name = site.Name };
        if (_reports.Find(one => one.Site.Cluster == site.Cluster).Report is { } report)
        {
            described.AppliedMs = report.AppliedMs;
            // A standby with the newest backup has missed none, however long the primary has paused since.
            bool wasCurrent = report.AppliedMs > 0 && report.AppliedMs >= before.BackupMs;
            described.SinceMs = wasCurrent ? takenMillis : Math.Max(report.SinceMs, beganMillis);
            described.Trouble = report.Trouble;
            return described;
        }
        SiteName? old = before.Standbys.FirstOrDefault(one => one.Cluster == site.Cluster);
        return old is null ? described : new SiteName(old) { Name = site.Name };
    }
}
