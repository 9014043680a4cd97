using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>The coming jobs of all series, in the order in which they are due. Each class has three lanes, so a
/// poll never passes jobs that it may not take. An entry is only a hint: it is computed again before a grant, when its
/// series changes, and by each sweep.
///
/// Invariants: a series has at most one entry for each kind of job. Each entry is listed under its series, and in the
/// lane that it names. No lane is empty.</summary>
internal sealed class JobQueue(MonFacts facts, SeriesTargets targets)
{
    /// <summary>The order in which the due jobs of one series take turns.</summary>
    private static readonly JobKind[] Kinds = [JobKind.Backup, JobKind.Tidy, JobKind.Verify, JobKind.Mirror];

    private static readonly Comparer<Entry> ByTime = Comparer<Entry>.Create((a, b) =>
        (a.DueMillis, a.Series, (int)a.Kind).CompareTo((b.DueMillis, b.Series, (int)b.Kind)));

    private readonly JobTimes _times = new(facts, targets);
    private readonly SeriesViews _views = new(facts, targets);
    private readonly Dictionary<(JobClass Class, Lane Lane), SortedSet<Entry>> _lanes = []; // its order is not used
    private readonly SortedDictionary<ulong, List<Entry>> _entries = [];

    private enum Lane { Short, Long, Tidy }

    /// <param name="DueMillis">By the monotonic clock.</param>
    private sealed record Entry(long DueMillis, ulong Series, JobKind Kind, JobClass Class, Lane Lane);

    /// <summary>The series that have entries. Some may be gone.</summary>
    public IEnumerable<ulong> Series => _entries.Keys;

    /// <summary>Number of times that the jobs of a series were computed: for tests.</summary>
    public long Looks { get; private set; }

    private BackupTable Table => facts.Store.Backups;

    /// <inheritdoc cref="RunningJob.IsLong"/>
    public bool IsLong(SeriesRecord series, JobKind kind) => kind switch
    {
        JobKind.Verify => true,
        JobKind.Tidy => false,
        JobKind.Backup => !_views.IsUsable(series.Base) || series.State.NeedsRepair || IsRefreshDue(series),
        _ => !_views.IsUsable(series.Base), // without a base, all data is read
    };

    /// <summary>Returns the class of a series' jobs. A worker shares its places between classes.</summary>
    public JobClass ClassOf(SeriesRecord series)
    {
        ImageInfo? firstImage = targets.ImagesOf(series) is [ulong first, ..] ? targets.FindImage(first) : null;
        bool isOfPoolPlan = series.Role is not SeriesRole.Standby && targets.PlanOf(series) is { Image: 0, Group: 0 };
        bool isAwaited = series is { Role: SeriesRole.Demoting, Trouble: "" } || facts.JobPauses.IsCycleAwaited(series);
        return new JobClass(series.Repo, firstImage?.Pool.Value ?? 0, isOfPoolPlan, isAwaited);
    }

    /// <summary>Computes the jobs of some series that have changed.</summary>
    public async ReactorTask FollowAsync(LeaderTime now)
    {
        for (int i = 0; i < BackupLimits.Looks && Table.TouchedSeries.Count > 0; i++)
        {
            Update(Table.TouchedSeries.Min, now);
            if (facts.Steps.IsDue(4)) { await facts.Steps.RestAsync(); }
        }
    }

    /// <summary>Computes the jobs of a series. One that stays due keeps its place.</summary>
    public void Update(ulong id, LeaderTime now)
    {
        Looks++;
        _ = Table.TouchedSeries.Remove(id);
        List<Entry>? old = Remove(id);
        if (Table.Series.GetValueOrDefault(id) is not { } series || facts.Workers.IsBusy(series, now.Nanos)) { return; }
        foreach (JobKind kind in Kinds)
        {
            if (_times.WaitOf(series, kind, now) is not { } wait) { continue; }
            long due = MillisOf(now) + wait;
            if (wait <= 0) { due = Math.Min(due, old?.Find(one => one.Kind == kind)?.DueMillis ?? due); }
            Lane lane = LaneOf(series, kind);
            Add(new Entry(due, id, kind, ClassOf(series), lane));
        }
    }

    /// <summary>Takes out the most overdue series of the class that has the fewest such jobs on the worker, with the
    /// job whose turn it is.</summary>
    /// <param name="overdueNanos">Time for which the job must have been due.</param>
    /// <returns>Null if no job of these repositories is due.</returns>
    public async ReactorTask<(SeriesRecord Series, JobKind Kind)?> TakeAsync(List<ulong> repos, SeenWorker worker,
        long overdueNanos, LeaderTime now)
    {
        long latest = MillisOf(now) - (overdueNanos / Units.NanosPerMilli);
        Predicate<Entry> fits = one => one.DueMillis <= latest && repos.Contains(one.Class.Repo)
            && worker.Admits(one.Class, one.Lane is Lane.Long);
        for (int i = 0; i < BackupLimits.Looks; i++)
        {
            if (facts.Steps.IsDue(4 + _lanes.Count)) { await facts.Steps.RestAsync(); }
            if (FirstOf(worker, fits) is not { } first) { break; }
            Update(first.Series, now); // the entry was only a hint
            if (_entries.GetValueOrDefault(first.Series)?.FindAll(fits) is not [_, ..] due) { continue; }
            _ = Remove(first.Series);
            SeriesRecord series = Table.Series[first.Series];
            // The kinds take turns, so the first one after that of the last job is chosen.
            int last = Array.IndexOf(Kinds, series.Job);
            Entry next = due.Find(one => Array.IndexOf(Kinds, one.Kind) > last) ?? due[0];
            return (series, next.Kind);
        }
        return null;
    }

    private Lane LaneOf(SeriesRecord series, JobKind kind)
    {
        if (kind is JobKind.Tidy) { return Lane.Tidy; }
        return IsLong(series, kind) ? Lane.Long : Lane.Short;
    }

    /// <summary>True if the next backup will upload layers again because they are too old.</summary>
    private bool IsRefreshDue(SeriesRecord series)
    {
        if (series.State.OldestLayerMs <= 0) { return false; }
        if (targets.RulesOf(series) is not { RefreshMs: > 0 } rules) { return false; }
        long nextBackupMillis = series.State.ProtectedMs + rules.EveryMs;
        return series.State.OldestLayerMs < nextBackupMillis - rules.RefreshMs;
    }

    private static long MillisOf(LeaderTime now) => now.Nanos / Units.NanosPerMilli;

    /// <summary>Chooses among the first entries of all lanes.</summary>
    private Entry? FirstOf(SeenWorker worker, Predicate<Entry> fits)
    {
        List<Entry> heads = [.. _lanes.Values.Select(lane => lane.Min!).Where(fits.Invoke)];
        // A failing repository may be full. So a clean-up goes first there, unless that was the job that failed last.
        HashSet<ulong> reposToTidy = [.. heads.Where(one => one.Lane is Lane.Tidy).Select(one => one.Class.Repo)
            .Where(repo => facts.JobPauses.FailureOf(repo) is { Series.Job: not JobKind.Tidy })];
        return heads.Where(one => one.Lane is Lane.Tidy || !reposToTidy.Contains(one.Class.Repo))
            .OrderBy(one => worker.CountOf(one.Class, one.Lane is Lane.Long))
            .ThenByDescending(one => one.Class.IsAwaited)
            .ThenBy(one => one, ByTime)
            .FirstOrDefault();
    }

    private void Add(Entry entry)
    {
        if (!_entries.TryGetValue(entry.Series, out List<Entry>? own))
        {
            own = [];
            _entries[entry.Series] = own;
        }
        if (!_lanes.TryGetValue((entry.Class, entry.Lane), out SortedSet<Entry>? lane))
        {
            lane = new SortedSet<Entry>(ByTime);
            _lanes[(entry.Class, entry.Lane)] = lane;
        }
        own.Add(entry);
        bool isNew = lane.Add(entry);
        Invariant.Require(isNew);
    }

    private List<Entry>? Remove(ulong series)
    {
        if (!_entries.Remove(series, out List<Entry>? old)) { return null; }
        foreach (Entry entry in old)
        {
            SortedSet<Entry> lane = _lanes[(entry.Class, entry.Lane)];
            bool wasInLane = lane.Remove(entry);
            Invariant.Require(wasInLane);
            if (lane.Count == 0) { _ = _lanes.Remove((entry.Class, entry.Lane)); }
        }
        return old;
    }
}
