using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Names the faults that stop no process: slow and hung devices, lagging and flapping OSDs, links that carry
/// only a part, and PGs that take no writes for such reasons.</summary>
internal sealed class OutlierHealth(MonFacts facts, MonUpkeep upkeep, PgConditions conditions)
{
    /// <summary>Time for which an OSD that is down keeps its trouble: one that flaps, or loses packets, is
    /// often down.</summary>
    private const long TroubleKeptNanos = 60 * Units.NanosPerSecond;

    /// <summary>Time without a leader after which a PG is more than between two elections.</summary>
    private const long LeaderlessNanos = 15 * Units.NanosPerSecond;

    private ClusterMap Map => facts.Map;

    public async ReactorTask<List<(HealthCode Code, List<string> Details)>> FindAsync(MapView view, long nowNanos) =>
    [
        (HealthCode.PgCannotWrite, await StalledPgsAsync(nowNanos)),
        (HealthCode.OsdHung, HungOsds()),
        (HealthCode.OsdSlow, OsdsWith(OsdTrouble.Slow, nowNanos)),
        (HealthCode.OsdLagging, OsdsWith(OsdTrouble.Lagging, nowNanos)),
        (HealthCode.OsdFlapping, OsdsWith(OsdTrouble.Flapping, nowNanos)),
        (HealthCode.OsdShunned, OsdsWith(OsdTrouble.Probation, nowNanos)),
        (HealthCode.LargePacketsLost, LinksLosingLargePackets()),
        (HealthCode.OwnerCutOff, CutOffOwners(view, nowNanos)),
    ];

    private static string NameOf(OsdInfo osd) => $"osd.{osd.Id.Value} on {osd.Host}";

    private List<string> HungOsds()
    {
        List<string> found = [];
        foreach (OsdInfo osd in Map.Osds)
        {
            if (!osd.Up && osd.DownReason == OsdInfo.HungReason) { found.Add(NameOf(osd)); }
        }
        return found;
    }

    private List<string> OsdsWith(OsdTrouble trouble, long nowNanos)
    {
        List<string> found = [];
        foreach (OsdInfo osd in Map.Osds)
        {
            if (!facts.TryGetReport(osd.Id, out OsdReport? report) || report!.Condition.Trouble != trouble)
            {
                continue;
            }
            bool counts = osd.Up || (trouble is OsdTrouble.Flapping or OsdTrouble.Lagging && osd.DownReason.Length == 0
                && facts.SilenceNanos(osd.Id, nowNanos) < TroubleKeptNanos);
            string finding = trouble is OsdTrouble.Probation ? "" : $": {report.Condition.Finding}";
            if (counts) { found.Add(NameOf(osd) + finding); }
        }
        return found;
    }

    private List<string> LinksLosingLargePackets()
    {
        SortedSet<(uint, uint)> links = [];
        foreach ((OsdInfo osd, OsdReport said) in upkeep.Votes.Voters())
        {
            foreach (uint peer in said.Condition.LargePacketsLost)
            {
                _ = links.Add((uint.Min(osd.Id.Value, peer), uint.Max(osd.Id.Value, peer)));
            }
        }
        List<string> found = [];
        foreach ((uint one, uint other) in links)
        {
            if (Map.TryGetOsd(new OsdId(one), out OsdInfo? a) && Map.TryGetOsd(new OsdId(other), out OsdInfo? b)
                && !WaitsForDevice(a) && !WaitsForDevice(b))
            {
                found.Add($"between {NameOf(a)} and {NameOf(b)}");
            }
        }
        return found;
    }

    /// <summary>True if the OSD's device holds its buffers: it then takes no large frames over a sound link.</summary>
    private bool WaitsForDevice(OsdInfo osd) => osd.DownReason == OsdInfo.HungReason
        || (facts.TryGetReport(osd.Id, out OsdReport? report) && report!.HasSlowDevice);

    private async ReactorTask<List<string>> StalledPgsAsync(long nowNanos)
    {
        List<string> found = [];
        foreach (PgInfo pg in Map.Pgs)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (pg.State is PgState.Forking) { continue; }
            bool isStalled = facts.LeaderStat(pg, out OsdId leader) is { Stalled: true };
            if (!isStalled && !upkeep.Leaderless.Contains(pg, nowNanos, LeaderlessNanos)) { continue; }
            // These have codes of their own.
            if (conditions.HealthOf(pg, nowNanos) is PgHealth.NoQuorum or PgHealth.Creating) { continue; }
            found.Add(isStalled ? $"pg {pg.Id}: writes wait at its leader osd.{leader.Value}"
                : $"pg {pg.Id} elects no leader");
        }
        return found;
    }

    /// <returns>A line for each image, and the number of processes that have them open.</returns>
    public async ReactorTask<(List<string> Lines, int Clients)> CutOffClientsAsync(MapView view, long nowNanos)
    {
        HashSet<string> clients = []; // counted only
        List<string> found = [];
        foreach (ImageLoads.Entry client in facts.ImageLoads.All)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!client.IsCutOff || !facts.ImageLoads.IsFresh(client, nowNanos)
                || !Map.TryGetImage(client.Image, out ImageInfo? image)
                || (client.Generation != 0 && image.FindWriter(client.Generation) is null))
            {
                continue;
            }
            SortedSet<uint> osds = [.. client.Load.CutOff];
            _ = osds.RemoveWhere(id => !Map.TryGetOsd(new OsdId(id), out OsdInfo? osd) || !osd.Up
                || WaitsForDevice(osd));
            string who = image.FindWriter(client.Generation) is { } one ? ImageUsers.NameOf(one) : client.Description;
            if (osds.Count == 0) { continue; }
            found.Add($"{Describe(view, image, who)} does not reach {PeerVotes.ListOf(osds)}");
            _ = clients.Add(image.FindWriter(client.Generation)?.Instance.ToBase64() ?? who);
        }
        return (found, clients.Count);
    }

    private List<string> CutOffOwners(MapView view, long nowNanos)
    {
        List<string> found = [];
        foreach ((ImageId id, ulong generation) in facts.ImageUsers.HeardOnlyByOsds(nowNanos))
        {
            if (Map.TryGetImage(id, out ImageInfo? image) && image.FindWriter(generation) is { } writer)
            {
                found.Add(Describe(view, image, ImageUsers.NameOf(writer)));
            }
        }
        return found;
    }

    private string Describe(MapView view, ImageInfo image, string client) =>
        view.Sees(image.Pool, image.Id) && Map.TryGetPool(image.Pool, out PoolInfo? pool)
            ? $"{pool.Name}/{image.Name}: {client}" : $"a client of image {image.Id.Value}";
}
