using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>Tells whether a series has missed its periods, and why. It needs no word from a worker.</summary>
internal sealed class Lateness(MonFacts facts, SeriesTargets targets)
{
    /// <returns>Null if the series is not late.</returns>
    public string? WhyLate(SeriesRecord series, LeaderTime now)
    {
        long allowed = series.Role is not SeriesRole.Standby ? 2 * (targets.RulesOf(series)?.EveryMs ?? 0)
            : 3 * (series.State.Rules?.EveryMs ?? (series.State.ProtectedMs == 0 ? MirrorRules.FirstCopyMillis : 0));
        long since = series.State.ProtectedMs != 0 ? series.State.ProtectedMs : series.CreatedMs;
        // The primary of an unchanged volume writes no backups until it learns of the standby.
        if (series.Role is SeriesRole.Standby) { since = Math.Max(since, series.CreatedMs); }
        // A date in the future is from a clock that has jumped back since, and proves nothing.
        return allowed <= 0 || Math.Abs(now.WallMillis - since) <= allowed || targets.WhyIdle(series) is not null ? null
            : ReasonOf(series, now.Nanos);
    }

    /// <summary>The recorded time is the start of the last verification, which may itself take a period.</summary>
    /// <returns>Null unless a verification has failed, or a whole one was missed.</returns>
    public string? WhyUnverified(SeriesRecord series, LeaderTime now)
    {
        if (series is not { Role: SeriesRole.Primary, State.Backups: > 0 }) { return null; }
        long every = targets.RulesOf(series)?.VerifyMs ?? facts.Options.Backups.VerifyMillis;
        long periods = every == 0 ? 0 : (now.WallMillis - series.State.VerifiedMs) / every;
        bool fails = series.TroubleKind is JobKind.Verify && HasOwnTrouble(series);
        return (fails || periods >= 2) && targets.WhyIdle(series) is null ? ReasonOf(series, now.Nanos) : null;
    }

    /// <summary>True if the last job has failed, unless the repository is reported for it. That counts as working
    /// once any other job has succeeded.</summary>
    public bool HasOwnTrouble(SeriesRecord series) =>
        series.Trouble.Length > 0 && (!series.TroubleOfRepo || facts.JobPauses.FailureOf(series.Repo) is null);

    /// <returns>The reason why no job of the repository succeeds; null if none is known.</returns>
    public string? TroubleOf(RepoRecord repo) => facts.JobPauses.FailureOf(repo.Id)?.Series.Trouble;

    private string ReasonOf(SeriesRecord series, long nowNanos)
    {
        if (facts.Store.Backups.Repos.GetValueOrDefault(series.Repo) is not { } repo) { return "it has no repository"; }
        if (!facts.Workers.Alive(nowNanos).Any(worker => worker.Serves(repo)))
        {
            return repo.Host.Length == 0 ? "no worker runs: start 'fastblock worker'"
                : $"no worker runs on {repo.Host}: start 'fastblock worker' there, or "
                    + $"name another host with 'fastblock repo add {repo.Name} --host'";
        }
        if (TroubleOf(repo) is { } failure) { return $"repository {repo.Name} fails: {failure}"; }
        if (series.Trouble.Length > 0) { return series.Trouble; }
        if ((targets.WhyUnfinished(series) ?? targets.WhyNoRoom(series)) is { } paused) { return paused; }
        if (facts.JobPauses.SilencesOf(series) is > 1 and int times)
        {
            return $"its worker has stopped answering during the job, {times} times in a row: see the workers' logs";
        }
        RunningJob? job = facts.Workers.JobOf(series, nowNanos);
        if (job is null && facts.Workers.HasTurn(series, series.Turn, nowNanos))
        {
            return "the worker of its job is silent, and another one will take over";
        }
        if (job?.Progress is { TotalBytes: > 0 } progress && progress.DoneBytes < progress.TotalBytes)
        {
            int percent = (int)Math.Clamp(100.0 * progress.DoneBytes / progress.TotalBytes, 0, 100);
            return $"its job is running, {percent}% done";
        }
        long cycle = facts.Options.Backups.LongestCycleOf(facts.Store.Backups.Series.Count);
        bool hasLooked = series is { Role: SeriesRole.Standby, Base: not null } && nowNanos
            - facts.JobPauses.CycleOf(series) <= 2 * cycle * Units.NanosPerMilli;
        return hasLooked ? "the primary has written no newer backup"
            : job is not null ? "its job is running"
            : "its job is queued behind others: "
                + (targets.RulesOf(series)?.BytesPerSecond > 0 ? "raise the plan's rate" : "more workers would help");
    }
}
