using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_mr: registered memory.</summary>
[StructLayout(LayoutKind.Explicit, Size = 48)]
internal struct MemoryRegion
{
    /// <summary>Access that lets the device write, but no peer.</summary>
    public const int LocalWrite = 1;

    [FieldOffset(36)] public uint Key;
}
