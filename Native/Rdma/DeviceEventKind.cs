namespace Fastblock.Native.Rdma;

/// <summary>enum ibv_event_type, as far as its values are told apart.</summary>
internal enum DeviceEventKind
{
    CompletionQueueFailed = 0,
    PairFailed = 1,
    PairRequestInvalid = 2,
    PairAccessDenied = 3,
    Established = 4,
    SendQueueDrained = 5,
    DeviceFailed = 8,
    PortUp = 9,
    PortDown = 10,
    SharedQueueFailed = 14,
    SharedQueueLow = 15,
    LastRequestReached = 16,
}
