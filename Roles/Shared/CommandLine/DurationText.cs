using System;
using System.Globalization;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Durations as operators write them: 90s, 10m, 2h, 7d, 4w or 1y. A number alone is seconds, and a year
/// has 365 days. "M" is refused: it may mean months.</summary>
internal static class DurationText
{
    private const long Day = 86_400;

    public static bool TryParse(string text, out long millis)
    {
        string unit = text.TrimStart([.. "0123456789"]);
        long seconds = unit is "M" ? 0 : unit.ToUpperInvariant() switch
        {
            "" or "S" or "SEC" or "SECOND" or "SECONDS" => 1,
            "M" or "MIN" or "MINUTE" or "MINUTES" => 60,
            "H" or "HOUR" or "HOURS" => 3600,
            "D" or "DAY" or "DAYS" => Day,
            "W" or "WEEK" or "WEEKS" => 7 * Day,
            "Y" or "YEAR" or "YEARS" => 365 * Day,
            _ => 0,
        };
        bool isValid = uint.TryParse(text.AsSpan(..^unit.Length), CultureInfo.InvariantCulture, out uint count)
            && seconds > 0 && count * seconds <= uint.MaxValue * Day;
        millis = isValid ? count * seconds * 1000 : 0;
        return isValid;
    }
}
