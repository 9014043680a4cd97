using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_recv_wr: a buffer for a receive queue.</summary>
[StructLayout(LayoutKind.Explicit, Size = 32)]
internal unsafe struct ReceiveWork
{
    [FieldOffset(0)] public ulong Id;
    [FieldOffset(8)] public ReceiveWork* Next;
    [FieldOffset(16)] public Segment* Segments;
    [FieldOffset(24)] public int SegmentCount;
}
