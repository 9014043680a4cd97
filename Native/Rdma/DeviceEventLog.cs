using System.Runtime.InteropServices;
using Fastblock.Native.Base;

namespace Fastblock.Native.Rdma;

/// <summary>Reads the asynchronous events of devices, and logs them. Unread ones pile up in the kernel. All reactors of
/// a process share a device's events, so each goes to the one that reads first.</summary>
internal sealed unsafe class DeviceEventLog(RdmaHub hub, Log log)
{
    private const int EventsAtOnce = 32;

    /// <summary>Time between lines about single connections: peers can cause those.</summary>
    private const long PairLineNanos = 60 * Units.NanosPerSecond;

    private long _pairLineNanos = long.MinValue;

    /// <summary>Takes the events that a device has now.</summary>
    /// <returns>False if no more can come: the device is gone.</returns>
    public bool Read(RdmaDevice device)
    {
        for (int i = 0; i < EventsAtOnce; i++)
        {
            DeviceEvent one;
            Marshal.SetLastSystemError(0); // the end of the file sets no error
            if (hub.Api.ibv_get_async_event(device.Context, &one) != 0)
            {
                return RdmaFunctions.LastError is Errno.Again;
            }
            hub.Api.ibv_ack_async_event(&one); // the end of a queue waits for this
            Say(device.Name, one);
        }
        return true;
    }

    private void Say(string device, DeviceEvent one)
    {
        switch (one.Kind)
        {
            case DeviceEventKind.Established or DeviceEventKind.SendQueueDrained or DeviceEventKind.SharedQueueLow
                or DeviceEventKind.LastRequestReached:
                break; // part of every connection's life
            case DeviceEventKind.PairFailed or DeviceEventKind.PairRequestInvalid or DeviceEventKind.PairAccessDenied:
                if (hub.Reactor.NowNanos < _pairLineNanos) { break; }
                _pairLineNanos = hub.Reactor.NowNanos + PairLineNanos;
                log.Warn($"RDMA device {device} has ended a connection: {TextOf(one)}");
                break;
            case DeviceEventKind.CompletionQueueFailed or DeviceEventKind.DeviceFailed or DeviceEventKind.PortDown
                or DeviceEventKind.SharedQueueFailed:
                log.Warn($"RDMA device {device} reports a failure: {TextOf(one)}");
                break;
            default:
                log.Info($"RDMA device {device} reports: {TextOf(one)}");
                break;
        }
    }

    private string TextOf(DeviceEvent one) => one.Kind switch
    {
        DeviceEventKind.PortUp => $"port {one.Port} is up",
        DeviceEventKind.PortDown => $"port {one.Port} is down",
        _ => Marshal.PtrToStringUTF8((nint)hub.Api.ibv_event_type_str(one.Kind)) ?? "",
    };
}
