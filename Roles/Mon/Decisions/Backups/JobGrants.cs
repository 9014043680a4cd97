using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Answers the polls of workers (docs/design/backups.md, "Series, jobs and turns"). Only a grant changes the
/// store.</summary>
internal sealed class JobGrants(MonFacts facts, SeriesTargets targets, JobQueue queue)
{
    private readonly SeriesViews _views = new(facts, targets);

    private BackupTable Table => facts.Store.Backups;

    public async ReactorTask<MonVerdict> PollAsync(WorkPollRequest request, LeaderTime now)
    {
        bool hasInstance = UuidBytes.TryRead(request.Worker, out Guid instance) && instance != Guid.Empty;
        bool hasHost = request.Host.Length <= BackupLimits.HostChars && RequestChecks.IsPrintable(request.Host);
        if (!hasInstance || !hasHost || request.Running.Count > 2 * BackupLimits.JobsOfWorker)
        {
            return Invalid($"a worker has a uuid, the name of a host, and at most {BackupLimits.JobsOfWorker} jobs");
        }
        int most = (int)Math.Min(request.MaxJobs, BackupLimits.JobsOfWorker);
        SeenWorker worker = new(instance, request.Host, most, now.Nanos);
        foreach (JobProgress listed in most > 0 ? request.Running : []) { Keep(worker, listed, now.Nanos); }
        foreach (SiteStatus status in request.Described.Where(one => Table.Repos.ContainsKey(one.Repo)))
        {
            worker.Described[status.Repo] = WorkerInput.Cut(status.Trouble);
        }
        if (!facts.Workers.TryNote(worker))
        {
            return Refuse(ControlStatus.StatusFailed,
                $"the cluster has {BackupLimits.Workers} workers, which is the limit: stop some");
        }
        MonChanges changes = new(facts.Store);
        WorkPollResult result = new();
        await queue.FollowAsync(now);
        // Listed jobs that have lost their turn still take their places.
        while (request.Running.Count + result.Jobs.Count < most && result.CalculateSize() < MonLimits.ListedBytes
            && await TakeAsync(worker, now) is ({ } series, JobKind kind))
        {
            result.Jobs.Add(Grant(worker, series, kind, changes, now));
        }
        result.Valid.AddRange(worker.Jobs.Values.Select(job =>
            new JobProgress(job.Progress) { BytesPerSecond = RateOf(job, now.Nanos), Awaited = IsAwaited(job) }));
        result.Describe.AddRange(Table.Repos.Values.Where(repo => worker.Serves(repo)
            && (facts.Workers.DescriberOf(repo, now.Nanos) ?? worker).Instance == instance));
        return Do(changes, new ControlReply { WorkPollResult = result });
    }

    private bool IsAwaited(RunningJob job) => Table.Series[job.Progress.Series].Waiting.Any(held => held.Asked);

    /// <summary>Lets a listed job go on if it has the turn, or only waits for the answer to its last step.</summary>
    private void Keep(SeenWorker worker, JobProgress listed, long nowNanos)
    {
        if (Table.Series.GetValueOrDefault(listed.Series) is not { } series || series.Turn != listed.Turn) { return; }
        bool runs = series.Worker == UuidBytes.ToBytes(worker.Instance)
            && facts.Workers.HasTurn(series, listed.Turn, nowNanos);
        if (!runs && (series.Accepted != listed.Turn || listed.Turn == 0)) { return; }
        // A job of many hours must not keep the others out of a repository that works again.
        if (listed.DoneBytes > facts.Workers.JobOf(series, nowNanos)?.Progress.DoneBytes
            && nowNanos - facts.JobPauses.FailureOf(series.Repo)?.Nanos > facts.Options.Backups.LongestPauseNanos)
        {
            facts.JobPauses.NoteRepoWorks(series.Repo);
        }
        JobClass granted = facts.Workers.JobOf(series, nowNanos)?.Class ?? queue.ClassOf(series);
        RunningJob job = JobOf(series, granted);
        worker.Jobs[series.Id] = job;
        JobProgress progress = job.Progress;
        progress.DoneBytes = listed.DoneBytes;
        progress.TotalBytes = listed.TotalBytes;
        progress.LeftSeconds = listed.LeftSeconds;
        progress.Slowed = listed.Slowed;
    }

    private RunningJob JobOf(SeriesRecord series, JobClass of) => new(series.Job, of,
        series.Job is JobKind.Mirror or JobKind.Tidy ? 0 : targets.PlanOf(series)?.Id ?? 0,
        queue.IsLong(series, series.Job), new JobProgress { Series = series.Id, Turn = series.Turn });

    private ReactorTask<(SeriesRecord, JobKind)?> TakeAsync(SeenWorker worker, LeaderTime now)
    {
        long handicap = facts.Workers.HandicapOf(worker, now.Nanos);
        return queue.TakeAsync([.. Table.Repos.Values
                .Where(repo => worker.Serves(repo) && TakesJob(repo, now.Nanos, handicap)).Select(repo => repo.Id)],
            worker, handicap, now);
    }

    /// <summary>A failing repository gets one job at a time, with pauses. Older jobs that still run do not count,
    /// since the fault may be that of one folder.</summary>
    private bool TakesJob(RepoRecord repo, long nowNanos, long handicapNanos) =>
        facts.JobPauses.FailureOf(repo.Id) is not { } failure
        || (nowNanos - failure.Nanos >= facts.Options.Backups.FirstPauseNanos + handicapNanos
            && !AllJobs(nowNanos).Any(job => job.Class.Repo == repo.Id && job.Progress.Turn >= failure.Series.Turn));

    private JobOrder Grant(SeenWorker worker, SeriesRecord old, JobKind kind, MonChanges changes, LeaderTime now)
    {
        SeriesRecord series = _views.WithUsableWaiting(old);
        series.Turn = facts.Store.Revision + 1;
        series.Worker = UuidBytes.ToBytes(worker.Instance);
        series.Job = kind;
        series.VerifyAsked = false;
        series.Planned |= targets.RulesOf(series) is not null;
        changes.Put(series);
        worker.Jobs[series.Id] = JobOf(series, queue.ClassOf(series));
        if (kind is JobKind.Mirror) { facts.JobPauses.NoteCycle(series, now.Nanos); }
        return _views.OrderOf(series, now);
    }

    private IEnumerable<RunningJob> AllJobs(long nowNanos) =>
        facts.Workers.Alive(nowNanos).SelectMany(worker => worker.Jobs.Values);

    private long RateOf(RunningJob job, long nowNanos)
    {
        if (job.Kind is JobKind.Mirror) { return Table.Series[job.Progress.Series].Mirror?.BytesPerSecond ?? 0; }
        return Table.Plans.GetValueOrDefault(job.Plan)?.Rules.BytesPerSecond is not (> 0 and long rate) ? 0
            : Math.Max(1, rate / AllJobs(nowNanos).Count(other => other.Plan == job.Plan));
    }
}
