using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Translates the map into the input of the planner's algorithms: OSDs with weights and failure domains, and
/// PGs with the OSDs that hold them.</summary>
internal static class PlannerInput
{
    /// <summary>Returns the OSDs that may get PGs of a pool. Those without a rack may be in any rack. If replicas must
    /// be in different racks, such OSDs are left out if there are enough others.</summary>
    public static List<PlacementOsd> PlaceableOsds(ClusterMap map, PoolInfo pool)
    {
        List<PlacementOsd> osds = [];
        foreach (OsdInfo osd in map.Osds)
        {
            if (!IsPlaceable(osd) || !pool.Admits(osd)) { continue; }
            osds.Add(new PlacementOsd(osd.Id, osd.Weight, DomainOf(osd, pool.FailureDomain)));
        }
        if (pool.FailureDomain is not FailureDomain.Rack) { return osds; }
        List<PlacementOsd> placed = osds.FindAll(osd => osd.Domain.Length > 0);
        return CountDomains(placed) >= pool.Replicas ? placed : osds;
    }

    /// <summary>True if the OSD may get PGs: it is in, has a weight, and was started at least once.</summary>
    public static bool IsPlaceable(OsdInfo osd) => osd is { In: true, Weight: > 0, Boots: > 0 };

    /// <summary>Counts the failure domains that are certainly different: "no rack" does not count if any OSD has a
    /// rack.</summary>
    public static int CountDomains(List<PlacementOsd> osds)
    {
        SortedSet<string> names = new(StringComparer.Ordinal);
        foreach (PlacementOsd osd in osds) { names.Add(osd.Domain); }
        return names.Count > 1 && names.Contains("") ? names.Count - 1 : names.Count;
    }

    public static string DomainOf(OsdInfo osd, FailureDomain domain) => domain switch
    {
        FailureDomain.Rack => osd.Rack,
        FailureDomain.Host => osd.Host,
        _ => osd.Id.Value.ToString("x8", null),
    };

    /// <summary>Returns the existing PGs of a pool, by number.</summary>
    public static List<PgInfo> PgsOf(ClusterMap map, PoolInfo pool)
    {
        List<PgInfo> pgs = [];
        foreach (PgInfo? pg in map.PgsOf(pool.Id))
        {
            if (pg is not null) { pgs.Add(pg); }
        }
        return pgs;
    }

    public static List<RebalancePg> Convert(List<PgInfo> pgs)
    {
        List<RebalancePg> input = [];
        foreach (PgInfo pg in pgs)
        {
            List<OsdId> target = [];
            List<OsdId> holding = [];
            foreach (PgMember member in pg.Holders)
            {
                if (pg.IsTarget(member)) { target.Add(member.Osd); }
                else { holding.Add(member.Osd); }
            }
            input.Add(new RebalancePg(pg.Shard, target, holding));
        }
        return input;
    }
}
