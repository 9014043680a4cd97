using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_wc: the outcome of a request.</summary>
[StructLayout(LayoutKind.Explicit, Size = 48)]
internal struct Completion
{
    /// <summary>Status of a request that was given back undone, because its queue pair has ended.</summary>
    public const int Flushed = 5;

    [FieldOffset(0)] public ulong Id;

    /// <summary>0 = success.</summary>
    [FieldOffset(8)] public int Status;

    /// <summary>Number of bytes received; only on success.</summary>
    [FieldOffset(20)] public int Bytes;
    [FieldOffset(28)] public uint QueuePair;
}
