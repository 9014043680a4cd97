using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Images.Routing;
using Fastblock.Roles.Shared.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Replication;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Network;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Links;

/// <summary>A PG stalls at an OSD that lives, since the disks of both followers hang. Two images send it more than the
/// OSD can hold: writes in odd seeds, reads in even ones. One of them is closed meanwhile. A third image, in another
/// pool, uses the same link. None of its requests may wait for a quarter of a second.</summary>
internal sealed class StallScenario(SimWorld world) : ClusterScenario(world, draw => draw with
{
    Mons = 1,
    Osds = 3,
    Shards = 1,
    Replicas = 3,
    PgCount = 1,
    Images = 2,
    ObjectBytes = 4u << 20,
    ImageBytes = 4 * Units.MiB,
    LogBytes = 8 * Units.MiB,
    MaxOps = 4096,
}), IImageIoListener
{
    private const long Second = Units.NanosPerSecond;
    private const long Milli = Units.NanosPerMilli;
    private const int CalmObjectBytes = 64 << 10;
    private const int FloodIos = 48;
    private const int FloodBytes = 32 << 10;

    private readonly bool _stallsReads = world.Seed % 2 == 0;
    private SimSeat _seat = null!;
    private OsdLinks _links = null!;
    private ImageClient _calm = null!;
    private long _calmOffset;
    private long _ended;

    public override long Operations => _ended;

    public override string Describe() => $"{(_stallsReads ? "reads" : "writes")} stall; {base.Describe()}";

    public override void Run()
    {
        Build();
        MakeCalmImage();
        StartClient();
        ImageClient closed = Open(PoolName, Images[0].Name), kept = Open(PoolName, Images[1].Name);
        _calm = Open("calm", "calm");
        World.RunFor(2 * Second); // the PG goes to its preferred leader
        OsdNode leader = Stall();
        AimAt(leader);
        RequireServed(meanwhile: () => Array.ForEach([.. _seat.Transport.Connections], link => link.Break()));
        World.RunFor(Second);
        Flood(closed);
        ImageIo[] flood = Flood(kept);
        RequireServedFor(World.Prng.Between(1, 3 * Second));
        SimConnection[] before = LinksTo(leader);
        bool isClosed = false;
        _seat.Do(() => CloseAsync(closed, () => isClosed = true).Forget());
        RequireServedFor(8 * Second);
        Require(isClosed, "a stalled image does not close");
        Require(flood.All(io => io.Owner is not null), $"the PG has not stalled{State()}");
        Require(_stallsReads || LinksTo(leader).SequenceEqual(before), "a link that is in use has ended");
        foreach (OsdNode osd in Osds) { osd.Disk.Faults = new DiskFaults(); }
        Await("the stalled I/O", () => flood.All(io => io.Owner is null), 60 * Second, State);
        Require(flood.All(io => io.Cookie == (int)Errno.None), "I/O that had stalled has failed");
        int open = 2;
        _seat.Do(() => Array.ForEach([kept, _calm], image => CloseAsync(image, () => open--).Forget()));
        Await("all links to end", () => open == 0 && Osds.All(osd => LinksTo(osd).Length == 0), 10 * Second);
        Require(_seat.Buffers.CountBusy() == 0, "the client holds buffers");
    }

    /// <summary>Leaves the status in the cookie, and no owner.</summary>
    public void OnCompleted(ImageIo io)
    {
        io.Cookie = (int)io.Status;
        io.Reset();
        (io.Owner as PooledBuffer)?.Release();
        io.Owner = null;
        _ended++;
    }

    private static async ReactorTask CloseAsync(ImageClient image, Action done)
    {
        await image.CloseAsync();
        done();
    }

    private void MakeCalmImage()
    {
        AdminNode admin = new(this, "operator");
        admin.Start();
        _ = admin.Command("pool create", new ControlRequest
        {
            PoolCreate = new PoolCreateRequest
            {
                Name = "calm",
                Replicas = 1,
                PgCount = 8,
                ObjectBytes = CalmObjectBytes,
            },
        });
        _ = admin.Command("image create", new ControlRequest
        {
            ImageCreate = new ImageCreateRequest { Pool = "calm", Name = "calm", SizeBytes = 16 * Units.MiB },
        });
        admin.Stop();
    }

    private void StartClient()
    {
        _seat = World.AddHost("client").Start(1, [(4096, 64), (FloodBytes, 4 * FloodIos)]).Seats[0];
        MonClientOptions options = ClientOptions();
        MonClient mon = new(_seat.Reactor, _seat.Transport, options, World.Prng.Fork());
        _links = new OsdLinks(_seat.Reactor, _seat.Transport,
            new MonImageAuthority(_seat.Reactor, mon, options.Instance), new ImageClientOptions
            {
                Instance = options.Instance,
                MaxRequests = 64,
                LinkBytes = OsdNode.MaxAnswerBytes,
                RequestLostNanos = Second,
                RequestLostMaxNanos = Second,
            });
        _seat.Do(mon.Start);
    }

    private ImageClient Open(string pool, string name)
    {
        ImageClient image = new(_links, _links.Options, World.Prng.Fork());
        ImageOpenResult? opened = null;
        _seat.Do(() => OpenAsync().Forget());
        Await($"{name} to open", () => opened is { IsOk: true }, 40 * Second, () => $"{opened}");
        return image;

        async ReactorTask OpenAsync() =>
            opened = await image.OpenAsync(pool, name, ImageOpenMode.Write, "client", 30 * Second);
    }

    /// <summary>Reads wait only at a new leader that cannot commit its first entry.</summary>
    /// <returns>The OSD that leads the PG.</returns>
    private OsdNode Stall()
    {
        OsdNode leader = Osds.First(osd => GroupOn(osd).IsLeader);
        if (_stallsReads)
        {
            OsdNode old = leader;
            leader = Osds.First(osd => osd != old);
            old.Host.Process!.Seats[0].Do(() => _ = GroupOn(old).TransferLeadership(new NodeId(leader.Id!.Value)));
            Await("a new leader", () => GroupOn(leader).IsLeader, Second);
        }
        foreach (OsdNode osd in Osds.Where(osd => osd != leader))
        {
            osd.Disk.Faults = new DiskFaults { IsHung = true };
        }
        return leader;
    }

    private RaftGroup GroupOn(OsdNode osd) =>
        osd.Server!.Shards[0].Host.FindGroup(_links.Map.Pgs.Single(pg => pg.Members.Count == 3).Id)!;

    /// <summary>Chooses an object of the third image that lies on this OSD.</summary>
    private void AimAt(OsdNode osd) => _calmOffset = (long)CalmObjectBytes * Enumerable.Range(0, 256).First(index =>
        _links.Map.TryGetPg(new PgId(_calm.Info.Pool,
            Placement.PgNumber(new ObjectId(_calm.ImageId, (uint)index), 8)), out PgInfo? pg)
        && pg.Members[0].Osd.Value == osd.Id);

    private SimConnection[] LinksTo(OsdNode osd) => [.. _seat.Transport.Connections.Where(link =>
        link.PeerHello.Role == Fastblock.Net.Transport.PeerRole.Osd && link.PeerHello.NodeId == osd.Id)];

    private ImageIo[] Flood(ImageClient image) => [.. Enumerable.Range(0, FloodIos).Select(i =>
        Start(image, _stallsReads ? ImageOp.Read : ImageOp.Write, (long)i * FloodBytes, FloodBytes))];

    private void RequireServedFor(long nanos)
    {
        for (long end = World.Now + nanos; World.Now < end; World.RunFor(World.Prng.Between(1, 100) * Milli))
        {
            RequireServed();
        }
    }

    private void RequireServed(Action? meanwhile = null)
    {
        ImageIo io = Start(_calm, World.Prng.Below(2) == 0 ? ImageOp.Read : ImageOp.Write, _calmOffset, 4096);
        meanwhile?.Invoke();
        Await("an answer for the image whose PG works", () => io.Owner is null, 250 * Milli, State);
        Require(io.Cookie == (int)Errno.None, $"the image whose PG works got {(Errno)io.Cookie}");
    }

    private ImageIo Start(ImageClient image, ImageOp op, long offset, int bytes)
    {
        ImageIo io = new(this) { Owner = this };
        io.Prepare(op, offset, bytes);
        if (op == ImageOp.Write)
        {
            PooledBuffer buffer = _seat.Buffers.TryRent(bytes)!;
            buffer.Span(0, bytes).Fill(7);
            io.AddData(buffer, 0, bytes);
            io.Owner = buffer;
        }
        _seat.Do(() => image.Submit(io));
        return io;
    }
}
