using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Decisions.Images;
using Fastblock.Roles.Mon.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;

namespace Fastblock.Roles.Mon;

/// <summary>Runs rounds, schedules, the upkeep of backups and the expiry of the trash in the leader's queue. Each
/// step of a round follows the answers of its gates at once, and a command waits here for the end of its job.</summary>
/// <param name="mayWork">Returns true while this monitor leads with a store that is not too old.</param>
internal sealed class SnapshotService(Reactor reactor, MonFacts facts, MonUpkeep upkeep, ImageRemoval removal,
    CommandQueue queue, Func<bool> mayWork)
{
    /// <summary>Time after which a waiting command is told to ask again. With a tick it stays below the limit of one
    /// that is passed on.</summary>
    private const long ParkNanos = 600 * Units.NanosPerMilli;

    /// <summary>One command for each job at most.</summary>
    private readonly List<Parked> _parked = [];
    private long _nextChoresNanos;

    private sealed record Parked(PendingCommand Command, SnapshotJob Job, long UntilNanos);

    private CallbackTimer Timer => field ??= new CallbackTimer(_ =>
    {
        Wake();
        queue.Pump();
    });

    private LeaderTime Now => new(reactor.NowNanos, reactor.Clock.WallMillis);

    /// <summary>Queues the next step of the rounds. It passes other commands while clients are held.</summary>
    public void Wake()
    {
        if (mayWork()) { _ = queue.EnqueueOnce(AdvanceAsync, isFirst: upkeep.Rounds.IsUrgent); }
    }

    /// <summary>Keeps a command without an answer. When its job ends, it is queued behind that transaction.</summary>
    public void Park(PendingCommand command, SnapshotJob job)
    {
        Release(one => one.Job == job);
        Parked parked = new(command, job, reactor.NowNanos + ParkNanos);
        _parked.Add(parked);
        command.Reply = null;
        job.OnEnded = () =>
        {
            if (_parked.Remove(parked)) { queue.Enqueue(command); }
        };
    }

    public void OnTick(long nowNanos)
    {
        if (_parked.Count > 0) { Release(one => reactor.NowNanos >= one.UntilNanos); }
        if (nowNanos < _nextChoresNanos || !mayWork()) { return; }
        _nextChoresNanos = nowNanos + Units.NanosPerSecond;
        bool mayExpire = facts.Map.Snapshots.UptimeMillis > 0 || facts.Map.Clones.Hiding.Count > 0;
        if (mayExpire) { _ = queue.EnqueueOnce(ExpireAsync); }
        if (facts.Map.Cluster is null) { return; }
        _ = queue.EnqueueOnce(ScheduleAsync);
        if (facts.Map.Cluster.Has(ClusterFlag.Sites)) { _ = queue.EnqueueOnce(TendBackupsAsync); }
        Wake();
    }

    /// <summary>Called when the leadership or the server ends.</summary>
    public void Stop()
    {
        reactor.Disarm(Timer);
        Release(_ => true);
    }

    private void Release(Predicate<Parked> isMeant)
    {
        foreach (Parked one in _parked.FindAll(isMeant))
        {
            _ = _parked.Remove(one);
            one.Command.Answer(ControlCodec.Reply(ControlStatus.StatusAgain, one.Job.Trouble), facts.Store.Revision);
        }
    }

    private async ReactorTask<MonChanges?> AdvanceAsync()
    {
        if (!mayWork()) { return null; }
        MonChanges? changes = await upkeep.Rounds.AdvanceAsync(Now);
        if (changes is not null) { Wake(); }
        else if (upkeep.Rounds.DueNanos != long.MaxValue) { reactor.Arm(Timer, upkeep.Rounds.DueNanos); }
        return changes;
    }

    /// <summary>A restored store may be older than its cluster. Nothing is taken or removed before an OSD has had the
    /// chance to say so.</summary>
    private bool MayActAlone() => mayWork() && facts.OsdReports.HasAny;

    private async ReactorTask<MonChanges?> ScheduleAsync()
    {
        if (MayActAlone()) { await upkeep.Schedules.RunAsync(Now); }
        return null;
    }

    private async ReactorTask<MonChanges?> TendBackupsAsync()
    {
        if (!MayActAlone()) { return null; }
        MonChanges? changes = await upkeep.Backups.StepAsync(Now);
        if (changes is not null || upkeep.Backups.HasMore) { _ = queue.EnqueueOnce(TendBackupsAsync); }
        return changes;
    }

    private async ReactorTask<MonChanges?> ExpireAsync()
    {
        MonChanges? changes = MayActAlone() ? await removal.ExpireAsync(Now) : null;
        if (changes is not null) { _ = queue.EnqueueOnce(ExpireAsync); }
        return changes;
    }
}
