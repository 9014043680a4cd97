using System;
using System.Collections.Generic;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Osd;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Places;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Groups;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>An OSD's machine: `osd mkfs` at its first start, then the production OsdServer
/// with one reactor per shard.</summary>
internal sealed class OsdNode : ISimNode
{
    private const ushort Port = 6800;

    /// <summary>Half of the smallest queue that the scenarios give a connection.</summary>
    private const int MaxAnswerBytes = (int)(128 * Units.KiB);

    private readonly ClusterScenario _scenario;
    private readonly SimDisk _disk;

    /// <summary>Chooses the format of the device, the size of the cache, and whether tidying waits for idle
    /// times.</summary>
    private readonly ulong _storeDraw;

    private DiskLogOptions _logOptions = new();
    private Guid _device;
    private uint? _id;
    private bool _formatted;
    private string _wrong = "";
    private SimProcess? _failed;

    public OsdNode(ClusterScenario scenario, int number)
    {
        _scenario = scenario;
        _storeDraw = Mix.Fold(Mix.Bits(scenario.World.Seed), (ulong)number);
        Prng prng = scenario.World.Prng;
        Host = scenario.World.AddHost($"osd{number}", prng.Between(-scenario.Draw.DriftPpm, scenario.Draw.DriftPpm));
        ClusterDraw draw = scenario.Draw;
        Shards = draw is { HasOwnShards: true, SmallDiskBytes: 0 } ? 1 + (int)(_storeDraw / 1000 % 4) : draw.Shards;
        bool isSmall = number < draw.SmallOsds || (number >= draw.Osds && draw.SmallDiskBytes > 0);
        DiskBytes = isSmall ? draw.SmallDiskBytes : 96 * Units.MiB;
        _disk = Host.AddDisk(DiskBytes);
        _disk.HasWriteCache = _storeDraw % 7 < 4;
        _disk.GainsByPrewrites = Mix.Bits(scenario.World.Seed) % 4 == 1;
        _device = GroupsScenario.NewGuid(prng);
    }

    public SimHost Host { get; }

    /// <summary>Set it before the first start, or after <see cref="SwapDevice"/>.</summary>
    public int Shards { get; set; }

    public OsdServer? Server { get; private set; }

    /// <summary>It has opened its shards at least once in this life.</summary>
    public bool IsStarted => Host.IsRunning && Server != null;

    /// <summary>It lost its data: its replicas stay out.</summary>
    public bool WasEmptied { get; private set; }

    /// <summary>It runs on an old copy of its device, which the cluster may notice.</summary>
    public bool WasRestored { get; set; }

    /// <summary>Its PGs that have moved while it was away, where 'mon recover' has run before its next boot.</summary>
    public HashSet<PgId> MovedBeforeRecovery { get; } = [];

    /// <summary>Its medium is not what was written there: it may answer with errors, stay out
    /// of PGs, or refuse to start.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>Gets the lines of the log from the next start on.</summary>
    public List<string>? Lines { get; set; }

    /// <summary>True if damage may have hit a payload of the log's newest batch. That looks like a torn tail, and only
    /// the peers can tell that the device has forgotten something.</summary>
    public bool MayHaveLostTail { get; set; }

    /// <summary>True if its shards lend no pages from its next start on, as if they were nearly full. Data then goes
    /// through the log, and overwrites the pages of its blocks.</summary>
    public bool LendsNoPages { get; set; }

    /// <summary>Why it ended by itself when it last did.</summary>
    public string FailureText { get; private set; } = "";

    /// <summary>Pool of each shard from its next start on; null = a small one.</summary>
    public (int Bytes, int Count)[]? Buffers { get; set; }

    public SimDisk Disk => _disk;

    /// <summary>Size of the disk when it was formatted.</summary>
    public long DiskBytes { get; private set; }

    /// <summary>Where things are on the device.</summary>
    public DeviceGeometry Geometry
    {
        get
        {
            LabelStatus status = DeviceGeometry.TryPlan(DiskBytes, Format(), out DeviceGeometry geometry,
                out string text);
            return status == LabelStatus.Ok ? geometry : throw new SimFailure(text);
        }
    }

    /// <summary>Converts an address within a shard's part to an offset on the disk.</summary>
    public static long OffsetOf(OsdShard shard, long address) => shard.Part.Locate(address, out _);

    /// <summary>Enlarges the disk. The OSD takes the room at its next start.</summary>
    public void Grow(long diskBytes) => _disk.Enlarge(diskBytes);

    public void Start()
    {
        SimProcess process = Host.Start(Shards, Buffers);
        Server = null;
        process.Seats[0].Do(() => StartAsync(process).Forget());
    }

    /// <summary>The device was replaced by an empty one that is then made again for the same OSD.</summary>
    /// <param name="sameUuid">Under the same uuid: the worst case, nothing but the missing data tells it apart.</param>
    public void EmptyDevice(bool sameUuid)
    {
        _ = _disk.Replace();
        _formatted = false;
        WasEmptied = true;
        if (!sameUuid) { _device = GroupsScenario.NewGuid(_scenario.World.Prng); }
    }

    /// <summary>The disk holds a device that was made elsewhere.</summary>
    public void AdoptDevice(Guid device, uint id) => (_device, _id, _formatted) = (device, id, true);

    /// <summary>The device died; a new one in its place becomes a new OSD.</summary>
    public void SwapDevice()
    {
        _ = _disk.Replace();
        _formatted = false;
        _device = GroupsScenario.NewGuid(_scenario.World.Prng);
        _id = null;
    }

    /// <summary>Number of the OSD; null = not made yet.</summary>
    public uint? Id => _id;

    public Guid Device => _device;

    /// <summary>Lets the log do without payload kind 3. Call it before the first start.</summary>
    public void AvoidHashedPayloads() => (_disk.HasWriteCache, _logOptions) = (false, new() { HashedBelowBytes = 0 });

    public string Describe()
    {
        var text = new StringBuilder($"{_wrong}");
        if (!IsStarted) { return text.Append(" not started").ToString(); }
        foreach (OsdShard shard in Server!.Shards)
        {
            _ = text.Append(
                $" (log {shard.SharedLog.UsedBytes / 1024} of {shard.SharedLog.TotalBytes / 1024} KiB, "
                    + $"{shard.SharedLog.FreeSegments} segments free)");
            PageBudget pages = shard.Objects.Budget;
            _ = text.Append(
                $" (pages: {pages.Free} free, {pages.KeptFree} kept, {shard.Objects.Held.Count} held, "
                    + $"{shard.Objects.Onodes.PatchCount} patches, {pages.InTransit} in transit)");
            foreach (PgReplica pg in shard.Pgs)
            {
                _ = text.Append(pg.Group is { } group
                    ? $" [{pg.Id} t{group.Term} {(group.IsLeader ? group.IsReady ? "LEADER" : "leader" : "-")} last "
                        + $"{group.LastIndex} commit {group.Commit} applied "
                        + $"{group.Applied}{(group.IsRecovering ? " recovering" : "")}"
                        + $"{(pg.Aside == default ? "" : $" {pg.Aside.Reason}")}]"
                    : $" [{pg.Id} lost]");
            }
        }
        return text.ToString();
    }

    /// <summary>Checksums of every replica here, told to <paramref name="told"/> one by one.</summary>
    /// <param name="done">Called at the end.</param>
    public void Digest(Action<PgId, ReplicaContents> told, Action done)
    {
        int shards = Server!.Shards.Count;
        foreach (OsdShard shard in Server.Shards)
        {
            SimSeat seat = Host.Process!.Seats[shard.Index];
            seat.Do(() => DigestAsync(shard).Forget());
        }

        async ReactorTask DigestAsync(OsdShard shard)
        {
            var audit = new ObjectAudit(shard.Objects);
            foreach (PgReplica pg in new List<PgReplica>(shard.Pgs))
            {
                if (pg.Group is not { IsRecovering: false } group) { continue; }
                var objects = new List<ObjectChecksum>();
                ulong applied = group.Applied.Value;
                var bad = new BadBlocks(shard.Objects, pg);
                Errno status = await audit.ChecksumAsync(pg.Id, objects, bad);
                // Like a recovering replica, it counts as missing until it has caught up.
                if (status is Errno.BadMessage && bad.AreHalfMoved) { continue; }
                if (status != Errno.None)
                {
                    throw new SimFailure($"{Host.Name} pg {pg.Id}: reading failed: {status}{bad.Text}");
                }
                if (group.Applied.Value == applied)
                {
                    told(pg.Id, new ReplicaContents(Host.Name, applied, objects, audit.EmptyDigest));
                }
            }
            if (--shards == 0) { done(); }
        }
    }

    /// <summary>Says where blocks lie that cannot be read.</summary>
    private sealed class BadBlocks(ObjectStore store, PgReplica pg) : IObjectDamageSink
    {
        public string Text { get; private set; } = "";

        /// <summary>True if an entry from before the start has yet to replace each of them.</summary>
        public bool AreHalfMoved { get; private set; }

        public void OnDamage(PgId group, ObjectId obj, ObjectDamage damage, int block)
        {
            AreHalfMoved = (AreHalfMoved || Text.Length == 0) && damage is ObjectDamage.BadBlock
                && HalfMovedBlocks.AwaitingReplay(pg, obj).Has(block);
            Text +=
                $"; image {obj.Image.Value} object {obj.Index} block {block}: {store.Locator.Locate(group, obj, block)}";
        }
    }

    private async ReactorTask StartAsync(SimProcess process)
    {
        SimSeat first = process.Seats[0];
        var ports = new List<ShardContext>();
        foreach (SimSeat seat in process.Seats)
        {
            ports.Add(new ShardContext(seat.Reactor, seat.Transport, _disk.Open(seat)));
        }
        if (!_formatted) { await MakeAsync(first, (SimDiskPort)ports[0].Device); }
        var options = new OsdOptions
        {
            Mons = _scenario.MonAddresses,
            PublicAddress = new NetAddress(Host.Address, Port),
            ClusterAddress = new NetAddress(Host.Address, Port),
            Host = Host.Name,
            Lease = _scenario.Draw.Lease,
            ClockMayStop = _scenario.Draw.AreMachinesVirtual,
            MaxOps = _scenario.Draw.MaxOps,
            MaxAnswerBytes = MaxAnswerBytes,
            ScrubIntervalNanos = _scenario.ScrubIntervalNanos,
            ScrubBytesPerSecond = _scenario.ScrubBytesPerSecond,
            Grows = _disk.SizeBytes > DiskBytes,
            Secrets = _scenario.SecretsOf(Host),
            MoveObjects = _scenario.Draw.MoveObjects,
            EarlyBlocksMax = _scenario.Draw.EarlyBlocksMax,
            LeastReserveBytes = _scenario.Draw.LeastReserveBytes,
            IdleNanos = _storeDraw % 3 == 0 ? 0 : Units.NanosPerSecond,
            IdleRequestsPerSecond = _storeDraw % 3 == 0 ? int.MaxValue : 200,
            ChecksumCacheBytes = _storeDraw % 5 == 0 ? 4 * Units.BlockBytes : Units.MiB,
            Log = _logOptions with { CacheBytes = _scenario.Draw.LogCacheBytes },
        };
        Log log = new(Host.Name, Host.Clock, new TraceLog(Host, Lines));
        var server = new OsdServer(options, log, shards => ports.GetRange(0, shards));
        process.Own(server);
        server.OnFailed = why => OnFailed(process, why);
        string? wrong = await server.StartAsync();
        _wrong = wrong ?? "";
        if (wrong != null && !IsDamaged) { throw new SimFailure($"{Host.Name} does not start: {wrong}"); }
        if (wrong != null)
        {
            Reached.Mark("sim: damaged OSD refused to start");
            _scenario.Note(Host, wrong);
            return;
        }
        if (LendsNoPages)
        {
            foreach (OsdShard shard in server.Shards) { BorrowAllPages(shard); }
        }
        Server = server;
    }

    private static void BorrowAllPages(OsdShard shard)
    {
        shard.Space.LimitLending();
        shard.Objects.Budget.InTransit += shard.Objects.Budget.Lendable;
    }

    /// <summary>As the executable does: the process ends. Somebody starts it again.</summary>
    private void OnFailed(SimProcess process, string why)
    {
        _scenario.Note(Host, $"failed: {why}");
        FailureText = why;
        if (!IsDamaged || _failed == process) { return; }
        _failed = process;
        Reached.Mark("sim: damaged OSD ended by itself");
        _scenario.World.Schedule(1, () =>
        {
            if (Host.Process == process) { Host.Kill(); }
        });
        _scenario.World.Schedule(500 * Units.NanosPerMilli, () =>
        {
            if (!Host.IsRunning && !_scenario.IsRetired(this)) { Start(); }
        });
    }

    private FormatOptions Format() => new()
    {
        Cluster = _scenario.ClusterUuid,
        Kind = NodeKind.Osd,
        NodeId = _id ?? 0,
        Device = _device,
        Shards = Shards,
        LogBytes = _scenario.Draw.LogBytes,
        SegmentBytes = (int)(_scenario.Draw.LogBytes / 16),
        Force = true,
    };

    private async ReactorTask MakeAsync(SimSeat seat, SimDiskPort port)
    {
        DiskBytes = port.SizeBytes;
        var mon = new MonClient(seat.Reactor, seat.Transport, _scenario.ClientOptions(), seat.Reactor.Prng.Fork());
        mon.Start();
        while (_id == null)
        {
            ControlReply reply = await mon.RequestAsync(new ControlRequest
            {
                OsdNew = new OsdNewRequest
                {
                    DeviceUuid = UuidBytes.ToBytes(_device),
                    Host = Host.Name,
                    SizeBytes = DiskBytes,
                    Shards = (uint)Shards,
                },
            }, 10 * Units.NanosPerSecond);
            if (reply.Status == ControlStatus.StatusOk) { _id = reply.OsdNewResult.Id; }
        }
        mon.Stop();
        LabelResult made = await LabelledDevice.FormatAsync(seat.Reactor, port, Format());
        if (made.Status != LabelStatus.Ok) { throw new SimFailure($"{Host.Name}: mkfs: {made.Text}"); }
        _formatted = true;
    }
}
