using System;
using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Decides what commands ask of one series.</summary>
internal sealed class SeriesCommands(MonFacts facts, SeriesTargets targets, BackupLists lists)
{
    private BackupTable Table => facts.Store.Backups;

    /// <returns>Null if there is room for another series, otherwise the refusal.</returns>
    public static MonVerdict? WhyNoRoom(MonFacts facts) =>
        facts.Store.Backups.Series.Count < BackupLimits.Series ? RequestChecks.WhyNoRoom(facts, "backups")
            : Refuse(ControlStatus.StatusFailed,
                $"the cluster has {BackupLimits.Series} series of backups, which is the limit: remove some");

    public static MonVerdict NoSuchSeries() => Refuse(ControlStatus.StatusNotFound,
        "the cluster no longer has that series: its image, group or repository was removed");

    /// <summary>Judges 'backup now'. Other keys than an administrator's get one backup in each period of a plan: more
    /// would fill the repository, or push the older ones out of the retention.</summary>
    public static MonVerdict? WhyNotNow(SeriesTargets targets, SeriesRecord series, Rights rights, long wallMillis)
    {
        if ((series.Role is SeriesRole.Primary ? targets.WhyIdle(series) : "it is a standby") is { } idle)
        {
            return WrongState($"there is nothing to back up: {idle}");
        }
        if (rights is not KeyRights({ IsAdmin: false } key)) { return null; }
        if (targets.RulesOf(series) is not { EveryMs: var every }) { return NoPlan(key); }
        return series.AskedMs == 0 || Math.Abs(wallMillis - series.AskedMs) >= every ? null
            : WrongState($"{key.Name} may ask for one backup in {PeriodText.Format(every)}, the period of the plan: "
                + $"try again after {WallTime.Format(series.AskedMs + every)}, or ask an administrator");
    }

    public MonVerdict Change(SeriesChangeRequest request, Rights rights, LeaderTime now)
    {
        if (request.Change is SeriesChange.Prepare) { return Prepare(request, rights, now); }
        if (Table.Series.GetValueOrDefault(request.Series) is not { } old) { return NoSuchSeries(); }
        string name = SeriesTargets.NameOf(facts.Map, old);
        if (old.Role is not SeriesRole.Primary) { return WrongState($"{name} is a standby: do that at its primary"); }
        SeriesRecord series = old.Clone();
        MonChanges changes = new MonChanges(facts.Store);
        switch (request.Change)
        {
            case SeriesChange.Verify or SeriesChange.RemoveBackup when series.State.Catalog.Length == 0:
                return WrongState($"{name} has no backup yet");
            case SeriesChange.Verify when targets.FindImage(series.Image) is { IsNamed: false }:
                return WrongState($"{name} is in the trash");
            case SeriesChange.Verify:
                series.State.Verifying = new VerifyCursor();
                series.VerifyAsked = true;
                return Put(changes, series, clears: series.TroubleKind is JobKind.Verify, rights, now);
            case SeriesChange.RemoveBackup when series.Removals.Count >= BackupLimits.Removals:
                return WrongState($"{BackupLimits.Removals} removed backups of {name} wait for a worker: try later");
            case SeriesChange.RemoveBackup:
                if (!series.Removals.Contains(request.Backup)) { series.Removals.Add(request.Backup); }
                return Put(changes, series, clears: series.TroubleKind is JobKind.Tidy, rights, now);
            case SeriesChange.Forget when targets.PlanOf(series) is null:
                new SeriesWriter(facts, changes).Delete(series);
                return Do(changes, new ControlReply { SeriesListResult = new() });
            case SeriesChange.Forget:
                SeriesReset.StartOver(series);
                return Put(changes, series, clears: true, rights, now);
            default:
                return Invalid("this monitor does not know that change of a series");
        }
    }

    private static MonVerdict NoPlan(ClientInfo key) => Refuse(ControlStatus.StatusPermission,
        $"{key.Name} may ask for a backup only where a plan covers the image or group, and names the repository: ask "
            + "an administrator");

    private MonVerdict Prepare(SeriesChangeRequest request, Rights rights, LeaderTime now)
    {
        ulong image = request.Group == 0 ? request.Image : 0;
        ulong group = request.Group;
        if (group == 0 && targets.FindImage(image) is null) { return NoSuchImage(image); }
        if (group != 0 && !facts.Map.Snapshots.Groups.ContainsKey(group)) { return NoSuchGroup($"with id {group}"); }
        if (Table.FindRepo(request.Repo) is not { } repo)
        {
            return rights is KeyRights({ IsAdmin: false } key) ? NoPlan(key)
                : RepoCommands.NoSuchRepo(request.Repo);
        }
        MonChanges changes = new(facts.Store);
        SeriesRecord? old = Table.FindSeries(repo.Id, image, group);
        SeriesRecord series =
            old?.Clone() ?? new SeriesWriter(facts, changes).New(repo.Id, image, group, now.WallMillis);
        if (WhyNotNow(targets, series, rights, now.WallMillis) is { } refusal) { return refusal; }
        // Any other key could otherwise end the warning and the back-off at will.
        if (!rights.IsAdmin && (series.Trouble.Length > 0 || facts.JobPauses.SilencesOf(series) > 1))
        {
            return WrongState("its backups are failing: an administrator sees the reason in 'fastblock backup status'");
        }
        if (old is null && WhyNoRoom(facts) is { } full) { return full; }
        return Put(changes, series, clears: true, rights, now);
    }

    /// <param name="clears">True if the command waits for a job, and would take the old trouble for its own.</param>
    private MonVerdict Put(MonChanges changes, SeriesRecord series, bool clears, Rights rights, LeaderTime now)
    {
        if (clears) { SeriesReset.ClearTrouble(series); }
        if (!series.Equals(Table.Series.GetValueOrDefault(series.Id))) { new SeriesWriter(facts, changes).Put(series); }
        facts.JobPauses.Hurry(series.Id);
        return Do(changes, new() { SeriesListResult = new() { Series = { lists.StatusOf(series, rights, now) } } });
    }
}
