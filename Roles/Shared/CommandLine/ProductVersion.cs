using System;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Reads and compares versions of fastblock, as "0.2.0" or "0.3.0-rc1".</summary>
internal static class ProductVersion
{
    /// <summary>Longest version that the monitors keep.</summary>
    public const int MaxChars = 64;

    /// <summary>Returns the numbers, 0.0 if there are none, and the rest from the hyphen on.</summary>
    public static (Version Numbers, string Suffix) Split(string version)
    {
        int hyphen = version.IndexOf('-', StringComparison.Ordinal);
        int end = hyphen < 0 ? version.Length : hyphen;
        return (Version.TryParse(version[..end], out Version? numbers) ? numbers : new Version(), version[end..]);
    }

    /// <summary>True if the first is older. A version with a suffix comes before the one without.</summary>
    public static bool IsOlder(string one, string other)
    {
        if (one == other) { return false; }
        (Version a, string aSuffix) = Split(one);
        (Version b, string bSuffix) = Split(other);
        return a != b ? a < b
            : aSuffix.Length > 0 && (bSuffix.Length == 0 || string.CompareOrdinal(aSuffix, bSuffix) < 0);
    }
}
