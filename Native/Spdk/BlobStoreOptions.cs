using System.Runtime.InteropServices;

namespace Fastblock.Native.Spdk;

/// <summary>struct spdk_bs_opts: the fields in use. spdk_bs_opts_init fills all of them.</summary>
[StructLayout(LayoutKind.Explicit, Size = 88)]
internal unsafe struct BlobStoreOptions
{
    public const int CLEAR_WITH_NONE = 2;
    public const int TypeBytes = 16;

    [FieldOffset(0)] public uint ClusterBytes;
    [FieldOffset(4)] public uint MetadataPages;
    [FieldOffset(16)] public int ClearMethod;
    [FieldOffset(20)] public fixed byte Type[TypeBytes];
}
