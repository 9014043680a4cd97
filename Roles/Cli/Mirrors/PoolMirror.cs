using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Access;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Client.Sites;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Mirrors;

/// <summary>One run of a command about all mirrored volumes of a pool. A volume that fails stops no other.</summary>
/// <param name="pool">Null = the whole site.</param>
internal sealed class PoolMirror(CopyRun run, string? pool)
{
    /// <summary>Volumes at once. Most of their time is spent waiting for a worker.</summary>
    private const int AtOnce = 16;

    /// <summary>Most images that a refusal names.</summary>
    private const int MaxNamed = 8;

    private readonly List<(string Text, Action<Utf8JsonWriter> Fields)> _results = [];
    private readonly List<(string Name, OperatorException Error)> _failures = [];

    private ClusterMap Map => run.Calls.Mon.Map;

    private string Scope => pool is null ? "all pools" : $"pool '{pool}'";

    public async ReactorTask AddAsync(string from)
    {
        RepoRecord record = BackupQueries.RepoOf(await BackupQueries.SetupAsync(run.Step()), from).Record;
        List<SeriesStatus> present = await BackupQueries.SeriesAsync(run.Step(), new() { Repo = record.Id });
        HashSet<ulong> lineages = [.. present.Select(one => one.Record.Lineage)];
        List<FollowedPool> followed = [];
        List<FollowedVolume> volumes = await WithRepoAsync(from, async repo =>
        {
            SiteView primary = await SiteChoice.ChooseAsync(repo, run.Parsed, pool, except: Map.Cluster!.Uuid);
            if (pool is null) { await new SiteHandover(run, primary).AddPoolsAsync(); }
            foreach (string name in pool is null ? primary.Description.Pools.Select(one => one.Name) : [pool])
            {
                MirrorRecord? earlier = record.Followed.FirstOrDefault(one => one.Name == name)?.Mirror;
                MirrorRecord settings = new(MirrorOptions.SettingsOf(run.Parsed, "", earlier)) { Name = "" };
                settings.WholeSite = pool is null || earlier is { WholeSite: true };
                followed.Add(new() { Cluster = primary.Description.Cluster, Name = name, Mirror = settings });
            }
            return followed.SelectMany(one => FollowedVolume.ListNew(repo, primary, one, lineages)).ToList();
        });
        if (volumes.Select(one => one.WhyNotIn(Map)).FirstOrDefault(why => why is not null) is { } obstacle)
        {
            throw new OperatorException(ExitCode.Exists,
                $"no mirror was added: {obstacle}{(pool is null ? "" : ", or give --pool")}");
        }
        foreach (FollowedPool one in followed) { await FollowAsync(record.Id, one); }
        foreach (FollowedVolume volume in volumes)
        {
            ControlReply reply = await run.Calls.TryAsync(new() { MirrorChange = volume.ToRequest(record.Id) });
            // A worker may have been quicker.
            if (reply.Status is not ControlStatus.StatusExists) { _ = MonCalls.Accepted(reply, volume.Mirror.Name); }
            string name = volume.Mirror.Name;
            _results.Add(($"mirror '{name}' added", json => json.WriteString("name", name)));
        }
        Notice.Tell(BackupQueries.WhyNoWorker(await BackupQueries.SetupAsync(run.Step()), record));
        Finish($"site '{followed[0].Mirror.Site}' mirrors each volume of {Scope} that has a plan, also future ones"
            + (pool is null ? "; repeat the command for a new pool" : ""));
    }

    public async ReactorTask RunAsync(Func<MirrorRun, ReactorTask> body)
    {
        await ForEachAsync(await ListAsync(MirrorList.IsMirrored), body);
        Finish();
    }

    public async ReactorTask RemoveAsync(Func<MirrorRun, ReactorTask> body)
    {
        bool wasFollowed = await UnfollowAsync();
        await ForEachAsync(await ListAsync(one => one.Record.Role is not SeriesRole.Primary, wasFollowed), body);
        Finish();
    }

    public async ReactorTask PromoteAsync(Func<MirrorRun, ReactorTask> body, bool force)
    {
        List<SeriesStatus> volumes = await ListAsync(MirrorList.IsMirrored);
        (SiteHandover? handover, string? trouble) = (null, null);
        if (pool is null)
        {
            SitePlan.RequireTerminal(run.Parsed);
            (handover, trouble) = await new FormerPrimary(run, volumes).ReadAsync(await ReposAsync(), force);
        }
        foreach (SeriesStatus removed in volumes.FindAll(one => handover?.IsRemoved(one.Record) is true))
        {
            Notice.Tell($"'{removed.Name}' stays a standby, since the other site has removed it");
            _ = volumes.Remove(removed);
        }
        foreach (string one in PoolsOf(volumes))
        {
            await (handover is null ? AdoptPlansAsync(one, volumes) : handover.AddPlansOfAsync(one));
        }
        await ForEachAsync(volumes, body);
        // Until all are promoted, the other site may go on as the primary, and make new volumes.
        if (_failures.Count == 0)
        {
            try
            {
                if (trouble is not null) { throw new OperatorException(ExitCode.Failed, trouble); }
                if (handover is not null) { await handover.AddSettingsAsync(); }
                _ = await UnfollowAsync();
            }
            catch (OperatorException)
            {
                Finish(); // no later run can tell the recovery points
                throw;
            }
        }
        else if (pool is null)
        {
            Notice.Tell("the settings wait until each volume is promoted or removed: repeat the command");
        }
        bool hasClients = handover is { HasClients: true } && _failures.Count == 0;
        Finish(keyCommand: hasClients ? AuthRefreshCommand.MoveLineOf(Map.Cluster!) : null);
    }

    /// <summary>Demotes or rejoins, and then follows the pool at the other site.</summary>
    public async ReactorTask HandOverAsync(Func<MirrorRun, ReactorTask> body, bool needsAll)
    {
        if (needsAll)
        {
            RequireAllMirrored(await ListAsync(one => MirrorList.IsMirrored(one) || one.Rules is not null,
                mayBeEmpty: true));
        }
        // A lost primary may not have heard of a standby that the other site has promoted.
        await ForEachAsync(await ListAsync(one => MirrorList.IsMirrored(one) || (!needsAll && one.Rules is not null)),
            body);
        foreach (SeriesStatus standby in (await ListAsync(MirrorList.IsMirrored))
            .Where(one => one.Record.Role is SeriesRole.Standby && Covers(PoolOf(one)))
            .DistinctBy(one => (one.Repo, PoolOf(one))))
        {
            await FollowPrimaryAsync(standby);
        }
        Finish();
    }

    private static string PoolOf(SeriesStatus series) => series.Name.Split('/')[0];

    private bool Covers(string name) => pool is null || name == pool;

    /// <summary>Lists the covered pools that have images of these volumes.</summary>
    private SortedSet<string> PoolsOf(List<SeriesStatus> volumes)
    {
        IEnumerable<string> used = volumes.SelectMany(one => one.Record.Base?.Images ?? [])
            .Select(image => Map.FullName(new ImageId(image)).Split('/')[0]);
        return new(pool is null ? used.Concat(volumes.Select(PoolOf)) : [pool], StringComparer.Ordinal);
    }

    private async ReactorTask<List<RepoRecord>> ReposAsync()
    {
        string? name = run.Parsed.GetValue(MirrorOptions.Repo);
        return [.. (await BackupQueries.SetupAsync(run.Step())).Repos.Select(one => one.Record)
            .Where(repo => (name ?? repo.Name) == repo.Name)];
    }

    private async ReactorTask<List<SeriesStatus>> ListAsync(Func<SeriesStatus, bool> isMeant, bool mayBeEmpty = false)
    {
        string? repo = run.Parsed.GetValue(MirrorOptions.Repo);
        List<SeriesStatus> all = await BackupQueries.SeriesAsync(run.Step(), new() { Name = pool ?? "" });
        all = all.FindAll(one => (repo ?? one.Repo) == one.Repo && isMeant(one) && !IsInTrash(one.Record));
        return all.Count > 0 || mayBeEmpty ? all : throw new OperatorException(ExitCode.NotFound,
            $"there is no such mirror in {Scope}: 'fastblock mirror ls' lists them");

        bool IsInTrash(SeriesRecord series) =>
            Map.TryGetImage(new(series.Image), out ImageInfo? image) && !image.IsNamed;
    }

    /// <summary>Refuses a switch that would leave an image of the pool behind.</summary>
    /// <param name="volumes">Those with a mirror or a plan.</param>
    private void RequireAllMirrored(List<SeriesStatus> volumes)
    {
        HashSet<ulong> mirrored = ImagesOf(MirrorList.IsMirrored);
        HashSet<ulong> failing = ImagesOf(one => one.Record.State.Standbys is [_, ..] sites
            && sites.All(site => site.Trouble.Length > 0));
        SortedSet<string> pools = PoolsOf(volumes);
        Refuse(image => !mirrored.Contains(image.Id.Value), "have no known standby",
            "wait for the next backup of a new image, mirror a new pool, or demote the volumes one by one");
        Refuse(image => failing.Contains(image.Id.Value), "have failing standbys", MirrorSwitch.FailingAdvice);
        Refuse(image => image.HasWriters, "have writers", "stop them, or run 'fastblock image fence' for dead ones");

        HashSet<ulong> ImagesOf(Func<SeriesStatus, bool> isMeant) =>
            [.. volumes.Where(isMeant).SelectMany(one => one.Record.Base?.Images ?? [])];

        void Refuse(Func<ImageInfo, bool> isLeft, string why, string advice)
        {
            string[] names = [.. Map.Images.Where(one => one is { IsNamed: true, IsEmptied: false, IsStandby: false })
                .Where(isLeft).Select(image => Map.FullName(image.Id))
                .Where(name => pools.Contains(name.Split('/')[0]))];
            if (names.Length == 0) { return; }
            string more = names.Length > MaxNamed ? $", and {names.Length - MaxNamed} more" : "";
            throw new OperatorException(ExitCode.WrongState, $"nothing was demoted, since these images {why}: "
                + $"{string.Join(", ", names.Take(MaxNamed))}{more}; {advice}");
        }
    }

    /// <summary>Gives a pool without a plan that of the primary's pool. Each volume would otherwise get its own, and
    /// new ones none.</summary>
    private async ReactorTask AdoptPlansAsync(string name, List<SeriesStatus> volumes)
    {
        BackupSetupResult setup = await BackupQueries.SetupAsync(run.Step());
        if (!Map.TryGetPool(name, out PoolInfo? own)) { return; }
        foreach (IGrouping<ulong, PlanRules> ofRepo in volumes.Where(one => PoolOf(one) == name)
            .Select(one => one.Record)
            .Where(one => one is { Image: not 0, Role: not SeriesRole.Primary, State.Rules: not null })
            .GroupBy(one => one.Repo, one => one.State.Rules))
        {
            if (setup.Plans.Any(one => one.Record.Repo == ofRepo.Key && one.Target == name)) { continue; }
            PlanRules usual = ofRepo.CountBy(rules => rules).MaxBy(one => one.Value).Key;
            PlanRecord plan = new() { Repo = ofRepo.Key, Pool = own.Id.Value, Rules = usual };
            // A promotion must not fail for a plan.
            ControlReply reply = await run.Calls.TryAsync(new() { PlanChange = new() { Plan = plan } });
            Notice.Tell(reply.Status is ControlStatus.StatusOk ? null : $"pool '{name}' got no plan: {reply.Text}");
        }
    }

    /// <summary>Follows the pool that has a standby's volume at the site which takes over.</summary>
    private async ReactorTask FollowPrimaryAsync(SeriesStatus standby)
    {
        (SeriesRecord series, string own) = (standby.Record, PoolOf(standby));
        ulong site = UuidBytes.TryRead(series.State.Heir, out Guid heir) && heir != Guid.Empty
            ? SeriesFolder.SiteOf(heir) : SeriesFolder.Parse(series.Folder)?.Site ?? 0;
        FollowedPool? followed = await WithRepoAsync(standby.Repo, async repo =>
        {
            SiteView? other = await SiteFiles.ReadAsync(repo, site);
            SiteSeries? same = other?.SeriesIn(repo).Find(one => one.Lineage == series.Lineage);
            return same is not null && other!.NameOf(same.Image, same.Group) is { } name
                ? new FollowedPool { Cluster = other.Description.Cluster, Name = name.Pool } : null;
        });
        if (followed is null)
        {
            Notice.Tell($"the other site has not described pool '{own}' yet, so its new volumes are not mirrored: run "
                + $"'fastblock mirror add {own}' later");
            return;
        }
        followed.Mirror = new(series.Mirror) { Pool = followed.Name == own ? series.Mirror.Pool : own };
        followed.Mirror.WholeSite = pool is null;
        await FollowAsync(series.Repo, followed);
    }

    private async ReactorTask FollowAsync(ulong repo, FollowedPool followed)
    {
        MirrorRecord mirror = new(followed.Mirror) { Name = followed.Name };
        MirrorChangeRequest request =
            new() { Change = MirrorChange.Follow, Repo = repo, Cluster = followed.Cluster, Mirror = mirror };
        _ = await run.Calls.AskAsync(new() { MirrorChange = request },
            $"new volumes of pool '{followed.Name}' are not mirrored");
    }

    /// <returns>False if the pool has followed none.</returns>
    private async ReactorTask<bool> UnfollowAsync()
    {
        List<(ulong Repo, string Pool)> followed = [.. (await ReposAsync())
            .SelectMany(repo => repo.Followed, (repo, one) => (repo.Id, Pool: MirrorRules.PoolOf(one)))
            .Where(one => Covers(one.Pool)).Distinct()];
        foreach ((ulong repo, string name) in followed)
        {
            MirrorChangeRequest request =
                new() { Change = MirrorChange.Unfollow, Repo = repo, Mirror = new() { Pool = name } };
            _ = await run.Calls.AskAsync(new() { MirrorChange = request }, $"pool '{name}' still gets new standbys");
        }
        return followed.Count > 0;
    }

    private async ReactorTask ForEachAsync(List<SeriesStatus> volumes, Func<MirrorRun, ReactorTask> body)
    {
        await Pipeline.RunAsync(volumes, AtOnce, async series =>
        {
            MirrorRun mirror = new(run, ImageSpec.Parse(series.Name)) { Series = series.Record.Id, Results = _results };
            try { await body(mirror); }
            catch (OperatorException error) { _failures.Add((series.Name, mirror.WithAftermath(error))); }
        });
    }

    private async ReactorTask<T> WithRepoAsync<T>(string name, Func<Repository, ReactorTask<T>> work) =>
        await RepoSession.UseAsync(run.Reactor, await RepoSession.AccessAsync(run.Step(), name), work);

    /// <param name="keyCommand">Points the key files of the other site to this one.</param>
    private void Finish(string? summary = null, string? keyCommand = null)
    {
        if (keyCommand is not null) { summary = $"key files of the other site work here after:\n    {keyCommand}"; }
        CommandOutput.Print(run.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("pool", pool);
            json.WriteString("key_command", keyCommand ?? "");
            json.WriteStartArray("volumes");
            foreach ((_, Action<Utf8JsonWriter> fields) in _results)
            {
                json.WriteStartObject();
                fields(json);
                json.WriteEndObject();
            }
            json.WriteEndArray();
            json.WriteEndObject();
        }, output => _results.Select(one => one.Text).Order(StringComparer.Ordinal).Append(summary).OfType<string>()
            .ToList().ForEach(output.WriteLine));
        if (_failures.Count == 0) { return; }
        throw new OperatorException(_failures[0].Error.Code, $"it has failed for {_failures.Count} of the volumes:"
            + string.Concat(_failures.Select(one => $"\n  {one.Name}: {one.Error.Message}")));
    }
}
