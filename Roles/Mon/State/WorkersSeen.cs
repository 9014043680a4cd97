using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.State;

/// <summary>The leader's memory of workers and their jobs. A new leader gives each worker the full time to list its
/// jobs again.</summary>
internal sealed class WorkersSeen(MonFacts facts)
{
    private readonly SortedDictionary<Guid, SeenWorker> _workers = [];

    /// <inheritdoc cref="MonFacts.Reset"/>
    public void Reset() => _workers.Clear();

    /// <summary>True if this monitor has led long enough to have heard all running workers.</summary>
    public bool HasHeardAll(long nowNanos) => nowNanos - facts.SinceNanos >= facts.Options.Backups.WorkerTtlNanos;

    public IEnumerable<SeenWorker> Alive(long nowNanos) =>
        _workers.Values.Where(worker => worker.MaxJobs > 0 && !IsSilent(worker, nowNanos));

    public SeenWorker? Find(ByteString instance) =>
        UuidBytes.TryRead(instance, out Guid id) ? _workers.GetValueOrDefault(id) : null;

    /// <returns>Null unless a live worker runs the newest job of the series.</returns>
    public RunningJob? JobOf(SeriesRecord series, long nowNanos) =>
        Find(series.Worker) is { } worker && !IsSilent(worker, nowNanos)
            && worker.Jobs.TryGetValue(series.Id, out RunningJob? job) && job.Progress.Turn == series.Turn ? job : null;

    /// <summary>True if the job with this turn may go on.</summary>
    public bool HasTurn(SeriesRecord series, ulong turn, long nowNanos) => turn == series.Turn && !series.Worker.IsEmpty
        && (Find(series.Worker) is null ? !HasHeardAll(nowNanos) : JobOf(series, nowNanos) is not null);

    /// <summary>True if the series can get no job. One that was accepted counts while its worker lists it, since the
    /// answer may be lost.</summary>
    public bool IsBusy(SeriesRecord series, long nowNanos) => HasTurn(series, series.Turn, nowNanos)
        || (series.Accepted == series.Turn
            && Alive(nowNanos).Any(worker => worker.Jobs.GetValueOrDefault(series.Id)?.Progress.Turn == series.Turn));

    /// <summary>Returns the time for which a due job waits for other workers before this one gets it. A worker whose
    /// job has failed may lack a link or a mount, and would otherwise keep taking the jobs that others could do.
    /// </summary>
    public long HandicapOf(SeenWorker worker, long nowNanos)
    {
        BackupTimes times = facts.Options.Backups;
        return IsDoubted(worker) && !Alive(nowNanos).All(IsDoubted) ? times.FirstPauseNanos : 0;

        bool IsDoubted(SeenWorker one) => nowNanos - one.FailedNanos < 2 * times.LongestPauseNanos;
    }

    /// <summary>Finds the worker that keeps the cluster's description in a repository. While none succeeds, all try.
    /// </summary>
    public SeenWorker? DescriberOf(RepoRecord repo, long nowNanos) => Alive(nowNanos)
        .FirstOrDefault(worker => worker.Serves(repo) && worker.Described.GetValueOrDefault(repo.Id) is "");

    /// <returns>Null unless the workers that have tried to keep the description there have all failed.</returns>
    public string? WhyNotDescribed(RepoRecord repo, long nowNanos) => DescriberOf(repo, nowNanos) is not null ? null
        : Alive(nowNanos).Where(worker => worker.Serves(repo))
            .Select(worker => worker.Described.GetValueOrDefault(repo.Id)).FirstOrDefault(why => why is not null);

    /// <returns>False if there are too many workers.</returns>
    public bool TryNote(SeenWorker worker)
    {
        BackupTable table = facts.Store.Backups;
        SeenWorker? before = _workers.GetValueOrDefault(worker.Instance);
        if (before is null && _workers.Count >= BackupLimits.Workers) { return false; }
        foreach (ulong id in before?.Jobs.Keys ?? table.Granted.Select(series => series.Id))
        {
            if (!worker.Jobs.ContainsKey(id)) { table.Touch(id); }
        }
        worker.FailedNanos = before?.FailedNanos;
        _workers[worker.Instance] = worker;
        return true;
    }

    public void ForgetSilent(long nowNanos)
    {
        foreach (SeenWorker worker in _workers.Values.Where(one => IsSilent(one, nowNanos)).ToList())
        {
            _ = _workers.Remove(worker.Instance);
            foreach (ulong id in worker.Jobs.Keys)
            {
                facts.Store.Backups.Touch(id);
                if (facts.Store.Backups.Series.GetValueOrDefault(id) is { } series
                    && series.Worker == UuidBytes.ToBytes(worker.Instance))
                {
                    facts.JobPauses.NoteSilence(series, nowNanos);
                }
            }
        }
    }

    private bool IsSilent(SeenWorker worker, long nowNanos) =>
        HasHeardAll(nowNanos) && nowNanos - worker.SeenNanos >= facts.Options.Backups.WorkerTtlNanos;
}
