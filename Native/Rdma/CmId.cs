using System.Runtime.InteropServices;
using Fastblock.Native.Linux;

namespace Fastblock.Native.Rdma;

/// <summary>struct rdma_cm_id: what a socket is for TCP.</summary>
[StructLayout(LayoutKind.Explicit, Size = 416)]
internal unsafe struct CmId
{
    /// <summary>Port space of reliable connections.</summary>
    public const int ReliablePorts = 0x106;

    /// <summary>Options of level 0, each of one byte.</summary>
    public const int TrafficClassOption = 0, AckTimeoutOption = 3;

    /// <summary>The ibv_context of the device; null while none is chosen.</summary>
    [FieldOffset(0)] public void* Context;
    [FieldOffset(24)] public QueuePair* QueuePair;
    [FieldOffset(32)] public SocketAddress Own;
    [FieldOffset(160)] public SocketAddress Peer;
}
