using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Names and values of limits and quotas, for people.</summary>
internal static class LimitText
{
    /// <summary>In the order of <see cref="LimitKind"/>.</summary>
    private static readonly string[] Names =
    [
        "iops", "read-iops", "write-iops", "bytes", "read-bytes", "write-bytes", "burst-iops", "burst-read-iops",
        "burst-write-iops", "burst-bytes", "burst-read-bytes", "burst-write-bytes", "burst-seconds", "weight",
    ];

    public static LimitKind[] Kinds { get; } = [.. Names.Select((_, i) => LimitKind.Iops + i)];

    public static string NameOf(LimitKind kind) => Names[kind - LimitKind.Iops];

    public static bool CountsBytes(LimitKind kind) => kind is (>= LimitKind.Bytes and <= LimitKind.WriteBytes)
        or (>= LimitKind.BurstBytes and <= LimitKind.BurstWriteBytes);

    /// <summary>Reads a value, or throws a usage error that begins with <paramref name="option"/>.</summary>
    public static long Parse(LimitKind kind, string option, string text)
    {
        long least = kind >= LimitKind.BurstSeconds ? 1 : 0, most = IoLimits.MostOf(kind);
        long value = CountsBytes(kind) ? SizeText.Parse(text, option)
            : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : -1;
        if (CountsBytes(kind) && value is > 0 and < Units.BlockBytes)
        {
            throw new OperatorException(ExitCode.Usage,
                $"{option} {text}: that is less than one block a second; give a unit, as in 100M");
        }
        return value >= least && value <= most ? value : throw new OperatorException(ExitCode.Usage,
            $"{option} {text}: must be a whole number from {least} to {Format(kind, most)}");
    }

    public static string Format(LimitKind kind, long value) => value == 0 ? "none"
        : CountsBytes(kind) ? $"{SizeText.Format(value)}/s" : value.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns "the limits iops 2000, weight 3", or "no limits".</summary>
    public static string Describe(LimitRecord[] limits) => limits.Length == 0 ? "no limits"
        : "the limits " + string.Join(", ", limits.Select(one => $"{NameOf(one.Kind)} {Format(one.Kind, one.Value)}"));

    public static string OfQuota(long bytes) => bytes == 0 ? "none" : SizeText.Format(bytes);
}
