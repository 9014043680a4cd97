using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_sge: a piece of registered memory.</summary>
[StructLayout(LayoutKind.Explicit, Size = 16)]
internal unsafe struct Segment
{
    [FieldOffset(0)] public byte* Address;
    [FieldOffset(8)] public int Length;
    [FieldOffset(12)] public uint Key;
}
