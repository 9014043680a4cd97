using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_device_attr: what a device can do.</summary>
[StructLayout(LayoutKind.Explicit, Size = 232)]
internal struct DeviceLimits
{
    [FieldOffset(112)] public int QueueEntries;
    [FieldOffset(120)] public int Segments;
    [FieldOffset(132)] public int CompletionEntries;

    /// <summary>Number of RDMA reads that one queue pair may have under way.</summary>
    [FieldOffset(156)] public int OwnReads;
    [FieldOffset(216)] public int SharedQueueEntries;
}
