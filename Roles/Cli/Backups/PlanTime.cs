using System;
using System.CommandLine;
using System.Globalization;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>The options that give a plan its time of day.</summary>
internal static class PlanTime
{
    public static readonly Option<string?> At = new("--at")
    {
        Description = "Time of day at which a period begins; 'any' removes it. A new plan then has a period of 1d.",
        HelpName = "HH:MM",
    };

    public static readonly Option<string?> Zone = new("--time-zone")
    {
        Description = "The zone of --at, such as Europe/Paris. By default that of this machine.",
        HelpName = "ZONE",
    };

    /// <returns>The minutes after midnight, and the zone; that is empty for a plan without a time of day.</returns>
    public static (uint Minutes, string Zone) Of(ParseResult parsed, PlanRules? old)
    {
        string? at = parsed.GetValue(At)?.Trim(), zone = parsed.GetValue(Zone)?.Trim();
        bool hadTime = old is { TimeZone.Length: > 0 };
        if (at == "any" || (at is null && !hadTime))
        {
            return zone is null ? (0u, "") : throw Usage("--time-zone goes with --at HH:MM");
        }
        zone ??= hadTime ? old!.TimeZone : TimeZoneInfo.Local.Id;
        zone = TimeOfDay.FindZone(zone)?.Id ?? throw Usage("this machine does not know that time zone: give "
            + "--time-zone with a name such as Europe/Paris or UTC, or install the package tzdata");
        if (at is null) { return (old!.AtMinutes, zone); }
        return TimeOnly.TryParseExact(at, "H:mm", CultureInfo.InvariantCulture, DateTimeStyles.None, out TimeOnly time)
            ? ((uint)time.ToTimeSpan().TotalMinutes, zone) : throw Usage("--at needs a time from 00:00 to 23:59");
    }

    /// <returns>Such as "02:30"; null if the plan has no time of day.</returns>
    public static string? ClockOf(PlanRules rules) =>
        rules.TimeZone.Length == 0 ? null : $"{rules.AtMinutes / 60:00}:{rules.AtMinutes % 60:00}";

    private static OperatorException Usage(string text) => new(ExitCode.Usage, text);
}
