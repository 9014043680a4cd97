using System;

namespace Fastblock.Storage.Device;

/// <summary>Free space beneath a device that is not fully allocated, such as a sparse file. The default stands for a
/// fully allocated device.</summary>
/// <param name="WantedBytes">Bytes that the device still has to allocate to provide its full size.</param>
/// <param name="FreeBytes">Free bytes beneath the device, for it and for all others
/// that take from the same storage.</param>
/// <param name="Source">Number of the storage beneath: the same for all devices on one file system of a
/// machine; 0 = the device's own.</param>
internal readonly record struct DeviceRoom(long WantedBytes, long FreeBytes, ulong Source)
{
    /// <summary>True if the storage beneath has less free than a tenth of the device's size, even for a device that is
    /// fully allocated. Others may then need what it gives back.</summary>
    public bool IsScarce { get; init; }

    /// <summary>Bytes that the device needs and cannot get.</summary>
    public long MissingBytes => Math.Max(0, WantedBytes - FreeBytes);
}
