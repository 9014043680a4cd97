using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_qp_init_attr: the queues of a new queue pair.</summary>
[StructLayout(LayoutKind.Explicit, Size = 64)]
internal unsafe struct QueuePairShape
{
    /// <summary>Value of <see cref="Type"/>.</summary>
    public const int ReliableConnected = 2;

    [FieldOffset(8)] public void* SendCompletions;
    [FieldOffset(16)] public void* ReceiveCompletions;
    [FieldOffset(24)] public void* SharedQueue;
    [FieldOffset(32)] public int Sends;
    [FieldOffset(36)] public int Receives;
    [FieldOffset(40)] public int SendSegments;
    [FieldOffset(44)] public int ReceiveSegments;
    [FieldOffset(52)] public int Type;
}
