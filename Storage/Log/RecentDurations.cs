using System;

namespace Fastblock.Storage.Log;

/// <summary>The last durations of something that happens often. Adding one allocates nothing.</summary>
internal sealed class RecentDurations
{
    /// <summary>Number of durations that are kept: a power of two.</summary>
    public const int Kept = 128;

    /// <summary>Number of durations below which a median says too little.</summary>
    public const int Enough = 16;

    private readonly long[] _nanos = new long[Kept];
    private long _count;

    public void Add(long nanos) => _nanos[_count++ & (Kept - 1)] = nanos;

    /// <returns>0 if there are too few.</returns>
    public long MedianNanos()
    {
        if (_count < Enough) { return 0; }
        long[] sorted = _nanos[..(int)Math.Min(_count, Kept)];
        Array.Sort(sorted);
        return sorted[sorted.Length / 2];
    }
}
