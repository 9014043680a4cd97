using System;
using System.Globalization;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Durations as operators write them: 90s, 10m, 2h or 7d. A number alone is seconds.</summary>
internal static class DurationText
{
    public static bool TryParse(string text, out long millis)
    {
        long unit = text.Length == 0 ? 0
            : text[^1] switch { 's' => 1000, 'm' => 60_000, 'h' => 3_600_000, 'd' => 86_400_000, _ => 0 };
        ReadOnlySpan<char> digits = unit > 0 ? text.AsSpan(0, text.Length - 1) : text;
        bool isNumber = uint.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out uint number);
        millis = number * (unit > 0 ? unit : 1000);
        return isNumber;
    }
}
