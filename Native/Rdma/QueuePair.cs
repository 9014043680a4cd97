using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_qp: a send queue and a receive queue.</summary>
[StructLayout(LayoutKind.Explicit, Size = 160)]
internal struct QueuePair
{
    [FieldOffset(52)] public uint Number;
}
