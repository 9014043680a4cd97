using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_qp_attr: new values for a queue pair.</summary>
[StructLayout(LayoutKind.Explicit, Size = 144)]
internal struct QueuePairChange
{
    /// <summary>Bits of the mask.</summary>
    public const int StateMask = 1, NotReadyTimerMask = 1 << 15;

    /// <summary>Value of <see cref="State"/> in which all requests are flushed.</summary>
    public const int ErrorState = 6;

    [FieldOffset(0)] public int State;

    /// <summary>Code for the pause of a sender whose message has found no buffer.</summary>
    [FieldOffset(128)] public byte NotReadyTimer;
}
