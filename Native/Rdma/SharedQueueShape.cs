using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_srq_init_attr: the size of a new shared receive queue.</summary>
[StructLayout(LayoutKind.Explicit, Size = 24)]
internal struct SharedQueueShape
{
    [FieldOffset(8)] public int Receives;
    [FieldOffset(12)] public int Segments;
}
