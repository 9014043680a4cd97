using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Lists the present problems of the cluster, without repairing any; <see cref="HealthCode"/> has all possible
/// ones. Files: Osds, Pgs.</summary>
internal sealed partial class HealthReport(MonFacts facts, MonUpkeep upkeep)
{
    private readonly PgPlanner _planner = upkeep.Planner;
    private readonly PgConditions _conditions = new(facts, upkeep.Planner);
    private readonly RoomChecks _room = new(facts, upkeep.Planner);
    private readonly UnopenedImages _unopened = new(facts);
    private readonly SeriesTargets _series = new(facts);

    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <param name="view">What the caller may see. Other images appear without their names.</param>
    public async ReactorTask<HealthResult> MakeAsync(MapView view, long nowNanos)
    {
        HealthResult result = new();
        CheckMons(result, nowNanos);
        CheckOsds(result);
        OutlierHealth outliers = new(facts, upkeep, _conditions);
        foreach ((HealthCode code, List<string> details) in await outliers.FindAsync(view, nowNanos))
        {
            AddItem(result, code, details);
        }
        AddItem(result, HealthCode.ClientCutOff, await outliers.CutOffClientsAsync(view, nowNanos));
        await CheckUnreachedAsync(result, nowNanos);
        CheckPlaces(result);
        CheckMargins(result);
        await CheckPgsAsync(result, nowNanos);
        CheckRecovery(result);
        await CheckDamageAsync(result);
        AddItem(result, HealthCode.ChecksumsOld, upkeep.Checksums.ListStalled(nowNanos));
        CheckRecovered(result);
        await CheckSpaceAsync(result, nowNanos);
        AddItem(result, HealthCode.OsdRecords, RecordHealth.OfLogs(facts));
        AddItem(result, HealthCode.OsdMemory, RecordHealth.OfMemory(facts));
        AddItem(result, HealthCode.MonStore, RecordHealth.OfStore(facts));
        AddItem(result, HealthCode.PoolQuota, await upkeep.FullPools.ListNearAsync(view));
        await CheckImagesAsync(result, view, nowNanos);
        BackupHealth backups = new(facts, _series, view, new LeaderTime(nowNanos, facts.ReadWallMillis()));
        foreach ((HealthCode code, List<string> lines) in await backups.FindAsync()) { AddItem(result, code, lines); }
        await CheckGatewaysAsync(result, view, nowNanos);
        AddItem(result, HealthCode.VolumeUnavailable, await _unopened.ListAsync(view, nowNanos, of => of.Unavailable));
        AddItem(result, HealthCode.VolumeUnserved, await _unopened.ListUnservedAsync(view));
        AddItem(result, HealthCode.KeyProgramHung, await _unopened.ListAsync(view, nowNanos, of => of.HungPrograms));
        AddItem(result, HealthCode.PoolCouldBeSafer, SafetyNotes.OfPools(Map));
        AddItem(result, HealthCode.PoolFewPgs, upkeep.AutoPgs.Notes);
        AddItem(result, HealthCode.OsdUneven, upkeep.AutoPgs.Uneven);
        AddItem(result, HealthCode.SplitWaits, upkeep.Splitter.ListWaiting(nowNanos));
        AddItem(result, HealthCode.MonCouldBeSafer, SafetyNotes.OfMonitors(Map));
        AddItem(result, HealthCode.SubsystemUnowned, SafetyNotes.OfSubsystems(Map, view));
        CheckKeys(result);
        CheckMetrics(result);
        CheckRdma(result);
        await CheckVersionsAsync(result, view, nowNanos);
        if (facts.Options.VstartFolder is { } folder) { new VstartAdvice(folder).Apply(result); }
        await RoomAdvice.FillAsync(result, Map, upkeep.FullPools, view);
        foreach (HealthItem item in result.Items)
        {
            if (item.Level > result.Level) { result.Level = item.Level; }
        }
        return result;
    }

    private void CheckMons(HealthResult result, long nowNanos)
    {
        List<string> away = [], alone = [], members = [], changing = [];
        foreach (MonStatus mon in facts.Mons)
        {
            string text = $"mon.{mon.Id} at {mon.Address}";
            if (mon.State is not MonRecordState.MonMember)
            {
                changing.Add($"{text} is {(mon.State is MonRecordState.MonJoining ? "joining" : "leaving")}");
                continue;
            }
            members.Add(text);
            if (!mon.InQuorum) { away.Add(text); }
            if (facts.HasGoneAlone(mon.Id, nowNanos)) { alone.Add(text); }
        }
        AddItem(result, HealthCode.MonSplitBrain, alone);
        AddItem(result, HealthCode.MonStoreOld, facts.ReplacesLostMons ? [MonNotes.LacksMapText] : []);
        AddItem(result, HealthCode.MonDown, away, members.Count);
        AddItem(result, HealthCode.MonEven, members.Count % 2 == 0 ? members : []);
        AddItem(result, HealthCode.MonChanging, changing);
    }

    private async ReactorTask CheckImagesAsync(HealthResult result, MapView view, long nowNanos)
    {
        List<string> silent = [], unfinished = [], late = [];
        BandHealth bands = new(Map, view);
        foreach (ImageInfo image in Map.Images)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            bands.Add(image);
            if (image.State is ImageState.Ready && facts.ImageUsers.HasSilentWriter(image, nowNanos))
            {
                silent.Add(Describe(view, image, image.Name));
            }
            if (image is { IsNamed: true, Unfinished: { } mark } && !facts.ImageUsers.IsOwnerAlive(image, nowNanos))
            {
                string name = view.Sees(image.Pool, image.Id) ? Map.FullName(image.Id) : $"image {image.Id.Value}";
                unfinished.Add($"{name}: {UnfinishedText.CommandOf(mark.Kind)}");
            }
        }
        foreach (ScheduleRecord schedule in Map.Snapshots.Schedules.Values)
        {
            if (upkeep.Schedules.WhyLate(schedule) is not { } why) { continue; }
            late.Add(SnapshotSchedules.IsSeen(view, schedule)
                ? $"schedule of {SnapshotSchedules.TargetOf(Map, schedule)}: {why}" : $"schedule {schedule.Id}");
        }
        AddItem(result, HealthCode.OwnerSilent, silent);
        AddItem(result, HealthCode.ImageUnfinished, unfinished);
        AddItem(result, HealthCode.ImageNarrow, bands.Narrow);
        AddItem(result, HealthCode.PoolWithoutBands, bands.ListPools());
        AddItem(result, HealthCode.SnapshotLate, late);
    }

    private static string Describe(MapView view, ImageInfo image, string name, string how = "") =>
        view.Sees(image.Pool, image.Id) ? $"{name}: {how}{ImageUsers.OwnerOf(image)}" : $"image {image.Id.Value}";

    private void CheckKeys(HealthResult result)
    {
        // Not before the upgrade has ended: operators wait for HEALTH_OK between its steps.
        bool isOpenUnasked = Map.Cluster is { HasOwnLevel: true, WasMadeOpen: false, Auth: not AuthMode.AuthRequired }
            && !Authority.HasAdministrator(Map);
        AddItem(result, HealthCode.AuthMissing, isOpenUnasked ? ["no client is an administrator"] : []);
        if (Map.Cluster!.Auth is AuthMode.AuthOff) { return; }
        List<string> without = Authority.NodesWithoutKey(Map);
        AddItem(result, HealthCode.AuthOptional, Map.Cluster.Auth is AuthMode.AuthOptional
            ? [$"{Map.Clients.Count} clients have keys"] : []);
        AddItem(result, HealthCode.NodeWithoutKey, without);
    }

    private void CheckMetrics(HealthResult result)
    {
        List<string> open = [];
        foreach (MonStatus mon in facts.Mons)
        {
            if (mon.OpenMetrics) { open.Add($"mon.{mon.Id} at {mon.Address}"); }
        }
        foreach (OsdInfo osd in Map.Osds)
        {
            if (osd.Up && facts.TryGetReport(osd.Id, out OsdReport? report) && report!.HasOpenMetrics)
            {
                open.Add($"osd.{osd.Id.Value} on {osd.Host}");
            }
        }
        AddItem(result, HealthCode.MetricsOpen, open);
    }

    private void CheckRdma(HealthResult result)
    {
        List<string> waiting = [];
        foreach (OsdInfo osd in Map.Osds)
        {
            if (!osd.Up || !facts.TryGetReport(osd.Id, out OsdReport? report)) { continue; }
            foreach (string line in report!.WithoutRdma) { waiting.Add($"osd.{osd.Id.Value} with {line}"); }
        }
        AddItem(result, HealthCode.RdmaMissing, waiting);
    }

    private async ReactorTask CheckVersionsAsync(HealthResult result, MapView view, long nowNanos)
    {
        List<string> old = [];
        VersionsResult versions = await ServerList.VersionsAsync(facts, view, nowNanos, onlyOld: true);
        foreach (ServerVersion server in versions.Servers)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            old.Add($"{server.Name}{(server.Host.Length > 0 ? $" ({server.Host})" : "")} runs {server.Version}"
                + (server.KeyName.Length > 0 ? $" with the key of {server.KeyName}" : "")
                + (server.Replaced ? ", and its executable has been replaced since it started" : ""));
        }
        AddItem(result, HealthCode.VersionOld, old);
    }

    private async ReactorTask CheckGatewaysAsync(HealthResult result, MapView view, long nowNanos)
    {
        List<string> gone = [], contested = [];
        foreach (GatewayInfo gateway in Map.Fabrics.Gateways)
        {
            if (gateway.IsAlive || gateway.IsStopped || Map.Fabrics.Subsystems.Count == 0) { continue; }
            gone.Add($"{gateway.Name} on {gateway.Host}, at {string.Join(" and ", gateway.AddressTexts())}");
        }
        AddItem(result, HealthCode.GatewayDown, gone, Map.Fabrics.Gateways.Count);
        foreach (ImageId id in facts.TakeoverThrottle.Contested(nowNanos))
        {
            if (!Map.TryGetImage(id, out ImageInfo? image) || !Map.TryGetPool(image.Pool, out PoolInfo? pool))
            {
                continue;
            }
            contested.Add(Describe(view, image, $"{pool.Name}/{image.Name}", "now at "));
        }
        AddItem(result, HealthCode.ImageContested, contested);
        AddItem(result, HealthCode.VolumeInUse, await VolumesInUseAsync(view, nowNanos));
    }

    /// <summary>Names the volumes that a client which is no gateway has open for writing.</summary>
    private async ReactorTask<List<string>> VolumesInUseAsync(MapView view, long nowNanos)
    {
        SortedSet<string> inUse = new(StringComparer.Ordinal); // in the order of their names
        foreach (SubsystemInfo subsystem in Map.Fabrics.Subsystems)
        {
            foreach (NamespaceInfo volume in subsystem.Namespaces)
            {
                if (Steps.IsDue()) { await Steps.RestAsync(); }
                bool isOthers = Map.TryGetImage(volume.Image, out ImageInfo? image) && volume.Snapshot == 0
                    && facts.ImageUsers.IsOwnerAlive(image, nowNanos)
                    && !(image.Owned && Map.Fabrics.TryGetGatewayOf(image.OwnerInstance, out _));
                if (isOthers && Map.TryGetPool(image!.Pool, out PoolInfo? pool))
                {
                    _ = inUse.Add(Describe(view, image, $"{pool.Name}/{image.Name}"));
                }
            }
        }
        return [.. inUse];
    }

    /// <summary>Returns the names of the switches that are set.</summary>
    public List<string> FlagNames()
    {
        List<string> names = [];
        if (Map.Cluster!.Has(ClusterFlag.Noout)) { names.Add("noout"); }
        if (Map.Cluster.Has(ClusterFlag.Norebalance)) { names.Add("norebalance"); }
        return names;
    }

    private static void AddItem(HealthResult result, HealthCode code, (List<string> Lines, int Count) found) =>
        AddItem(result, code, found.Lines, count: found.Count);

    /// <param name="count">For the summary; null = the number of details.</param>
    private static void AddItem(HealthResult result, HealthCode code, List<string> details, int of = 0,
        int? count = null)
    {
        if (details.Count == 0) { return; }
        HealthItem item = new()
        {
            Level = code.Level,
            Code = code.Name,
            Summary = code.SummaryOf(count ?? details.Count, of),
            Advice = code.AdviceFor(details[0]),
        };
        const int Most = MonLimits.DetailsListed;
        for (int i = 0; i < Math.Min(details.Count, Most); i++) { item.Details.Add(details[i]); }
        if (details.Count > Most) { item.Details.Add($"and {details.Count - Most} more"); }
        result.Items.Add(item);
    }
}
