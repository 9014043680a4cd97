using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_mr: registered memory.</summary>
[StructLayout(LayoutKind.Explicit, Size = 48)]
internal struct MemoryRegion
{
    /// <summary>Access that lets the device write, but no peer.</summary>
    public const int LocalWrite = 1;

    /// <summary>Lets the device write in any order until it reports a completion. Devices without that ignore the
    /// bit; old libraries pass it to kernels that may refuse it.</summary>
    public const int RelaxedOrdering = 1 << 20;

    [FieldOffset(36)] public uint Key;
}
