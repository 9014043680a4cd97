using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;

namespace Fastblock.Roles.Client.Backups;

/// <summary>The files <c>reports/LINEAGE-SITE-NUMBER-RANDOM</c>, by which standbys tell the primary how far they are.
/// Each report has a lower number than the one before, so a site's first name counts.</summary>
internal sealed class StandbyReports
{
    private const string Folder = "reports";

    private readonly Repository _repo;
    private readonly ulong _lineage;
    private readonly List<(ulong Site, ulong Number, string Name)> _files = [];

    private StandbyReports(Repository repo, ulong lineage)
    {
        _repo = repo;
        _lineage = lineage;
    }

    public static async ReactorTask<StandbyReports> ListAsync(Repository repo, ulong lineage)
    {
        StandbyReports reports = new(repo, lineage);
        await repo.ListAsync(Folder, $"{lineage:x16}-", entry =>
        {
            if (entry.IsFolder || entry.Name.Split('-') is not [_, string site, string number, _]) { return; }
            if ((RepoFileName.Hex(site), RepoFileName.Hex(number)) is (ulong ofSite, ulong rank))
            {
                reports._files.Add((ofSite, rank, entry.Name));
            }
        });
        reports._files.Sort((one, other) => string.CompareOrdinal(one.Name, other.Name));
        return reports;
    }

    /// <returns>Null if the site has none, or is just replacing it.</returns>
    public async ReactorTask<StandbyReport?> ReadAsync(Guid cluster)
    {
        if (FilesOf(cluster) is not [var newest, ..]) { return null; }
        try { return await _repo.ReadAsync($"{Folder}/{newest.Name}", StandbyReport.Parser, FormatRules.IsValid); }
        catch (DamageException) { return null; } // its site replaces it
    }

    /// <summary>Replaces the reports of a site.</summary>
    /// <param name="report">Null = it leaves none.</param>
    public async ReactorTask SetAsync(Guid cluster, StandbyReport? report)
    {
        List<(ulong Site, ulong Number, string Name)> old = FilesOf(cluster);
        ulong site = SeriesFolder.SiteOf(cluster);
        if (report is not null)
        {
            ulong number = old is [{ Number: > 0 } newest, ..] ? newest.Number - 1 : ulong.MaxValue;
            string random = $"{_repo.Options.Draw():x16}{_repo.Options.Draw():x16}";
            string name = $"{_lineage:x16}-{site:x16}-{number:x16}-{random}";
            _ = await _repo.WriteAsync($"{Folder}/{name}", report);
            _files.Insert(0, (site, number, name));
        }
        await DeleteAsync(old);
    }

    /// <summary>Deletes the reports that have a successor, for standbys that may not delete.</summary>
    public ReactorTask PruneAsync() =>
        DeleteAsync([.. _files.GroupBy(file => file.Site).SelectMany(ofSite => ofSite.Skip(1))]);

    private async ReactorTask DeleteAsync(List<(ulong Site, ulong Number, string Name)> old)
    {
        try
        {
            // The oldest first: a lock lets go of them in that order.
            for (int i = old.Count - 1; i >= 0; i--)
            {
                await _repo.Store.DeleteAsync($"{Folder}/{old[i].Name}");
                _ = _files.Remove(old[i]);
            }
        }
        catch (StoreException error) when (error.Fault is StoreFault.Denied) { } // the new one counts all the same
    }

    private List<(ulong Site, ulong Number, string Name)> FilesOf(Guid cluster) =>
        _files.FindAll(file => file.Site == SeriesFolder.SiteOf(cluster));
}
