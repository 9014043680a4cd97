using System;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Osd.Outliers;

/// <summary>The time after a trouble during which an OSD gets no leadership. It lasts a minute. Each relapse doubles
/// it, up to an hour, and a day without trouble resets it.</summary>
internal sealed class Probation
{
    public const long FirstNanos = 60 * Units.NanosPerSecond;
    private const long LongestNanos = 3600 * Units.NanosPerSecond;
    private const long ForgottenNanos = 24 * LongestNanos;

    private long _troubledAt = long.MinValue / 2;
    private long _nanos;

    /// <summary>Begins the probation, or makes the running one begin again.</summary>
    public void OnTrouble(long nowNanos)
    {
        bool isFirst = nowNanos - _troubledAt >= ForgottenNanos || Sabotage.Is(SabotageKind.ShunWithoutBackOff);
        if (!IsOn(nowNanos)) { _nanos = isFirst ? FirstNanos : Math.Min(2 * _nanos, LongestNanos); }
        _troubledAt = nowNanos;
    }

    public bool IsOn(long nowNanos) => nowNanos - _troubledAt < _nanos;

    /// <summary>True if the last trouble is so recent that health still warns of it.</summary>
    public bool IsRecent(long nowNanos) => nowNanos - _troubledAt < FirstNanos;
}
