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
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Client.Sites;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Mirrors;

/// <summary>Finds the description of the one site that this cluster follows. A complete promotion ends that, so a later
/// run brings back no right that was taken away since.</summary>
/// <param name="volumes">The mirrored ones.</param>
internal sealed class FormerPrimary(CopyRun run, List<SeriesStatus> volumes)
{
    /// <returns>The handover, or why there is none although there should be. A promotion needs no repository.</returns>
    public async ReactorTask<(SiteHandover?, string?)> ReadAsync(List<RepoRecord> repos, bool force)
    {
        if (FindSource(repos) is not (string name, ulong site))
        {
            Notice.Tell("no settings are taken over, since this cluster follows no pool of another site");
            return (null, null);
        }
        try
        {
            RepoAccess access = await RepoSession.AccessAsync(run.Step(), name);
            SiteView other = await RepoSession.UseAsync(run.Reactor, access, repo => AwaitAsync(repo, site, force));
            return (new SiteHandover(run, other), null);
        }
        catch (OperatorException error)
        {
            return (null, $"{SiteHandover.Promoted}: {error.Message}; repeat the command, or do without them by "
                + "'fastblock mirror rm --all'");
        }
    }

    private static (string Repo, ulong Site)? FindSource(List<RepoRecord> repos)
    {
        IEnumerable<(string Repo, ulong Site)> all = repos.SelectMany(repo => repo.Followed, (repo, pool) =>
            (repo.Name, UuidBytes.TryRead(pool.Cluster, out Guid uuid) ? SeriesFolder.SiteOf(uuid) : 0));
        return all.DistinctBy(one => one.Site).ToList() switch
        {
            [] => null,
            [var only] => only,
            _ => throw new OperatorException(ExitCode.Usage, "this cluster mirrors several sites: promote each pool"),
        };
    }

    /// <summary>A planned switch waits for a description from after the demotion. An earlier one may have a right that
    /// was revoked just before.</summary>
    private async ReactorTask<SiteView> AwaitAsync(Repository repo, ulong site, bool force)
    {
        // An earlier run may have promoted some.
        HashSet<ulong> lineages = [.. volumes.Select(one => one.Record)
            .Where(one => one.Role is not SeriesRole.Primary || one.Mirror?.Inherited.Length > 0)
            .Select(one => one.Lineage)];
        long deadline = run.Reactor.NowNanos + run.Calls.TimeoutNanos;
        while (true)
        {
            SiteView other = await SiteFiles.ReadAsync(repo, site)
                ?? throw new OperatorException(ExitCode.NotFound, "the other site has left no description");
            bool isOld = other.SeriesIn(repo).Exists(one =>
                one.Role is SeriesRole.Primary && lineages.Contains(one.Lineage) && other.ImagesOf(one).Count > 0);
            if (force || !isOld) { return other; }
            if (run.Reactor.NowNanos >= deadline)
            {
                throw new OperatorException(ExitCode.Timeout, "the description is older than the demotion");
            }
            await run.Reactor.Delay(Units.NanosPerSecond / 2);
        }
    }
}
