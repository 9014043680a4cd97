using System.Runtime.InteropServices;

namespace Fastblock.Native.Spdk;

/// <summary>struct spdk_blob_opts: the fields in use. spdk_blob_opts_init fills all of them.</summary>
[StructLayout(LayoutKind.Explicit, Size = 80)]
internal unsafe struct BlobOptions
{
    [FieldOffset(0)] public ulong Clusters;
    [FieldOffset(16)] public nuint AttributeCount;
    [FieldOffset(24)] public byte** AttributeNames;
    [FieldOffset(32)] public void* AttributeContext;

    /// <summary>Gets the context and a name, and gives the address and the length of the value.</summary>
    [FieldOffset(40)] public delegate* unmanaged<byte**, byte*, byte**, nuint*, void> GetAttribute;
}
