using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>Bounds the wait of each request in virtual time, and compares mean latencies.</summary>
internal sealed class WaitChecker
{
    private const long LongestNanos = 5 * Units.NanosPerSecond;

    private long _count;
    private long _sumNanos;

    /// <summary>False while the trouble is more than the promise covers.</summary>
    public bool IsBounded { get; set; } = true;

    public long LongestSeenNanos { get; private set; }

    public void OnEnded(long nanos)
    {
        (_count, _sumNanos) = (_count + 1, _sumNanos + nanos);
        LongestSeenNanos = long.Max(LongestSeenNanos, nanos);
        if (IsBounded && nanos > LongestNanos)
        {
            throw new SimFailure($"a request has waited for {nanos / Units.NanosPerMilli} ms");
        }
    }

    /// <summary>Returns the mean latency of the requests that have ended since the last call.</summary>
    public long TakeMean()
    {
        long mean = _count == 0 ? long.MaxValue : _sumNanos / _count;
        (_count, _sumNanos) = (0, 0);
        return mean;
    }
}
