namespace Fastblock.Storage.Device;

/// <summary>A range of a device that belongs to a <see cref="DevicePartition"/>.</summary>
internal readonly record struct DevicePiece(long OffsetBytes, long Bytes)
{
    public long EndBytes => OffsetBytes + Bytes;
}
