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
        result.Repos.AddRange(Table.Repos.Values.Select(repo => new RepoStatus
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
            // The sizes come from workers, so their sum must not overflow.
            repo.StoredBytes = Math.Min(repo.StoredBytes + series.State.StoredBytes, long.MaxValue / 2);
            if (targets.RulesOf(series) is not null && plans.GetValueOrDefault(targets.PlanOf(series)!.Id) is { } plan)
            {
                plan.Series++;
                if (_lateness.WhyLate(series, now) is not null) { plan.Late++; }
            }
        }
        return result;
    }

    public async ReactorTask<SeriesListResult> SeriesAsync(SeriesListRequest request, Rights rights, LeaderTime now)
    {
        MapView view = rights.View;
        ulong member = ImageNamed(request.Name);
        SeriesListResult page = new();
        int bytes = 0;
        foreach (SeriesRecord series in WithId(request.Id))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!IsMeant(series, request, member) || !targets.Exists(series) || !IsSeen(series, view)) { continue; }
            page.More = page.Series.Count >= MonLimits.ItemsListed || bytes >= MonLimits.ListedBytes;
            if (page.More) { break; }
            page.Series.Add(StatusOf(series, rights, now));
            bytes += page.Series[^1].CalculateSize();
        }
        return page;
    }

    /// <summary>Describes a series. A tenant, or a key that only uses images, learns no host, location or other site.
    /// </summary>
    public SeriesStatus StatusOf(SeriesRecord series, Rights rights, LeaderTime now)
    {
        SeriesStatus status = _views.StatusOf(series, now);
        bool seesAll = rights is not KeyRights(var key) || (key.May != 0 && !TenantPart.OfKey(Map, key).IsTenant);
        if (!seesAll) { HidePlaces(status); }
        return status;
    }

    /// <summary>Removes all that names a host, a location or another site. Any text of a worker may name these.
    /// </summary>
    private static void HidePlaces(SeriesStatus status)
    {
        status.Host = "";
        status.Late = Hide(status.Late, "no job has succeeded in time");

        SeriesRecord record = status.Record.Clone(); // the original belongs to the store
        status.Record = record;
        record.Folder = "";
        record.Worker = ByteString.Empty;
        record.Mirror = null;
        record.Trouble = Hide(record.Trouble, "its last job has failed");

        SeriesState state = record.State;
        state.Damage = Hide(state.Damage, "a backup is damaged");
        state.Lost = Hide(state.Lost, "a series was given up");
        state.Differs = Hide(state.Differs, "a backup differs from its snapshot");
        state.Catalog = "";
        state.Manifest = "";
        state.Warning = "";
        state.Split = "";
        state.Heir = ByteString.Empty;
        state.Standbys.Clear();

        static string Hide(string text, string instead) => text.Length == 0 ? "" : $"{instead}: ask an administrator";
    }

    /// <param name="id">0 = all series.</param>
    private IEnumerable<SeriesRecord> WithId(ulong id)
    {
        if (id == 0) { return Table.Series.Values; }
        return Table.Series.TryGetValue(id, out SeriesRecord? only) ? [only] : [];
    }

    /// <returns>The id of the image POOL/NAME; 0 = there is none.</returns>
    private ulong ImageNamed(string fullName)
    {
        if (fullName.Split('/') is not [string pool, string name]) { return 0; }
        return Map.TryGetImage(pool, name, out ImageInfo? image) ? image.Id.Value : 0;
    }

    /// <summary>True if the series passes the filters of the request.</summary>
    /// <param name="member">The image with the name that is asked for; 0 = none.</param>
    private bool IsMeant(SeriesRecord series, SeriesListRequest request, ulong member)
    {
        if (series.Id <= request.After) { return false; }
        if (request.Repo != 0 && series.Repo != request.Repo) { return false; }
        if (request.Folder.Length > 0 && series.Folder != request.Folder) { return false; }
        if (request.Name.Length == 0 || targets.ImagesOf(series).Contains(member)) { return true; }
        string name = SeriesTargets.NameOf(Map, series);
        bool isInNamedPool = name.Split('/')[0] == request.Name;
        // An image in the trash has given its name up, and another image may have it now.
        bool isNameTaken = series.Image != 0 && member != 0;
        return isInNamedPool || (name == request.Name && !isNameTaken);
    }

    private static bool IsSeen(PlanRecord plan, MapView view) => plan is { Image: 0, Group: 0 }
        ? view.Sees(new PoolId(plan.Pool)) : view.Sees(new PoolId(plan.Pool), new ImageId(plan.Image));

    /// <summary>True if the key sees all images of the series. Without images, it must see the group's whole pool.
    /// </summary>
    private bool IsSeen(SeriesRecord series, MapView view)
    {
        if (view.SeesAll) { return true; }
        IReadOnlyList<ulong> images = targets.ImagesOf(series);
        if (images.Count == 0)
        {
            return view.SeesWhole(new PoolId(Map.Snapshots.Groups.GetValueOrDefault(series.Group)?.Pool ?? 0));
        }
        return images.All(id => targets.FindImage(id) is { } image && view.Sees(image.Pool, image.Id));
    }
}
