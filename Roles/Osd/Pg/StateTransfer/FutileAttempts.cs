using Fastblock.Native.Base;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>Slows down the state transfers to a follower once they have failed for minutes. Each sends the same data in
/// vain. They stay quick at first, and after any change that may help: a smaller PG, or a newer map, which may have
/// removed an image or brought an OSD back.</summary>
internal sealed class FutileAttempts
{
    private const long QuickNanos = 120 * Units.NanosPerSecond;
    private const long PauseNanos = 30 * Units.NanosPerSecond;

    private long _firstNanos;
    private long _lastNanos;
    private long _usedBytes = long.MaxValue;
    private ulong _epoch;

    /// <param name="usedBytes">Size of the PG.</param>
    public void Add(long nowNanos, long usedBytes, ulong epoch)
    {
        if (HasChanged(usedBytes, epoch)) { _firstNanos = nowNanos; }
        (_lastNanos, _usedBytes, _epoch) = (nowNanos, usedBytes, epoch);
    }

    public void Clear() => _usedBytes = long.MaxValue;

    public bool IsPausing(long nowNanos, long usedBytes, ulong epoch) =>
        _lastNanos - _firstNanos >= QuickNanos && nowNanos - _lastNanos < PauseNanos && !HasChanged(usedBytes, epoch);

    private bool HasChanged(long usedBytes, ulong epoch) => usedBytes < _usedBytes || epoch != _epoch;
}
