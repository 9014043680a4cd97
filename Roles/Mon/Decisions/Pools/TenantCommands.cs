using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Fabrics;
using Fastblock.Roles.Mon.Decisions.Keys;
using Fastblock.Roles.Mon.Decisions.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Pools;

/// <summary>Decides which pools belong to tenants, and shows what they use of their parts.</summary>
internal sealed class TenantCommands(MonFacts facts)
{
    /// <summary>Leaves room for the NAME of a subsystem POOL.NAME.</summary>
    private const int MaxNameChars = ClusterLimits.MaxNameChars / 2;

    private ClusterMap Map => facts.Map;

    public MonVerdict Set(PoolTenantRequest request)
    {
        if (!Map.TryGetPool(request.Name, out PoolInfo? pool)) { return NoSuchPool(request.Name); }
        if (request.PerMille is not (0 or (>= TenantPart.LeastPerMille and <= TenantPart.MostPerMille)))
        {
            return Invalid("a tenant's part is 0.5% to 90%");
        }
        int left = TenantPart.MostPerMille - Map.TenantsPerMille + pool.TenantPerMille;
        if (request.PerMille > left)
        {
            return WrongState($"the tenants' parts add up to at most 90%, which leaves {TenantPart.Format(left)}");
        }
        long quota = request is { CheckOnly: true, HasMaxUsedBytes: true } ? request.MaxUsedBytes : pool.MaxUsedBytes;
        if (request.PerMille > 0 && quota == 0)
        {
            return WrongState("a tenant could fill the cluster: give --max-used, too");
        }
        if (request.PerMille > 0 && !pool.IsTenant && WhyNotTenant(pool) is { } refusal) { return refusal; }
        if (request.CheckOnly) { return Answer(new ControlReply()); }
        MonChanges changes = new(facts.Store);
        changes.Put(pool with { TenantPerMille = (int)request.PerMille });
        if (request.PerMille == 0)
        {
            if (pool.IsTenant) { changes.Put(StoreKeys.TenantMark(pool.Id), [1]); }
            return Do(changes);
        }
        foreach (SubsystemInfo subsystem in Map.Fabrics.Subsystems)
        {
            PoolId owner = subsystem.OwnerIn(Map);
            if ((owner == pool.Id) != (subsystem.Pool == pool.Id)) { changes.Put(subsystem with { Pool = owner }); }
        }
        List<string> notes = [.. new TenantTables(facts, new(pool.Id, (int)request.PerMille)).List()
            .Where(row => row.Used > row.Limit)
            .Select(row => $"it has {row.Used} {row.Table} of {row.Limit}, and gets no more")];
        if (Map.Cluster!.Auth is not AuthMode.AuthRequired)
        {
            notes.Add("clients without a key may still do everything: 'fastblock auth require' ends that");
        }
        return Do(changes, ControlCodec.Reply(ControlStatus.StatusOk, string.Join("; ", notes)));
    }

    public MonVerdict List(PoolPartsRequest request, Rights rights)
    {
        if (!Map.TryGetPool(request.Name, out PoolInfo? pool)) { return NoSuchPool(request.Name); }
        if (!pool.IsTenant && !rights.Has(AuthRight.SeeStatus))
        {
            return WrongState($"pool {pool.Name} is no tenant's, and has no part of its own");
        }
        TenantTables tables = new(facts, TenantPart.OfPool(Map, pool.Id));
        return Answer(new ControlReply { PoolPartsResult = new() { Tables = { tables.List() } } });
    }

    private MonVerdict? WhyNotTenant(PoolInfo pool)
    {
        if (pool.Name.Contains('.', StringComparison.Ordinal) || pool.Name.Length > MaxNameChars
            || pool.Name.Equals("nqn", StringComparison.OrdinalIgnoreCase))
        {
            return Invalid("the name of a tenant's pool begins those of its subsystems: it has no dot, at most "
                + $"{MaxNameChars} characters, and is not 'nqn'");
        }
        foreach (ClientInfo key in Map.Clients.All)
        {
            if (AuthCommands.WhyTooWide(Map, key, pool.Id) is { } wide) { return wide; }
        }
        foreach (GatewayInfo gateway in Map.Fabrics.Gateways)
        {
            if (Map.Clients.TryGet(gateway.Client, out ClientInfo? key) && !TenantPart.ServesAll(key)
                && key.Allows(AuthLevel.Write, pool.Id))
            {
                return WrongState($"gateway {gateway.Name} has the key {key.Name}, and a tenant runs no gateway for "
                    + $"all hosts: stop it, and run 'fastblock subsystem forget {gateway.Name}'");
            }
        }
        if (Map.Fabrics.Subsystems.FirstOrDefault(one => one.IsFreeIn(Map)) is { } free)
        {
            return WrongState($"subsystem {Nqns.Shorten(Map.Cluster!.Uuid, free.Nqn)} belongs to no pool, and would "
                + "be left to administrators: first give it one with 'fastblock subsystem set', or remove it");
        }
        SubsystemOwners owners = new(facts);
        foreach (SubsystemInfo subsystem in Map.Fabrics.Subsystems.Where(one => one.OwnerIn(Map) != pool.Id))
        {
            string name = Nqns.Shorten(Map.Cluster!.Uuid, subsystem.Nqn);
            if (owners.PoolIn(name) != pool.Id) { continue; }
            return WrongState($"subsystem {name} of another pool has a name that the tenant would get: remove it");
        }
        return (owners.FindMixed(pool) ?? GroupCommands.FindMixed(Map, pool)) is { } mixed
            ? WrongState(mixed) : null;
    }
}
