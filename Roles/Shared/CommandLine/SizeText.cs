using System;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Sizes as operators write them: a number with an optional K, M, G, T or P (powers of 1024, as in rbd). "Ki",
/// "KiB" and "KB" mean the same. No suffix = bytes.</summary>
internal static class SizeText
{
    private const string Suffixes = "KMGTP";

    /// <summary>Parses "4096", "4k", "1.5G", "512MiB". False if the text is not a size, is negative, overflows, or is
    /// not a whole number of bytes.</summary>
    public static bool TryParse(string text, out long bytes)
    {
        bytes = 0;
        ReadOnlySpan<char> digits = text.AsSpan().Trim();
        if (digits.EndsWith("iB", StringComparison.OrdinalIgnoreCase)) { digits = digits[..^2]; }
        else if (digits.Length > 1 && digits[^1] is 'i'
            && Suffixes.Contains(char.ToUpperInvariant(digits[^2]), StringComparison.Ordinal))
        {
            digits = digits[..^1];
        }
        else if (digits.Length > 1 && (digits[^1] is 'B' or 'b')) { digits = digits[..^1]; }
        long unit = 1;
        if (digits.Length > 0)
        {
            int power = Suffixes.IndexOf(char.ToUpperInvariant(digits[^1]), StringComparison.Ordinal);
            if (power >= 0)
            {
                unit = 1L << (10 * (power + 1));
                digits = digits[..^1];
            }
        }
        if (!decimal.TryParse(digits, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal number))
        {
            return false;
        }
        if (number > long.MaxValue / unit) { return false; }
        decimal value = number * unit;
        if (value != decimal.Truncate(value)) { return false; }
        bytes = (long)value;
        return true;
    }

    /// <summary>Same as <see cref="TryParse"/>, but throws a usage error that names <paramref name="what"/> if the text
    /// is not a size.</summary>
    public static long Parse(string text, string what) => TryParse(text, out long bytes) ? bytes
        : throw new OperatorException(ExitCode.Usage, $"{what}: '{text}' is not a size (examples: 512M, 10G, 1.5T)");

    /// <summary>Parses the size of an image or a device. A number below 1 MiB without a unit is taken as bytes, with a
    /// warning on stderr: the operator may have meant MiB.</summary>
    public static long ParseVolume(string text, string what)
    {
        long bytes = Parse(text, what);
        if (bytes is > 0 and < Units.MiB && char.IsAsciiDigit(text.Trim()[^1]))
        {
            Console.Error.WriteLine($"fastblock: {what} {text.Trim()}: taken as bytes; for MiB write {text.Trim()}M");
        }
        return bytes;
    }

    /// <summary>Returns a short text for tables, with at most one decimal: "1.5 GiB".</summary>
    public static string Format(long bytes)
    {
        if (bytes < 1024) { return $"{bytes} B"; }
        double value = bytes;
        int power = -1;
        while (value >= 1023.95 && power < Suffixes.Length - 1)
        {
            value /= 1024;
            power++;
        }
        string number = value.ToString("0.#", CultureInfo.InvariantCulture);
        return $"{number} {Suffixes[power]}iB";
    }

    /// <summary>Returns a size for a recommended command, rounded up to whole MiB, or GiB from 10 GiB on.</summary>
    public static string FormatAtLeast(long bytes)
    {
        long unit = bytes < 10 * Units.GiB ? Units.MiB : Units.GiB;
        return FormatExact(long.Min(((bytes - 1) / unit) + 1, long.MaxValue / unit) * unit);
    }

    /// <summary>Returns the exact text that <see cref="TryParse"/> reads back, for
    /// configuration files: "64M", "4100".</summary>
    public static string FormatExact(long bytes)
    {
        int power = -1;
        while (bytes != 0 && bytes % 1024 == 0 && power < Suffixes.Length - 1)
        {
            bytes /= 1024;
            power++;
        }
        return power < 0 ? bytes.ToString(CultureInfo.InvariantCulture)
            : bytes.ToString(CultureInfo.InvariantCulture) + Suffixes[power];
    }
}
