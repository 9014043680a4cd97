using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Sites;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>Tells what has become of the volumes of series, by the descriptions of the clusters that wrote them.
/// </summary>
internal sealed class VolumeFates
{
    /// <summary>By site; looked up only.</summary>
    private readonly Dictionary<ulong, Living> _sites = [];

    private sealed record Living(long TakenMillis, HashSet<ulong> Lineages, HashSet<string> Names);

    public static async ReactorTask<VolumeFates> ReadAsync(Repository repo)
    {
        VolumeFates fates = new();
        foreach (ulong site in await SiteFiles.SitesAsync(repo))
        {
            try
            {
                if (await SiteFiles.ReadAsync(repo, site) is { } view) { fates._sites[site] = LivingOf(view, repo); }
            }
            catch (DamageException damage) { Notice.Tell($"a description is damaged: {damage.Message}"); }
        }
        return fates;
    }

    /// <returns>live, deleted, or replaced by a volume with another series; empty if that is not known.</returns>
    public string Of(SeriesHead head)
    {
        if (!_sites.TryGetValue(head.Folder.Site, out Living? living) || head.Listed is not [.., CatalogEntry last])
        {
            return "";
        }
        if (living.Lineages.Contains(head.Folder.Lineage) || last.TakenMs > living.TakenMillis) { return "live"; }
        return head.Names.Any(living.Names.Contains) ? "replaced" : "deleted";
    }

    private static Living LivingOf(SiteView site, Repository repo) => new(site.Description.TakenMs,
        [.. site.SeriesIn(repo).Where(series => site.ImagesOf(series).Count > 0).Select(series => series.Lineage)],
        [.. site.Description.Images.Select(image => $"{site.NameOf(image)}")]);
}
