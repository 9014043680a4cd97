using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Answers questions about the cluster: status, health, usage, PG states, sessions, metrics. Everything here
/// reads the map and the reports of OSDs, and changes neither.</summary>
internal sealed class MonReports(MonFacts facts, MonUpkeep upkeep)
{
    private readonly PgPlanner _planner = upkeep.Planner;
    private readonly PgConditions _conditions = new(facts, upkeep.Planner);
    private readonly HealthReport _health = new(facts, upkeep);
    private readonly UsageReport _usage = new(facts);

    public LoadReport Load { get; } = new(facts);
    public OverviewReport Overview => field ??= new OverviewReport(facts, this);

    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <param name="view">What the caller may see.</param>
    public async ReactorTask<StatusResult> StatusAsync(MapView view, long nowNanos)
    {
        StatusResult result = new()
        {
            ClusterUuid = UuidBytes.ToBytes(Map.Cluster!.Uuid),
            Health = await HealthAsync(view, nowNanos),
            Osds = (uint)Map.OsdCount,
            Pools = (uint)Map.PoolCount,
            Pgs = (uint)Map.PgCount,
            SplitsLeft = (uint)Map.Pools.Where(pool => pool.IsSplitting)
                .Sum(pool => Math.Max(0, pool.WantedPgCount - Map.CountPgs(pool.Id))),
            Shards = (uint)Map.Cluster.Shards,
            ShardCounts = { new SortedSet<uint>(Map.Osds.ConvertAll(osd => (uint)osd.Shards)) },
            Epoch = Map.Epoch.Value,
            Recovery = await RecoveryAsync(),
        };
        result.Flags.AddRange(_health.FlagNames());
        if (Map.Cluster.Has(ClusterFlag.Encrypt)) { result.Flags.Add("encrypt"); }
        result.Mons.AddRange(facts.Mons);
        ServerList.NameHosts(facts);
        SharedRoom shared = new();
        foreach (OsdInfo osd in Map.Osds)
        {
            result.OsdsUp += osd.Up ? 1u : 0;
            result.OsdsIn += osd.In ? 1u : 0;
            if (!SharedRoom.IsCounted(osd) || !facts.TryGetReport(osd.Id, out OsdReport? report)) { continue; }
            result.SizeBytes += report!.SizeBytes;
            result.UsedBytes += report.UsedBytes;
            shared.Add(report);
        }
        result.SizeBytes = shared.Correct(result.SizeBytes, result.UsedBytes);
        foreach (ImageInfo image in Map.Images)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (image.State is ImageState.Purging) { result.ImagesPurging++; }
            else if (image.Trash is not null) { result.ImagesInTrash++; }
            else if (image.IsNamed) { result.Images++; }
        }
        result.Snapshots = (uint)Map.Snapshots.Count;
        await AddFreeingAsync(result, view);
        foreach (GatewayInfo gateway in Map.Fabrics.Gateways)
        {
            result.Gateways++;
            result.GatewaysAlive += gateway.IsAlive ? 1u : 0;
        }
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            PgHealth health = _conditions.HealthOf(pg, nowNanos);
            result.PgsActive += health is PgHealth.Creating or PgHealth.Inactive or PgHealth.Unknown
                or PgHealth.NoQuorum ? 0 : 1u;
            result.PgsClean += health is PgHealth.Clean ? 1u : 0;
        }
        return result;
    }

    /// <inheritdoc cref="StatusAsync"/>
    public ReactorTask<HealthResult> HealthAsync(MapView view, long nowNanos) => _health.MakeAsync(view, nowNanos);

    /// <inheritdoc cref="StatusAsync"/>
    public async ReactorTask<DfResult> DfAsync(MapView view, string leavingHost = "", bool withRoom = false)
    {
        DfResult whole = await _usage.MakeAsync(view.SeesStatus ? leavingHost : "");
        if (view.SeesStatus) { return whole; }
        DfResult result = new();
        foreach (PoolUsage pool in whole.Pools)
        {
            if (view.SeesWhole(new PoolId(pool.Id))) { result.Pools.Add(pool); }
            else if (withRoom && view.SingleImages.Values.Contains(pool.Id))
            {
                result.Pools.Add(new PoolUsage
                {
                    Name = pool.Name,
                    AvailableBytes = pool.AvailableBytes,
                    MaxUsedBytes = pool.MaxUsedBytes,
                    Unreported = pool.Unreported,
                });
            }
        }
        return result;
    }

    /// <inheritdoc cref="StatusAsync"/>
    public async ReactorTask<PgStatsResult> PgStatsAsync(PgStatsRequest request, MapView view, long nowNanos)
    {
        await _planner.Goals.UpdateAsync();
        (OsdId oldest, long age) = facts.OsdReports.FindOldest(Map, nowNanos);
        PgStatsResult result = new() { OldestReportOsd = oldest.Value, OldestReportMs = age / Units.NanosPerMilli };
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if ((request.Pool != 0 && pg.Id.Pool.Value != request.Pool) || !view.Sees(pg.Id.Pool)) { continue; }
            PgStatus status = new()
            {
                Pg = pg.Id.Value,
                State = PgForks.StandIn(facts, pg) is not null ? "forking"
                    : PgConditions.WordFor(_conditions.HealthOf(pg, nowNanos)),
                BytesLeft = _planner.BytesLeft(pg),
            };
            if (facts.LeaderStat(pg, out OsdId leader) is { } stat)
            {
                status.HasLeader = true;
                status.Leader = leader.Value;
                status.Term = stat.Term;
                status.Commit = stat.Commit;
                status.UsedBytes = stat.UsedBytes;
                status.MembersSeen.AddRange(stat.MembersSeen);
            }
            foreach (PgMember member in pg.Holders)
            {
                if (facts.StatOf(pg, member) is { Role: PgRole.Lost } lost && (lost.Durable || !pg.IsLearner(member)))
                {
                    status.LostOn.Add(member.Osd.Value);
                }
            }
            AddScrub(status, pg, facts.LeaderStat(pg));
            result.Pgs.Add(status);
        }
        return result;
    }

    /// <summary>Sets the metrics of recovery, and counts the PGs by their health.</summary>
    public async ReactorTask CountRecoveryAsync(MonCounters counters, long nowNanos)
    {
        RecoveryStatus recovery = Map.Cluster is null ? new RecoveryStatus() : await RecoveryAsync();
        long[] pgs = new long[Enum.GetValues<PgHealth>().Length];
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            pgs[(int)_conditions.HealthOf(pg, nowNanos)]++;
        }
        counters.PgsClean = pgs[(int)PgHealth.Clean];
        counters.PgsDegraded = pgs[(int)PgHealth.Degraded];
        counters.PgsMisplaced = pgs[(int)PgHealth.Misplaced];
        counters.PgsRecovering = pgs[(int)PgHealth.Recovering];
        counters.PgsInactive = pgs[(int)PgHealth.Inactive] + pgs[(int)PgHealth.NoQuorum];
        (counters.RecoveryBytesLeft, counters.RecoveryBytesPerSecond, counters.RecoverySecondsLeft) =
            (recovery.BytesLeft, recovery.BytesPerSecond, recovery.SecondsLeft);
    }

    private async ReactorTask<RecoveryStatus> RecoveryAsync()
    {
        await _planner.Goals.UpdateAsync();
        RecoveryStatus recovery = new() { BytesPerSecond = _planner.Progress.BytesPerSecond };
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (pg.State is not PgState.Active) { continue; }
            if (!pg.IsSettled) { recovery.PgsMoving += pg.HasLeftBehind ? 0U : 1; }
            else if (_planner.IsWaiting(pg)) { recovery.PgsWaiting++; }
            if (_planner.Progress.IsCatchingUp(pg)) { recovery.PgsCatchingUp++; }
            recovery.BytesLeft = Units.SaturatingAdd(recovery.BytesLeft, _planner.BytesLeft(pg));
        }
        recovery.SecondsLeft = recovery.BytesLeft == 0 ? 0
            : recovery.BytesPerSecond > 0 ? recovery.BytesLeft / recovery.BytesPerSecond : -1;
        return recovery;
    }

    private async ReactorTask AddFreeingAsync(StatusResult result, MapView view)
    {
        SortedDictionary<uint, List<(ImageInfo Image, ImageFreeing Item)>> byPool = [];
        foreach (ImageInfo image in Map.Freeing)
        {
            if (image.IsShrinking && image.State is ImageState.Ready) { result.ImagesShrinking++; }
            if (result.Freeing.Count >= MonLimits.FreeingListed || !view.Sees(image.Pool, image.Id)
                || !Map.TryGetPool(image.Pool, out PoolInfo? pool))
            {
                continue;
            }
            ImageFreeing item = new()
            {
                Image = image.Id.Value,
                Name = image.Name,
                PoolName = pool.Name,
                Removed = image.State is ImageState.Purging,
            };
            result.Freeing.Add(item);
            if (!byPool.TryGetValue(image.Pool.Value, out List<(ImageInfo Image, ImageFreeing Item)>? items))
            {
                byPool.Add(image.Pool.Value, items = []);
            }
            items.Add((image, item));
        }
        foreach ((uint pool, List<(ImageInfo Image, ImageFreeing Item)> items) in byPool)
        {
            for (int n = 0; n < Map.PgsOf(new PoolId(pool)).Length; n++)
            {
                if (Steps.IsDue()) { await Steps.RestAsync(); }
                if (Map.PgsOf(new PoolId(pool))[n] is not { } pg) { continue; }
                PgStat? leader = facts.LeaderStat(pg);
                foreach ((ImageInfo image, ImageFreeing item) in items)
                {
                    if (!Placement.Meets(Map, pg, image.Id)) { continue; }
                    item.Pgs++;
                    if (!ImagesToFree.IsFreed(image, leader)) { item.PgsPending++; }
                }
            }
        }
    }

    private void AddScrub(PgStatus status, PgInfo pg, PgStat? leader)
    {
        (status.DamagedBlocks, status.Unrepairable) = _conditions.DamageOf(pg);
        foreach (PgMember holder in pg.Holders)
        {
            status.Repairs = unchecked(status.Repairs + (facts.StatOf(pg, holder)?.Repairs ?? 0));
        }
        status.ScrubbedMs = leader?.ScrubbedMs ?? 0;
        status.ScrubObjects = leader?.ScrubObjects ?? 0;
    }
}
