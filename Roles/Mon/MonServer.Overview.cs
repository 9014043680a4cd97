using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Store;

namespace Fastblock.Roles.Mon;

/// <summary>The overview for this monitor's status page and metrics. The leader makes it, and the others ask the
/// leader. Nothing happens while no viewer or scraper asks (docs/design/monitors.md, "Live figures").</summary>
internal sealed partial class MonServer
{
    /// <summary>Time limit of a look.</summary>
    private const long LookNanos = 3 * Units.NanosPerSecond;

    /// <summary>Pause between two checks whether the own overview has had its turn.</summary>
    private const long LookAgainNanos = 2 * Units.NanosPerMilli;

    private OverviewResult? _ownOverview;
    private long _ownOverviewNanos;

    /// <summary>Term whose leader knows <see cref="Metrics"/>.</summary>
    private Term _metricsToldTerm;
    private long _nextMetricsNotice;

    /// <summary>Place where this monitor serves its metrics; null = it serves none. Set before the start.</summary>
    public MetricsTarget? Metrics { get; set; }

    /// <summary>Gets the present overview from the leader, which may be this monitor.</summary>
    public async ReactorTask<ClusterSight> LookAsync()
    {
        ClusterSight sight = new() { Mon = _identity.MonId, Mons = _roster.Mons, Gap = SightGap.Busy };
        if (!_leadership.IsRunning) { return sight; }
        long began = _reactor.NowNanos;
        bool leads = IsLeader;
        OverviewResult? overview;
        if (leads)
        {
            overview = await OwnOverviewAsync(began + LookNanos);
            began = _ownOverviewNanos;
        }
        else if (_leadership.LeaderAddress is { } leader)
        {
            ControlReply reply = await _dialer.AskMonAsync(leader,
                new ControlRequest { Overview = new OverviewRequest() }, began + LookNanos);
            overview = reply.OverviewResult;
            sight = sight with
            {
                Gap = SightGap.LeaderSilent,
            };
        }
        else
        {
            bool isLong = Group is null || began - _leaderSeen > _options.LeaderlessNanos;
            return sight with { Gap = isLong ? SightGap.NoQuorum : SightGap.Election };
        }
        if (overview is not { Status.Health: not null, Images.Total: not null }) { return sight; }
        long age = System.Math.Clamp(overview.AgeMs, 0, int.MaxValue) * Units.NanosPerMilli;
        return sight with { Gap = SightGap.None, Leads = leads, Overview = overview, MadeNanos = began - age };
    }

    private async ReactorTask<OverviewResult?> OwnOverviewAsync(long deadline)
    {
        _ownOverview = null;
        if (_queue.EnqueueOnce(MakeOwnOverviewAsync)) { _queue.Pump(); }
        while (_ownOverview is null && IsLeader && _leadership.IsRunning && _reactor.NowNanos < deadline)
        {
            await _reactor.Delay(LookAgainNanos);
        }
        return _ownOverview;
    }

    private async ReactorTask<MonChanges?> MakeOwnOverviewAsync()
    {
        if (_store.Map.Cluster is null) { return null; }
        long began = _reactor.NowNanos;
        UpdateMonStatus();
        OverviewResult overview = await _reports.Overview.MakeAsync(began);
        if (IsStoreOld) { overview.Status.Health = _oldStore.Health(); }
        (_ownOverview, _ownOverviewNanos) = (overview, began);
        return null;
    }

    /// <summary>Tells each new leader where this monitor's metrics are, for /targets.</summary>
    private void TendMetricsNotice(long nowNanos)
    {
        if (Metrics is null) { return; }
        _facts.OwnMetrics ??= new MetricsTarget(Metrics) { Id = _identity.MonId };
        if (_metricsToldTerm == Group!.Term || nowNanos < _nextMetricsNotice
            || _leadership.LeaderAddress is not { } leader)
        {
            return;
        }
        _nextMetricsNotice = nowNanos + Units.NanosPerSecond;
        TellAsync(Group.Term).Start();

        async ReactorTask TellAsync(Term term)
        {
            ControlReply reply = await _dialer.AskMonAsync(leader,
                new ControlRequest { MonMetrics = _facts.OwnMetrics },
                _nextMetricsNotice);
            if (reply.Status is ControlStatus.StatusOk) { _metricsToldTerm = term; }
        }
    }
}
