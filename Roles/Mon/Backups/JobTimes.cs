using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>Computes when each kind of job of a series is due. A backup is due if the last one is not from the present
/// period. So missed runs become one, and a clock may jump either way.</summary>
internal sealed class JobTimes(MonFacts facts, SeriesTargets targets)
{
    /// <summary>A verification that is dated further ahead is from a clock that has jumped back since.</summary>
    private const long SkewMillis = 600_000;

    private BackupTimes Times => facts.Options.Backups;

    /// <returns>Milliseconds until the job is due, negative if it is overdue; null = never.</returns>
    public long? WaitOf(SeriesRecord series, JobKind kind, LeaderTime now)
    {
        long? wait = (series.Role, kind) switch
        {
            (SeriesRole.Primary or SeriesRole.Demoting, JobKind.Backup) => OfBackup(series, now.WallMillis),
            (SeriesRole.Primary or SeriesRole.Demoting, JobKind.Tidy) => OfTidy(series, now.WallMillis),
            (SeriesRole.Primary, JobKind.Verify) => OfVerify(series, now.WallMillis),
            (SeriesRole.Standby, JobKind.Mirror) => OfMirror(series, now.Nanos),
            _ => null,
        };
        if (wait is not { } millis) { return null; }
        // A job that has failed is repeated only after a pause.
        if (facts.JobPauses.EndOf(series, kind) is not { } pauseEnd) { return millis; }
        return Math.Max(millis, (pauseEnd - now.Nanos) / Units.NanosPerMilli);
    }

    private long? OfBackup(SeriesRecord series, long wallMillis)
    {
        if (targets.WhyIdle(series) is not null) { return null; }
        if (series.Role is SeriesRole.Demoting || series.Waiting.Any(held => held.Asked)) { return 0; }
        if (targets.RulesOf(series) is not { EveryMs: var every }) { return null; }
        if (series.Waiting.Count > 0) { return 0; }
        if ((targets.WhyUnfinished(series) ?? targets.WhyNoRoom(series)) is not null)
        {
            // A change of a member does not touch the series of its group, so the queue has to look again.
            return series.Group == 0 ? null : Times.FirstPauseNanos / Units.NanosPerMilli;
        }
        if (series.State.Manifest.Length == 0 || series.State.NeedsRepair) { return 0; }
        // Changed key slots are saved at once. But that happens only once in a period, or a manager could push the
        // older backups out of the retention.
        if (Math.Abs(wallMillis - series.KeysMs) >= every && targets.HasNewKeys(series)) { return 0; }
        (long began, long end) = PeriodOf(series, targets.PlanOf(series)!);
        bool hasClockJumpedBack = began > wallMillis;
        return hasClockJumpedBack ? 0 : end - wallMillis;
    }

    /// <summary>Returns the period of the last backup. Without a time of day, the series spread over it.</summary>
    private static (long Began, long End) PeriodOf(SeriesRecord series, PlanRecord plan)
    {
        long last = series.State.ProtectedMs;
        if (plan.Rules.TimeZone.Length > 0) { return TimeOfDay.PeriodAt(plan, last); }
        long every = plan.Rules.EveryMs;
        long shift = (long)(Mix.Bits(series.Id) % (ulong)every);
        long began = last - ((last + shift) % every);
        return (began, began + every);
    }

    private long? OfTidy(SeriesRecord series, long wallMillis)
    {
        if (series.State.Catalog.Length == 0) { return null; }
        bool hasFailed = series is { TroubleKind: JobKind.Tidy, Trouble.Length: > 0 };
        if (series.Removals.Count > 0 || hasFailed) { return 0; }
        // A clean-up voids the checkpoints of a waiting snapshot, so it otherwise waits unless space is needed.
        bool hasWaiting = series.Waiting.Count > 0;
        if (targets.IsUnchecked(series) && !hasWaiting) { return 0; }
        // A changed retention is normally left to the next backup, but that cannot succeed in a full repository.
        if (series.LacksRoom && !Equals(targets.RulesOf(series)?.Keep, series.State.Rules?.Keep)) { return 0; }
        if (series.State.TidyMs == 0) { return null; }
        if (hasWaiting && !series.LacksRoom) { return null; }
        return series.State.TidyMs - wallMillis;
    }

    /// <summary>A verification may write a catalog, which would void the checkpoints of a waiting snapshot.</summary>
    private long? OfVerify(SeriesRecord series, long wallMillis)
    {
        if (series.State.Catalog.Length == 0 || series.Waiting.Count > 0) { return null; }
        if (series.Image != 0 && targets.FindImage(series.Image) is not { IsNamed: true }) { return null; }
        // Only a success ends the trouble of a failed one, even if the plan has changed since.
        if (series.State.Verifying is not null || series.TroubleKind is JobKind.Verify) { return 0; }
        long every = targets.RulesOf(series)?.VerifyMs ?? Times.VerifyMillis;
        if (every == 0) { return null; }
        long age = wallMillis - series.State.VerifiedMs;
        return age < -SkewMillis ? 0 : every - age;
    }

    private long OfMirror(SeriesRecord series, long nowNanos)
    {
        bool hasSucceeded = series.Accepted == series.Turn;
        if (facts.JobPauses.CycleOf(series) is not { } lastNanos || !hasSucceeded) { return 0; }
        // A standby looks for a new backup four times in each period of its primary, within these limits.
        long longest = Times.LongestCycleOf(facts.Store.Backups.Series.Count);
        long every = Math.Min((series.State.Rules?.EveryMs ?? long.MaxValue) / 4, longest);
        return Math.Max(every, Times.LeastCycleMillis) - ((nowNanos - lastNanos) / Units.NanosPerMilli);
    }
}
