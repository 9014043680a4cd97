using System;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Device;

/// <summary>Times of one kind of request, reads or writes, at a <see cref="DeviceMeter"/>. Unfinished requests count
/// too: a device that hangs finishes none.</summary>
internal sealed class DeviceTimes
{
    /// <summary>Time per byte that is not held against a device, which is 50 MB/s. Large requests so compare with
    /// small ones.</summary>
    private const long NanosPerByte = 20;

    private long _started;
    private long _marked; // the requests up to this number were in flight at an earlier look
    private int _markedInFlight;
    private long _count;
    private long _sumNanos;

    public int InFlight { get; private set; }

    /// <summary>Number of calls of <see cref="Look"/> that some request has outlasted, less one.</summary>
    public int StuckLooks { get; private set; }

    /// <summary>Number and total time of the requests that ran alone, since <see cref="ForgetLoneRequests"/>.</summary>
    public int LoneCount { get; private set; }

    /// <inheritdoc cref="LoneCount"/>
    public long LoneNanos { get; private set; }

    /// <summary>Ends a period.</summary>
    /// <returns>Mean time of the requests that ended in it; null if there were none.</returns>
    public long? Look()
    {
        if (_markedInFlight > 0) { StuckLooks++; }
        else { (_marked, _markedInFlight, StuckLooks) = (_started, InFlight, 0); }
        long? mean = _count == 0 ? null : _sumNanos / _count;
        (_count, _sumNanos) = (0, 0);
        return mean;
    }

    public void ForgetLoneRequests() => (LoneCount, LoneNanos) = (0, 0);

    /// <returns>Number of the request.</returns>
    internal long OnStarted()
    {
        InFlight++;
        return ++_started;
    }

    internal void OnEnded(in MeterStamp stamp, int bytes, long nowNanos)
    {
        long nanos = Math.Max(0, nowNanos - stamp.StartedNanos - (bytes * NanosPerByte));
        Invariant.Require(InFlight > 0);
        InFlight--;
        if (stamp.Number <= _marked) { _markedInFlight--; }
        _count++;
        _sumNanos += nanos;
        if (!stamp.IsAlone) { return; }
        LoneCount++;
        LoneNanos += nanos;
    }
}
