using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Decides the steps of jobs. The series' record answers a repeated step, so no outcome is kept.</summary>
internal sealed class JobSteps(MonFacts facts, SeriesTargets targets, MirrorSteps mirrors)
{
    private readonly SeriesViews _views = new(facts, targets);

    public MonVerdict Decide(JobStepRequest request, LeaderTime now)
    {
        SeriesRecord? old = facts.Store.Backups.Series.GetValueOrDefault(request.Series);
        if (old is not null && IsRepeated(old, request)) { return Answer(new ControlReply()); }
        if (JobTurns.WhyLost(facts, old, request.Turn, now.Nanos) is { } lost) { return lost; }
        SeriesRecord series = old!.Clone();
        return request.StepCase switch
        {
            JobStepRequest.StepOneofCase.None => Answer(OrderOf(series, now)),
            JobStepRequest.StepOneofCase.Folder => Folder(series, request.Folder, now),
            JobStepRequest.StepOneofCase.Done => Done(series, request.Done, now),
            JobStepRequest.StepOneofCase.Failed => Failed(series, request.Failed, now.Nanos),
            JobStepRequest.StepOneofCase.Standby => Standby(series, request.Standby, now),
            _ => Invalid("this monitor does not know that step of a job"),
        };
    }

    private static bool IsRepeated(SeriesRecord series, JobStepRequest request)
    {
        if (request.Turn == 0) { return false; }
        if (request.Done is not null) { return request.Turn == series.Accepted; }
        bool hasFailed = series is { Worker.IsEmpty: true, Trouble.Length: > 0 } && series.Turn != series.Accepted;
        return request.Failed is not null && request.Turn == series.Turn && hasFailed;
    }

    private ControlReply OrderOf(SeriesRecord series, LeaderTime now) =>
        new() { JobOrder = _views.OrderOf(series, now) };

    private MonVerdict Folder(SeriesRecord series, JobFolder step, LeaderTime now)
    {
        if (step.Folder.Length == 0 || !WorkerInput.IsName(step.Folder) || step.Lineage == 0)
        {
            return Invalid("a folder needs a name and a lineage");
        }
        if (step.Folder == series.Folder) { return Answer(OrderOf(series, now)); }
        if (series.Role is not SeriesRole.Standby)
        {
            HeldSnapshots? inherited = MirrorRules.HasInheritedBase(series) ? series.Base : null;
            SeriesReset.DropFolder(series);
            series.Base = inherited;
            series.State.Lost = WorkerInput.Cut(step.Why);
            series.State.LostMs = step.Why.Length == 0 ? 0 : now.WallMillis;
        }
        series.Folder = step.Folder;
        series.Lineage = step.Lineage;
        series.Era = step.Era;
        MonChanges changes = new(facts.Store);
        Put(changes, series, hasNewBase: false);
        return Do(changes, OrderOf(series, now));
    }

    private MonVerdict Standby(SeriesRecord series, JobStandby step, LeaderTime now)
    {
        MonChanges changes = new(facts.Store);
        if (mirrors.Standby(series, step, changes, now) is { } refusal) { return refusal; }
        if (!series.Equals(facts.Store.Backups.Series[series.Id])) { changes.Put(series); }
        return Do(changes, OrderOf(series, now));
    }

    private MonVerdict Done(SeriesRecord series, JobDone step, LeaderTime now)
    {
        if (WorkerInput.Fit(step.State) is not { } state) { return Invalid("the state of the series makes no sense"); }
        if (series.Job is JobKind.Backup && targets.HasNewKeys(series)) { series.KeysMs = now.WallMillis; }
        if (!TryMoveBase(series, step.Snapshot))
        {
            return WrongState($"the series no longer holds snapshot {step.Snapshot}");
        }
        // A date in the future is from a clock that has jumped back since.
        if (series.Job is JobKind.Backup) { state.ProtectedMs = Math.Min(state.ProtectedMs, now.WallMillis); }
        state.Lost = series.State.Lost;
        state.LostMs = series.State.LostMs;
        if (series.VerifyAsked) { state.Verifying = new VerifyCursor(); }
        facts.Workers.Find(series.Worker)?.FailedNanos = null;
        bool isStuck = IsStuck(series, step, state, now.WallMillis);
        series.State = state;
        series.Worker = ByteString.Empty;
        series.Accepted = series.Turn;
        foreach (ulong removed in step.Removed.Take(BackupLimits.Removals)) { _ = series.Removals.Remove(removed); }
        // After a change of its role, a series never runs the failed kind again.
        if (series.TroubleKind == series.Job || series.Job is JobKind.Mirror || series.TroubleKind is JobKind.Mirror)
        {
            SeriesReset.ClearTrouble(series);
        }
        MonChanges changes = new(facts.Store);
        // A worker of 0.4.0 does not look for missing files.
        isStuck |= series.Job is JobKind.Tidy && targets.IsUnchecked(series);
        if (mirrors.Done(series, step, changes) is { } refusal) { return refusal; }
        Put(changes, series, hasNewBase: step.Snapshot != 0);
        facts.JobPauses.NoteRepoWorks(series.Repo);
        if (isStuck) { facts.JobPauses.Lengthen(series, now.Nanos); } else { facts.JobPauses.End(series); }
        return Do(changes);
    }

    /// <param name="snapshot">0 = the base stays, and the job's own snapshots are of no use.</param>
    private static bool TryMoveBase(SeriesRecord series, ulong snapshot)
    {
        HeldSnapshots? next = series.Waiting.FirstOrDefault(held => held.Id == snapshot);
        if (snapshot != 0 && next is null) { return false; }
        bool dropsOwn = snapshot == 0 && series.Job is JobKind.Backup or JobKind.Mirror;
        SeriesReset.DropWaiting(series, held => held.Id <= snapshot || (dropsOwn && !held.Asked));
        series.Base = next ?? series.Base;
        return true;
    }

    /// <summary>True if a job has succeeded, but left its cause. Without a pause it would run in a loop.</summary>
    private static bool IsStuck(SeriesRecord series, JobDone step, SeriesState state, long wallMillis) =>
        series.Job switch
        {
            JobKind.Backup => state.NeedsRepair || state.Manifest.Length == 0
                || (step.Snapshot == 0 && state.ProtectedMs == series.State.ProtectedMs),
            JobKind.Tidy => step.Removed.Count == 0
                && (series.Removals.Count > 0 || (state.TidyMs != 0 && state.TidyMs <= wallMillis)),
            JobKind.Verify => !series.VerifyAsked && state.Equals(series.State),
            _ => false,
        };

    private MonVerdict Failed(SeriesRecord series, JobFailed step, long nowNanos)
    {
        facts.Workers.Find(series.Worker)?.FailedNanos = nowNanos;
        series.Trouble = step.Text.Length > 0 ? WorkerInput.Cut(step.Text) : "its last job has failed";
        series.TroubleKind = series.Job;
        series.TroubleOfRepo = step.OfRepo;
        series.Worker = ByteString.Empty;
        series.LacksRoom = step.LacksRoom;
        SeriesReset.DropWaiting(series, held => held.Id == step.Unreadable);
        facts.JobPauses.Lengthen(series, nowNanos);
        if (step.OfRepo) { facts.JobPauses.NoteRepoFails(series, nowNanos); }
        MonChanges changes = new(facts.Store);
        changes.Put(series);
        return Do(changes);
    }

    /// <summary>After 'mon recover' a standby's record may not name its true base, so only a new one frees
    /// others.</summary>
    private void Put(MonChanges changes, SeriesRecord series, bool hasNewBase)
    {
        if (series.Role is SeriesRole.Standby && !hasNewBase) { changes.Put(series); }
        else { new SeriesWriter(facts, changes).Put(series); }
    }
}
