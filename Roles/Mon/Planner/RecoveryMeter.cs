using System;
using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Rate at which replicas are being filled, from the reports of their OSDs to the
/// leading monitor. Not replicated.</summary>
internal sealed class RecoveryMeter
{
    /// <summary>Time over which the rate is smoothed: reports come every half second,
    /// objects in pieces of megabytes.</summary>
    private const long SmoothNanos = 10 * Units.NanosPerSecond;

    /// <summary>Upper limit in bytes per second, beyond the rate of any cluster: reports cannot be trusted.</summary>
    private const double MaxRate = 1e18;

    // The bytes of each replica that is being filled: in the last round, and in the present one.
    private readonly SortedDictionary<(ulong Pg, uint Osd), long> _used = [];
    private readonly SortedDictionary<(ulong Pg, uint Osd), long> _seen = [];
    private long _lastNanos;

    public long BytesPerSecond { get; private set; }

    public void Reset(long nowNanos)
    {
        _used.Clear();
        BytesPerSecond = 0;
        _lastNanos = nowNanos;
    }

    /// <summary>True if the replica lacked something at the last look:
    /// <see cref="See"/> got a negative number.</summary>
    public bool HasLacked(ulong pg, uint osd) => _used.TryGetValue((pg, osd), out long used) && used < 0;

    /// <summary>Notes the bytes that a replica has while it is being filled, or the bytes that it
    /// lacks as a negative number.</summary>
    public void See(ulong pg, uint osd, long usedBytes) => _seen[(pg, osd)] = usedBytes;

    /// <summary>Ends a round in which all replicas that are being filled have been seen.</summary>
    public void EndRound(long nowNanos)
    {
        long elapsed = nowNanos - _lastNanos;
        if (elapsed <= 0) { return; }
        double grown = 0; // a double does not overflow: OSDs may report any number
        foreach (((ulong, uint) replica, long used) in _seen)
        {
            if (_used.TryGetValue(replica, out long before)) { grown += Math.Max(0, (double)used - before); }
        }
        _used.Clear();
        foreach (((ulong, uint) replica, long used) in _seen) { _used.Add(replica, used); }
        _seen.Clear();
        double weight = Math.Min(1.0, (double)elapsed / SmoothNanos);
        double rate = Math.Min(MaxRate, grown * Units.NanosPerSecond / elapsed);
        BytesPerSecond = _used.Count == 0 ? 0 : (long)((BytesPerSecond * (1 - weight)) + (rate * weight));
        _lastNanos = nowNanos;
    }
}
