using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_send_wr: a request for a send queue.</summary>
[StructLayout(LayoutKind.Explicit, Size = 128)]
internal unsafe struct SendWork
{
    /// <summary>Values of <see cref="Opcode"/>.</summary>
    public const int RdmaWrite = 0, Send = 2, RdmaRead = 4;

    /// <summary>Bit of <see cref="Flags"/>: a completion is wanted also on success.</summary>
    public const int Signaled = 2;

    [FieldOffset(0)] public ulong Id;
    [FieldOffset(8)] public SendWork* Next;
    [FieldOffset(16)] public Segment* Segments;
    [FieldOffset(24)] public int SegmentCount;
    [FieldOffset(28)] public int Opcode;
    [FieldOffset(32)] public int Flags;
    [FieldOffset(40)] public ulong RemoteAddress;
    [FieldOffset(48)] public uint RemoteKey;
}
