using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.Store;

namespace Fastblock.Roles.Mon;

/// <summary>The leader's regular look at the cluster's health, for the event log.</summary>
internal sealed partial class MonServer
{
    /// <summary>Least time between two looks.</summary>
    private const long ReviewNanos = 2 * Units.NanosPerSecond;

    /// <summary>Pause after a look that took long, as a multiple of its duration.</summary>
    private const int RestPerReview = 50;

    private readonly EventLog _events;
    private long _nextReviewAt;

    /// <summary>Until OSDs have reported to a new leader, its health shows problems that the cluster does not have, and
    /// lacks some that it has.</summary>
    private void TendEvents(long nowNanos)
    {
        if (!IsLeader || nowNanos < _nextReviewAt
            || nowNanos - _leadership.ReadyNanos < _options.OsdDownAfterNanos + ReviewNanos)
        {
            return;
        }
        _ = _queue.EnqueueOnce(ReviewEventsAsync);
    }

    /// <summary>Begins a leadership.</summary>
    private void ResetEvents()
    {
        _nextReviewAt = 0;
        _events.Reset();
    }

    private async ReactorTask<MonChanges?> ReviewEventsAsync()
    {
        long began = _reactor.NowNanos;
        _nextReviewAt = began + ReviewNanos;
        if (IsStoreOld || _store.Map.Cluster is null) { return null; }
        UpdateMonStatus();
        HealthResult health = await _reports.HealthAsync(MapView.Nothing, began);
        _nextReviewAt = Math.Max(_nextReviewAt, _reactor.NowNanos + (RestPerReview * (_reactor.NowNanos - began)));
        return _events.Review(health, _reactor.NowNanos, _reactor.Clock.WallMillis);
    }
}
