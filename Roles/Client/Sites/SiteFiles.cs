using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;

namespace Fastblock.Roles.Client.Sites;

/// <summary>The files <c>sites/SITE/NUMBER-RANDOM</c> of one cluster. The last name has its description.</summary>
internal sealed class SiteFiles
{
    private const string Parent = "sites";

    /// <summary>Files that a reader tries while a worker keeps replacing them.</summary>
    private const int MaxAttempts = 4;

    private readonly Repository _repo;
    private readonly ulong _site;
    private readonly SortedSet<string> _names = new(StringComparer.Ordinal);

    private SiteFiles(Repository repo, ulong site)
    {
        _repo = repo;
        _site = site;
    }

    /// <summary>Null if the cluster has left no description.</summary>
    public string? Head => _names.Max;

    private string Folder => $"{Parent}/{_site:x16}";

    /// <summary>Lists the clusters that have left a description, as in <see cref="SeriesFolder.Site"/>.</summary>
    public static async ReactorTask<List<ulong>> SitesAsync(Repository repo)
    {
        SortedSet<ulong> sites = [];
        await repo.ListAsync(Parent, "", entry =>
        {
            if (entry is { IsFolder: true, Name.Length: 16 } && RepoFileName.Hex(entry.Name) is { } site)
            {
                _ = sites.Add(site);
            }
        });
        return [.. sites];
    }

    public static async ReactorTask<SiteFiles> ListAsync(Repository repo, ulong site)
    {
        SiteFiles files = new(repo, site);
        await repo.ListAsync(files.Folder, "", entry =>
        {
            if (!entry.IsFolder && NumberOf(entry.Name) is not null) { _ = files._names.Add(entry.Name); }
        });
        return files;
    }

    /// <returns>Null if the cluster has left no description.</returns>
    /// <exception cref="DamageException">It is damaged.</exception>
    public static async ReactorTask<SiteView?> ReadAsync(Repository repo, ulong site)
    {
        for (int attempt = 1; ; attempt++)
        {
            SiteFiles files = await ListAsync(repo, site);
            try { return await files.ReadHeadAsync() is { } description ? new SiteView(description) : null; }
            catch (DamageException) when (attempt < MaxAttempts) { }
        }
    }

    public async ReactorTask<SiteDescription?> ReadHeadAsync() => Head is null ? null
        : await _repo.ReadAsync($"{Folder}/{Head}", SiteDescription.Parser,
            description => SiteView.IsValid(description, _site), FormatRules.MaxDescriptionBytes);

    /// <summary>Writes a description that was taken after this listing, and deletes the listed ones.</summary>
    public async ReactorTask ReplaceAsync(SiteDescription description)
    {
        // By its time, the file of a frozen worker ranks below newer ones. The listing covers a clock set back.
        ulong number = Math.Max((ulong)description.TakenMs, Head is null ? 0 : NumberOf(Head)!.Value + 1);
        string name = $"{number:x16}-{_repo.Options.Draw():x16}{_repo.Options.Draw():x16}";
        _ = await _repo.WriteAsync($"{Folder}/{name}", description, FormatRules.MaxDescriptionBytes);
        try
        {
            await Pipeline.RunAsync(_names, 1, old => _repo.Store.DeleteAsync($"{Folder}/{old}"));
        }
        catch (StoreException error) when (error.Fault is StoreFault.Denied) { } // the new one counts all the same
    }

    private static ulong? NumberOf(string name) =>
        name.Split('-') is [{ Length: 16 } number, { Length: 32 } random] && random.All(char.IsAsciiHexDigitLower)
            && RepoFileName.Hex(number) is < long.MaxValue and ulong value ? value : null;
}
