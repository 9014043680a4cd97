using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Tests.Sim.Cluster.Scenarios;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>A replica that has moved away stays until its former peers are reached, or are out. An OSD on another
/// device is never reached, and most scenarios put no OSD out by themselves.</summary>
internal static class EmptiedPeers
{
    /// <summary>Puts the emptied OSDs out, as an operator would.</summary>
    /// <returns>False if no replica waits for that.</returns>
    public static bool TryPutOut(ClusterScenario cluster)
    {
        uint[] emptied = [.. cluster.Osds.Where(osd => osd.WasEmptied).Select(osd => osd.Id).OfType<uint>()];
        bool isAwaited = cluster.Osds.Where(osd => osd.IsStarted).SelectMany(osd => osd.Server!.Shards)
            .SelectMany(shard => shard.Pgs).Any(pg => pg.Group!.IsLetGo);
        if (emptied.Length == 0 || !isAwaited) { return false; }
        AdminNode admin = new(cluster, "remover");
        admin.Start();
        _ = admin.Command("osd out", new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { emptied } } });
        admin.Stop();
        return true;
    }
}
