using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>A series as <c>backup ls</c> and <c>backup verify</c> see it.</summary>
/// <param name="Head">Without a readable catalog, it lists the readable manifests.</param>
internal sealed record FoundSeries(SeriesHead Head)
{
    private const int AtOnce = 16;
    public const string Unlisted = "a newer backup is unfinished, or its catalog is lost";

    /// <summary>True if a manifest is newer than the catalog.</summary>
    public bool HasUnlisted { get; private init; }

    /// <summary>True if the index of names lists it, which happens just before its first catalog is written.</summary>
    public bool IsIndexed { get; init; }

    public string Id => Head.Folder.IdText;

    public string Name => Head.Catalog.Name.Length > 0 ? Head.Catalog.Name : "?";

    /// <summary>The fault of the catalog; null = none.</summary>
    public string? Damage => Head.Damage?.Message ?? (Head.File is not null ? null
        : Head.Catalog.Backups.Count > 0 ? "its catalog is missing"
        : IsIndexed ? $"all its backups are lost: put its files back, or run 'fastblock backup rm --all --series {Id}'"
        : null);

    public string State => Damage is { } damage ? $"damaged: {damage}"
        : Head.IsRemoved ? $"partly removed: run 'fastblock backup rm --all --series {Id}'"
        : Head.File is null ? "its first backup is running, or was given up"
        : Head.Listed.Count(one => !CatalogEntries.IsSound(one)) is > 0 and int count ? $"damaged backups: {count}"
        : HasUnlisted ? Unlisted : "ok";

    /// <summary>The reason why the list of backups may be wrong; null = none.</summary>
    public string? Doubt => Damage is null ? (HasUnlisted ? $"series {Id} of '{Name}': {Unlisted}" : null)
        : Head.Catalog.Backups.Count == 0 ? $"series {Id} is damaged: {Damage}"
        : $"series {Id} is damaged: {Damage}; its backups are listed from their manifests: check them with 'fastblock "
            + "backup verify', and restore one by its name";

    /// <summary>Visits the series that the command line means. One whose name is lost may be in any pool.</summary>
    public static async ReactorTask VisitAsync(Repository repo, ParseResult parsed, Action<FoundSeries> visit)
    {
        (string filter, ulong? id) = (BackupCommand.FilterOf(parsed), RepoArguments.SeriesOf(parsed));
        bool isName = filter.Contains('/', StringComparison.Ordinal), hasAny = false;
        List<SeriesFolder> folders = isName ? (await SeriesIndex.FindAsync(repo, filter)).ConvertAll(one => one.Folder)
            : await SeriesIndex.IndexedAsync(repo);
        HashSet<SeriesFolder> indexed = [.. folders];
        if (!isName) { folders = [.. (await SeriesIndex.FoldersAsync(repo)).Union(folders)]; }
        await Pipeline.RunAsync(folders.Where(one => id is null || one.Id == id), AtOnce, one => ReadAsync(repo, one),
            series =>
            {
                if (series is not null && (isName || filter.Length == 0 || series.Head.Catalog.Name.Length == 0
                    || series.Head.Names.Any(name => name.Split('/')[0] == filter)))
                {
                    hasAny = true;
                    visit(series with { IsIndexed = indexed.Contains(series.Head.Folder) });
                }
                return ReactorTask.Completed;
            });
        if (hasAny || (filter.Length == 0 && id is null)) { return; }
        throw new OperatorException(ExitCode.NotFound, $"{repo.Store.Location} has no "
            + $"{(id is null ? $"backup of '{filter}'" : "such series")}: 'fastblock backup ls' lists all");
    }

    /// <returns>Null if it is wholly removed.</returns>
    public static async ReactorTask<FoundSeries?> ReadAsync(Repository repo, SeriesFolder folder)
    {
        SeriesHead head = await SeriesHead.ReadAsync(repo, folder);
        if (head is not { File.Turn: ulong turn, Damage: null }) { return new(await head.SalvageAsync(repo)); }
        SeriesFiles files = await SeriesFiles.ListAsync(repo, folder, head.IsRemoved ? null : RepoFileKind.Manifest);
        if (head.IsRemoved && files.Sorted(file => file.Turn < turn).Count == 0) { return null; }
        if (files.Sorted(file => file.Turn > turn).Count == 0) { return new(head); }
        head = await head.CheckForLossAsync(repo);
        return head.Damage is null ? new(head) { HasUnlisted = true } : new(await head.SalvageAsync(repo));
    }

    /// <summary>Reads a series, and gives a backup that is just ending the time to write its catalog.</summary>
    /// <returns>Null if it is wholly removed.</returns>
    public static async ReactorTask<FoundSeries?> ReadSettledAsync(Repository repo, SeriesFolder folder)
    {
        FoundSeries? series = await ReadAsync(repo, folder);
        for (int look = 1; series is { HasUnlisted: true } && look < BackupChooser.CatalogLooks; look++)
        {
            await repo.Reactor.Delay(Units.NanosPerSecond);
            series = await ReadAsync(repo, folder);
        }
        return series;
    }

    public static string StateOf(CatalogEntry entry) =>
        entry.Damaged.Count > 0 ? $"damaged: {DamagedRanges.TextOf(entry)}"
        : entry.Differs ? "may differ from its snapshot" : "ok";
}
