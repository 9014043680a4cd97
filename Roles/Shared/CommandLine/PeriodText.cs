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
            $"{option.Name} '{text}': write a time such as 15m, 12h, 4w, 30d for a month, or 1y; at most 100 years");

    /// <summary>Returns milliseconds, or null. Only 0 needs no unit.</summary>
    internal static long? Parse(string text)
    {
        text = text.Trim();
        if (text.Split(' ') is [string count, [>= 'A', ..] unit]) { text = count + unit; }
        return DurationText.TryParse(text, out long millis) && millis <= ClusterLimits.MaxKeepMillis
            && (millis == 0 || char.IsLetter(text[^1])) ? millis : null;
    }

    public static string Format(long millis)
    {
        (char unit, long seconds) = Array.Find(Scale, one => millis / 1000 % one.Seconds == 0);
        return millis == 0 ? "0" : $"{millis / 1000 / seconds}{unit}";
    }
}
