using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Backups;

/// <summary>The files <c>standbys/LINEAGE-SITE-RANDOM</c>, by which clusters say that they mirror a lineage.</summary>
internal sealed class StandbyMarkers(Repository repo, ulong lineage)
{
    public const int MaxSites = 16;

    private const string Folder = "standbys";
    private const int MaxRead = 256, NameChars = 16 + 1 + 16 + 1 + 32;

    private readonly List<(string Name, StandbyMarker? Marker)> _files = [];

    /// <summary>The clusters that are, or were, standbys.</summary>
    public List<SiteName> Sites => [.. Markers.Select(one => one.Site).Where(site => site.Name.Length > 0)
        .DistinctBy(site => site.Cluster).Take(MaxSites)];

    private IEnumerable<StandbyMarker> Markers => _files.Select(file => file.Marker).OfType<StandbyMarker>();

    /// <summary>Lists the lineages that have any marker.</summary>
    public static async ReactorTask<HashSet<ulong>> LineagesAsync(Repository repo)
    {
        HashSet<ulong> lineages = [];
        await repo.ListAsync(Folder, "", entry =>
        {
            if (IsMarker(entry) && RepoFileName.Hex(entry.Name.AsSpan(0, 16)) is { } one) { lineages.Add(one); }
        });
        return lineages;
    }

    public static async ReactorTask<StandbyMarkers> ReadAsync(Repository repo, ulong lineage)
    {
        (StandbyMarkers all, SortedSet<string> names) = (new(repo, lineage), new(StringComparer.Ordinal));
        await repo.ListAsync(Folder, $"{lineage:x16}-", entry => _ = IsMarker(entry) && names.Add(entry.Name));
        foreach (string name in names.Take(MaxRead))
        {
            StandbyMarker? marker;
            try { marker = await repo.ReadAsync($"{Folder}/{name}", StandbyMarker.Parser, FormatRules.IsValid); }
            catch (DamageException) { marker = null; } // its cluster replaces it
            all._files.Add((name, marker));
        }
        return all;
    }

    /// <summary>True if the folder's cluster has become a standby since it wrote there.</summary>
    public bool HasEnded(SeriesFolder folder) => Markers.Any(marker => marker.Ended.Contains(folder.ToString()));

    public bool Has(StandbyMarker marker) => Markers.Contains(marker);

    /// <summary>Replaces the marker of a cluster.</summary>
    /// <param name="marker">Null = the cluster mirrors the lineage no more.</param>
    public async ReactorTask SetAsync(Guid cluster, StandbyMarker? marker)
    {
        string prefix = $"{lineage:x16}-{SeriesFolder.SiteOf(cluster):x16}-";
        List<string> old = [.. _files.Select(file => file.Name)
            .Where(name => name.StartsWith(prefix, StringComparison.Ordinal))];
        _files.RemoveAll(file => old.Contains(file.Name));
        if (marker is not null)
        {
            _files.Add(($"{prefix}{repo.Options.Draw():x16}{repo.Options.Draw():x16}", marker));
            await repo.WriteAsync($"{Folder}/{_files[^1].Name}", marker);
        }
        foreach (string name in old) { await repo.Store.DeleteAsync($"{Folder}/{name}"); }
    }

    /// <summary>Removes the marker of a cluster. A former primary leaves one without a name, or its folders would count
    /// as those of a second primary.</summary>
    public async ReactorTask LeaveAsync(Guid cluster)
    {
        List<string> own = [.. (await SeriesIndex.FoldersAsync(repo, lineage))
            .Where(folder => folder.Site == SeriesFolder.SiteOf(cluster)).Select(folder => folder.ToString())];
        await SetAsync(cluster, own.Count == 0 ? null
            : new StandbyMarker { Site = new SiteName { Cluster = UuidBytes.ToBytes(cluster) }, Ended = { own } });
        await (await StandbyReports.ListAsync(repo, lineage)).SetAsync(cluster, null);
    }

    /// <summary>Takes the name from the marker of a lost cluster. Only that cluster can say that further folders have
    /// ended.</summary>
    public async ReactorTask ForgetAsync(Guid cluster)
    {
        SiteName nameless = new() { Cluster = UuidBytes.ToBytes(cluster) };
        List<string> ended =
            [.. Markers.Where(one => one.Site.Cluster == nameless.Cluster).SelectMany(one => one.Ended).Distinct()];
        await SetAsync(cluster, ended.Count == 0 ? null : new StandbyMarker { Site = nameless, Ended = { ended } });
        await (await StandbyReports.ListAsync(repo, lineage)).SetAsync(cluster, null);
    }

    private static bool IsMarker(StoreEntry entry) => entry is { IsFolder: false, Name.Length: NameChars }
        && entry.Name.All(c => c == '-' || char.IsAsciiHexDigitLower(c));
}
