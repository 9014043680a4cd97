using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_async_event: news of a device that belongs to no request.</summary>
[StructLayout(LayoutKind.Explicit, Size = 16)]
internal struct DeviceEvent
{
    /// <summary>Valid for events of ports; others have a pointer here.</summary>
    [FieldOffset(0)] public int Port;
    [FieldOffset(8)] public DeviceEventKind Kind;
}
