using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Adds up the space that OSDs have, and that pools and images use.</summary>
internal sealed class UsageReport(MonFacts facts)
{
    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <param name="leavingHost">Host whose replicas are to be tried on the others; empty = none.</param>
    public async ReactorTask<DfResult> MakeAsync(string leavingHost)
    {
        DfResult result = new();
        if (leavingHost.Length > 0 && await new RoomForecast(facts).FindCrampedAsync(leavingHost) is { } cramped)
        {
            result.CrampedPool = cramped.Name;
        }
        SortedDictionary<uint, OsdUsage> osds = [];
        SortedDictionary<uint, PoolUsage> pools = [];
        SharedRoom shared = new();
        foreach (OsdInfo osd in Map.Osds)
        {
            OsdUsage usage = new() { Id = osd.Id.Value };
            if (facts.TryGetReport(osd.Id, out OsdReport? report))
            {
                usage.SizeBytes = report!.SizeBytes;
                usage.UsedBytes = report.UsedBytes;
                shared.Add(report);
            }
            osds.Add(osd.Id.Value, usage);
            result.SizeBytes += usage.SizeBytes;
            result.UsedBytes += usage.UsedBytes;
        }
        result.SizeBytes = shared.Correct(result.SizeBytes, result.UsedBytes);
        foreach (PoolInfo pool in Map.Pools)
        {
            pools.Add(pool.Id.Value, new PoolUsage { Id = pool.Id.Value, Name = pool.Name });
        }
        foreach (ImageInfo image in Map.Images)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (image.State is ImageState.Purging || !pools.TryGetValue(image.Pool.Value, out PoolUsage? pool))
            {
                continue;
            }
            pool.Images++;
            pool.ProvisionedBytes = Units.SaturatingAdd(pool.ProvisionedBytes, image.SizeBytes);
        }
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            AddUsage(pg, osds, pools);
        }
        SharedRoom living = SharedRoom.OfLiving(facts);
        foreach (PoolInfo pool in Map.Pools) { pools[pool.Id.Value].AvailableBytes = Available(pool, living); }
        result.Osds.AddRange(osds.Values);
        result.Pools.AddRange(pools.Values);
        return result;
    }

    private void AddUsage(PgInfo pg, SortedDictionary<uint, OsdUsage> osds, SortedDictionary<uint, PoolUsage> pools)
    {
        PgStat? leaderStat = facts.LeaderStat(pg, out OsdId leader);
        if (leaderStat is not null && osds.TryGetValue(leader.Value, out OsdUsage? leading)) { leading.PgsLeading++; }
        if (!pools.TryGetValue(pg.Id.Pool.Value, out PoolUsage? pool)) { return; }
        long largest = leaderStat?.UsedBytes ?? 0;
        foreach (PgMember member in pg.Holders)
        {
            if (osds.TryGetValue(member.Osd.Value, out OsdUsage? osd)) { osd.Pgs++; }
            if (facts.StatOf(pg, member) is not { } stat) { continue; }
            pool.UsedBytes = Units.SaturatingAdd(pool.UsedBytes, stat.UsedBytes);
            if (leaderStat is null && stat.UsedBytes > largest) { largest = stat.UsedBytes; }
        }
        pool.StoredBytes = Units.SaturatingAdd(pool.StoredBytes, largest);
    }

    /// <summary>Returns how much one copy of the pool's data may grow before the first of its OSDs is full. Data
    /// spreads over the PGs evenly, so an OSD that holds k of n PGs takes k/n of it. A file system below
    /// several OSDs takes the shares of them all.</summary>
    private long Available(PoolInfo pool, SharedRoom shared)
    {
        SortedDictionary<uint, int> held = [];
        foreach (PgInfo? pg in Map.PgsOf(pool.Id))
        {
            if (pg is null) { continue; }
            foreach (PgMember member in pg.Members)
            {
                held[member.Osd.Value] = held.GetValueOrDefault(member.Osd.Value) + 1;
            }
        }
        long available = long.MaxValue;
        SortedDictionary<ulong, int> heldBelow = [];
        foreach ((uint id, int replicas) in held)
        {
            // The OSD was removed, and its PGs are on their way elsewhere. Or it has been down ever since this monitor
            // began to lead, and nothing is known about it.
            if (!Map.TryGetOsd(new OsdId(id), out _) || !facts.TryGetReport(new OsdId(id), out OsdReport? osd)
                || osd!.SizeBytes == 0)
            {
                continue;
            }
            Limit(DeviceSpace.Of(osd), replicas);
            heldBelow[osd.Room.Source] = heldBelow.GetValueOrDefault(osd.Room.Source) + replicas;
        }
        foreach ((ulong source, int replicas) in heldBelow)
        {
            if (shared.SpaceOf(source) is { } space) { Limit(space, replicas); }
        }
        return available == long.MaxValue ? 0 : available;

        void Limit(DeviceSpace space, int replicas)
        {
            long full = Math.Min(space.SizeBytes / 100 * facts.Options.FullPercent,
                space.UsableBytes(Map.Cluster!.Shards));
            Int128 room = (Int128)Math.Max(0, full - space.UsedBytes) * pool.PgCount / replicas;
            if (room < available) { available = (long)room; }
        }
    }
}
