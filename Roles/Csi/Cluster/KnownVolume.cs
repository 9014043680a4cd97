using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Csi.Cluster;

/// <summary>An image as it was when a call looked it up.</summary>
internal sealed record KnownVolume(ImageSpec Spec, ImageInfo Image, PoolInfo Pool, MapField<string, string> Labels)
{
    public ulong Id => Image.Id.Value;

    public bool IsDeleted => Labels.ContainsKey(CsiLabels.Deleted);

    /// <inheritdoc cref="CsiLabels.Replay"/>
    public string? Replay => Labels.GetValueOrDefault(CsiLabels.Replay);

    /// <summary>Returns the use that a node makes of its attachment. After a replay it only reads.</summary>
    public AttachMode ModeOf(AttachmentRecord attachment) =>
        Replay == $"{attachment.Number}" ? AttachMode.ReadOnly : attachment.Mode;
}
