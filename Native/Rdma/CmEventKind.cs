namespace Fastblock.Native.Rdma;

/// <summary>enum rdma_cm_event_type.</summary>
internal enum CmEventKind
{
    AddressResolved = 0,
    AddressError = 1,
    RouteResolved = 2,
    RouteError = 3,
    ConnectRequest = 4,
    ConnectError = 6,
    Unreachable = 7,
    Rejected = 8,
    Established = 9,
    Disconnected = 10,
    DeviceRemoved = 11,
    AddressChanged = 14,
}
