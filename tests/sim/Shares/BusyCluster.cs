using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Shares;

/// <summary>Three OSDs that loads can saturate. Each has the product's buffers, a core that takes 30 µs for an entry,
/// and a disk of 1 GB/s.</summary>
internal sealed class BusyCluster : ClusterScenario, IDisposable
{
    private const long Second = Units.NanosPerSecond;

    private readonly List<SteadyLoad> _loads = [];
    private readonly Dictionary<SimSeat, OsdLinks> _links = [];

    public BusyCluster(ulong seed) : base(new SimWorld(seed), draw => draw with
    {
        Mons = 1,
        Osds = 3,
        Shards = 1,
        Replicas = 3,
        PgCount = 8,
        Images = 0,
        ObjectBytes = 512 << 10,
        LogBytes = 256 * Units.MiB,
        LogCacheBytes = 8 * Units.MiB,
        SmallOsds = 3,
        SmallDiskBytes = 2 * Units.GiB,
        MaxOps = 1024,
        Lease = true,
        DriftPpm = 0,
    })
    {
        World.Network.Faults.WindowBytes = 4 << 20;
        foreach (OsdNode osd in Osds)
        {
            osd.Disk.HasWriteCache = false;
            osd.Buffers = [(4 << 10, 4096), (64 << 10, 64), (128 << 10, 64), (256 << 10, 32), (512 << 10, 24)];
        }
        Build();
        World.RunFor(3 * Second); // the PGs go to their preferred leaders
        foreach (OsdNode osd in Osds)
        {
            osd.Disk.Faults = new DiskFaults { ServiceNanos = 2000, BlockServiceNanos = 4000 };
            SimSeat seat = osd.Host.Process!.Seats[0];
            seat.Reactor.AddIterationHook(new BusyCore(seat, OnePg.ShardOf(osd)));
        }
    }

    public IEnumerable<OsdShard> AllShards => Osds.Select(OnePg.ShardOf);
    public long Waits => AllShards.Sum(shard => shard.Counters.ShareWait.Count);
    public long Refusals => AllShards.Sum(shard => shard.Counters.ShareRefusals);

    /// <summary>Makes an image, and opens it.</summary>
    /// <param name="beside">A load whose connections it shares; null = it gets a host of its own.</param>
    public SteadyLoad Open(SteadyLoad? beside = null, string pool = PoolName, int mib = 64)
    {
        string name = $"image{_loads.Count}";
        Command(new() { ImageCreate = new() { Pool = pool, Name = name, SizeBytes = mib * Units.MiB } });
        SimSeat seat = beside?.Seat ?? StartClient();
        ImageClient image = new(_links[seat], _links[seat].Options, World.Prng.Fork());
        ImageOpenResult? opened = null;
        seat.Do(() => OpenAsync().Forget());
        Await($"{name} to open", () => opened is { IsOk: true }, 40 * Second, () => $"{opened}");
        _loads.Add(new SteadyLoad(seat, image));
        return _loads[^1];

        async ReactorTask OpenAsync() =>
            opened = await image.OpenAsync(pool, name, ImageOpenMode.Write, "client", 30 * Second);
    }

    public void Command(ControlRequest request)
    {
        AdminNode admin = new(this, $"operator{World.Hosts.Count}");
        admin.Start();
        _ = admin.Command("a command", request);
        admin.Stop();
    }

    /// <summary>Counts the I/Os of all loads anew, for some time.</summary>
    public void Measure(int millis, int afterMillis = 0)
    {
        World.RunFor(afterMillis * Units.NanosPerMilli);
        _loads.ForEach(load => load.Latency.Clear());
        World.RunFor(millis * Units.NanosPerMilli);
    }

    public void SetShares(bool isOn)
    {
        OsdConfig config = isOn ? new() : new() { ShareDelayMicros = 0 };
        foreach (OsdNode osd in Osds) { osd.Host.Process!.Seats[0].Do(() => osd.Server!.Tune(config)); }
    }

    /// <summary>Ends the loads. All their I/O must end, and no shard may keep a request or a buffer.</summary>
    public void Drain()
    {
        _loads.ForEach(load => load.Stop());
        Await("all I/O to end", () => _loads.TrueForAll(load => load.UnderWay == 0), 5 * Second, State);
        for (int i = 0; AllShards.Any(shard => shard.Shares.Waiting + shard.Reactor.Buffers.CountBusy() > 0); i++)
        {
            Require(i < 100, "a shard keeps requests or buffers");
            World.RunFor(Second / 10);
        }
    }

    public void Dispose() => World.Dispose();

    private SimSeat StartClient()
    {
        SimSeat seat = World.AddHost($"client{_links.Count}").Start(1, [(4096, 512), (512 << 10, 24)]).Seats[0];
        MonClientOptions options = ClientOptions();
        MonClient mon = new(seat.Reactor, seat.Transport, options, World.Prng.Fork());
        _links[seat] = new OsdLinks(seat.Reactor, seat.Transport,
            new MonImageAuthority(seat.Reactor, mon, options.Instance), new() { Instance = options.Instance });
        seat.Do(mon.Start);
        return seat;
    }

    /// <summary>Lets an iteration take time for the entries that it has logged, and the reads that it has
    /// answered.</summary>
    private sealed class BusyCore(SimSeat seat, OsdShard shard) : IIterationHook
    {
        private long _micros;

        public void OnIterationEnd()
        {
            long micros = 10 * shard.Counters.Reads;
            foreach (PgReplica pg in shard.Pgs) { micros += 30 * (long)(pg.Group?.LastIndex.Value ?? 0); }
            seat.LagNanos += Math.Max(0, micros - _micros) * Units.NanosPerMicro;
            _micros = micros;
        }
    }
}
