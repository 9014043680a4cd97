using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;

namespace Fastblock.Roles.Mon;

/// <summary>The leader's regular work on the map.</summary>
internal sealed partial class MonServer
{
    /// <summary>Pause after a tick that took long, as a multiple of its duration.</summary>
    private const int RestPerTick = 3;

    /// <summary>Pause for each PG after a tick that has changed nothing, unless an OSD reports news.</summary>
    private const long IdleNanosPerPg = 60 * Units.NanosPerMicro;

    /// <summary>Pause after a count for the metrics, as a multiple of its duration; at most
    /// <see cref="LongestCountRestNanos"/>.</summary>
    private const int RestPerCount = 100;

    /// <summary>Below the usual interval of a scrape.</summary>
    private const long LongestCountRestNanos = 10 * Units.NanosPerSecond;

    private long _nextCountAt;
    private long _nextTickAt;
    private long _idleUntil;

    /// <summary>Queues a tick. It runs immediately if there was none for a while. Otherwise it waits, and also covers
    /// what heartbeats report until then.</summary>
    private void EnqueueTickSoon()
    {
        if (_reactor.NowNanos >= _nextTickAt) { _ = _queue.EnqueueOnce(TickAsync); }
        else if (!_tickTimer.IsArmed) { _reactor.Arm(_tickTimer, _nextTickAt); }
    }

    private void OnTickDue(long nowNanos)
    {
        if (!_leadership.IsRunning || !IsLeader) { return; }
        _ = _queue.EnqueueOnce(TickAsync);
        _queue.Pump();
    }

    private async ReactorTask<MonChanges?> TickAsync()
    {
        if (IsStoreOld) { return null; }
        long began = _reactor.NowNanos;
        _nextTickAt = began + MonLimits.TickSpacingNanos;
        MonChanges? changes = FollowGroup() ?? MakeAuthorityLater()
            ?? await _commands.ExpireAsync(_reactor.Clock.WallMillis) ?? await _upkeep.TickAsync(began);
        _nextTickAt = Math.Max(_nextTickAt, _reactor.NowNanos + (RestPerTick * (_reactor.NowNanos - began)));
        _idleUntil = changes is null ? began + Math.Min(IdleNanosPerPg * _store.Map.PgCount, Units.NanosPerSecond) : 0;
        return changes;
    }

    private void TendCounts()
    {
        if (!IsLeader)
        {
            Counters.ClearRecovery();
            _nextCountAt = 0;
        }
        else if (_reactor.NowNanos >= _nextCountAt) { _ = _queue.EnqueueOnce(CountAsync); }
    }

    /// <summary>Counts over every PG, for the metrics.</summary>
    private async ReactorTask<MonChanges?> CountAsync()
    {
        long began = _reactor.NowNanos;
        _nextCountAt = began + LongestCountRestNanos; // none is queued behind this one
        await _reports.CountRecoveryAsync(Counters, began);
        long rest = Math.Min(RestPerCount * (_reactor.NowNanos - began), LongestCountRestNanos);
        _nextCountAt = Math.Max(began + Units.NanosPerSecond, _reactor.NowNanos + rest);
        return null;
    }
}
