using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Shards;

/// <summary>Three OSDs are made again with another number of shards, one after the other, under load. After the first,
/// each loses power in turn and starts without monitors. Then all do at once, and the monitor returns. In the end all
/// shards have their share of replicas and leaders.</summary>
internal sealed class RemadeOsdsScenario(SimWorld world, int from, int to, uint firstPgs) : ClusterScenario(world,
    draw => draw.WithSmallEntries() with
    {
        Mons = 1,
        Osds = 3,
        Replicas = 3,
        Shards = from,
        PgCount = firstPgs,
        MovesPgs = true,
        EmptyOneOsd = false,
        KillClients = false,
        TakeOverPerMillion = 0,
        MaxRecoveries = 8,
        OperationsPerSecond = 20,
    })
{
    public const int Pgs = 16;
    private const long Patience = 60 * Units.NanosPerSecond;

    protected override uint AllPgs => Pgs;

    protected override void MakeTrouble()
    {
        AdminNode admin = new(this);
        admin.Start();
        _ = admin.Command("pool set", new ControlRequest { PoolSet = new() { Name = PoolName, Pgs = Pgs } });
        Await("all PGs", () => admin.Map.Pools.Any(pool => pool.PgCount == Pgs), Patience, State);
        foreach (OsdNode osd in Osds)
        {
            uint old = osd.Id!.Value;
            osd.Host.CutPower();
            osd.SwapDevice();
            osd.Shards = to;
            osd.Start();
            _ = admin.Command("osd out", new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { old } } });
            Await("the new OSD to be filled", () => osd.IsStarted && admin.Map.Pgs.Count(pg =>
                pg.IsSettled && pg.Has(new OsdId(osd.Id!.Value)) && !pg.Has(new OsdId(old))) == Pgs, Patience, State);
            if (osd == Osds[0]) { RestartWithoutMonitors(); }
        }
        Await("even shards", () => Osds.All(osd => osd.Server!.Shards.All(HasItsShare)), Patience, State);
        admin.Stop();
    }

    private void RestartWithoutMonitors()
    {
        World.RunFor(2 * Units.NanosPerSecond);
        Mons[0].Host.Kill();
        foreach (OsdNode osd in Osds)
        {
            osd.Host.CutPower();
            osd.Start();
            Await("leaders without monitors", () => HasAllLeaders(osd), Patience / 4, State);
        }
        foreach (OsdNode osd in Osds) { osd.Host.CutPower(); }
        foreach (OsdNode osd in Osds) { osd.Start(); }
        World.RunFor(2 * Units.NanosPerSecond);
        Mons[0].Start();
        Await("leaders after a cut of all power", () => Osds.All(HasAllLeaders), Patience / 4, State);
    }

    private static bool HasAllLeaders(OsdNode osd) =>
        osd.IsStarted && osd.Server!.Shards.Sum(shard => shard.Pgs.Count(IsLed)) == Pgs;

    private static bool IsLed(PgReplica pg) =>
        pg.Group!.TakesPart && (pg.Group.IsLeader || !pg.Group.LeaderHint.IsNone);

    private bool HasItsShare(OsdShard shard) => shard.Pgs.Count - (Pgs / to) is 0 or 1
        && shard.Pgs.Count(pg => pg.Group!.IsLeader) - (shard.Pgs.Count / 3) is 0 or 1;
}
