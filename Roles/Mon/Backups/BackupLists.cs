using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>Lists repositories, plans, workers and series, as far as a key may see them.</summary>
internal sealed class BackupLists(MonFacts facts, SeriesTargets targets)
{
    private readonly SeriesViews _views = new(facts, targets);
    private readonly Lateness _lateness = new(facts, targets);

    private ClusterMap Map => facts.Map;
    private BackupTable Table => facts.Store.Backups;

    public async ReactorTask<BackupSetupResult> SetupAsync(MapView view, LeaderTime now)
    {
        BackupSetupResult result = new();
        result.Repos.AddRange(Table.Repos.Values
            .Select(repo => new RepoStatus
            {
                Record = repo,
                Trouble = _lateness.TroubleOf(repo) ?? "",
                SiteTrouble = view.SeesAll ? facts.Workers.WhyNotDescribed(repo, now.Nanos) ?? "" : "",
            }));
        result.Plans.AddRange(Table.Plans.Values.Where(plan => targets.Exists(plan) && IsSeen(plan, view))
            .Select(plan => new PlanStatus { Record = plan, Target = SeriesTargets.NameOf(Map, plan) }));
        result.Workers.AddRange(facts.Workers.Alive(now.Nanos).OrderBy(one => one.Host, StringComparer.Ordinal)
            .Select(worker => new WorkerStatus { Host = worker.Host, Jobs = (uint)worker.Jobs.Count }));
        Dictionary<ulong, RepoStatus> repos = result.Repos.ToDictionary(one => one.Record.Id); // looked up only
        Dictionary<ulong, PlanStatus> plans = result.Plans.ToDictionary(one => one.Record.Id); // looked up only
        foreach (SeriesRecord series in Table.Series.Values)
        {
            if (facts.Steps.IsDue(2)) { await facts.Steps.RestAsync(); }
            if (!targets.Exists(series)) { continue; }
            RepoStatus repo = repos[series.Repo];
            repo.Series++;
            repo.StoredBytes = Math.Min(repo.StoredBytes + series.State.StoredBytes, long.MaxValue / 2);
            if (targets.RulesOf(series) is not null && plans.GetValueOrDefault(targets.PlanOf(series)!.Id) is { } plan)
            {
                plan.Series++;
                plan.Late += _lateness.WhyLate(series, now) is null ? 0u : 1;
            }
        }
        return result;
    }

    /// <param name="key">Null = the caller may do everything.</param>
    public async ReactorTask<SeriesListResult> SeriesAsync(SeriesListRequest request, ClientInfo? key, LeaderTime now)
    {
        MapView view = key is null ? MapView.All : MapView.Of(key);
        IEnumerable<SeriesRecord> all = request.Id == 0 ? Table.Series.Values
            : Table.Series.TryGetValue(request.Id, out SeriesRecord? only) ? [only] : [];
        ulong member = request.Name.Split('/') is [string pool, string name]
            && Map.TryGetImage(pool, name, out ImageInfo? image) ? image.Id.Value : 0;
        SeriesListResult page = new();
        int bytes = 0;
        foreach (SeriesRecord series in all)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!IsMeant(series, request, member) || !targets.Exists(series) || !IsSeen(series, view)) { continue; }
            page.More = page.Series.Count >= MonLimits.ItemsListed || bytes >= MonLimits.ListedBytes;
            if (page.More) { break; }
            page.Series.Add(StatusOf(series, key, now));
            bytes += page.Series[^1].CalculateSize();
        }
        return page;
    }

    /// <summary>A key that only uses images learns no host, location or other site. Any text of a worker may name
    /// these.</summary>
    public SeriesStatus StatusOf(SeriesRecord series, ClientInfo? key, LeaderTime now)
    {
        SeriesStatus status = _views.StatusOf(series, now);
        if (key is null || (key.May != 0 && !TenantPart.OfKey(Map, key).IsTenant)) { return status; }
        SeriesRecord record = status.Record = series.Clone();
        SeriesState state = record.State;
        (status.Host, status.Late) = ("", Hide(status.Late, "no job has succeeded in time"));
        (record.Folder, record.Worker, record.Mirror) = ("", ByteString.Empty, null);
        record.Trouble = Hide(record.Trouble, "its last job has failed");
        state.Damage = Hide(state.Damage, "a backup is damaged");
        state.Lost = Hide(state.Lost, "a series was given up");
        state.Differs = Hide(state.Differs, "a backup differs from its snapshot");
        (state.Catalog, state.Manifest, state.Warning, state.Split, state.Heir) = ("", "", "", "", ByteString.Empty);
        state.Standbys.Clear();
        return status;

        static string Hide(string text, string instead) => text.Length == 0 ? "" : $"{instead}: ask an administrator";
    }

    /// <param name="member">The image with the name that is asked for; 0 = none.</param>
    private bool IsMeant(SeriesRecord series, SeriesListRequest request, ulong member)
    {
        if (series.Id <= request.After || (request.Repo != 0 && series.Repo != request.Repo)
            || (request.Folder.Length > 0 && series.Folder != request.Folder))
        {
            return false;
        }
        if (request.Name.Length == 0 || targets.ImagesOf(series).Contains(member)) { return true; }
        string name = SeriesTargets.NameOf(Map, series);
        // An image in the trash has given its name up.
        return (name == request.Name && (series.Image == 0 || member == 0)) || name.Split('/')[0] == request.Name;
    }

    private static bool IsSeen(PlanRecord plan, MapView view) => plan is { Image: 0, Group: 0 }
        ? view.Sees(new PoolId(plan.Pool)) : view.Sees(new PoolId(plan.Pool), new ImageId(plan.Image));

    private bool IsSeen(SeriesRecord series, MapView view) => view.SeesAll
        || (targets.ImagesOf(series) is { Count: > 0 } images
            ? images.All(id => targets.FindImage(id) is { } image && view.Sees(image.Pool, image.Id))
            : view.SeesWhole(new PoolId(Map.Snapshots.Groups.GetValueOrDefault(series.Group)?.Pool ?? 0)));
}
