using System.Runtime.InteropServices;

namespace Fastblock.Native.Spdk;

/// <summary>struct spdk_env_opts: the fields in use. spdk_env_opts_init fills all others.</summary>
[StructLayout(LayoutKind.Explicit, Size = 128)]
internal unsafe struct EnvironmentOptions
{
    [FieldOffset(0)] public byte* Name;
    [FieldOffset(8)] public byte* CoreMask;
    [FieldOffset(16)] public byte* CoreMap;
    [FieldOffset(36)] public int MemoryMib;
    [FieldOffset(41)] public byte HasSingleSegments;
    [FieldOffset(43)] public byte IsWithoutHugePages;
    [FieldOffset(80)] public byte* AddressMode;

    /// <summary>Further arguments for DPDK.</summary>
    [FieldOffset(96)] public byte* Arguments;

    /// <summary>Size of this struct; must be set before spdk_env_opts_init.</summary>
    [FieldOffset(112)] public nuint Bytes;
}
