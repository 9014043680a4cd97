using System;

namespace Fastblock.Roles.Mon.Events;

/// <summary>Allows a burst of events, and then one in each interval. A pause restores the burst.</summary>
internal sealed class EventRate(int burst, long intervalNanos)
{
    /// <summary>Time from which the whole burst is allowed again.</summary>
    private long _restedAt;

    public bool Allows(long nowNanos) => _restedAt - nowNanos <= (burst - 1) * intervalNanos;

    public bool IsRested(long nowNanos) => _restedAt <= nowNanos;

    public void Charge(long nowNanos) => _restedAt = Math.Max(_restedAt, nowNanos) + intervalNanos;
}
