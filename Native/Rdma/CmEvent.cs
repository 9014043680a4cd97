using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct rdma_cm_event: news about a connection.</summary>
[StructLayout(LayoutKind.Explicit, Size = 80)]
internal unsafe struct CmEvent
{
    [FieldOffset(0)] public CmId* Id;
    [FieldOffset(8)] public CmId* Listener;
    [FieldOffset(16)] public CmEventKind Kind;
    [FieldOffset(20)] public int Status;
    [FieldOffset(24)] public CmParameters Parameters;
}
