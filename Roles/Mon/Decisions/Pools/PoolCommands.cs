using System;
using System.Collections.Generic;
using System.Linq;
using System.Numerics;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Keys;
using Fastblock.Roles.Mon.Decisions.Osds;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Pools;

/// <summary>Decides the creation and removal of pools. Their PGs are placed when they are made.</summary>
internal sealed class PoolCommands(MonFacts facts, PgMaker pgMaker, FreshIds ids, Prng prng)
{
    /// <summary>Number of PG replicas per OSD in a new pool whose number of PGs is not given.</summary>
    private const int PgReplicasPerOsd = 128;

    private ClusterMap Map => facts.Map;

    public async ReactorTask<MonVerdict> CreateAsync(PoolCreateRequest request, long wallMillis)
    {
        if (!Names.IsValid(request.Name)) { return Invalid($"'{request.Name}' is not a pool name: {Names.Rule}"); }
        if (Map.TryGetPool(request.Name, out _))
        {
            return Refuse(ControlStatus.StatusExists, $"there is a pool {request.Name} already");
        }
        if (RequestChecks.WhyNoRoom(facts, "pools") is { } full) { return full; }
        int replicas = request.Replicas == 0 ? 3 : (int)Math.Min(request.Replicas, 1000);
        if (WhyNotReplicas(replicas) is { } why) { return Invalid(why); }
        uint objectBytes = request.ObjectBytes == 0 ? ClusterLimits.DefaultObjectBytes : request.ObjectBytes;
        if (!PoolInfo.IsValidObjectBytes(objectBytes))
        {
            return Invalid("the object size must be a power of two from 64K to 4M");
        }
        if (!PoolInfo.IsValid(request.FailureDomain))
        {
            return Invalid("the failure domain must be osd, host or rack");
        }
        PoolInfo pool = new()
        {
            Name = request.Name,
            Replicas = replicas,
            ObjectBytes = (int)objectBytes,
            FailureDomain = (FailureDomain)request.FailureDomain,
            DeviceClass = request.DeviceClass,
            CreatedMillis = wallMillis,
            HasAutoPgs = request.PgCount == 0,
            HasBands = request.Bands,
        };
        if (WhyNot(facts, pool) is { } refusal) { return refusal; }
        if (replicas == 2 && WhyNoPairs(Map.Cluster!, request.AllowLessSafety) is { } unfit) { return unfit; }
        List<PlacementOsd> osds = PlannerInput.PlaceableOsds(Map, pool);
        List<PlacementOsd> sound = osds.FindAll(osd => !facts.LacksMargins(osd.Id));
        if (PlannerInput.CountDomains(sound) >= replicas) { osds = sound; }
        if (PgCountChange.WhyInvalid(request.PgCount) is { } invalid) { return invalid; }
        int pgCount = request.PgCount != 0 ? (int)request.PgCount
            : PgCountRule.Wanted(Map, pool with { PgCount = DefaultPgCount(osds.Count, replicas) }, bytes: 0);

        MonChanges changes = new(facts.Store);
        ids.SkipUnheard(changes, StoreKeys.NextPool, most: 10_000);
        ulong number = changes.Take(StoreKeys.NextPool, first: 1);
        if (Map.PoolCount >= ClusterLimits.MaxPools || number >= ClusterLimits.IdsEnd)
        {
            return Refuse(ControlStatus.StatusFailed, $"a cluster has at most {ClusterLimits.MaxPools} pools");
        }
        pool = pool with { Id = new PoolId((uint)number), PgCount = pgCount, WantedPgCount = pgCount };
        pool = ShardCounts.ForNew(Map, pool);
        changes.Put(pool);
        // A PG is created on a majority of its OSDs. Those that are down get their replicas when they are back.
        List<PlacementOsd> up = osds.FindAll(osd => Map.TryGetOsd(osd.Id, out OsdInfo? info) && info.Up);
        await pgMaker.PutPgsAsync(changes, pool, PlannerInput.CountDomains(up) >= replicas ? up : osds, prng);
        return Do(changes, new ControlReply
        {
            PoolCreateResult = new PoolCreateResult { Id = pool.Id.Value, PgCount = (uint)pgCount },
        });
    }

    public async ReactorTask<MonVerdict> RemoveAsync(PoolRemoveRequest request)
    {
        if (!Map.TryGetPool(request.Name, out PoolInfo? pool)) { return NoSuchPool(request.Name); }
        int ready = 0, trashed = 0, retired = 0;
        MonChanges changes = new(facts.Store);
        foreach (ImageInfo image in Map.Images)
        {
            if (image.Pool != pool.Id) { continue; }
            // The image's PGs are deleted as a whole, with what is left of it.
            if (image.State is ImageState.Purging) { changes.Delete(MapKeys.Image(image.Id)); }
            else if (image.Trash is not null) { trashed++; }
            else if (image is { IsRetired: true, Snapshots.Count: > 0 })
            {
                return WrongState($"'mon recover' has dropped {Map.FullName(image.Id)}, which stays until the locks "
                    + "of its snapshots have expired");
            }
            else if (image.IsRetired) { retired++; }
            else { ready++; }
        }
        if (ready > 0)
        {
            return WrongState($"pool {pool.Name} has {ready} images: remove them first, or give --all");
        }
        if (trashed > 0)
        {
            return WrongState($"pool {pool.Name} has {trashed} images in the trash: first 'fastblock trash purge "
                + $"{pool.Name} --force'");
        }
        if (retired > 0)
        {
            string others = string.Join(" and ", Map.Clones.PoolLinks.Where(link => link.Ancestors == pool.Id.Value)
                .Select(link => Map.TryGetPool(new PoolId(link.Pool), out PoolInfo? other) ? other.Name : "?"));
            return others.Length > 0
                ? WrongState($"clones in pool {others} inherit from pool {pool.Name}: flatten or remove them first")
                : Refuse(ControlStatus.StatusAgain, "the parents of removed clones are not freed yet");
        }
        if (Map.Snapshots.Groups.Values.FirstOrDefault(one => one.Pool == pool.Id.Value) is { } group)
        {
            return WrongState($"pool {pool.Name} has a group: first 'fastblock group rm {Map.FullName(group)}'");
        }
        changes.DeleteSchedules(schedule => schedule.Pool == pool.Id.Value);
        changes.Delete(MapKeys.Pool(pool.Id));
        await DeleteRingsAsync(changes, pool.Id);
        AuthCommands.Forget(facts, changes, pool.Id, image: null);
        foreach (PgInfo? pg in Map.PgsOf(pool.Id))
        {
            if (pg is not null) { changes.Delete(MapKeys.Pg(pg.Id)); }
        }
        return Do(changes);
    }

    /// <summary>Deletes the outcomes, events and numbers of volumes that a pool has kept as a tenant's.</summary>
    private async ReactorTask DeleteRingsAsync(MonChanges changes, PoolId pool)
    {
        bool wasTenant = facts.Store.TryGet(StoreKeys.TenantMark(pool), out _);
        if (!wasTenant && !TenantPart.OfPool(Map, pool).IsTenant) { return; }
        new NsidHistory(facts.Store, StoreKeys.NsidHistory).Inherit(changes, pool);
        new NsidHistory(facts.Store, StoreKeys.NsidOffers).Inherit(changes, pool);
        string[] rings = [StoreKeys.Counters, StoreKeys.Requests, StoreKeys.NsidHistory, EventStore.Prefix];
        rings = Array.ConvertAll(rings, ring => StoreKeys.OfTenant(ring, pool));
        foreach ((string key, _) in facts.Store.Values)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (Array.Exists(rings, ring => key.StartsWith(ring, StringComparison.Ordinal))) { changes.Delete(key); }
        }
    }

    /// <returns>Null if the cluster has places for the replicas of such a pool, otherwise the refusal.</returns>
    public static MonVerdict? WhyNot(MonFacts facts, PoolInfo pool)
    {
        if (WhyNotReplicas(pool.Replicas) is { } why) { return Invalid(why); }
        if (pool.DeviceClass.Length > 0 && !Names.IsValid(pool.DeviceClass))
        {
            return Invalid($"this is not a name of a class: {Names.Rule}");
        }
        if (pool.DeviceClass.Length > 0 && !facts.Map.Osds.Exists(osd => osd.DeviceClass == pool.DeviceClass))
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"there is no OSD of class {pool.DeviceClass}: 'fastblock osd ls' shows the classes");
        }
        int domains = PlannerInput.CountDomains(PlannerInput.PlaceableOsds(facts.Map, pool));
        if (domains >= pool.Replicas) { return null; }
        string ofClass = pool.DeviceClass.Length > 0 ? $"of class {pool.DeviceClass} ('fastblock osd ls'), " : "";
        return WrongState(ofClass + TooFewDomains(pool.Replicas, domains, pool.FailureDomain));
    }

    /// <returns>Null if a pool may get two replicas, otherwise the refusal.</returns>
    public static MonVerdict? WhyNoPairs(ClusterInfo cluster, bool allowsLessSafety) =>
        allowsLessSafety || TieBreaker.WhyMissing(cluster) is not { } why ? null
            : WrongState($"{why}, so its failure would stop a pool with 2 replicas: {TieBreaker.Advice}, or confirm "
                + "that with --allow-less-safety");

    /// <returns>Null if the number is valid, otherwise the reason why not.</returns>
    private static string? WhyNotReplicas(int replicas) => replicas switch
    {
        1 or 2 or 3 or 5 => null,
        4 => "4 replicas survive no more failures than 3, because a majority of 4 is 3: use 3 or 5",
        _ => "the number of replicas must be 1, 2, 3 or 5",
    };

    private static string TooFewDomains(int replicas, int domains, FailureDomain domain) => domain switch
    {
        FailureDomain.Rack =>
            $"{replicas} replicas need OSDs in {replicas} racks, there are {domains}: add OSDs in other racks "
            + "('fastblock osd mkfs --rack'; 'fastblock osd move --rack' says where those stand that have no rack), "
            + "use fewer replicas, or give up rack safety with --failure-domain host",
        FailureDomain.Host =>
            $"{replicas} replicas need OSDs on {replicas} hosts, there are {domains}: add OSDs on other hosts, "
            + "use fewer replicas, or give up host safety with --failure-domain osd",
        _ => $"{replicas} replicas need {replicas} OSDs, there are {domains}: add OSDs or use fewer replicas",
    };

    private static int DefaultPgCount(int osds, int replicas)
    {
        uint wanted = (uint)Math.Max(1, osds * PgReplicasPerOsd / replicas);
        uint count = 1u << BitOperations.Log2(wanted);
        return (int)Math.Clamp(count, 8, 4096);
    }
}
