using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;

namespace Fastblock.Roles.Mon.State;

/// <summary>The leader's memory of failed jobs and repositories, and of the cycles of mirrors. A new leader tries
/// everything at once.</summary>
internal sealed class JobPauses(MonFacts facts)
{
    private readonly SortedDictionary<ulong, Pauses> _series = [];
    private readonly SortedDictionary<ulong, (ulong Series, long Nanos)> _failures = []; // the last, by repository

    /// <param name="Version">Of the repository. New credentials end all pauses.</param>
    private sealed record Pauses(ulong Version)
    {
        public (long Length, long End)[] OfKind { get; } = new (long, long)[(int)JobKind.Mirror + 1];
        public long? CycleNanos { get; set; }
        public bool IsCycleAwaited { get; set; }

        /// <summary>Jobs of each kind in a row whose worker has fallen silent.</summary>
        public int[] Silences { get; } = new int[(int)JobKind.Mirror + 1];
    }

    private BackupTable Table => facts.Store.Backups;

    /// <inheritdoc cref="MonFacts.Reset"/>
    public void Reset()
    {
        _series.Clear();
        _failures.Clear();
    }

    /// <summary>Ends the pauses of a series. The next cycle of a mirror is due at once, even if one runs.</summary>
    public void Hurry(ulong series)
    {
        _ = _series.Remove(series);
        Table.Touch(series);
    }

    /// <returns>The time before which no such job is granted; null = there is none.</returns>
    public long? EndOf(SeriesRecord series, JobKind kind) =>
        Find(series)?.OfKind[(int)kind] is { Length: > 0 } pause ? pause.End : null;

    /// <returns>The time at which the last cycle was granted; null = the next is due.</returns>
    public long? CycleOf(SeriesRecord series) => Find(series)?.CycleNanos;

    public void NoteCycle(SeriesRecord series, long nowNanos) =>
        (Of(series).CycleNanos, Of(series).IsCycleAwaited) = (nowNanos, false);

    /// <summary>Notes that a promotion waits for the next cycle.</summary>
    public void AwaitCycle(SeriesRecord series) => Of(series).IsCycleAwaited = series.Role is SeriesRole.Standby;

    public bool IsCycleAwaited(SeriesRecord series) => Find(series) is { IsCycleAwaited: true };

    /// <summary>Begins a pause for the kind of the newest job, twice as long as the one before.</summary>
    public void Lengthen(SeriesRecord series, long nowNanos)
    {
        if (series.Job > JobKind.Mirror) { return; }
        BackupTimes times = facts.Options.Backups;
        Pauses pauses = Of(series);
        ref (long Length, long End) pause = ref pauses.OfKind[(int)series.Job];
        pause.Length = Math.Min(Math.Max(2 * pause.Length, times.FirstPauseNanos), times.LongestPauseNanos);
        (pause.End, pauses.CycleNanos) = (nowNanos + pause.Length, null);
    }

    /// <summary>Notes that the worker of the newest job is silent. If that repeats, the job may be what ends its
    /// workers, and with them all their other jobs. Those get pauses of other lengths, and so run without it.</summary>
    public void NoteSilence(SeriesRecord series, long nowNanos)
    {
        if (series.Job > JobKind.Mirror || ++Of(series).Silences[(int)series.Job] == 1) { return; }
        Lengthen(series, nowNanos);
        ref (long Length, long End) pause = ref Of(series).OfKind[(int)series.Job];
        pause.End += (long)(Mix.Bits(series.Id ^ Mix.Bits(series.Turn)) % (ulong)pause.Length);
    }

    /// <summary>Returns the most jobs of one kind in a row whose worker has fallen silent.</summary>
    public int SilencesOf(SeriesRecord series) => Find(series)?.Silences.Max() ?? 0;

    /// <summary>Ends the pauses for the kind of the newest job.</summary>
    public void End(SeriesRecord series)
    {
        if (series.Job > JobKind.Mirror || Find(series) is not { } pauses) { return; }
        (pauses.OfKind[(int)series.Job], pauses.Silences[(int)series.Job]) = (default, 0);
    }

    public void NoteRepoFails(SeriesRecord series, long nowNanos) => _failures[series.Repo] = (series.Id, nowNanos);

    public void NoteRepoWorks(ulong repo) => _failures.Remove(repo);

    /// <returns>The series that has last found the repository failing, and the time; null = it works.</returns>
    public (SeriesRecord Series, long Nanos)? FailureOf(ulong repo) =>
        _failures.TryGetValue(repo, out (ulong Series, long Nanos) last)
            && Table.Series.GetValueOrDefault(last.Series) is { Trouble.Length: > 0 } series
            ? (series, last.Nanos) : null;

    /// <summary>Forgets the series that are gone.</summary>
    public async ReactorTask PruneAsync()
    {
        foreach (ulong id in _series.Keys.ToList())
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!Table.Series.ContainsKey(id)) { _ = _series.Remove(id); }
        }
    }

    private ulong VersionOf(SeriesRecord series) => Table.Repos.GetValueOrDefault(series.Repo)?.Version ?? 0;

    private Pauses? Find(SeriesRecord series) =>
        _series.TryGetValue(series.Id, out Pauses? pauses) && pauses.Version == VersionOf(series) ? pauses : null;

    private Pauses Of(SeriesRecord series) => Find(series) ?? (_series[series.Id] = new Pauses(VersionOf(series)));
}
