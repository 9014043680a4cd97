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
        long allowed = AllowedMillis(series);
        if (allowed <= 0) { return null; }
        long since = series.State.ProtectedMs != 0 ? series.State.ProtectedMs : series.CreatedMs;
        // The primary of an unchanged volume writes no backups until it learns of the standby.
        if (series.Role is SeriesRole.Standby) { since = Math.Max(since, series.CreatedMs); }
        // A date in the future is from a clock that has jumped back since, and proves nothing.
        if (Math.Abs(now.WallMillis - since) <= allowed) { return null; }
        return targets.WhyIdle(series) is null ? ReasonOf(series, now.Nanos) : null;
    }

    /// <returns>Null unless a verification has failed, or a whole one was missed.</returns>
    public string? WhyUnverified(SeriesRecord series, LeaderTime now)
    {
        if (series is not { Role: SeriesRole.Primary, State.Backups: > 0 }) { return null; }
        long every = targets.RulesOf(series)?.VerifyMs ?? facts.Options.Backups.VerifyMillis;
        long periods = every == 0 ? 0 : (now.WallMillis - series.State.VerifiedMs) / every;
        bool fails = series.TroubleKind is JobKind.Verify && HasOwnTrouble(series);
        // The recorded time is the start of the last verification, which may itself take a period.
        bool hasMissedOne = periods >= 2;
        if (!fails && !hasMissedOne) { return null; }
        return targets.WhyIdle(series) is null ? ReasonOf(series, now.Nanos) : null;
    }

    /// <summary>True if the last job has failed, unless health reports that as a failure of the repository. A
    /// repository counts as working again once any other job has succeeded in it.</summary>
    public bool HasOwnTrouble(SeriesRecord series) =>
        series.Trouble.Length > 0 && (!series.TroubleOfRepo || facts.JobPauses.FailureOf(series.Repo) is null);

    /// <returns>The reason why no job of the repository succeeds; null if none is known.</returns>
    public string? TroubleOf(RepoRecord repo) => facts.JobPauses.FailureOf(repo.Id)?.Series.Trouble;

    /// <returns>The age that the newest backup may have; 0 = any.</returns>
    private long AllowedMillis(SeriesRecord series)
    {
        if (series.Role is not SeriesRole.Standby) { return 2 * (targets.RulesOf(series)?.EveryMs ?? 0); }
        // A standby learns the period of its primary with its first complete cycle.
        if (series.State.Rules is { } rules) { return 3 * rules.EveryMs; }
        return series.State.ProtectedMs == 0 ? 3 * MirrorRules.FirstCopyMillis : 0;
    }

    /// <summary>Returns the first reason that applies, from the whole cluster down to the single job.</summary>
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
        if (HasLookedLately(series, nowNanos)) { return "the primary has written no newer backup"; }
        if (job is not null) { return "its job is running"; }
        bool hasRate = targets.RulesOf(series)?.BytesPerSecond > 0;
        return "its job is queued behind others: " + (hasRate ? "raise the plan's rate" : "more workers would help");
    }

    /// <summary>True for a complete standby whose cycles come on time.</summary>
    private bool HasLookedLately(SeriesRecord series, long nowNanos)
    {
        if (series is not { Role: SeriesRole.Standby, Base: not null }) { return false; }
        if (facts.JobPauses.CycleOf(series) is not { } lastNanos) { return false; }
        long cycleMillis = facts.Options.Backups.LongestCycleOf(facts.Store.Backups.Series.Count);
        return nowNanos - lastNanos <= 2 * cycleMillis * Units.NanosPerMilli;
    }
}
