using System;
using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>One tenant's part of each common table, or the rest, which all other pools share
/// (docs/design/monitors.md, "Tenants").</summary>
/// <param name="Pool">The tenant's pool; 0 = the rest.</param>
internal readonly record struct TenantPart(PoolId Pool, int PerMille)
{
    /// <summary>The smallest part that has a subsystem.</summary>
    public const int LeastPerMille = 5;

    /// <summary>Bounds the sum of all tenants, so that administrators keep some of each table.</summary>
    public const int MostPerMille = 900;

    private const int AllPerMille = 1000;

    /// <summary>The rest in a cluster without tenants.</summary>
    public static TenantPart Whole => new(default, AllPerMille);

    public bool IsTenant => Pool != default;

    /// <summary>Returns this part of a table's limit.</summary>
    public long Of(long limit) => Sabotage.Is(SabotageKind.TenantPartIgnored) ? limit : limit * PerMille / AllPerMille;

    public static TenantPart RestOf(ClusterMap map) =>
        new(default, AllPerMille - Math.Min(map.TenantsPerMille, MostPerMille));

    public static TenantPart OfPool(ClusterMap map, PoolId id) =>
        map.HasTenants && map.TryGetPool(id, out PoolInfo? pool) && pool.IsTenant ? new(id, pool.TenantPerMille)
            : RestOf(map);

    public static TenantPart OfImage(ClusterMap map, ulong id) =>
        map.HasTenants && map.TryGetImage(new ImageId(id), out ImageInfo? image) ? OfPool(map, image.Pool)
            : RestOf(map);

    /// <summary>A key belongs to the tenant whose pool it may change. One that only reads belongs to the first tenant
    /// in its rights.</summary>
    /// <param name="key">Null = the peer has no client's key, and so belongs to no tenant.</param>
    public static TenantPart OfKey(ClusterMap map, ClientInfo? key)
    {
        if (!map.HasTenants || key is null || ServesAll(key)) { return RestOf(map); }
        bool changes = key.Grants.Any(grant => grant.Changes);
        foreach (AccessGrant grant in key.Grants)
        {
            if (grant.Changes == changes && OfPool(map, grant.Pool ?? default) is { IsTenant: true } part)
            {
                return part;
            }
        }
        return RestOf(map);
    }

    /// <summary>True for the keys of administrators and hosts, and those that may change all pools.</summary>
    public static bool ServesAll(ClientInfo key) =>
        (key.May & ~(ulong)AuthRight.SeeStatus) != 0 || key.Grants.Any(grant => grant is { Pool: null, Changes: true });

    public static string Format(int perMille) => string.Create(CultureInfo.InvariantCulture, $"{perMille / 10m}%");
}
