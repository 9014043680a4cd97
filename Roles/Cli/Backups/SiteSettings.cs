using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Sites;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>Plans the pools, groups, schedules, plans and mirrors of a restore. It adds what is missing. Only a switch
/// changes a setting that this cluster has.</summary>
internal sealed class SiteSettings(CopyRun run, SiteTargets targets, SitePlan plan)
{
    private SiteView Site => targets.Site;

    /// <param name="neededBytes">What the restored images of the pool take, and their sizes.</param>
    public void AddPool(PoolRecord pool, (long Data, long Sizes) neededBytes)
    {
        string name = targets.Local(pool.Name);
        _ = targets.Map.TryGetPool(name, out PoolInfo? old);
        if (old is null) { AddCreation(pool, name); }
        else if ((old.Replicas, (int)old.FailureDomain, old.DeviceClass)
            != ((int)pool.Replicas, (int)pool.FailureDomain, pool.DeviceClass))
        {
            plan.Notes.Add($"pool {name} exists, and keeps its other replicas, failure domain or class");
        }
        List<ControlRequest> changes = ChangesOf(pool, name, old, neededBytes);
        if (old is null || !HasFinishedImages(old))
        {
            changes.ForEach(change => plan.Ask("settings of pools", name, () => change));
        }
        else if (changes.Count > 0)
        {
            string text = $"pool {name} has images already, and keeps its other limits, quotas, tenant or trash";
            if (targets is { IsWholeSite: true, IsMirror: false }) { plan.FailSetting(text); }
            else { plan.Notes.Add(text); }
        }
    }

    /// <summary>Gives a mirrored pool the present quotas and limits of the other site.</summary>
    public void UpdatePool(PoolRecord pool)
    {
        if (!targets.Map.TryGetPool(pool.Name, out PoolInfo? own)) { return; }
        List<ControlRequest> changes = ChangesOf(pool, pool.Name, own, needed: default);
        changes.ForEach(change => plan.Ask("settings of pools", pool.Name, () => change));
    }

    public void AddLimits()
    {
        foreach (SiteImage image in Site.Description.Images.Where(one => one.Limits.Count > 0))
        {
            if (!targets.Open.Contains(image.Id)) { continue; }
            ImageSpec name = targets.Local(Site.NameOf(image));
            plan.Ask("limits of images", $"{name}",
                () => new() { ImageLimit = new() { Pool = name.Pool, Image = name.Image, Set = { image.Limits } } });
        }
    }

    /// <returns>The described groups that will exist.</returns>
    public HashSet<ulong> AddGroups()
    {
        HashSet<ulong> groups = [];
        foreach (ImageGroupRecord group in Site.Description.Groups)
        {
            if (Site.NameOf(image: 0, group.Id) is not { } name || !targets.Covers(name.Pool)) { continue; }
            List<ulong> open = [.. group.Images.Where(targets.Open.Contains)];
            bool isNeeded = open.Count > 0 || (group.Images.Count == 0 && targets.FindGroup(name) is null);
            if (isNeeded || targets.FindGroup(name) is not null) { _ = groups.Add(group.Id); }
            if (isNeeded) { plan.Add("groups", $"{targets.Local(name)}", () => JoinAsync(name, open)); }
        }
        return groups;
    }

    public async ReactorTask AddSchedulesAsync(Func<ulong, ulong, bool> willExist)
    {
        ControlReply reply = await run.Calls.AskAsync(new() { ScheduleList = new() }, "schedules");
        HashSet<((uint, ulong, ulong)?, long)> present = [.. reply.ScheduleListResult.Schedules
            .Select(one => one.Record).Select(one => ((one.Pool, one.Image, one.Group), one.EveryMs))];
        foreach (ScheduleRecord old in Site.Description.Schedules.Where(one => willExist(one.Image, one.Group)))
        {
            if (targets.NameOf(old.Pool, old.Image, old.Group) is not { } name) { continue; }
            if (present.Contains((targets.Find(old.Pool, old.Image, old.Group), old.EveryMs))) { continue; }
            plan.Add("schedules", name, async () =>
            {
                ScheduleRecord schedule = old.Clone();
                (schedule.Pool, schedule.Image, schedule.Group) = targets.Require(old.Pool, old.Image, old.Group);
                _ = await run.Calls.AskAsync(new() { ScheduleChange = new() { Schedule = schedule } }, "refused");
                if (!old.Paused) { return; }
                _ = await run.Calls.AskAsync(
                    new() { SchedulePause = new() { Schedule = schedule, Paused = true } }, "it was not paused");
            });
        }
    }

    /// <param name="setup">As of the start.</param>
    /// <param name="added">The described repository that this run adds or uses.</param>
    public void AddPlans(BackupSetupResult setup, RepoRecord? added, Func<ulong, ulong, bool> willExist)
    {
        foreach (RepoRecord repo in Site.Description.Repos)
        {
            ulong? id = OwnOf(setup, repo)?.Id;
            if (id is null && repo != added)
            {
                string remedy = targets.IsMirror ? "its plans are left out"
                    : "repeat the command with its file, for its volumes, plans and mirrors";
                plan.Notes.Add($"the cluster also had repository {repo.Name} in {repo.Location}: {remedy}");
                continue;
            }
            HashSet<(uint, ulong, ulong)?> planned = [.. setup.Plans.Select(one => one.Record)
                .Where(one => one.Repo == id).Select(one => (one.Pool, one.Image, one.Group))];
            foreach (PlanRecord old in Site.Description.Plans.Where(one => one.Repo == repo.Id))
            {
                bool isMissing = !planned.Contains(targets.Find(old.Pool, old.Image, old.Group));
                if (isMissing && willExist(old.Image, old.Group)) { AddPlan(repo, old); }
            }
        }
    }

    /// <inheritdoc cref="AddPlans"/>
    public void AddMirrors(BackupSetupResult setup, RepoRecord? added, List<SeriesStatus> present)
    {
        foreach (RepoRecord repo in Site.Description.Repos)
        {
            RepoRecord? own = OwnOf(setup, repo);
            if (own is null && repo != added) { continue; }
            AddMirrors(repo, [.. present.Where(one => one.Record.Repo == own?.Id).Select(one => one.Record.Lineage)],
                own);
        }
    }

    private static RepoRecord? OwnOf(BackupSetupResult setup, RepoRecord described) =>
        setup.Repos.FirstOrDefault(one => one.Record.Uuid == described.Uuid)?.Record;

    private void AddPlan(RepoRecord repo, PlanRecord old)
    {
        if (targets.NameOf(old.Pool, old.Image, old.Group) is not { } name) { return; }
        if (!targets.Covers(name.Split('/')[0])) { return; }
        plan.Add("backup plans", $"{name} to {repo.Name}", async () =>
        {
            PlanRecord made = new() { Repo = await IdOfAsync(repo), Rules = old.Rules };
            (made.Pool, made.Image, made.Group) = targets.Require(old.Pool, old.Image, old.Group);
            _ = await run.Calls.AskAsync(new() { PlanChange = new() { Plan = made } }, "refused");
        });
    }

    private void AddMirrors(RepoRecord repo, HashSet<ulong> lineages, RepoRecord? own)
    {
        foreach (SiteSeries series in Site.Description.Series.Where(one => one.Repo == repo.Id))
        {
            if (series is not { Role: SeriesRole.Standby, Mirror: { } mirror } || lineages.Contains(series.Lineage)
                || SeriesFolder.Parse(series.Folder) is not { } folder)
            {
                continue;
            }
            // A former primary has its standbys in their old pool, whatever the other site calls it.
            string[] pools = [.. Site.ImagesOf(series).Select(image => Site.NameOf(image).Pool).Distinct()];
            MirrorRecord local = pools is [string only] ? new(mirror) { Pool = only } : mirror;
            AddMirror(repo, Site.NameOf(series.Image, series.Group)?.ToString() ?? mirror.Name,
                new() { Change = MirrorChange.Add, Follow = folder.ToStep(), Mirror = local });
        }
        foreach (FollowedPool pool in repo.Followed.Except(own?.Followed ?? []))
        {
            MirrorRecord mirror = new(pool.Mirror ?? new()) { Name = pool.Name };
            AddMirror(repo, mirror.Pool.Length > 0 ? mirror.Pool : pool.Name,
                new() { Change = MirrorChange.Follow, Cluster = pool.Cluster, Mirror = mirror });
        }
    }

    private void AddMirror(RepoRecord repo, string name, MirrorChangeRequest request) => plan.Add("mirrors", name,
        async () =>
        {
            request.Repo = await IdOfAsync(repo);
            _ = await run.Calls.AskAsync(new() { MirrorChange = request }, "refused");
        });

    private async ReactorTask<ulong> IdOfAsync(RepoRecord described) =>
        OwnOf(await BackupQueries.SetupAsync(run.Step()), described)?.Id
        ?? throw new OperatorException(ExitCode.NotFound, "its repository was not added");

    private List<ControlRequest> ChangesOf(PoolRecord pool, string name, PoolInfo? old, (long Data, long Sizes) needed)
    {
        List<ControlRequest> changes = [];
        if ((pool.GraceMs, pool.MaxLockMs) != (old?.GraceMillis, old?.MaxLockMillis))
        {
            changes.Add(new() { PoolKeep = new() { Name = name, GraceMs = pool.GraceMs, MaxLockMs = pool.MaxLockMs } });
        }
        if (pool.Bands != old?.HasBands) { changes.Add(new() { PoolSet = new() { Name = name, Bands = pool.Bands } }); }
        if (pool.Limits.Count > 0 && !IoLimits.Read(pool.Limits).IsSame(old?.Limits ?? IoLimits.None))
        {
            changes.Add(new() { PoolLimit = new() { Pool = name, Set = { pool.Limits } } });
        }
        bool hasQuota = old is { MaxUsedBytes: > 0 } or { MaxProvisionedBytes: > 0 };
        bool isOther = pool.MaxUsedBytes != (old?.MaxUsedBytes ?? 0)
            || pool.MaxProvisionedBytes != (old?.MaxProvisionedBytes ?? 0);
        if (isOther && (!hasQuota || targets.IsMirror))
        {
            PoolQuotaRequest quota = new()
            {
                Name = name,
                MaxUsedBytes = Fit(pool.MaxUsedBytes, needed.Data + (needed.Data / 8), name, "--max-used"),
                MaxProvisionedBytes = Fit(pool.MaxProvisionedBytes, needed.Sizes, name, "--max-provisioned"),
            };
            changes.Add(new() { PoolQuota = quota });
        }
        if (pool.TenantPerMille > 0 && old is not { IsTenant: true })
        {
            changes.Add(new() { PoolTenant = new() { Name = name, PerMille = pool.TenantPerMille } });
        }
        return changes;
    }

    private bool HasFinishedImages(PoolInfo pool) =>
        targets.Map.Images.Any(image => image.Pool == pool.Id && image is { IsNamed: true, Unfinished: null });

    private void AddCreation(PoolRecord pool, string name) => plan.Add("pools", name, async () =>
    {
        PoolCreateRequest request = new()
        {
            Name = name,
            Replicas = pool.Replicas,
            PgCount = pool.PgCount,
            ObjectBytes = pool.ObjectBytes,
            FailureDomain = pool.FailureDomain,
            DeviceClass = pool.DeviceClass,
        };
        ControlRequest asked = pool.DeviceClass.Length > 0 ? new() { PoolCreateOfClass = request }
            : new() { PoolCreate = request };
        _ = await run.Calls.AskAsync(asked, "refused; make it by hand, and repeat the command");
    });

    /// <summary>Clones come back flat, and may need more than the quota that they had.</summary>
    private long Fit(long quota, long neededBytes, string pool, string option)
    {
        if (quota == 0 || quota >= neededBytes) { return quota; }
        long raised = (neededBytes + Units.MiB - 1) / Units.MiB * Units.MiB;
        plan.Notes.Add($"pool {pool} needs a {option} of {SizeText.Format(raised)}, and had {SizeText.Format(quota)}");
        return raised;
    }

    private async ReactorTask JoinAsync(ImageSpec described, List<ulong> members)
    {
        (ImageSpec name, ImageGroupRecord? group) = (targets.Local(described), targets.FindGroup(described));
        IEnumerable<ulong> images = members.Select(id => targets.FindImage(Site.NameOf(Site.Images[id]))?.Id.Value)
            .OfType<ulong>();
        GroupChangeRequest request = new()
        {
            Pool = name.Pool,
            Name = name.Image,
            Change = group is null ? GroupChange.Create : GroupChange.Add,
            Images = { images.Except(group?.Images ?? []) },
        };
        if (group is not null && request.Images.Count == 0) { return; }
        _ = await run.Calls.AskAsync(new() { GroupChange = request }, "refused");
    }
}
