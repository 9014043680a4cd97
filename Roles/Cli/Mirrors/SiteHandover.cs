using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Sites;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Mirrors;

/// <summary>Gives this cluster the settings of the site that it mirrors as a whole. It adds what is missing, and finds
/// images by their members, so a stranger of the same name gets nothing.</summary>
internal sealed class SiteHandover(CopyRun run, SiteView site)
{
    public const string Promoted = "the volumes are promoted, but lack their settings";

    private readonly SiteTargets _targets = new(run, site, pools: null) { IsMirror = true };

    public bool HasClients => site.Description.Clients.Count > 0;

    public async ReactorTask AddPoolsAsync()
    {
        await _targets.RefreshAsync();
        SitePlan plan = new(run);
        SiteSettings settings = new(run, _targets, plan);
        foreach (PoolRecord pool in site.Description.Pools) { settings.AddPool(pool, neededBytes: default); }
        await plan.RunAsync();
        plan.WriteText(Console.Error);
        await _targets.RefreshAsync();
        if (plan.Failures.Count == 0) { return; }
        throw new OperatorException(ExitCode.WrongState, "no mirror was added, since a pool is missing: see above");
    }

    /// <summary>True for a standby whose volume the other site has removed. No demotion hands that over.</summary>
    public bool IsRemoved(SeriesRecord standby) =>
        standby.Role is SeriesRole.Standby && SeriesFolder.Parse(standby.Folder)?.Site == site.Site
        && !site.Description.Series.Any(one => one.Lineage == standby.Lineage && site.ImagesOf(one).Count > 0);

    /// <summary>Comes before the promotion, which would otherwise give each volume a plan of its own.</summary>
    /// <param name="pool">Has standbys.</param>
    public async ReactorTask AddPlansOfAsync(string pool)
    {
        SiteTargets targets = new(run, site, (pool, pool)) { IsMirror = true };
        await targets.RefreshAsync();
        SitePlan plan = new(run);
        new SiteSettings(run, targets, plan)
            .AddPlans(await BackupQueries.SetupAsync(run.Step()), added: null, (image, group) => image + group == 0);
        await plan.RunAsync(); // what fails here is tried again with the other settings
    }

    /// <summary>Shows the missing settings of the promoted volumes, asks, and makes them.</summary>
    public async ReactorTask AddSettingsAsync()
    {
        await _targets.RefreshAsync();
        SitePlan plan = new(run);
        List<(SiteImage Described, ImageInfo Own)> images = await MatchAsync(plan);
        await MakePlanAsync(plan, images);
        Console.Error.WriteLine($"settings of {site}:");
        plan.WriteText(Console.Error);
        plan.RequireSettings(Promoted);
        if (plan.IsEmpty) { return; }
        await plan.ConfirmAsync("Take these over?", Promoted);
        int known = plan.Failures.Count;
        try { await plan.RunAsync(); }
        finally { plan.Failures.Skip(known).ToList().ForEach(failure => Notice.Tell($"not taken over: {failure}")); }
        plan.RequireSettings(Promoted);
    }

    private async ReactorTask MakePlanAsync(SitePlan plan, List<(SiteImage Described, ImageInfo Own)> images)
    {
        _targets.Open.UnionWith(images.Select(one => one.Described.Id));
        foreach ((SiteImage image, ImageInfo own) in images.Where(one => one.Described.Name != one.Own.Name))
        {
            ImageSpec name = site.NameOf(image);
            ImageRenameRequest rename = new() { Pool = name.Pool, Name = own.Name, NewName = image.Name };
            rename.Id = own.Id.Value;
            plan.Ask("new names", $"{name.Pool}/{own.Name} to {image.Name}", () => new() { ImageRenameById = rename });
        }
        plan.Refresh(() => RequireNamesAsync(images));
        SiteSettings settings = new(run, _targets, plan);
        foreach (uint pool in images.Select(one => one.Described.Pool).Distinct())
        {
            settings.UpdatePool(site.Pools[pool]);
        }
        settings.AddLimits();
        HashSet<ulong> groups = settings.AddGroups();
        plan.Refresh(_targets.RefreshAsync);
        await settings.AddSchedulesAsync(WillExist);
        settings.AddPlans(await BackupQueries.SetupAsync(run.Step()), added: null, WillExist);
        SiteAccess access = new(run, _targets, plan);
        access.AddSubsystems();
        IEnumerable<ImageId> known = images.Select(one => one.Own.Id).Concat(await RemovedImagesAsync());
        await access.AddClientsAsync([.. known.Select(id => ImageSpec.Parse(_targets.Map.FullName(id)))]);

        bool WillExist(ulong image, ulong group) =>
            group != 0 ? groups.Contains(group) : image == 0 || _targets.Open.Contains(image);
    }

    /// <summary>Finds the described images that have been promoted here, in a pool of the same name.</summary>
    private async ReactorTask<List<(SiteImage Described, ImageInfo Own)>> MatchAsync(SitePlan plan)
    {
        ILookup<ulong, ulong> promoted = (await BackupQueries.SeriesAsync(run.Step(), new()))
            .Where(one => one.Record.Role is SeriesRole.Primary).SelectMany(one => one.Record.Members)
            .ToLookup(member => member.Member, member => member.Image);
        ILookup<ulong, ulong> members = site.Description.Series.SelectMany(series => series.Members)
            .ToLookup(member => member.Image, member => member.Member);
        List<(SiteImage, ImageInfo)> found = [];
        foreach (SiteImage image in site.Description.Images)
        {
            ulong id = members[image.Id].Append(MemberIds.Of(new SeriesRecord(), site.Cluster, image.Id))
                .SelectMany(member => promoted[member]).FirstOrDefault();
            if (_targets.Map.TryGetImage(new ImageId(id), out ImageInfo? own) && own.IsNamed
                && ImageSpec.Parse(_targets.Map.FullName(own.Id)).Pool == site.NameOf(image).Pool)
            {
                found.Add((image, own));
            }
            else { plan.LeftBehind.Add($"{site.NameOf(image)}"); }
        }
        return found;
    }

    /// <summary>Lists the standbys of removed volumes. They are no strangers to the other site's clients.</summary>
    private async ReactorTask<List<ImageId>> RemovedImagesAsync() =>
    [
        .. (await BackupQueries.SeriesAsync(run.Step(), new())).Select(one => one.Record).Where(IsRemoved)
            .SelectMany(one => one.Members).Select(member => new ImageId(member.Image))
            .Where(id => _targets.Map.TryGetImage(id, out ImageInfo? image) && image.IsNamed),
    ];

    /// <summary>The following steps go by names.</summary>
    private async ReactorTask RequireNamesAsync(List<(SiteImage Described, ImageInfo Own)> images)
    {
        await _targets.RefreshAsync();
        foreach ((SiteImage image, ImageInfo own) in images)
        {
            if (_targets.FindImage(site.NameOf(image))?.Id == own.Id) { continue; }
            throw new OperatorException(ExitCode.Exists, $"{Promoted}: rename '{_targets.Map.FullName(own.Id)}' to "
                + $"'{site.NameOf(image)}', and repeat the command");
        }
    }
}
