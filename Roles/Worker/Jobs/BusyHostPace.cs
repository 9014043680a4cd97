using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Copy;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Holds a worker's jobs to one rate while other programs leave it less than a core
/// (docs/design/backups.md, "Sharing a host").</summary>
/// <param name="spareSeconds">Reads the total of the CPU time that others have left; null = unknown.</param>
internal sealed class BusyHostPace(Reactor reactor, long bytesPerSecond, int cores, Func<double?> spareSeconds)
{
    private const long WindowNanos = 250 * Units.NanosPerMilli;

    /// <summary>Factor by which the spare time must exceed the need before the limit ends.</summary>
    private const double Hysteresis = 1.25;

    private readonly CopyPace _pace = new(reactor);
    private readonly double _neededCores = Math.Min(1, cores / 2.0);
    private (long Nanos, double? Spare) _last = (reactor.NowNanos, spareSeconds());

    /// <summary>True if the limit applied to the last payment.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>Bytes that were copied under the limit.</summary>
    public long PacedBytes { get; private set; }

    /// <summary>Waits until the bytes may be copied.</summary>
    public ReactorTask PayAsync(long bytes)
    {
        long nanos = reactor.NowNanos - _last.Nanos;
        if (bytesPerSecond > 0 && nanos >= WindowNanos)
        {
            double? spare = spareSeconds();
            double? spareCores = (spare - _last.Spare) * Units.NanosPerSecond / nanos;
            double neededCores = IsBusy ? _neededCores * Hysteresis : _neededCores;
            IsBusy = spareCores < neededCores; // false if the spare time is unknown
            _last = (reactor.NowNanos, spare);
        }
        if (!IsBusy) { return ReactorTask.Completed; }
        PacedBytes += bytes;
        return _pace.PayAsync(bytes, bytesPerSecond);
    }
}
