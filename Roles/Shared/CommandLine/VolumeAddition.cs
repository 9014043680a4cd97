using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>An operator's wish to offer an image as a volume, from a command or the management socket.</summary>
internal static class VolumeAddition
{
    public static Option<string?> BlockSizeOption() => new("--block-size")
    {
        Description = "Size of the blocks that hosts see: 512 or 4096, and at least the image's sectors. Partition "
            + "tables and file systems depend on it.",
        HelpName = "512|4096",
    };

    /// <summary>True if the option asks for blocks of 4,096 bytes.</summary>
    public static bool IsLarge(string? option) => option is not null
        && IsLarge(SizeText.TryParse(option, out long bytes) ? bytes : 0, $"--block-size '{option}'");

    /// <summary>True for 4,096, false for 512. Throws for other sizes.</summary>
    /// <param name="given">Names the value in an error.</param>
    public static bool IsLarge(long bytes, string given) => bytes is Units.SectorBytes or Units.BlockBytes
        ? bytes == Units.BlockBytes : throw new OperatorException(ExitCode.Usage, $"{given}: must be 512 or 4096");

    /// <param name="nsid">0 = the next free number.</param>
    public static ControlRequest RequestOf(string subsystem, ImageSpec image, uint nsid, bool hasLargeBlocks) => new()
    {
        NamespaceAdd = new NamespaceAddRequest
        {
            Subsystem = subsystem,
            Pool = image.Pool,
            Image = image.NameInPool,
            Nsid = nsid > ClusterLimits.MaxNamespaces ? ClusterLimits.MaxNamespaces + 1
                : nsid | (hasLargeBlocks ? NamespaceInfo.LargeBlocksAsked : 0),
        },
    };

    /// <summary>Makes a refusal of the answer of a monitor of 0.4.0 that has reused a number. Gateways do not serve
    /// such a volume.</summary>
    public static ControlReply Explain(ControlRequest request, ControlReply reply) => request.NamespaceAdd switch
    {
        not null when reply.SubsystemResult is { Reused: true } added => new ControlReply
        {
            Status = ControlStatus.StatusWrongState,
            Code = ErrorCode.NumberUsed,
            Text = $"older monitors have listed it under number {added.Nsid}, which has stood for another image: take "
                + "it out, and add it with an unused number or to another subsystem",
        },
        _ => reply,
    };
}
