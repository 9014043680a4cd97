using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Decides whether the data of a host has somewhere to go.</summary>
internal static class RoomElsewhere
{
    /// <summary>Share of an OSD from which it is nearly full, and gets no more PGs.</summary>
    private const int NearFullPercent = 85;

    /// <summary>Counts the PGs that have a replica on a host's OSDs, or should have one there.</summary>
    public static int PgsOn(ClusterMap map, string host, PoolId? pool = null)
    {
        List<OsdInfo> own = map.Osds.FindAll(osd => osd.Host == host);
        int count = 0;
        foreach (PgInfo pg in map.Pgs)
        {
            bool isHere = own.Exists(osd => pg.Has(osd.Id) || pg.SecondCopy?.Osd == osd.Id);
            count += isHere && (pool is null || pg.Id.Pool == pool) ? 1 : 0;
        }
        return count;
    }

    /// <returns>Null if every pool has enough failure domains without the host, otherwise the reason.</returns>
    public static string? WhyNoPlace(ClusterMap map, string host)
    {
        foreach (PoolInfo pool in map.Pools)
        {
            HashSet<string> domains = new(StringComparer.Ordinal);
            foreach (OsdInfo osd in map.Osds)
            {
                if (!Stays(osd, host) || !pool.Admits(osd)) { continue; }
                _ = domains.Add(pool.FailureDomain is FailureDomain.Host ? osd.Host
                    : pool.FailureDomain is FailureDomain.Rack ? osd.Rack : $"{osd.Id.Value}");
            }
            // OSDs without a rack may stand in any of the others.
            int count = domains.Count > 1 && domains.Contains("") ? domains.Count - 1 : domains.Count;
            if (count >= pool.Replicas || PgsOn(map, host, pool.Id) == 0) { continue; }
            string kind = pool.FailureDomain is FailureDomain.Host ? "host"
                : pool.FailureDomain is FailureDomain.Rack ? "rack" : "OSD";
            return $"pool {pool.Name} needs {pool.Replicas} {kind}{(pool.Replicas == 1 ? "" : "s")}, and {count} would "
                + $"be left. Add {(kind == "OSD" ? "OSDs on other hosts" : $"a {kind}")} first, or remove the pool";
        }
        return null;
    }

    /// <param name="usage">Answer to a request that names the host as leaving.</param>
    /// <returns>Null if the other OSDs have room for the host's data, otherwise the reason.</returns>
    public static string? WhyNoRoom(ClusterMap map, DfResult usage, string host)
    {
        if (usage.CrampedPool.Length > 0)
        {
            return $"the OSDs that may hold its replicas of pool {usage.CrampedPool} would be nearly full before "
                + "they have them all, or are down. Start or add OSDs first, or remove images";
        }
        // Older monitors try no placement. The sums must fit in any case.
        long needed = 0, room = 0;
        foreach (OsdUsage used in usage.Osds)
        {
            if (!map.TryGetOsd(new OsdId(used.Id), out OsdInfo? osd)) { continue; }
            if (osd.Host == host) { needed += used.Pgs > 0 ? used.UsedBytes : 0; }
            else if (osd.Up && Stays(osd, host))
            {
                room += Math.Max(0, (used.SizeBytes / 100 * NearFullPercent) - used.UsedBytes);
            }
        }
        return needed <= room ? null : $"its OSDs hold {SizeText.Format(needed)}, and the others have free space for "
            + $"{SizeText.Format(room)} until they are nearly full. Add OSDs first, or remove images";
    }

    private static bool Stays(OsdInfo osd, string host) =>
        osd.Host != host && osd is { In: true, Weight: > 0, Boots: > 0 };
}
