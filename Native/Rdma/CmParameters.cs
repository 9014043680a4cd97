using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct rdma_conn_param: what the two ends of a new connection tell each other.</summary>
[StructLayout(LayoutKind.Explicit, Size = 24)]
internal unsafe struct CmParameters
{
    [FieldOffset(0)] public byte* Data;
    [FieldOffset(8)] public byte DataBytes;

    /// <summary>Number of RDMA reads that this side answers at a time, and that it starts.</summary>
    [FieldOffset(9)] public byte AnsweredReads;
    [FieldOffset(10)] public byte OwnReads;
    [FieldOffset(12)] public byte Retries;

    /// <summary>Number of repetitions of a message that finds no buffer; 7 = no limit.</summary>
    [FieldOffset(13)] public byte NotReadyRetries;
}
