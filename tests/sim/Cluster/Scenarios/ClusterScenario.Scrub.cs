using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

internal partial class ClusterScenario
{
    /// <summary>Asks for scrubs until each PG has been scrubbed once from now on.</summary>
    protected void ScrubAll()
    {
        SortedDictionary<PgId, long> before = [];
        for (int second = 0; second < 240; second++)
        {
            int done = 0;
            foreach ((OsdNode osd, PgReplica pg) in Leaders())
            {
                bool isNews = before.TryAdd(pg.Id, pg.Scrub.FinishedMillis);
                if (isNews || pg.Scrub.FinishedMillis == before[pg.Id] || pg.Scrub.IsUnderWay)
                {
                    RequestScrub(osd, pg);
                }
                else { done++; }
            }
            if (done == AllPgs) { return; }
            World.RunFor(Units.NanosPerSecond);
        }
        Require(false, "the scrubs do not come to an end:" + State());
    }

    /// <summary>Damage shows by checksums alone: replicas of which each matches its own are the same. And there are
    /// good copies of everything.</summary>
    protected void WatchScrubs(Func<bool> isOver) => World.Schedule(100 * Units.NanosPerMilli, () =>
    {
        foreach (OsdShard shard in Shards())
        {
            Require(shard.Counters.ScrubDifferences == 0, "a scrub finds replicas different that are not");
            Require(shard.Repairs.Hopeless == 0, "a block counts as lost although there are good copies");
        }
        if (!isOver()) { WatchScrubs(isOver); }
    });

    /// <summary>What no read has met yet is found by a scrub: after one the damaged OSD is like the others.</summary>
    protected void RequireRepair(OsdNode victim)
    {
        ScrubAll();
        Await("all damage repaired", () => Shards().TrueForAll(shard => shard.Repairs.Known == 0),
            120 * Units.NanosPerSecond, Damages);
        victim.IsDamaged = false;
    }

    private string Damages()
    {
        string text = "";
        foreach (OsdShard shard in Shards())
        {
            text +=
                $" osd.{shard.Identity.Id.Value}/{shard.Index}: {shard.Repairs.Known} damaged blocks, "
                + $"{shard.Repairs.Hopeless} lost";
        }
        return text + State();
    }

    protected static void RequestScrub(OsdNode osd, PgReplica pg)
    {
        foreach (OsdShard shard in osd.Server!.Shards)
        {
            if (shard.TryGetPg(pg.Id, out PgReplica? its) && its == pg)
            {
                osd.Host.Process!.Seats[shard.Index].Do(() => _ = shard.Scrubs.Request(pg));
            }
        }
    }

    /// <summary>Moves all blocks of an OSD out of its logs.</summary>
    protected void BringHome(OsdNode osd)
    {
        int pending = 0;
        foreach (OsdShard shard in osd.Server!.Shards)
        {
            pending++;
            osd.Host.Process!.Seats[shard.Index].Do(() => MoveAsync(shard).Forget());
        }
        Await("all at home", () => pending == 0, 10 * Units.NanosPerSecond);

        async ReactorTask MoveAsync(OsdShard shard)
        {
            foreach (PgReplica pg in new List<PgReplica>(shard.Pgs))
            {
                Require(await shard.Mover.MoveHomeInTurnAsync(pg.Id) == Errno.None, "moving home fails");
            }
            pending--;
        }
    }

    /// <summary>The replicas that lead and serve, and where they are.</summary>
    protected List<(OsdNode Osd, PgReplica Pg)> Leaders()
    {
        List<(OsdNode, PgReplica)> leaders = [];
        foreach (OsdNode osd in Osds)
        {
            foreach (OsdShard shard in osd.IsStarted ? osd.Server!.Shards : [])
            {
                foreach (PgReplica pg in shard.Pgs)
                {
                    if (pg.Group is { IsLeader: true, IsReady: true }) { leaders.Add((osd, pg)); }
                }
            }
        }
        return leaders;
    }

    /// <summary>Of all OSDs that run.</summary>
    protected List<OsdShard> Shards()
    {
        List<OsdShard> shards = [];
        foreach (OsdNode osd in Osds)
        {
            if (osd.IsStarted) { shards.AddRange(osd.Server!.Shards); }
        }
        return shards;
    }
}
