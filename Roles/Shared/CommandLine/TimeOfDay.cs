using System;
using System.Collections.Concurrent;
using System.Linq;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>The periods of a plan that begin at a time of day.</summary>
internal static class TimeOfDay
{
    private const long MinuteMillis = 60_000, HourMillis = 60 * MinuteMillis, DayMillis = 24 * HourMillis;
    private const int MaxZoneChars = 64, MaxCachedZones = 4096;

    /// <summary>The year 9000, which leaves room for the longest period.</summary>
    private const long LastMillis = 221_845_392_000_000;

    /// <summary>The framework would search its files again for each zone that it lacks.</summary>
    private static readonly ConcurrentDictionary<string, TimeZoneInfo?> Zones = new(StringComparer.Ordinal);

    /// <returns>Null if the rules have no time of day, or one that fits their period.</returns>
    public static string? WhyWrong(PlanRules rules)
    {
        if (rules.TimeZone.Length == 0) { return null; }
        if (rules.AtMinutes * MinuteMillis >= DayMillis) { return "a time of day is 00:00 to 23:59"; }
        // The hour that a change of the clocks repeats would make a shorter period late.
        bool isPartOfDay = rules.EveryMs >= 2 * HourMillis && DayMillis % rules.EveryMs == 0;
        return isPartOfDay || rules.EveryMs % DayMillis == 0 ? null
            : "a plan with a time of day needs whole days as its period, or 2h, 3h, 4h, 6h, 8h or 12h: give --every";
    }

    /// <returns>Null if this machine does not know the zone.</returns>
    public static TimeZoneInfo? FindZone(string name)
    {
        bool isName = name.Length is > 0 and <= MaxZoneChars
            && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '/' or '_' or '+' or '-');
        if (!isName) { return null; }
        if (Zones.Count >= MaxCachedZones) { Zones.Clear(); }
        return Zones.GetOrAdd(name, static id => TimeZoneInfo.TryFindSystemTimeZoneById(id, out TimeZoneInfo? zone)
            ? zone : null);
    }

    /// <summary>Returns the period in which a moment lies. Periods of several days count from the day of the plan's
    /// creation. UTC stands in for a zone that is not known.</summary>
    public static (long Began, long End) PeriodAt(PlanRecord plan, long wallMillis)
    {
        TimeZoneInfo zone = FindZone(plan.Rules.TimeZone) ?? TimeZoneInfo.Utc;
        long every = plan.Rules.EveryMs;
        long createdLocal = plan.CreatedMs + OffsetAt(plan.CreatedMs, DateTimeKind.Utc);
        long firstLocal = (createdLocal / DayMillis * DayMillis) + (plan.Rules.AtMinutes * MinuteMillis);
        long number = (wallMillis - firstLocal) / every;
        while (StartOf(number) > wallMillis) { number--; }
        while (StartOf(number + 1) <= wallMillis) { number++; }
        return (StartOf(number), StartOf(number + 1));

        long StartOf(long period)
        {
            long local = firstLocal + (period * every);
            return local - OffsetAt(local, DateTimeKind.Unspecified);
        }

        // A local time that is skipped or repeated counts as standard time.
        long OffsetAt(long millis, DateTimeKind kind)
        {
            DateTime time = DateTime.UnixEpoch.AddMilliseconds(Math.Clamp(millis, 0, LastMillis));
            return (long)zone.GetUtcOffset(DateTime.SpecifyKind(time, kind)).TotalMilliseconds;
        }
    }
}
