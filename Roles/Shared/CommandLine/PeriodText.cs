using System;
using System.CommandLine;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Periods, locks and grace times. They need a unit: "7" hardly means seconds.</summary>
internal static class PeriodText
{
    private static readonly (char Unit, long Seconds)[] Scale = [('d', 86_400), ('h', 3600), ('m', 60), ('s', 1)];

    public static Option<string?> Option(string name, string description) =>
        new(name) { Description = description, HelpName = "TIME" };

    /// <summary>Returns milliseconds, or null without the option. Throws a usage error.</summary>
    public static long? Of(ParseResult parsed, Option<string?> option) => parsed.GetValue(option) is not { } text ? null
        : Parse(text) ?? throw new OperatorException(ExitCode.Usage,
            $"{option.Name} '{text}': write a time such as 15m, 12h, 7d, 4w or 1y, at most 100 years");

    /// <summary>Returns milliseconds, or null. A year has 365 days. "M" is refused: it may mean months.</summary>
    internal static long? Parse(string text)
    {
        string unit = text.Trim().TrimStart([.. "0123456789"]);
        long seconds = unit.Trim() is "M" ? 0 : unit.Trim().ToUpperInvariant() switch
        {
            "S" or "SEC" or "SECOND" or "SECONDS" => 1,
            "M" or "MIN" or "MINUTE" or "MINUTES" => 60,
            "H" or "HOUR" or "HOURS" => 3600,
            "D" or "DAY" or "DAYS" => 86_400,
            "W" or "WEEK" or "WEEKS" => 7 * 86_400,
            "Y" or "YEAR" or "YEARS" => 365 * 86_400,
            _ => 0,
        };
        return text is "0" ? 0 : seconds > 0 && uint.TryParse(text.Trim()[..^unit.Length], out uint count)
            && count * seconds <= ClusterLimits.MaxKeepMillis / 1000 ? count * seconds * 1000 : null;
    }

    public static string Format(long millis)
    {
        (char unit, long seconds) = Array.Find(Scale, one => millis / 1000 % one.Seconds == 0);
        return millis == 0 ? "0" : $"{millis / 1000 / seconds}{unit}";
    }
}
