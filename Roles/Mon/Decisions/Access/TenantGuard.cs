using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Fabrics;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Access;

/// <summary>Examines the changes of every command: a tenant changes only records of its own pool, and no pool outgrows
/// its part (docs/design/monitors.md, "Tenants"). So a new request needs no check of its own.</summary>
internal sealed class TenantGuard(MonFacts facts)
{
    /// <summary>Writers, attachments and bans that an image may always have: those of a guest that moves.</summary>
    public const int FreeUsers = 4;

    private ClusterMap Map => facts.Map;

    /// <returns>Null if the changes may be made, otherwise the refusal.</returns>
    public MonVerdict? WhyNot(MonChanges? changes, Rights rights)
    {
        if (!Map.HasTenants || changes is null) { return null; }
        TenantPart own = rights is KeyRights(var client) ? TenantPart.OfKey(Map, client) : TenantPart.RestOf(Map);
        SortedDictionary<uint, PoolUse> growth = [];
        foreach ((string name, byte[]? after) in changes.Entries)
        {
            byte[]? before = facts.Store.TryGet(name, out StoreValue stored) ? stored.Bytes : null;
            bool isFree = after is not null && MayAlwaysGrow(name, before, after);
            foreach ((byte[]? value, int sign) in ((byte[]?, int)[])[(before, -1), (after, 1)])
            {
                if (value is null) { continue; }
                RecordOwner owner = RecordOwner.Of(name, value);
                PoolId pool = owner.Pool != default ? owner.Pool : PoolOf(owner.Image, changes);
                bool isForeign = own.IsTenant && pool != own.Pool && !IsBookkeeping(name, changes);
                if (isForeign && rights is KeyRights(var key) && !Sabotage.Is(SabotageKind.TenantChangesForeign))
                {
                    return Forbid($"{key.Name} is a tenant's key, and changes nothing outside its pool: use a snapshot "
                        + "or a clone of a foreign image");
                }
                uint tenant = TenantPart.OfPool(Map, pool).Pool.Value;
                if (!isFree) { growth[tenant] = growth.GetValueOrDefault(tenant).Plus(owner.Use, sign); }
            }
        }
        foreach ((uint tenant, PoolUse more) in growth)
        {
            TenantTables tables = new(facts, TenantPart.OfPool(Map, new PoolId(tenant)));
            if (more != default && tables.WhyNotAdd(more) is { } refusal) { return Answer(refusal); }
        }
        return null;
    }

    private PoolId PoolOf(ImageId id, MonChanges changes)
    {
        if (id == default) { return default; }
        if (Map.TryGetImage(id, out ImageInfo? image)) { return image.Pool; }
        // The same command may make the image.
        string key = MapKeys.Image(id);
        return changes.Entries.GetValueOrDefault(key) is { } made ? RecordOwner.Of(key, made).Pool : default;
    }

    /// <summary>A pool above its part still opens, moves and removes its images, and locks its snapshots. That adds a
    /// few fields of bounded size.</summary>
    private static bool MayAlwaysGrow(string name, byte[]? before, byte[] after)
    {
        if (MapKeys.TryParseReservation(name, out _))
        {
            return ReservationRecord.Parser.ParseFrom(after).Registrants.Count <= FreeUsers;
        }
        if (before is null) { return false; }
        if (MapKeys.TryParseSnapshot(name, out _, out _)) { return true; }
        return MapKeys.TryParseImage(name, out _) && UsersIn(after) <= Math.Max(UsersIn(before), FreeUsers);
    }

    private static int UsersIn(byte[] value)
    {
        ImageRecord image = ImageRecord.Parser.ParseFrom(value);
        return image.Writers.Count + image.Attachments.Count + image.EarlierBans.Count;
    }

    /// <summary>True for the records without a pool that a tenant's own work changes. Each is bounded.</summary>
    private static bool IsBookkeeping(string name, MonChanges changes)
    {
        if (name is StoreKeys.NextImage or StoreKeys.Withdrawals or MapKeys.Uptime) { return true; }
        // A tenant gets a series only where an administrator has made a plan.
        if (name == BackupKeys.NextSeries || BackupKeys.TryParse(name, BackupKeys.AllSeries, out _)) { return true; }
        // These are the numbers of its own subsystems, or of its few older names.
        if (name.StartsWith(StoreKeys.NsidHistory, StringComparison.Ordinal)) { return true; }
        // Secrets change together with their subsystem, which is judged.
        return name.StartsWith(HostSecretCommands.Secrets, StringComparison.Ordinal)
            && changes.Has(MapKeys.Subsystem(name[HostSecretCommands.Secrets.Length..]));
    }
}
