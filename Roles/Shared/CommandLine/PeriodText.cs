using System;
using System.Globalization;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Long durations as operators write them: 90s, 15m, 12h, 7d, 4w.</summary>
internal static class PeriodText
{
    private static readonly (char Unit, long Millis)[] Scale =
        [('d', 86_400_000), ('h', 3_600_000), ('m', 60_000), ('s', 1000), ('w', 604_800_000)];

    /// <summary>Returns milliseconds, or throws a usage error. Only 0 needs no unit.</summary>
    public static long Parse(string text, string option)
    {
        if (text == "0") { return 0; }
        long unit = Array.Find(Scale, one => text.EndsWith(one.Unit)).Millis;
        return unit > 0 && long.TryParse(text[..^1], NumberStyles.None, CultureInfo.InvariantCulture, out long count)
            && count <= ClusterLimits.MaxKeepMillis / unit ? count * unit
            : throw new OperatorException(ExitCode.Usage,
                $"{option} '{text}': write a whole number with s, m, h, d or w, as in 7d; at most 100 years");
    }

    public static string Format(long millis)
    {
        long whole = millis / 1000 * 1000;
        (char unit, long length) = Array.Find(Scale, one => whole % one.Millis == 0);
        return whole == 0 ? "0" : $"{whole / length}{unit}";
    }
}
