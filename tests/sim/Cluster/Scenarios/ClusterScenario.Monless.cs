using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

internal partial class ClusterScenario
{
    /// <summary>Clients keep open what they have, and open nothing: that takes a monitor.</summary>
    public bool HoldsStill { get; private set; }

    /// <summary>Of long runs: no monitor for minutes, and one OSD after the other dies for a moment. PGs elect leaders
    /// by themselves, OSDs start with what they know, and whoever writes to an image goes on.</summary>
    private void LiveWithoutMonitors()
    {
        // An image that is being removed, or changes hands, has no writer just then.
        if (!World.RunUntil(() => _keepers.TrueForAll(keeper => keeper.IsIdle) && _images.TrueForAll(HasWriter),
            60 * Units.NanosPerSecond))
        {
            return;
        }
        HoldsStill = true;
        Await("nobody is opening an image", () => !_clients.Exists(client => client.IsOpening),
            60 * Units.NanosPerSecond, State);
        World.RunFor(10 * Units.NanosPerSecond); // who has lost his image to another one notices
        if (!_images.TrueForAll(HasWriter))
        {
            HoldsStill = false;
            return;
        }
        foreach (MonNode mon in _mons)
        {
            if (mon.Host.IsRunning) { mon.Host.CutPower(); }
        }
        long end = World.Now + (World.Prng.Between(60, 240) * Units.NanosPerSecond);
        while (World.Now < end)
        {
            CrashOneOsd();
            foreach (SimImage image in _images) { AwaitNewWrites(image); }
            World.RunFor(World.Prng.Between(1, 20) * Units.NanosPerSecond);
        }
        foreach (MonNode mon in _mons)
        {
            if (!mon.Host.IsRunning) { mon.Start(); }
        }
        World.RunFor(Units.NanosPerSecond);
        HoldsStill = false;
    }

    private void CrashOneOsd()
    {
        OsdNode osd = _osds[World.Prng.Below(_osds.Count)];
        if (IsRetired(osd) || !osd.IsStarted || !HasAllWitnesses(osd)) { return; }
        if (World.Prng.Below(2) == 0) { osd.Host.CutPower(); } else { osd.Host.Kill(); }
        World.RunFor(World.Prng.Between(1, 3000) * Units.NanosPerMilli);
        if (!osd.Host.IsRunning) { osd.Start(); }
    }

    /// <summary>Without monitors, a replica takes part after a start only if it has other voters, and all of them
    /// confirm it. They must be confirmed themselves.</summary>
    private bool HasAllWitnesses(OsdNode osd) => osd.Server!.Shards.All(shard => shard.Pgs.All(pg =>
        pg.Group!.Members.All.Length > 1
        && pg.Group.Members.All.ToArray().All(id => _osds.Exists(other => Holds(other, id, pg)))));

    private static bool Holds(OsdNode osd, NodeId id, PgReplica pg) => osd.IsStarted && osd.Id == id.Value
        && osd.Device == pg.Group!.Members.InstanceOf(id)
        && osd.Server!.Shards.Any(shard => shard.TryGetPg(pg.Id, out _) && shard.Copies.IsConfirmed);

    private bool HasWriter(SimImage image) =>
        _clients.Exists(client => client.WritesTo(image) && client.Work is { IsFenced: false });

    /// <summary>A minute is many times what an election and a client's way to the new leader take.</summary>
    private void AwaitNewWrites(SimImage image)
    {
        // More than two clients on two cores each may have under way.
        long wanted = CompletedOn(image) + (4 * Draw.Depth) + 1;
        Await($"I/O on {image.Name} goes on without monitors", () => CompletedOn(image) >= wanted,
            60 * Units.NanosPerSecond, State);
        Reached.Mark("sim: I/O goes on without monitors");
    }

    private long CompletedOn(SimImage image)
    {
        long completed = 0;
        foreach (ClientNode client in _clients) { completed += client.WritesTo(image) ? client.Completed : 0; }
        return completed;
    }
}
