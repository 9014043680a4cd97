using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;

namespace Fastblock.Roles.Client.Backups;

/// <summary>Finds the series of a repository. An empty file <c>names/HASH/FOLDER</c> says that a folder has had an
/// image or group of that name, so that a search need not read every catalog.</summary>
internal static class SeriesIndex
{
    private const int AtOnce = 16, HashBytes = 16;
    private const string Parent = "names";

    /// <summary>Lists the folders, sorted.</summary>
    /// <param name="lineage">0 = any.</param>
    public static ReactorTask<List<SeriesFolder>> FoldersAsync(Repository repo, ulong lineage = 0) =>
        ListAsync(repo, SeriesFolder.Parent, lineage == 0 ? "" : $"{lineage:x16}-");

    /// <summary>Lists the folders that have had a backup, also lost ones. It takes a request for each name.</summary>
    public static async ReactorTask<List<SeriesFolder>> IndexedAsync(Repository repo)
    {
        (List<string> hashes, List<SeriesFolder> folders) = ([], []);
        await repo.ListAsync(Parent, "", entry =>
        {
            if (entry is { IsFolder: true, Name.Length: 2 * HashBytes } && entry.Name.All(char.IsAsciiHexDigitLower))
            {
                hashes.Add(entry.Name);
            }
        });
        await Pipeline.RunAsync(hashes, AtOnce,
            async hash => folders.AddRange(await ListAsync(repo, $"{Parent}/{hash}", "")));
        return Sorted(folders.Distinct());
    }

    /// <summary>Finds the series that have, or once had, an image or group of this name. Damaged ones are included,
    /// removed ones are not.</summary>
    public static async ReactorTask<List<SeriesHead>> FindAsync(Repository repo, string name)
    {
        List<SeriesHead> found = [];
        await VisitAsync(repo, await ListAsync(repo, PlaceOf(repo, name), ""), found.Add);
        if (found.Count > 0) { return found; }
        await VisitAsync(repo, await FoldersAsync(repo), head =>
        {
            if (head.Names.Contains(name)) { found.Add(head); }
        });
        return found;
    }

    /// <summary>Reads the heads of series, and visits those that are not removed, in order.</summary>
    public static ReactorTask VisitAsync(Repository repo, IEnumerable<SeriesFolder> folders,
        Action<SeriesHead> visit) => Pipeline.RunAsync(folders, AtOnce, one => SeriesHead.ReadAsync(repo, one), head =>
        {
            if (!head.IsRemoved) { visit(head); }
            return ReactorTask.Completed;
        });

    public static ReactorTask AddAsync(Repository repo, SeriesFolder folder, IEnumerable<string> names) =>
        Pipeline.RunAsync(names, AtOnce, name => repo.Store.PutAsync($"{PlaceOf(repo, name)}/{folder}", []));

    /// <summary>Deletes a whole series; it may be repeated. An empty catalog with the highest turn stays, so that a
    /// late worker cannot list backups whose packs are gone.</summary>
    /// <param name="meter">Counts the deleted bytes.</param>
    public static async ReactorTask RemoveAsync(Repository repo, SeriesHead head, WorkMeter meter)
    {
        SeriesFolder folder = head.Folder;
        bool isFull = false;
        try { await EndAsync(repo, head); }
        catch (StoreException error) when (error.Fault == StoreFault.Full)
        {
            // Without room for that catalog, the others go first, so that none lists a backup without its packs.
            isFull = true;
            SeriesFiles catalogs = await SeriesFiles.ListAsync(repo, folder, RepoFileKind.Catalog);
            await Pipeline.RunAsync(catalogs.Sorted(_ => true), 1, file => repo.Store.DeleteAsync(folder.PathOf(file)));
        }
        SeriesFiles files = await SeriesFiles.ListAsync(repo, folder);
        meter.TotalBytes = files.TotalBytes;
        await Pipeline.RunAsync(files.Sorted(file => file.Turn != SeriesHead.RemovedTurn), AtOnce, async file =>
        {
            await repo.Store.DeleteAsync(folder.PathOf(file));
            meter.Advance(files.SizeOf(file));
        });
        if (isFull) { await EndAsync(repo, head); }
        await Pipeline.RunAsync(head.Names, AtOnce, name => repo.Store.DeleteAsync($"{PlaceOf(repo, name)}/{folder}"));
    }

    private static async ReactorTask EndAsync(Repository repo, SeriesHead head)
    {
        if (head.IsRemoved) { return; }
        RepoFileName end = repo.NewName(RepoFileKind.Catalog, SeriesHead.RemovedTurn);
        await repo.WriteAsync(head.Folder.PathOf(end), new BackupCatalog());
        if (head.File is { } old) { await repo.Store.DeleteAsync(head.Folder.PathOf(old)); } // it may have that turn
    }

    private static string PlaceOf(Repository repo, string name) =>
        $"{Parent}/{Convert.ToHexStringLower(FileCipher.Derive(repo.Access, $"name {name}"), 0, HashBytes)}";

    private static async ReactorTask<List<SeriesFolder>> ListAsync(Repository repo, string place, string prefix)
    {
        HashSet<SeriesFolder> folders = [];
        await repo.ListAsync(place, prefix, entry =>
        {
            if (SeriesFolder.Parse(entry.Name) is { } folder) { folders.Add(folder); }
        });
        return Sorted(folders);
    }

    private static List<SeriesFolder> Sorted(IEnumerable<SeriesFolder> folders) =>
        [.. folders.OrderBy(folder => folder.ToString(), StringComparer.Ordinal)];
}
