using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Asks the monitors for jobs, and runs them. It keeps no state that a restart would miss.
///
/// Invariant: a job is listed, and so reported in each poll, from its grant until it has closed its images.</summary>
internal sealed class JobRunner(WorkerContext context)
{
    private const int MaxTroubleChars = 500;

    private const long StopNanos = 2 * Units.NanosPerSecond;

    private readonly List<Job> _jobs = [];
    private readonly OpenRepos _repos = new(context);
    private readonly ReactorSignal<bool> _wake = new();
    private List<SiteKeeper> _keepers = [];
    private ControlStatus _lastPoll;
    private bool _isStopping;

    public JobCounters Counters => context.Counters;

    /// <summary>Begins to poll; the client of the monitors has been started.</summary>
    public void Start() => PollAsync().Start();

    /// <summary>Gives up all jobs, so that other workers get them at once. Takes a few seconds at most.</summary>
    public async ReactorTask StopAsync()
    {
        _isStopping = true;
        Wake();
        _jobs.ForEach(job => job.Stop("the worker stops"));
        _repos.Close();
        long deadline = context.Reactor.NowNanos + StopNanos;
        while (_jobs.Count > 0 && context.Reactor.NowNanos < deadline) { await context.Reactor.Delay(StopNanos / 100); }
        // A last poll that lists no job gives them all back.
        _ = await context.Calls.Within(StopNanos).TryAsync(PollOf(maxJobs: 0, jobs: []));
    }

    private async ReactorTask PollAsync()
    {
        CallbackTimer timer = new(_ => Wake());
        while (!_isStopping)
        {
            _wake.Reset();
            context.Reactor.Arm(timer, context.Reactor.NowNanos + context.PollNanos);
            ControlReply reply = await context.Calls.TryAsync(PollOf(context.MaxJobs, _jobs));
            if (_isStopping) { break; }
            if (reply.Status != ControlStatus.StatusOk && reply.Status != _lastPoll)
            {
                context.Log.Warn($"the monitors give this worker no jobs: {reply.Text}");
            }
            _lastPoll = reply.Status;
            if (reply.WorkPollResult is { } result) { Follow(result); }
            _repos.CloseUnused();
            _ = await _wake;
        }
        context.Reactor.Disarm(timer);
    }

    private ControlRequest PollOf(int maxJobs, List<Job> jobs) => new()
    {
        WorkPoll = new()
        {
            Worker = UuidBytes.ToBytes(context.Links.Options.Instance),
            Host = context.Host,
            MaxJobs = (uint)maxJobs,
            Running = { jobs.Select(job => job.Progress) },
            Described = { _keepers.Select(keeper => keeper.Status).OfType<SiteStatus>() },
        },
    };

    /// <summary>Starts the granted jobs, stops the withdrawn ones, and writes the descriptions that are asked for.
    /// </summary>
    private void Follow(WorkPollResult result)
    {
        List<Job> added = [.. result.Jobs.Select(order => new Job(context, order))];
        _jobs.AddRange(added);
        Counters.Running = _jobs.Count;
        foreach (Job job in _jobs)
        {
            if (result.Valid.FirstOrDefault(one => (one.Series, one.Turn) == (job.Series.Id, job.Turn)) is { } valid)
            {
                job.Meter.BytesPerSecond = valid.BytesPerSecond;
                job.IsAwaited = valid.Awaited;
            }
            else { job.Stop("the monitors have withdrawn the job"); }
        }
        added.ForEach(job => RunAsync(job).Start());
        _keepers = [.. result.Describe.Select(repo =>
            _keepers.Find(keeper => keeper.Record.Equals(repo)) ?? new SiteKeeper(context, _repos, repo))];
        _keepers.ForEach(keeper => keeper.RunIfDue());
    }

    private async ReactorTask RunAsync(Job job)
    {
        try
        {
            await job.CatchUpAsync();
            await _repos.UseAsync(job.Order.Repo, job.Order.Rules, repo => WorkAsync(job, repo));
            Counters.Done++;
        }
        catch (OperatorException error) { await ReportAsync(job, error); }
        await job.Images.CloseAsync();
        bool wasListed = _jobs.Remove(job);
        Invariant.Require(wasListed);
        Counters.Running = _jobs.Count;
        Wake();
    }

    private ReactorTask WorkAsync(Job job, OpenRepo repo) => job.Order.Kind switch
    {
        JobKind.Backup => new BackupJob(job, repo).RunAsync(),
        JobKind.Verify => VerifyJob.RunAsync(job, repo.Repo),
        JobKind.Tidy => OwnFolder.TidyAsync(job, repo.Repo),
        JobKind.Mirror => new MirrorJob(job, repo.Repo).RunAsync(),
        _ => throw new OperatorException(ExitCode.Failed, $"the worker on {context.Host} needs an upgrade"),
    };

    private async ReactorTask ReportAsync(Job job, OperatorException error)
    {
        if (job.Meter.IsStopped)
        {
            context.Log.Info($"the {job} was given up: {error.Message}");
            return;
        }
        Counters.Failed++;
        context.Log.Warn($"a job has failed, and will be repeated: {job}: {error.Message}");
        if (error is StoreException) { _repos.Doubt(job.Order.Repo); }
        string text = error.Message[..Math.Min(error.Message.Length, MaxTroubleChars)];
        bool lacksRoom = error is StoreException { Fault: StoreFault.Full } or { Reason: ErrorCode.QuotaExceeded };
        JobFailed failed =
            new() { Text = text, OfRepo = error is StoreException, LacksRoom = lacksRoom, Unreadable = job.Unreadable };
        _ = await context.Calls.TryAsync(job.RequestOf(new() { Failed = failed }));
    }

    private void Wake()
    {
        if (!_wake.IsSet) { _wake.Set(true); }
    }
}
