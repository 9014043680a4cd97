using System.Runtime.InteropServices;

namespace Fastblock.Native.Spdk;

/// <summary>struct spdk_bs_dev, by which a blobstore reaches its disk: the functions that its metadata needs. The last
/// argument of a transfer is a struct spdk_bs_dev_cb_args: a callback, then its first two arguments.</summary>
[StructLayout(LayoutKind.Explicit, Size = 160)]
internal unsafe struct BlobDeviceTable
{
    [FieldOffset(0)] public delegate* unmanaged<void*, void*> CreateChannel;
    [FieldOffset(8)] public delegate* unmanaged<void*, void*, void> DestroyChannel;
    [FieldOffset(16)] public delegate* unmanaged<void*, void> Destroy;
    [FieldOffset(24)] public delegate* unmanaged<void*, void*, byte*, ulong, uint, void**, void> Read;
    [FieldOffset(32)] public delegate* unmanaged<void*, void*, byte*, ulong, uint, void**, void> Write;
    [FieldOffset(80)] public delegate* unmanaged<void*, void*, ulong, ulong, void**, void> WriteZeroes;
    [FieldOffset(88)] public delegate* unmanaged<void*, void*, ulong, ulong, void**, void> Unmap;
    [FieldOffset(144)] public ulong Sectors;
    [FieldOffset(152)] public uint SectorBytes;
    [FieldOffset(156)] public uint PhysicalSectorBytes;
}
