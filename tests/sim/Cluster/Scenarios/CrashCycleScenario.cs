using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>A cluster at work in which somebody dies every half a second, more than a hundred times, clients included,
/// and images change hands. What servers hold is counted again and again, and must not be more in the end than it was
/// when all had happened some times.</summary>
internal sealed class CrashCycleScenario(SimWorld world) : ClusterScenario(world, Shape)
{
    public const int Cycles = 160;

    private const int SampleEvery = 8;

    private readonly GrowthChecker _growth = new();

    public override string Describe() => $"{base.Describe()}; {_growth}";

    private static ClusterDraw Shape(ClusterDraw draw) => draw.WithSmallEntries() with
    {
        Mons = 3,
        Replicas = 3,
        LogBytes = 4 * Units.MiB,
        UnitPercent = 20,
        ObjectBytes = ImageHistory.PieceBytes,
        ImageBytes = Units.MiB,
        MaxSectors = 24,
        ZeroPercent = Math.Max(draw.ZeroPercent, 10),
        TakeOverPerMillion = 300_000,
        KillClients = true,
        EmptyOneOsd = false,
        LossyFrames = false,
        RememberedRequests = 16,
    };

    protected override void MakeTrouble()
    {
        for (int cycle = 1; cycle <= Cycles; cycle++)
        {
            CrashOne(cycle);
            World.RunFor(Millis(200, 700));
            if (cycle % SampleEvery == 0) { Sample(); }
        }
        Require(_growth.Grown() is null, $"grows: {_growth.Grown()}");
    }

    private void CrashOne(int cycle)
    {
        if (cycle % 20 == 0)
        {
            foreach (OsdNode each in Osds) { Crash(each); }
            return;
        }
        int victim = World.Prng.Below(Osds.Count + Mons.Count);
        if (victim < Osds.Count) { Crash(Osds[victim]); } else { Crash(Mons[victim - Osds.Count]); }
    }

    private void Crash(Harness.ISimNode node)
    {
        if (!node.Host.IsRunning) { return; }
        if (World.Prng.Below(2) == 0) { node.Host.Kill(); } else { node.Host.CutPower(); }
        World.Schedule(Millis(1, 100), () =>
        {
            if (!node.Host.IsRunning) { node.Start(); }
        });
    }

    /// <summary>Counts once everybody is there.</summary>
    private void Sample()
    {
        Await("all servers started", () => Osds.All(osd => osd.IsStarted) && Mons.All(mon => mon.Server != null),
            30 * Units.NanosPerSecond, State);
        _growth.Begin();
        OsdShard[] shards = [.. Osds.SelectMany(osd => osd.Server!.Shards)];
        // Clients may reach an object at the edge of a hot spot only late, so the sum alone may rightly grow.
        int objects = Math.Max(1, Images.SelectMany(image => image.Lives).Sum(life => life.History.WrittenPieces));
        _growth.Add("bytes held for each written object", shards.Sum(shard => shard.Objects.HeldBytes) / objects);
        foreach (OsdShard shard in shards)
        {
            _growth.Add("records of OSDs", shard.Kv.Count);
            _growth.Add("bytes of records of OSDs", shard.Kv.DataBytes);
            // The cleaner has nothing to do before a log is half full: until then it only fills up for the first time.
            _growth.Add("bytes of logs in use", Math.Max(shard.SharedLog.UsedBytes, shard.SharedLog.TotalBytes / 2));
            _growth.Add("sessions", shard.Pgs.Sum(pg => pg.Sessions.Images.Count));
        }
        foreach (MonNode mon in Mons)
        {
            // The event log has a limit of its own, which these crashes do not reach.
            _growth.Add("records of monitors", mon.Server!.Store.Values
                .Count(record => !record.Key.StartsWith("event/", StringComparison.Ordinal)));
        }
        foreach (SimSeat seat in World.Hosts.Where(host => host.Process != null)
            .SelectMany(host => host.Process!.Seats))
        {
            _growth.Add("connections", seat.Transport.Connections.Count);
            _growth.Add("buffers in use", seat.Buffers.CountBusy());
        }
    }

    private long Millis(int from, int to) => World.Prng.Between(from, to) * Units.NanosPerMilli;
}
