using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>The right contents of a block whose replicas differ.</summary>
/// <param name="crc">Stored checksum of the contents that most replicas have.</param>
/// <param name="holders">OSDs that have these contents, in the order in which to ask. Empty if the block is a hole,
/// since the object belongs to no image.</param>
internal sealed class BlockRewrite(uint crc, IReadOnlyList<OsdId> holders)
{
    public uint Crc => crc;

    public IReadOnlyList<OsdId> Holders => holders;

    /// <summary>True if the block gets a sum in place of its plain CRC.</summary>
    public bool GivesSum { get; init; }

    /// <summary>True if no checksum vouches for the contents of the only holder.</summary>
    public bool IsSalvage { get; init; }

    /// <summary>Ok = the block is the same everywhere once the log is applied; anything else = not now.</summary>
    public ReactorSignal<DataStatus> Ended { get; } = new();
}
