using System;
using System.Globalization;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>An OSD as a command line names it.</summary>
internal static class OsdName
{
    /// <summary>Parses "3" or "osd.3".</summary>
    public static uint Parse(string text)
    {
        ReadOnlySpan<char> digits = text.StartsWith("osd.", StringComparison.Ordinal) ? text.AsSpan(4) : text;
        return uint.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out uint id)
            && id < ClusterLimits.IdsEnd
            ? id : throw new OperatorException(ExitCode.Usage, $"'{text}' is not an OSD: write 3 or osd.3");
    }
}
