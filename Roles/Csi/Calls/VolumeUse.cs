using Fastblock.Native.Base;
using Fastblock.Roles.Csi.Proto;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Calls;

/// <summary>One way in which a caller wants to use a volume: a complete capability.</summary>
internal sealed class VolumeUse
{
    public const string Ext4 = "ext4", Xfs = "xfs";

    public VolumeUse(Capability? capability)
    {
        if (capability is not { Mode.Value: > 0 and <= int.MaxValue, KindCase: not Capability.KindOneofCase.None })
        {
            throw Refusal.Invalid("a volume capability needs an access mode, and 'block' or 'mount'");
        }
        (Mode, Mount) = ((AccessMode)capability.Mode.Value, capability.Mount);
    }

    public AccessMode Mode { get; }

    /// <summary>Null for a block volume.</summary>
    public MountUse? Mount { get; }

    public bool IsReadOnly => Mode is AccessMode.NodeReads or AccessMode.NodesRead;

    public bool OnlyReadsFiles => IsReadOnly && Mount is not null;

    /// <summary>True if a node writes while others have the volume, too.</summary>
    public bool IsShared => Mode is AccessMode.NodesWrite;

    /// <summary>Size below which mkfs refuses, or leaves the journal out.</summary>
    public long LeastBytes => Mount is null ? Units.BlockBytes : (Mount.FsType == Xfs ? 300 : 16) * Units.MiB;

    /// <summary>Null if the driver supports this use.</summary>
    public string? WhyNot =>
        Mode is AccessMode.OneOfNodesWrites or > AccessMode.PodsOfNodeWrite ? "that access mode is not supported"
        : Mount is null ? null
        : IsShared ? "several writing nodes would ruin a file system: ReadWriteMany needs 'volumeMode: Block'"
        : Mount.FsType is not ("" or Ext4 or Xfs) ? $"the file system '{Mount.FsType}' is neither {Ext4} nor {Xfs}"
        : null;

    /// <param name="code">The error for a use that the driver does not support.</param>
    public static VolumeUse Supported(Capability? capability, StatusCode code = StatusCode.InvalidArgument)
    {
        VolumeUse use = new(capability);
        return use.WhyNot is { } why ? throw Refusal.Of(code, why) : use;
    }
}
