using System;
using System.Numerics;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>Durations of operations, coarsely: four buckets for each doubling. Cheap enough to count every operation,
/// and to be read ten times a second.</summary>
internal sealed class LatencyProfile
{
    private const int SubBits = 2;
    private const int Buckets = 40 << SubBits; // up to 2^40 ns, 18 minutes

    private readonly long[] _counts = new long[Buckets];
    private long _sumNanos;

    public long Count { get; private set; }

    public long MeanNanos => Count == 0 ? 0 : _sumNanos / Count;

    public void Record(long nanos)
    {
        nanos = Math.Max(1, nanos);
        _counts[BucketOf(nanos)]++;
        _sumNanos += nanos;
        Count++;
    }

    public void Add(LatencyProfile other)
    {
        for (int i = 0; i < Buckets; i++) { _counts[i] += other._counts[i]; }
        _sumNanos += other._sumNanos;
        Count += other.Count;
    }

    public void Clear()
    {
        Array.Clear(_counts);
        (_sumNanos, Count) = (0, 0);
    }

    /// <summary>Returns the 99th percentile, accurate to a bucket's width (at most a quarter); 0 if nothing was
    /// recorded.</summary>
    public long Percentile99()
    {
        long above = Count / 100; // this many may be longer
        for (int i = Buckets - 1; i >= 0; i--)
        {
            above -= _counts[i];
            if (above < 0) { return EndOf(i); }
        }
        return 0;
    }

    private static int BucketOf(long nanos)
    {
        int bits = BitOperations.Log2((ulong)nanos);
        int sub = bits < SubBits ? 0 : (int)(nanos >> (bits - SubBits)) & ((1 << SubBits) - 1);
        return Math.Min(Buckets - 1, (bits << SubBits) + sub);
    }

    private static long EndOf(int bucket)
    {
        int bits = bucket >> SubBits;
        long first = 1L << bits;
        return first + (((bucket & ((1 << SubBits) - 1)) + 1) * first >> SubBits);
    }
}
