using System;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Reports;

namespace Fastblock.Roles.Mon.Page;

/// <summary>Hands the state of the cluster from the monitor's reactor to the threads that answer HTTP. The reactor is
/// asked for one look at a time, with a pause in between, however many viewers there are. The looks also fill the
/// history.</summary>
/// <param name="look">Runs on the reactor.</param>
internal sealed class SightFeed(Reactor reactor, Func<ReactorTask<ClusterSight>> look) : IRunnable
{
    /// <summary>Time for which the result of a look serves all viewers.</summary>
    private const long PauseNanos = 400 * Units.NanosPerMilli;

    /// <summary>Time after the start of a look until which viewers wait for it.</summary>
    private const long WaitNanos = 2 * Units.NanosPerSecond;

    /// <summary>Time after which the result of a look no longer counts as the present state.</summary>
    private const long OldNanos = 4 * Units.NanosPerSecond;

    /// <summary>Interval at which the history is checked for a missing sample.</summary>
    private const long SampleNanos = LoadHistory.StepNanos / 3;

    private readonly object _lock = new();
    private readonly LoadHistory _history = new();
    private ClusterSight _sight = new() { Gap = SightGap.Busy };
    private bool _isLooking;
    private long _beganNanos;
    private long _endedNanos = long.MinValue / 2;

    public IClock Clock => reactor.Clock;

    /// <summary>Returns the present state, or the last one with the reason for the gap. Blocks for at most
    /// <see cref="WaitNanos"/>. Never call it on the reactor.</summary>
    public ClusterSight Take()
    {
        lock (_lock)
        {
            bool isFirst = TryBeginLook();
            // Viewers that can be served do not wait: the server has only a few connections.
            while (_isLooking && (isFirst || IsOld))
            {
                long leftMillis = (_beganNanos + WaitNanos - Clock.NowNanos) / Units.NanosPerMilli;
                if (leftMillis <= 0 || !Monitor.Wait(_lock, (int)leftMillis)) { break; }
            }
            return IsOld && _sight.Gap is SightGap.None ? _sight with { Gap = SightGap.Busy, Leads = false } : _sight;
        }
    }

    /// <summary>Lets the reactor fill the history, also without viewers; from any thread.</summary>
    public void KeepHistory() => reactor.Post(new Sampler(this, reactor));

    /// <inheritdoc cref="LoadHistory.Read"/>
    public IoLoad?[] ReadHistory()
    {
        lock (_lock) { return _history.Read(Clock.NowNanos); }
    }

    private bool IsOld => Clock.NowNanos - _endedNanos > OldNanos;

    void IRunnable.Run() => LookAsync().Start();

    private bool TryBeginLook()
    {
        if (_isLooking || Clock.NowNanos - _endedNanos < PauseNanos) { return false; }
        (_isLooking, _beganNanos) = (true, Clock.NowNanos);
        reactor.Post(this);
        return true;
    }

    private void Sample()
    {
        lock (_lock) { _ = !_history.Has(Clock.NowNanos) && TryBeginLook(); }
    }

    private async ReactorTask LookAsync()
    {
        ClusterSight sight = await look();
        lock (_lock)
        {
            _sight = sight.Overview is not null ? sight
                : sight with { Overview = _sight.Overview, MadeNanos = _sight.MadeNanos };
            if (sight.Overview is not null) { _history.Add(Clock.NowNanos, sight.Overview); }
            (_isLooking, _endedNanos) = (false, Clock.NowNanos);
            Monitor.PulseAll(_lock);
        }
    }

    private sealed class Sampler(SightFeed feed, Reactor reactor) : TimerEntry, IRunnable
    {
        public void Run() => reactor.Arm(this, reactor.NowNanos + SampleNanos);

        public override void OnTimer(long nowNanos)
        {
            feed.Sample();
            Run();
        }
    }
}
