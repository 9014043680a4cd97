using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Network;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Links;

/// <summary>Several PGs stall at an OSD that lives, since the disks of both followers hang. Two images send them more
/// than the OSD can hold. One of them is closed meanwhile. A third image, in another pool, uses the same link. Its
/// requests may wait until the OSD has noticed the stall, and not after that. The rest of the seed by 6 chooses:
/// <code>
/// 1  writes use up the buffers
/// 2  reads ask for all room on the link
/// 3  writes use up the operations
/// 4  reads use up the operations
/// 5  nothing stalls: the followers are slow, and no write of a deep queue may be repeated
/// 0  writes use up the log's room for uncommitted entries: other writes wait for a while, but no read
/// </code></summary>
internal sealed class StallScenario(SimWorld world) : ClusterScenario(world, draw => draw with
{
    Mons = 1,
    Osds = 3,
    Shards = 1,
    Replicas = 3,
    PgCount = PgCount,
    Images = 2,
    ObjectBytes = ObjectBytes,
    ImageBytes = Objects * ObjectBytes,
    LogBytes = (world.Seed % 6 == 0 ? 4 : 24) * Units.MiB, // an eighth must hold both floods, or must not
    MaxOps = world.Seed % 6 is 3 or 4 ? 24 : 4096,
}), IImageIoListener
{
    private const long Second = Units.NanosPerSecond;
    private const long Milli = Units.NanosPerMilli;
    private const int PgCount = 16;
    private const int ObjectBytes = 64 << 10;
    private const int Objects = 512;
    private const int FloodIos = 48;
    private const int FloodBytes = 20 << 10;

    private readonly bool _stallsReads = world.Seed % 6 is 2 or 4;
    private readonly bool _isOnlySlow = world.Seed % 6 == 5;
    private readonly bool _closesLog = world.Seed % 6 == 0;
    private SimSeat _seat = null!;
    private OsdLinks _links = null!;
    private ImageClient _calm = null!;
    private ImageClient _reader = null!;
    private PgId[] _stalled = [];
    private byte[] _lastRead = [];
    private long _calmOffset;
    private long _ended;

    public override long Operations => _ended;

    public override string Describe() => $"trouble {World.Seed % 6} of {_stalled.Length} PGs; {base.Describe()}";

    protected override uint LeastSpread => PgCount;

    public override void Run()
    {
        Build();
        WatchRoomAndWaits();
        MakeCalmImage();
        StartClient();
        ImageClient closed = Open(PoolName, Images[0].Name), kept = Open(PoolName, Images[1].Name);
        (_calm, _reader) = (Open("calm", "calm"), Open("calm", "calm", ImageOpenMode.ReadOnly));
        World.RunFor(2 * Second); // the PGs go to their preferred leaders
        if (_stallsReads) { RaiseElectionTime(); }
        OsdNode leader = Osds[World.Prng.Below(Osds.Count)];
        AimAt(leader);
        AwaitDone([Start(_calm, ImageOp.Write, _calmOffset, 4096)]); // a read of it needs a buffer
        RequireServed(meanwhile: () => Array.ForEach([.. _seat.Transport.Connections], link => link.Break()));
        World.RunFor(Second);
        if (_isOnlySlow) { RunSlow(leader, kept); } else { RunStall(leader, closed, kept); }
        ImageClient[] all = [closed, kept, _calm, _reader];
        int open = all.Length;
        _seat.Do(() => Array.ForEach(all, image => CloseAsync(image, () => open--).Forget()));
        Await("all links to end", () => open == 0 && Osds.All(osd => LinksTo(osd).Length == 0), 10 * Second);
        Require(_seat.Buffers.CountBusy() == 0, "the client holds buffers");
    }

    private void RunStall(OsdNode leader, ImageClient closed, ImageClient kept)
    {
        Stall(leader);
        // The second of two writes into one block must see the first, although that is given up.
        long block = ObjectsOf(kept, _stalled[0])[0] + ObjectBytes - 4096;
        ImageIo[] sectors = _stallsReads ? []
            : [Start(kept, ImageOp.Write, block, 512), Start(kept, ImageOp.Write, block + 512, 512)];
        _ = Flood(closed);
        ImageIo[] flood = [.. sectors, .. Flood(kept)];
        ImageIo[] others = [];
        if (_closesLog)
        {
            World.RunFor(20 * Milli);
            others = [
                .. Enumerable.Range(0, FloodIos).Select(_ => Start(_calm, ImageOp.Write, _calmOffset, FloodBytes))];
        }
        // With few operations, the PGs get theirs and stall one after the other.
        long millis = _closesLog ? 500 : World.Seed % 6 is 3 or 4 ? 150 * _stalled.Length : 250;
        RequireServedFor(World.Prng.Between(Second, 2 * Second), millis * Milli);
        AwaitDone(others);
        SimConnection[] before = LinksTo(leader);
        long sent = kept.Stats.Sent, since = World.Now;
        bool isClosed = false;
        _seat.Do(() => CloseAsync(closed, () => isClosed = true).Forget());
        RequireServedFor(6 * Second, 20 * Milli);
        Require(isClosed, "a stalled image does not close");
        Require(flood.All(io => io.Owner is not null), $"the PGs have not stalled{State()}");
        Require(LinksTo(leader).SequenceEqual(before), "a link that is in use has ended");
        long most = _stalled.Length * (World.Now - since) / (_links.Options.BackOffMaxNanos / 2);
        Require(kept.Stats.Sent - sent <= most, $"{kept.Stats.Sent - sent} requests were repeated, more than {most}");
        foreach (OsdNode osd in Osds) { osd.Disk.Faults = new DiskFaults(); }
        AwaitDone(flood);
        AwaitDone([Start(kept, ImageOp.Read, block, 1024)]);
        Require(_lastRead.All(value => value == (_stallsReads ? 0 : 7)), "a write into a part of a block is lost");
    }

    private void RunSlow(OsdNode leader, ImageClient image)
    {
        _stalled = LedBy(leader);
        AwaitDone([.. _stalled.Select(pg => Start(image, ImageOp.Read, ObjectsOf(image, pg)[0], 4096))]);
        long resent = image.Stats.Resent;
        // A write usually waits for two delays, and at the end of a segment for six. Larger steps would be stalls.
        for (long delay = 15 * Milli; delay <= 90 * Milli; delay += 15 * Milli)
        {
            SetFollowers(leader, new DiskFaults { WriteDelayNanos = delay });
            AwaitDone(Flood(image));
        }
        Require(image.Stats.Resent == resent, $"{image.Stats.Resent - resent} writes were repeated without a stall");
        SetFollowers(leader, new DiskFaults());
    }

    private void AwaitDone(ImageIo[] ios)
    {
        Await("I/O to end", () => ios.All(io => io.Owner is null), 60 * Second, State);
        Require(ios.All(io => io.Cookie == (int)Errno.None), "I/O has failed");
    }

    /// <summary>Leaves the status in the cookie, and no owner.</summary>
    public void OnCompleted(ImageIo io)
    {
        WaitChecker.OnEnded(io);
        io.Cookie = (int)io.Status;
        if (io is { Op: ImageOp.Read, Status: Errno.None }) { io.CopyTo(_lastRead = new byte[io.LengthBytes]); }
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
                ObjectBytes = ObjectBytes,
            },
        });
        _ = admin.Command("image create", new ControlRequest
        {
            ImageCreate = new ImageCreateRequest { Pool = "calm", Name = "calm", SizeBytes = 16 * Units.MiB },
        });
        admin.Stop();
    }

    /// <summary>A leader that cannot commit holds reads for one election time. That must outlast the stall.</summary>
    private void RaiseElectionTime()
    {
        AdminNode admin = new(this, "timer");
        admin.Start();
        _ = admin.Command("election time", new ControlRequest { ClusterElection = new() { ElectionMs = 15_000 } });
        admin.Stop();
        World.RunFor(Second);
    }

    private void StartClient()
    {
        _seat = World.AddHost("client").Start(1, [(4096, 64), (FloodBytes, 4 * FloodIos)]).Seats[0];
        long lost = _isOnlySlow ? 3 * Second : Second; // a slow write waits for a buffer, then for two batches
        MonClientOptions options = ClientOptions();
        MonClient mon = new(_seat.Reactor, _seat.Transport, options, World.Prng.Fork());
        _links = new OsdLinks(_seat.Reactor, _seat.Transport,
            new MonImageAuthority(_seat.Reactor, mon, options.Instance), new ImageClientOptions
            {
                Instance = options.Instance,
                MaxRequests = 64,
                RequestLostNanos = lost,
                RequestLostMaxNanos = lost,
            });
        _seat.Do(mon.Start);
    }

    private ImageClient Open(string pool, string name, ImageOpenMode mode = ImageOpenMode.Write)
    {
        ImageClient image = new(_links, _links.Options, World.Prng.Fork());
        ImageOpenResult? opened = null;
        _seat.Do(() => OpenAsync().Forget());
        Await($"{name} to open", () => opened is { IsOk: true }, 40 * Second, () => $"{opened}");
        return image;

        async ReactorTask OpenAsync() =>
            opened = await image.OpenAsync(pool, name, mode, "client", 30 * Second);
    }

    /// <summary>Reads wait only at a new leader that cannot commit its first entry.</summary>
    private void Stall(OsdNode leader)
    {
        _stalled = LedBy(leader);
        if (_stallsReads)
        {
            OsdNode old = Osds.First(osd => osd != leader);
            _stalled = LedBy(old);
            SetFollowers(leader, new DiskFaults { WriteDelayNanos = 5 * Milli }); // all votes precede the first entry
            old.Host.Process!.Seats[0].Do(() =>
                Array.ForEach(_stalled, pg => _ = GroupOn(old, pg).TransferLeadership(new NodeId(leader.Id!.Value))));
            Await("new leaders", () => _stalled.All(pg => GroupOn(leader, pg).IsLeader), Second);
        }
        SetFollowers(leader, new DiskFaults { IsHung = true });
        Require(_stalled.Length >= 4, $"only {_stalled.Length} PGs stall");
    }

    private void SetFollowers(OsdNode leader, DiskFaults faults)
    {
        foreach (OsdNode osd in Osds.Where(osd => osd != leader)) { osd.Disk.Faults = faults; }
    }

    private PgId[] LedBy(OsdNode osd) =>
        [.. _links.Map.Pgs.Where(pg => pg.Members.Count == 3 && GroupOn(osd, pg.Id).IsLeader).Select(pg => pg.Id)];

    private static RaftGroup GroupOn(OsdNode osd, PgId pg) => osd.Server!.Shards[0].Host.FindGroup(pg)!;

    /// <summary>Returns the offsets of an image's objects in a PG.</summary>
    private static long[] ObjectsOf(ImageClient image, PgId pg) => [.. Enumerable.Range(0, Objects)
        .Where(index => Placement.PgNumber(new ObjectId(image.ImageId, (uint)index), PgCount) == pg.Number)
        .Select(index => (long)index * ObjectBytes)];

    /// <summary>Chooses an object of the third image that lies on this OSD.</summary>
    private void AimAt(OsdNode osd) => _calmOffset = (long)ObjectBytes * Enumerable.Range(0, 256).First(index =>
        _links.Map.TryGetPg(new PgId(_calm.Info.Pool,
            Placement.PgNumber(new ObjectId(_calm.ImageId, (uint)index), 8)), out PgInfo? pg)
        && pg.Members[0].Osd.Value == osd.Id);

    private SimConnection[] LinksTo(OsdNode osd) => [.. _seat.Transport.Connections.Where(link =>
        link.PeerHello.Role == Fastblock.Net.Transport.PeerRole.Osd && link.PeerHello.NodeId == osd.Id)];

    /// <summary>Sends to the PGs in turn.</summary>
    private ImageIo[] Flood(ImageClient image)
    {
        long[][] offsets = Array.ConvertAll(_stalled, pg => ObjectsOf(image, pg));
        return [.. Enumerable.Range(0, FloodIos).Select(i => Start(image, _stallsReads ? ImageOp.Read : ImageOp.Write,
            offsets[i % offsets.Length][i / offsets.Length], FloodBytes))];
    }

    private void RequireServedFor(long nanos, long withinNanos)
    {
        for (long end = World.Now + nanos; World.Now < end; World.RunFor(World.Prng.Between(1, 100) * Milli))
        {
            RequireServed(withinNanos);
        }
    }

    private void RequireServed(long withinNanos = 250 * Milli, Action? meanwhile = null)
    {
        ImageIo io = _closesLog || World.Prng.Below(2) == 0 ? Start(_reader, ImageOp.Read, _calmOffset, FloodBytes)
            : Start(_calm, ImageOp.Write, _calmOffset, 4096);
        meanwhile?.Invoke();
        Await("an answer for the image whose PG works", () => io.Owner is null, withinNanos, State);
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
        WaitChecker.OnBegun(io, _seat, image.ImageId.Value);
        _seat.Do(() => image.Submit(io));
        return io;
    }
}
