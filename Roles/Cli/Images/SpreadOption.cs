using System.CommandLine;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>--spread</c>: the band of a new image.</summary>
internal static class SpreadOption
{
    public static Option<string?> Option { get; } = new("--spread")
    {
        Description = $"Most PGs in which the image will ever lie: a power of two from {ClusterLimits.MinStrands} to "
            + $"{ClusterLimits.MaxPgsPerPool}. By default all, or in a pool with bands as many as suit its size.",
        HelpName = "N|all",
    };

    /// <returns>The value of <see cref="ImageCreateRequest.Spread"/>.</returns>
    public static uint Of(ParseResult parsed) => parsed.GetValue(Option) switch
    {
        null => 0,
        "all" => (uint)Band.Wide.Strands,
        var text when uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint pgs)
            && uint.IsPow2(pgs) && pgs is >= ClusterLimits.MinStrands and <= ClusterLimits.MaxPgsPerPool => pgs,
        var text => throw new OperatorException(ExitCode.Usage, $"--spread '{text}': must be a power of two from "
            + $"{ClusterLimits.MinStrands} to {ClusterLimits.MaxPgsPerPool}, or all"),
    };
}
