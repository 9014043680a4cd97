using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Client.Sites;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>An image that lived at the end, and its newest backup.</summary>
/// <param name="Image">Null = it is newer than the description.</param>
internal sealed record SiteVolume(ImageSpec Name, SiteImage? Image, ChosenBackup Backup)
{
    public SavedImage Saved { get; } = new(Backup.Repo, Backup.Head.Folder, Backup.Member!);
}

/// <summary>Finds the backups of the images that a description lists. Where the newest one cannot be known, it takes no
/// older one.</summary>
internal sealed class SiteVolumes(Repository repo, SiteView site, SitePlan plan)
{
    private const int AtOnce = 16;

    private readonly List<SiteSeries> _series = site.SeriesIn(repo);

    private readonly uint[] _plannedPools = [.. site.Description.Plans
        .Where(one => one is { Image: 0, Group: 0 } && one.Repo == site.RecordOf(repo)?.Id).Select(one => one.Pool)];

    // These three are looked up only.
    private readonly Dictionary<SeriesFolder, string> _faults = [];
    private readonly HashSet<SeriesFolder> _readable = [], _unlisted = [];

    /// <summary>The newest backup in each folder, once for each of its images.</summary>
    private readonly List<ChosenBackup> _newest = [];

    /// <param name="pool">Null = all.</param>
    public async ReactorTask<List<SiteVolume>> ListAsync(string? pool)
    {
        HashSet<ulong> lineages = [.. _series.Select(one => one.Lineage)];
        List<SeriesFolder> folders = await SeriesIndex.FoldersAsync(repo);
        await Pipeline.RunAsync(folders.Where(one => one.Site == site.Site || lineages.Contains(one.Lineage)), AtOnce,
            ReadAsync);
        ILookup<ulong, ChosenBackup> byMember = _newest.ToLookup(one => one.Member!.Member);
        ILookup<ulong, SiteSeries> seriesOf = _series.SelectMany(site.ImagesOf, (series, image) => (series, image.Id))
            .ToLookup(one => one.Id, one => one.series);
        HashSet<ulong> standbys = [.. site.Description.Series.Where(one => one.Role is SeriesRole.Standby)
            .SelectMany(one => one.Members).Select(member => member.Image)];
        Dictionary<ImageSpec, SiteVolume> volumes = [];
        HashSet<ulong> described = [];
        foreach (SiteImage image in site.Description.Images.Where(one => !standbys.Contains(one.Id)))
        {
            List<SiteSeries> covering = [.. seriesOf[image.Id]];
            List<ulong> members = MembersOf(image, covering);
            described.UnionWith(members);
            ImageSpec name = site.NameOf(image);
            if (pool is not null && name.Pool != pool) { continue; }
            if (Choose(image, covering, members.SelectMany(member => byMember[member])) is { } backup)
            {
                volumes[name] = new SiteVolume(name, image, backup);
            }
        }
        foreach (ChosenBackup late in _newest.Where(one => IsLate(one, described)).OrderBy(one => one.Entry.TakenMs))
        {
            ImageSpec name = new(late.Member!.Pool, late.Member.Name);
            if (pool is not null && name.Pool != pool) { continue; }
            if (volumes.TryGetValue(name, out SiteVolume? older))
            {
                plan.Fail($"{name}: a newer image has taken that name; the older one is {older.Backup} in series "
                    + older.Backup.Head.Folder.IdText);
            }
            volumes[name] = new SiteVolume(name, Image: null, late);
        }
        HashSet<string> current = [.. _series.Select(one => one.Folder)];
        foreach (SeriesFolder folder in folders.Where(one => _faults.ContainsKey(one) && !current.Contains($"{one}")))
        {
            plan.Notes.Add($"series {folder.IdText} is damaged, and may be newer than the description: "
                + _faults[folder]);
        }
        // Listings keep their order, which is that of the ids.
        return [.. volumes.Values.OrderBy(one => one.Image is null ? ulong.MaxValue : Band.SerialOf(new(one.Image.Id)))
            .ThenBy(one => $"{one.Name}", StringComparer.Ordinal)];
    }

    private bool IsLate(ChosenBackup backup, HashSet<ulong> described) => backup.Head.Folder.Site == site.Site
        && backup.Entry.TakenMs > site.Description.TakenMs && !described.Contains(backup.Member!.Member);

    /// <summary>An image that a mirror has made keeps the member id of its first site.</summary>
    private List<ulong> MembersOf(SiteImage image, List<SiteSeries> covering) =>
    [
        MemberIds.Of(new SeriesRecord(), site.Cluster, image.Id),
        .. covering.SelectMany(series => series.Members).Where(one => one.Image == image.Id).Select(one => one.Member),
    ];

    private async ReactorTask ReadAsync(SeriesFolder folder)
    {
        FoundSeries? series = await FoundSeries.ReadAsync(repo, folder);
        if (series is { Damage: null, Head.Listed: [.., CatalogEntry entry] })
        {
            // The cluster may have died between a manifest and its catalog. Such a backup is complete.
            if (series.HasUnlisted)
            {
                CatalogEntry? last = (await series.Head.SalvageAsync(repo)).Listed.LastOrDefault();
                if (last?.Manifest.Turn > series.Head.File!.Value.Turn) { entry = last; }
                else { _ = _unlisted.Add(folder); }
            }
            try
            {
                BackupManifest manifest = await repo.ManifestAsync(folder, CatalogEntries.FileOf(entry));
                _newest.AddRange(
                    manifest.Images.Select(one => new ChosenBackup(repo, series.Head, entry, manifest, one)));
            }
            catch (DamageException damage) { _faults[folder] = damage.Message; }
        }
        if (series?.Damage is { } fault) { _faults[folder] = fault; }
        else if (series is { Head: { File: not null, IsRemoved: false } } && !_faults.ContainsKey(folder))
        {
            _ = _readable.Add(folder);
        }
    }

    /// <returns>Null if the image has no backup that may be used. The plan then says why.</returns>
    private ChosenBackup? Choose(SiteImage image, List<SiteSeries> covering, IEnumerable<ChosenBackup> found)
    {
        ImageSpec name = site.NameOf(image);
        foreach (SiteSeries series in covering)
        {
            if (SeriesFolder.Parse(series.Folder) is not { } folder || _readable.Contains(folder)) { continue; }
            if (!series.HasBackups && !_faults.ContainsKey(folder)) { continue; }
            plan.Fail($"{name}: series {folder.IdText} is damaged: {_faults.GetValueOrDefault(folder, "it is gone")}");
            return null;
        }
        // The members of a group come from one moment, even if one has a newer backup of its own.
        ulong group = covering.Find(one => one is { Group: not 0, Planned: true })?.Lineage ?? 0;
        // After a forced promotion, the former primary may have written later backups of its own data.
        ChosenBackup? best = found.Where(one => IsOwnHistory(one.Head.Folder, covering))
            .GroupBy(one => one.Head.Folder.Lineage)
            .Select(lineage => lineage.MaxBy(one => (one.Head.Folder.Era, one.Entry.TakenMs))!)
            .MaxBy(one => (one.Head.Folder.Lineage == group, one.Entry.TakenMs));
        if (WhyNot(best, image, covering) is { } why)
        {
            plan.Fail($"{name}: {why}");
            return null;
        }
        if (best is null) { plan.Unprotected.Add($"{name}"); }
        return best;
    }

    private string? WhyNot(ChosenBackup? best, SiteImage image, List<SiteSeries> covering)
    {
        if (best is null)
        {
            return !covering.Exists(one => one.Planned) && !_plannedPools.Contains(image.Pool) ? null
                : "its plan had made no backup yet; if that cluster was itself restored, add the earlier one's volumes "
                    + "with --cluster";
        }
        if (best.Entry.Differs) { return $"backup {best} may differ from its snapshot, as a verification found"; }
        return _unlisted.Contains(best.Head.Folder) ? $"{FoundSeries.Unlisted}: restore one by its name" : null;
    }

    /// <summary>False for the folder of a site that has gone on without this one.</summary>
    private bool IsOwnHistory(SeriesFolder folder, List<SiteSeries> covering) => folder.Site == site.Site
        || covering.Exists(series => series.Lineage == folder.Lineage && folder.Era < series.Era);
}
