using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Fabrics;
using Fastblock.Roles.Mon.Decisions.Images;
using Fastblock.Roles.Mon.Decisions.Keys;
using Fastblock.Roles.Mon.Decisions.Snapshots;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Pools;

/// <summary>Decides the steps of <c>pool rm --all</c>. Each follows from the store alone, so the command may be
/// repeated. Keys and schedules go first: nothing is added then, and no lock renewed. No data goes while some of it
/// must stay.</summary>
internal sealed class PoolEmptying(MonFacts facts, PoolCommands pools, SubsystemCommands subsystems,
    ImageRemoval removal)
{
    /// <summary>Images of one step in a small map, and the records after which it takes no further one.</summary>
    private const int ImagesOfStep = 16, RecordsOfStep = 1024;

    private ClusterMap Map => facts.Map;

    public async ReactorTask<MonVerdict> StepAsync(PoolEmptyRequest request, LeaderTime now)
    {
        if (!Map.TryGetPool(new PoolId(request.Pool), out PoolInfo? pool)) { return Answer(Result(isGone: true)); }
        List<ImageInfo> images = [];
        string? locked = null;
        string? obstacle = subsystems.Owners.FindMixed(pool) ?? GroupCommands.FindMixed(Map, pool);
        foreach (ImageInfo image in Map.Images)
        {
            bool isOwn = image.Pool == pool.Id && image.State is ImageState.Ready;
            if (facts.Steps.IsDue(1 + (isOwn ? image.Snapshots.Count / 16 : 0))) { await facts.Steps.RestAsync(); }
            if (isOwn) { images.Add(image); }
            locked ??= isOwn ? facts.Locks.FindLock(image.Id, now) : null;
            obstacle ??= WhyNeededBy(image, pool);
            obstacle ??= isOwn && image.IsStandby
                ? $"{Map.FullName(image.Id)} is the standby of a mirror: first 'fastblock mirror rm'" : null;
        }
        SubsystemInfo[] own = [.. Map.Fabrics.Subsystems.Where(one => one.OwnerIn(Map) == pool.Id)];
        if (obstacle is not null) { return WrongState(obstacle); }
        if (request.CheckOnly) { return Count(pool, images, own.Length, locked); }
        MonChanges changes = new(facts.Store);
        EndKeys(changes, pool);
        changes.DeleteSchedules(schedule => schedule.Pool == request.Pool);
        if (!changes.IsEmpty) { return Do(changes, Result()); }
        if (own is [{ } subsystem, ..])
        {
            return Step(subsystems.Remove(new SubsystemRemoveRequest { Subsystem = subsystem.Nqn, Force = true }));
        }
        if (locked is not null) { return WrongState(locked); }
        foreach (ImageGroupRecord group in Map.Snapshots.Groups.Values.Where(one => one.Pool == request.Pool))
        {
            changes.Delete(MapKeys.Group(group.Id));
        }
        if (!changes.IsEmpty) { return Do(changes, Result()); }
        return images.Count > 0 ? Free(changes, images, now)
            : Step(await pools.RemoveAsync(new PoolRemoveRequest { Name = pool.Name }), isGone: true);
    }

    private string? WhyNeededBy(ImageInfo image, PoolInfo pool)
    {
        if (image.Pool == pool.Id || !Array.Exists(image.Ancestors, one => one.Pool == pool.Id.Value)) { return null; }
        string advice = image switch
        {
            { Trash: not null } => "remove it from the trash",
            { IsRetired: true } => "it was removed, and stays for its own clones",
            _ => "remove it, or flatten it and remove its older snapshots",
        };
        return $"the clone {Map.FullName(image.Id)} inherits from pool {pool.Name}: {advice}";
    }

    private IEnumerable<ClientInfo> KeysOf(PoolInfo pool) =>
        Map.Clients.All.Where(key => key.Grants.Any(grant => grant.Pool == pool.Id));

    /// <summary>Removes the keys that exist for this pool. Others lose their rights to it, such as one that
    /// reads the pools of several tenants.</summary>
    private void EndKeys(MonChanges changes, PoolInfo pool)
    {
        AuthCommands.Forget(facts, changes, pool.Id, image: null);
        foreach (ClientInfo key in KeysOf(pool).Where(key => changes.Has(MapKeys.Client(key.Name))))
        {
            if (GoesWith(pool, key)) { changes.Delete(MapKeys.Client(key.Name)); }
        }
    }

    private bool GoesWith(PoolInfo pool, ClientInfo key)
    {
        if (TenantPart.ServesAll(key)) { return false; }
        if (key.Grants.All(grant => grant.Pool == pool.Id)) { return true; }
        if (TenantPart.OfKey(Map, key).Pool != pool.Id) { return false; }
        // A key that only reads counts for its first tenant, but may serve others, too.
        bool readsNoOtherTenant =
            key.Grants.All(grant => grant.Pool is { } id && (id == pool.Id || !TenantPart.OfPool(Map, id).IsTenant));
        return key.Grants.Any(grant => grant.Changes) || readsNoOtherTenant;
    }

    /// <summary>Frees the newest images, so that clones go before their parents.</summary>
    private MonVerdict Free(MonChanges changes, List<ImageInfo> images, LeaderTime now)
    {
        foreach (ImageInfo image in Enumerable.Reverse(images).Take(ImagesOfStep + (Map.ImageCount / 1024)))
        {
            MonVerdict freed = removal.Free(image with { Attachments = image.Attachments.Without(_ => true) }, now);
            if (freed.Changes is null)
            {
                // Too many wait to be freed, perhaps for a PG that is lost. The PGs will go as a whole.
                foreach (ImageInfo one in Map.Freeing.Where(one => one.Pool == image.Pool))
                {
                    if (one.State is ImageState.Purging) { changes.Delete(MapKeys.Image(one.Id)); }
                }
                return changes.IsEmpty ? freed : Do(changes, Result());
            }
            changes.Add(freed.Changes);
            if (changes.Entries.Count >= RecordsOfStep) { break; }
        }
        return Do(changes, Result());
    }

    private MonVerdict Count(PoolInfo pool, List<ImageInfo> images, int ownSubsystems, string? obstacle)
    {
        ILookup<bool, string> keys = KeysOf(pool).ToLookup(key => GoesWith(pool, key), key => key.Name);
        PoolUse use = facts.Store.Ledger.Of(pool.Id);
        return Answer(new ControlReply
        {
            PoolEmptyResult = new PoolEmptyResult
            {
                Keys = { keys[true].Take(MonLimits.ItemsListed) },
                NarrowedKeys = { keys[false].Take(MonLimits.ItemsListed) },
                Images = (uint)images.Count(image => !image.IsRetired),
                ImagesInUse = (uint)images.Count(image => image.HasWriters || image.Attachments.All.Length > 0),
                Snapshots = (uint)use.Snapshots,
                Groups = (uint)use.Groups,
                Schedules = (uint)use.Schedules,
                Subsystems = (uint)ownSubsystems,
                Obstacle = obstacle ?? "",
            },
        });
    }

    private static MonVerdict Step(MonVerdict verdict, bool isGone = false) =>
        verdict.Changes is { } changes ? Do(changes, Result(isGone)) : verdict;

    private static ControlReply Result(bool isGone = false) => new() { PoolEmptyResult = new() { Gone = isGone } };
}
