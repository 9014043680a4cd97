using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Describes the standbys of a primary, in the same words for health and for commands.</summary>
internal static class StandbyText
{
    /// <summary>Names the standbys of a primary that had missed three of its backups when it last looked.</summary>
    /// <returns>Empty if there are none.</returns>
    public static string DescribeLate(SeriesRecord series)
    {
        if (series is not { Role: SeriesRole.Primary, State: { Rules.EveryMs: long every } state }) { return ""; }
        return string.Join("; ", state.Standbys.Where(IsLate).Select(Describe));

        bool IsLate(SiteName site)
        {
            bool isCopying = site is { AppliedMs: 0, Trouble: "" };
            long period = isCopying ? Math.Max(every, MirrorRules.FirstCopyMillis) : every;
            return site.SinceMs != 0 && state.BackupMs - Math.Max(site.AppliedMs, site.SinceMs) > 3 * period;
        }
    }

    /// <summary>Says how far a standby is, for the primary's operator.</summary>
    public static string Describe(SiteName standby)
    {
        string state = standby switch
        {
            { SinceMs: 0 } => "has not reported its recovery point",
            { AppliedMs: 0 } => "has no complete copy",
            _ => $"has the state of {WallTime.Format(standby.AppliedMs)}",
        };
        return $"{standby.Name} {state}{(standby.Trouble.Length > 0 ? $", and fails: {standby.Trouble}" : "")}";
    }
}
