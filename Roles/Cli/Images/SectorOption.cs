using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>--sector-size</c>: the sectors of a new image.</summary>
internal static class SectorOption
{
    public static Option<string?> Option { get; } = new("--sector-size")
    {
        Description = "Size of the sectors that guests see. By default that of the source, or else 512.",
        HelpName = "512|4096",
    };

    /// <returns>Null without the option.</returns>
    public static int? Of(ParseResult parsed)
    {
        if (parsed.GetValue(Option) is not { } text) { return null; }
        return SizeText.TryParse(text, out long bytes) && bytes is Units.SectorBytes or Units.BlockBytes ? (int)bytes
            : throw new OperatorException(ExitCode.Usage, $"--sector-size '{text}': must be 512 or 4096");
    }

    /// <summary>Refuses sectors that an older monitor would ignore.</summary>
    public static async ReactorTask CheckAsync(ClusterSession session, int sectorBytes)
    {
        if (sectorBytes == Units.SectorBytes || (await session.LayoutAsync()).Cluster!.HasOwnLevel) { return; }
        throw new OperatorException(ExitCode.WrongState, SectorSize.NeedsLevel) { Reason = ErrorCode.UpgradeNeeded };
    }
}
