using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Pg.Scrub;

// Scrubs are spread evenly: a PG of n ranges gets a mark every n-th part of the interval, beginning at a random moment
// of the first part. So no clock has to survive a restart: the position is durable, and however often an OSD restarts,
// a pass takes one interval on average.

/// <summary>Leader: scrubs the PGs that this shard leads, one range of one PG at a time, and compares the results of
/// their replicas. It also lets only one scrub at a time read in this shard, and limits its rate.</summary>
internal sealed partial class ScrubDriver
{
    /// <summary>Number of objects of one mark.</summary>
    public const int RangeObjects = 32;

    /// <summary>Interval between two searches for something to do.</summary>
    private const long TickNanos = Units.NanosPerSecond;

    /// <summary>Pause before a PG that cannot be scrubbed now is tried again.</summary>
    private const long PauseNanos = 5 * Units.NanosPerSecond;

    /// <summary>Maximum number of marks for one range: objects that are changed all the time are
    /// compared in the next pass.</summary>
    private const int MaxRounds = 4;

    /// <summary>Time limit for a replica's result. A replica that never finishes a range must not hold up the others
    /// forever.</summary>
    private const long ResultNanos = 300 * Units.NanosPerSecond;

    /// <summary>Pause between two state transfers that the scrubs of a PG cause. A difference that outlasts one must
    /// not hold up the pass.</summary>
    private const long TransferPauseNanos = 600 * Units.NanosPerSecond;

    private sealed class Plan
    {
        public long NextTransferNanos { get; set; }
        public long DueNanos { get; set; }
        public bool IsWanted { get; set; }

        /// <summary>The interval for which the plan was made; -1 = none yet.</summary>
        public long IntervalNanos { get; set; } = -1;

        /// <summary>True if the pass must begin again: an operator wants all objects compared as they are
        /// now.</summary>
        public bool IsAnew { get; set; }

        /// <summary>The term in which the operator has asked that the next whole pass salvage blocks; null = none has.
        /// </summary>
        public Term? SalvagesIn { get; set; }

        /// <summary>Objects whose replicas were found to differ, in this pass or the one before,
        /// and could not be made equal.</summary>
        public SortedSet<DamagedBlock> Different { get; } = [];
    }

    private readonly PgShard _shard;
    private readonly Log _log;
    private long _intervalNanos;
    private long _bytesPerSecond;
    private readonly SortedDictionary<ulong, Plan> _plans = [];
    private readonly Queue<ReactorSignal<bool>> _waiting = new();
    private readonly TickTimer _timer;
    private bool _isInside;
    private bool _running;
    private bool _stopping;

    public ScrubDriver(PgShard shard, OsdOptions options, Log log)
    {
        (_shard, _log) = (shard, log);
        _timer = new TickTimer(this);
        Tune(options);
    }

    /// <summary>Applies the settings that can change at run time.</summary>
    public void Tune(OsdOptions options)
    {
        _intervalNanos = options.ScrubIntervalNanos;
        _bytesPerSecond = Math.Max(1, options.ScrubBytesPerSecond);
    }

    public void Start() => _shard.Reactor.Arm(_timer, _shard.Reactor.NowNanos + TickNanos);

    public void Stop()
    {
        _stopping = true;
        _shard.Reactor.Disarm(_timer);
    }

    /// <summary>Scrubs a whole PG that is led here, as soon as possible.</summary>
    /// <param name="salvages">True if the pass includes a <see cref="BlockSalvage"/>.</param>
    /// <returns>False if that was asked for already.</returns>
    public bool Request(PgReplica pg, bool salvages = false)
    {
        Plan plan = PlanOf(pg);
        bool isNews = !plan.IsWanted;
        (plan.IsWanted, plan.DueNanos) = (true, _shard.Reactor.NowNanos);
        plan.IsAnew |= isNews || salvages;
        if (salvages) { plan.SalvagesIn = pg.Group!.Term; }
        if (!_running && !_stopping) { _shard.Reactor.Arm(_timer, _shard.Reactor.NowNanos); }
        return isNews;
    }

    /// <summary>Called when a replica applies a mark. A replica that no longer leads the PG forgets what it knows about
    /// the range: the new leader compares it.</summary>
    public void OnMark(PgReplica pg, ScrubMark mark)
    {
        if (pg.Group is { IsLeader: true } || !_plans.TryGetValue(pg.Id.Value, out Plan? plan)
            || plan.Different.Count == 0)
        {
            return;
        }
        _ = plan.Different.RemoveWhere(one => mark.Covers(one.Object));
    }

    /// <summary>Forgets a PG whose replica is gone.</summary>
    public void Forget(PgId pg) => _ = _plans.Remove(pg.Value);

    /// <summary>Number of objects whose replicas differ, as found while this replica led the PG.</summary>
    public ulong DifferentIn(PgId pg) => _plans.TryGetValue(pg.Value, out Plan? plan) ? (ulong)plan.Different.Count : 0;

    /// <summary>Waits until no other scrub reads in this shard.</summary>
    public async ReactorTask EnterAsync()
    {
        if (!_isInside)
        {
            _isInside = true;
            return;
        }
        ReactorSignal<bool> turn = new();
        _waiting.Enqueue(turn);
        _ = await turn;
    }

    public void Leave()
    {
        if (_waiting.TryDequeue(out ReactorSignal<bool>? next)) { next.Set(true); }
        else { _isInside = false; }
    }

    /// <summary>Waits as long as reading the given number of bytes must take at the allowed rate.</summary>
    public ReactorDelay PaceAsync(int bytes) => _shard.Reactor.Delay(bytes * Units.NanosPerSecond / _bytesPerSecond);

    private Plan PlanOf(PgReplica pg)
    {
        if (!_plans.TryGetValue(pg.Id.Value, out Plan? plan)) { _plans.Add(pg.Id.Value, plan = new Plan()); }
        if (plan.IntervalNanos != _intervalNanos && !plan.IsWanted)
        {
            long period = PeriodOf(pg);
            long now = _shard.Reactor.NowNanos;
            Prng random = new(pg.Id.Value ^ unchecked((ulong)now));
            plan.DueNanos = period == long.MaxValue ? period : now + random.Between(0, period);
            plan.IntervalNanos = _intervalNanos;
        }
        return plan;
    }

    private long PeriodOf(PgReplica pg)
    {
        if (_intervalNanos <= 0) { return long.MaxValue; }
        List<ImageUsage> usage = _shard.UsageScratch;
        usage.Clear();
        _shard.Objects.GetUsage(pg.Id, usage);
        long objects = 0;
        foreach (ImageUsage image in usage) { objects += image.Objects; }
        return Math.Max(Units.NanosPerMilli, _intervalNanos / ((objects / RangeObjects) + 1));
    }

    private void OnTick()
    {
        if (_running || _stopping) { return; }
        RunAsync().Start();
    }

    private async ReactorTask RunAsync()
    {
        _running = true;
        while (!_stopping && TryPick(out PgReplica? pg, out Plan? plan))
        {
            bool done = await ScrubSomeAsync(pg!, plan!);
            long now = _shard.Reactor.NowNanos;
            if (!done) { plan!.DueNanos = now + PauseNanos; }
            else
            {
                if (!pg!.Scrub.IsUnderWay && !plan!.IsAnew)
                {
                    plan.IsWanted = false;
                    plan.SalvagesIn = null;
                }
                long period = plan!.IsWanted ? 0 : PeriodOf(pg);
                plan.DueNanos = period == long.MaxValue ? period : now + period;
            }
        }
        _running = false;
        if (!_stopping) { _shard.Reactor.Arm(_timer, _shard.Reactor.NowNanos + TickNanos); }
    }

    private bool TryPick(out PgReplica? pg, out Plan? plan)
    {
        (pg, plan) = (null, null);
        foreach (PgReplica candidate in _shard.Pgs)
        {
            if (candidate.Group is not { IsLeader: true, IsReady: true }) { continue; }
            Plan its = PlanOf(candidate);
            if (!its.IsWanted && IsDueAfterUpgrade(candidate)) { WantAfterUpgrade(candidate, its); }
            if (its.DueNanos <= _shard.Reactor.NowNanos && (plan is null || its.DueNanos < plan.DueNanos))
            {
                (pg, plan) = (candidate, its);
            }
        }
        return pg is not null;
    }

    /// <summary>True if marks get <see cref="ScrubMark.CoversHoles"/>.</summary>
    private static bool CoversHoles => !Sabotage.Is(SabotageKind.ScrubIgnoresHoles);

    /// <summary>True if marks get <see cref="ScrubMark.ChecksOldBlocks"/>.</summary>
    private bool ChecksOldBlocks => _shard.Map.Cluster is { HasOwnLevel: true } && CoversHoles;

    private bool IsDueAfterUpgrade(PgReplica pg) => _shard.Map.Cluster is { ScrubDueMillis: not 0 }
        && !pg.Scrub.HasCheckedOldBlocks && ChecksOldBlocks && !Sabotage.Is(SabotageKind.UpgradeWithoutScrub);

    private void WantAfterUpgrade(PgReplica pg, Plan plan)
    {
        plan.IsWanted = true;
        plan.DueNanos = _shard.Reactor.NowNanos;
        // A new leader goes on with the pass of its predecessor.
        plan.IsAnew = !pg.Scrub.IsCheckingOldBlocks;
    }

    private sealed class TickTimer(ScrubDriver driver) : TimerEntry
    {
        public override void OnTimer(long nowNanos) => driver.OnTick();
    }
}
