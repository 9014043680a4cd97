using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.Events;

/// <summary>Finds the events of repositories, plans and series in a transaction. Routine jobs have none.</summary>
internal sealed class BackupEvents(MonStore store, ControlRequest? request, List<NewEvent> events)
{
    private BackupTable Table => store.Backups;

    public void Add(MonChanges changes)
    {
        foreach ((string key, byte[]? value) in changes.Entries)
        {
            if (BackupKeys.TryParse(key, BackupKeys.Repos, out ulong id)) { OfRepo(id, value); }
            else if (BackupKeys.TryParse(key, BackupKeys.Plans, out id)) { OfPlan(id, value); }
            else if (BackupKeys.TryParse(key, BackupKeys.AllSeries, out id)
                && Table.Series.TryGetValue(id, out SeriesRecord? old))
            {
                if (request?.SeriesChange is { } change) { OfCommand(old, change); }
                else if (request?.JobStep is { } step) { OfJob(old, SeriesRecord.Parser.ParseFrom(value), step); }
            }
            else if (key == BackupKeys.Rewound && value is null && Table.Series.Count > 0)
            {
                events.Add(new NewEvent(EventRing.Cluster, "BACKUP_FOLDER", "the monitors' store has gone back in "
                    + "time: each series begins a new folder with a full backup", HealthLevel.HealthWarn));
            }
        }
    }

    private string RepoOf(ulong id) => $"repository {Table.Repos.GetValueOrDefault(id)?.Name ?? $"{id}"}";

    private void OfRepo(ulong id, byte[]? value) => events.Add(new NewEvent(EventRing.Admin, "REPO_CHANGED",
        value is null ? $"{RepoOf(id)} was removed"
        : request?.MirrorChange is not null ? $"the pools that are mirrored from {RepoOf(id)} have changed"
        : Table.Repos.ContainsKey(id) ? $"{RepoOf(id)} has a new address, new credentials or a new key"
        : $"repository {RepoRecord.Parser.ParseFrom(value).Name} was added"));

    private void OfPlan(ulong id, byte[]? value)
    {
        PlanRecord plan = value is null ? Table.Plans[id] : PlanRecord.Parser.ParseFrom(value);
        string target = request is null && plan.Image == 0 ? "a removed pool or group"
            : SeriesTargets.NameOf(store.Map, plan);
        string text = value is null ? $"{target} no longer has a plan for {RepoOf(plan.Repo)}"
            : $"{target} gets a backup in {RepoOf(plan.Repo)} every {PeriodText.Format(plan.Rules.EveryMs)}";
        events.Add(new NewEvent(EventRing.Admin, "PLAN_CHANGED", text));
    }

    private void OfCommand(SeriesRecord series, SeriesChangeRequest change)
    {
        if (change.Change is not (SeriesChange.RemoveBackup or SeriesChange.Forget)) { return; }
        string text = change.Change is SeriesChange.Forget ? "gave up its folder" : "had a backup removed";
        events.Add(Of(series, "BACKUP_REMOVED", text, HealthLevel.HealthOk));
    }

    /// <summary>One cause may hit thousands of series, so those of a repository share a rate.</summary>
    private void OfJob(SeriesRecord old, SeriesRecord now, JobStepRequest step)
    {
        string repo = RepoOf(now.Repo);
        if (old.Trouble.Length == 0 && now.Trouble.Length > 0)
        {
            events.Add(Of(now, "BACKUP_FAILED", $"fails: {now.Trouble}") with { Subject = $"jobs of {repo}" });
        }
        if (old.Trouble.Length > 0 && now.Trouble.Length == 0)
        {
            NewEvent works = Of(now, "BACKUP_RECOVERED", "works again", HealthLevel.HealthOk);
            events.Add(works with { Subject = $"jobs of {repo}" });
        }
        if (step.Folder is { Why: { Length: > 0 } why })
        {
            events.Add(Of(now, "BACKUP_FOLDER", $"has a new folder: {why}") with { Subject = $"folders of {repo}" });
        }
        string found = old.State.Damage.Length == 0 && now.State.Damage.Length > 0 ? now.State.Damage
            : old.State.Differs.Length == 0 ? now.State.Differs : "";
        if (found.Length > 0)
        {
            events.Add(Of(now, "BACKUP_DAMAGED", $"has bad backups: {found}") with { Subject = $"damage in {repo}" });
        }
    }

    /// <summary>The first member stands for a group.</summary>
    private NewEvent Of(SeriesRecord series, string code, string text, HealthLevel level = HealthLevel.HealthWarn)
    {
        ulong id = store.Map.Snapshots.Groups.GetValueOrDefault(series.Group)?.Images.FirstOrDefault() ?? series.Image;
        text = $"{SeriesTargets.NameOf(store.Map, series)} in {RepoOf(series.Repo)} {text}";
        return store.Map.TryGetImage(new ImageId(id), out ImageInfo? image)
            ? new NewEvent(EventRing.Images, code, text, level) { Image = image }
            : new NewEvent(EventRing.Admin, code, text, level);
    }
}
