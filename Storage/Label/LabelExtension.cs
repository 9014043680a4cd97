using Fastblock.Native.Base;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>The room that a device has gained by one growth: a piece for each shard, behind the former end.</summary>
/// <param name="FormerBytes">Size of the device before.</param>
/// <param name="PieceBytes">Bytes for each shard, a multiple of 64 KiB.</param>
internal readonly record struct LabelExtension(long FormerBytes, long PieceBytes)
{
    public long OffsetBytes => Units.RoundUp(FormerBytes, HeaderBlock.AreaBytes);

    public DevicePiece PieceOf(int shard) => new(OffsetBytes + (shard * PieceBytes), PieceBytes);
}
