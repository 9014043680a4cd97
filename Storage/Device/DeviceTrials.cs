using System.Threading;

namespace Fastblock.Storage.Device;

/// <summary>Counts the running trials of one device. During any of them, each <see cref="DeviceMeter"/> of the device
/// lets one request run at a time. Shared by all reactors.</summary>
internal sealed class DeviceTrials
{
    private int _running;

    public bool AreOn => Volatile.Read(ref _running) > 0;

    internal void Begin() => Interlocked.Increment(ref _running);

    internal void End() => Interlocked.Decrement(ref _running);
}
