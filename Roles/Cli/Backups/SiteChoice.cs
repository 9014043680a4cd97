using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Sites;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>Finds the description that a command means. It never guesses between clusters.</summary>
internal static class SiteChoice
{
    public static Option<string?> Cluster { get; } = new("--cluster")
    {
        Description = "With a whole pool or site: the id of its cluster, if the repository has several.",
        HelpName = "ID",
    };

    /// <param name="pool">Only clusters with backups of this pool count; null = with any.</param>
    /// <param name="except">A cluster that counts only if it is named; null = none.</param>
    public static async ReactorTask<SiteView> ChooseAsync(Repository repo, ParseResult parsed, string? pool,
        Guid? except)
    {
        List<ulong> sites = await SiteFiles.SitesAsync(repo);
        bool isNamed = parsed.GetValue(Cluster) is not null;
        if (isNamed) { sites = sites.FindAll(SeriesFolder.SiteOf(NamedIn(parsed)).Equals); }
        else if (except is { } own) { _ = sites.Remove(SeriesFolder.SiteOf(own)); }
        List<SiteView> found = [];
        foreach (ulong site in sites)
        {
            if (await ReadAsync(repo, site) is { } view && (isNamed || HasBackups(view, repo, pool)))
            {
                found.Add(view);
            }
        }
        return found switch
        {
            [SiteView only] => only,
            [] => throw new OperatorException(ExitCode.NotFound, $"{repo.Store.Location} describes no "
                + $"{(except is null || isNamed ? "" : "other ")}cluster with backups"
                + $"{(pool is null ? "" : $" of a pool '{pool}'")}: a description follows a change within seconds, "
                + "and 'fastblock backup ls' lists the single volumes"),
            _ => throw new OperatorException(ExitCode.Usage, "several clusters have backups there. Choose one:"
                + string.Concat(found.Select(one => $"\n  --cluster {one.Cluster}  {one.Summary}"))),
        };
    }

    private static Guid NamedIn(ParseResult parsed) => Guid.TryParse(parsed.GetValue(Cluster), out Guid id) ? id
        : throw new OperatorException(ExitCode.Usage, "--cluster needs the id of a cluster, as in 'fastblock status'");

    private static bool HasBackups(SiteView site, Repository repo, string? pool) => site.SeriesIn(repo).Exists(series =>
        series.Role is SeriesRole.Primary
        && (pool is null || site.ImagesOf(series).Exists(image => site.NameOf(image).Pool == pool)));

    private static async ReactorTask<SiteView?> ReadAsync(Repository repo, ulong site)
    {
        try { return await SiteFiles.ReadAsync(repo, site); }
        catch (DamageException damage)
        {
            throw new OperatorException(damage.Code, $"the description of a cluster is damaged: {damage.Message}; "
                + "choose another with --cluster, or name single volumes, which 'fastblock backup ls' lists");
        }
    }
}
