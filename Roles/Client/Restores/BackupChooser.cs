using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Restores;

/// <summary>Finds the backup that <c>POOL/NAME[@BACKUP|@latest]</c> means, or throws. It never guesses between series,
/// and never falls back on an older backup.</summary>
/// <param name="series">The value of <c>--series</c>.</param>
/// <param name="warn">Gets what the operator has to know about the choice.</param>
internal sealed class BackupChooser(Repository repo, ImageSpec spec, ulong? series, Action<string> warn)
{
    public const string Latest = "latest";

    /// <summary>Most series or backups that a message names.</summary>
    private const int MaxNamed = 20;

    /// <summary>Looks, a second apart, for the catalog of a backup that may be just ending.</summary>
    public const int CatalogLooks = 10;

    private readonly string _name = spec.Live.ToString();

    /// <summary>True if a name that a group shares with one of its members means the member.</summary>
    public bool PrefersImage { get; init; }

    /// <summary>Finds the series with an id.</summary>
    public static async ReactorTask<SeriesHead> HeadAsync(Repository repo, ulong id)
    {
        List<SeriesHead> heads = [];
        List<SeriesFolder> folders = await SeriesIndex.FoldersAsync(repo);
        await SeriesIndex.VisitAsync(repo, folders.Where(one => one.Id == id), heads.Add);
        return heads is [SeriesHead only] ? only
            : throw new OperatorException(ExitCode.NotFound, $"{repo.Store.Location} has no series {id:x16}");
    }

    /// <summary>Returns the refusal of a name that several series have.</summary>
    public static OperatorException Ambiguous(string name, IEnumerable<SeriesHead> heads) => new(ExitCode.Usage,
        $"several series have backups of '{name}'. Choose one:" + string.Concat(heads
            .OrderByDescending(head => head.Listed.LastOrDefault()?.TakenMs ?? long.MaxValue).Take(MaxNamed)
            .Select(head => $"\n  --series {head.Folder.IdText}  {Describe(head)}")));

    /// <summary>Finds the series that have or had the name, or the one of <c>--series</c>.</summary>
    public async ReactorTask<List<SeriesHead>> HeadsAsync()
    {
        if (series is { } id) { return [await HeadAsync(repo, id)]; }
        List<SeriesHead> heads = await SeriesIndex.FindAsync(repo, _name);
        // A newer series of the same volume counts even if its entry in the index is lost.
        foreach (IGrouping<ulong, SeriesFolder> known in heads.ToLookup(one => one.Folder.Lineage, one => one.Folder))
        {
            await SeriesIndex.VisitAsync(repo, (await SeriesIndex.FoldersAsync(repo, known.Key)).Except(known), head =>
            {
                if (head.Names.Contains(_name)) { heads.Add(head); }
            });
        }
        return heads;
    }

    public async ReactorTask<ChosenBackup> ChooseAsync()
    {
        ChosenBackup chosen = spec.Snapshot is null or Latest ? await LatestAsync()
            : await NamedAsync(await CheckedHeadsAsync());
        if (chosen.Entry.Differs) { warn($"backup {chosen} may differ from its snapshot, as a verification found"); }
        if (chosen.Images.Exists(image => DamagedRanges.Touch(chosen.Entry, image.Record.Member, 0, long.MaxValue)))
        {
            warn($"backup {chosen} is known to be damaged: {DamagedRanges.TextOf(chosen.Entry)}");
        }
        return chosen;
    }

    private static string? WhyNoCatalog(SeriesHead head) =>
        head.Damage?.Message ?? (head.File is null ? "its catalog is missing" : null);

    private static string Describe(SeriesHead head) => WhyNoCatalog(head)
        ?? $"{(head.Catalog.Group ? "group" : "image")} {head.Catalog.Name}, " + (head.Listed is [_, ..] all
            ? $"{WallTime.Format(all[0].TakenMs)} to {WallTime.Format(all[^1].TakenMs)}" : "no backups")
        + (head.Catalog.Cluster.IsEmpty ? "" : $", cluster {new Guid(head.Catalog.Cluster.Span, bigEndian: true)}");

    private async ReactorTask<List<SeriesHead>> CheckedHeadsAsync()
    {
        List<SeriesHead> heads = [];
        foreach (SeriesHead head in await HeadsAsync()) { heads.Add(await head.CheckForLossAsync(repo)); }
        return heads;
    }

    private async ReactorTask<ChosenBackup> LatestAsync()
    {
        SeriesHead head = await OwnerOfNameAsync(await CheckedHeadsAsync());
        // A running backup writes its catalog shortly after its manifest.
        for (int look = 1; await UnlistedAsync(head) is [.., CatalogEntry last]; look++)
        {
            if (look == CatalogLooks)
            {
                throw new OperatorException(ExitCode.Failed, $"the latest backup of '{_name}' is not known: "
                    + $"{last.Name} is unfinished, or its catalog is lost. "
                    + $"Name one of these: {head.Listed[^1].Name}, {last.Name}");
            }
            await repo.Reactor.Delay(Units.NanosPerSecond);
            head = await OwnerOfNameAsync(await CheckedHeadsAsync());
        }
        if (head.Listed[^1] is { Differs: true } wrong)
        {
            throw new OperatorException(ExitCode.Failed, $"the latest backup of '{_name}' may differ from its "
                + $"snapshot, as a verification found: name an earlier one, or {wrong.Name} to use it anyway");
        }
        if (head.Catalog.Backups[^1] is { HiddenMs: > 0 } removed)
        {
            warn($"the latest backup of '{_name}' is {head.Listed[^1].Name}: {removed.Name} was removed");
        }
        return await OpenAsync(head, head.Listed[^1]) ?? throw NotFound();
    }

    /// <summary>Finds the one series that can have the latest backup. Its catalog is readable, and lists one.</summary>
    private async ReactorTask<SeriesHead> OwnerOfNameAsync(List<SeriesHead> heads)
    {
        List<SeriesHead> owners = heads.FindAll(one =>
            WhyNoCatalog(one) is not null || (one.Names.Contains(_name) && one.Listed.Count > 0));
        // A series that has lost the name counts only if it had it more recently.
        long newest = owners.Max(one => one.Listed.LastOrDefault()?.TakenMs) ?? 0;
        CatalogEntry? former = null;
        foreach (SeriesHead other in heads.FindAll(one => !owners.Contains(one)))
        {
            if (await LastWithNameAsync(other, newest) is not { } entry) { continue; }
            former = entry;
            owners.Add(other);
        }
        if (owners is not [SeriesHead head]) { throw owners.Count == 0 ? NotFound() : Ambiguous(_name, owners); }
        if (former is not null)
        {
            throw new OperatorException(ExitCode.NotFound, $"the newest backup of '{head.Catalog.Name}' has no "
                + $"'{_name}', which was renamed or left the group. Its last backup is {_name}@{former.Name}");
        }
        if (WhyNoCatalog(head) is { } why)
        {
            string[] names = [.. (await head.SalvageAsync(repo)).Listed.TakeLast(MaxNamed).Select(one => one.Name)];
            throw new OperatorException(ExitCode.Failed, $"the latest backup of '{_name}' is not known: {why}. "
                + (names.Length == 0 ? "No manifest is readable" : $"Name one of these: {string.Join(", ", names)}"));
        }
        return head;
    }

    private async ReactorTask<ChosenBackup> NamedAsync(List<SeriesHead> heads)
    {
        List<ChosenBackup> found = [];
        foreach (SeriesHead read in heads)
        {
            SeriesHead head = read;
            if (WhyNoCatalog(read) is { } why)
            {
                warn($"series {read.Folder.IdText} is damaged, so its backups may be incomplete: {why}");
                head = await read.SalvageAsync(repo);
            }
            CatalogEntry? entry = head.Listed.Find(one => one.Name == spec.Snapshot)
                ?? (await UnlistedAsync(head)).Find(one => one.Name == spec.Snapshot);
            if (entry is not null && await OpenAsync(head, entry) is { } backup) { found.Add(backup); }
        }
        if (found is not [ChosenBackup only])
        {
            throw found.Count == 0 ? NotFound() : Ambiguous(_name, found.Select(one => one.Head));
        }
        if (!only.Head.Listed.Contains(only.Entry)) { warn($"backup {only} is in no catalog, and may be incomplete"); }
        return only;
    }

    /// <summary>Finds the manifests that are newer than a readable head.</summary>
    private async ReactorTask<List<CatalogEntry>> UnlistedAsync(SeriesHead head)
    {
        if (head is not { Damage: null, File.Turn: ulong turn }) { return []; }
        (BackupCatalog all, List<CatalogEntry> found) = (head.Catalog.Clone(), []);
        SeriesFiles files = await SeriesFiles.ListAsync(repo, head.Folder, RepoFileKind.Manifest);
        foreach (RepoFileName file in files.Sorted(one => one.Turn > turn).TakeLast(MaxNamed))
        {
            if (await TryReadAsync(head, file) is { } read) { found.Add(CatalogEntries.Append(all, file, read)); }
        }
        return found;
    }

    private async ReactorTask<CatalogEntry?> LastWithNameAsync(SeriesHead head, long sinceMillis)
    {
        foreach (CatalogEntry entry in head.Listed.Where(one => one.TakenMs >= sinceMillis).Reverse())
        {
            BackupManifest? manifest = await TryReadAsync(head, CatalogEntries.FileOf(entry));
            if (manifest?.Name == _name || NamedIn(manifest) is not null) { return entry; }
        }
        return null;
    }

    /// <summary>Looks the name up as of the backup, and then as of the series' newest one.</summary>
    /// <returns>Null if the backup has no such image or group.</returns>
    private async ReactorTask<ChosenBackup?> OpenAsync(SeriesHead head, CatalogEntry entry)
    {
        BackupManifest manifest = await repo.ManifestAsync(head.Folder, CatalogEntries.FileOf(entry));
        ManifestImage? member = NamedIn(manifest);
        if (manifest.Name == _name || (member is null && head.Catalog.Name == _name))
        {
            return new(repo, head, entry, manifest,
                !manifest.Group ? manifest.Images[0] : PrefersImage ? member : null);
        }
        if (member is null && head.Catalog.Backups is [.., CatalogEntry last]
            && NamedIn(await TryReadAsync(head, CatalogEntries.FileOf(last))) is { } renamed)
        {
            member = manifest.Images.FirstOrDefault(image => image.Member == renamed.Member);
        }
        return member is null ? null : new(repo, head, entry, manifest, member);
    }

    private ManifestImage? NamedIn(BackupManifest? manifest) =>
        manifest?.Images.FirstOrDefault(image => image.Pool == spec.Pool && image.Name == spec.Image);

    private async ReactorTask<BackupManifest?> TryReadAsync(SeriesHead head, RepoFileName file)
    {
        try { return await repo.ManifestAsync(head.Folder, file); }
        catch (DamageException damage)
        {
            warn($"a backup of series {head.Folder.IdText} cannot be searched for '{_name}': {damage.Message}");
            return null;
        }
    }

    private OperatorException NotFound() => new(ExitCode.NotFound, (series is { } id ? $"series {id:x16}"
        : repo.Store.Location) + $" has no backup '{spec}': 'fastblock backup ls' lists them");
}
