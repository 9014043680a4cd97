using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Groups;
using Fastblock.Tests.Sim.Growth;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Network;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>A whole cluster of production monitors, OSDs and clients: random I/O on small images with every sector
/// stamped, while machines die, links are cut and images change hands; then all heals, and everything must be there,
/// readable, and equal on all replicas.</summary>
internal partial class ClusterScenario : Scenario
{
    public const string PoolName = "vol";

    /// <summary>Of long runs: client operations that must end per second of trouble.</summary>
    private const int LeastPerSecond = 10;

    private readonly List<MonNode> _mons = [];
    private readonly List<OsdNode> _osds = [];
    private readonly List<ClientNode> _clients = [];
    private readonly List<SimImage> _images = [];
    private readonly NemesisPlan _plan;
    private readonly LostReplicaChecker _lostReplicas;
    private readonly TroubleWatch _trouble;
    private Nemesis? _nemesis;
    private long _nextWrite = 1;

    public ClusterScenario(SimWorld world) : this(world, draw => draw) { }

    /// <param name="shape">Bends what the seed drew.</param>
    public ClusterScenario(SimWorld world, Func<ClusterDraw, ClusterDraw> shape) : base(world)
    {
        Draw = shape(ClusterDraw.Draw(world.Prng));
        if (world.HasPairs) { Draw = Draw with { Replicas = 2, EmptyOneOsd = false }; } // it may have the only copy
        _trouble = new TroubleWatch(world, _osds);
        RoomChecker = new RoomChecker(_osds, _trouble);
        WaitChecker = new WaitChecker(world, _osds, _trouble, State);
        _lostReplicas = new LostReplicaChecker(_osds);
        _plan = NemesisPlan.Draw(world.Prng, maxDown: Draw.Replicas == 5 ? 2 : 1);
        if (Draw.AreMachinesVirtual) { _plan = _plan with { StandStill = 4 }; }
        if (world.TroubleSeconds > 0)
        {
            Draw = Draw.ForLong(world.TroubleSeconds);
            _plan = _plan.ForLong(world.Prng);
        }
        if (world.HasOwnShards) { Draw = Draw with { HasOwnShards = true }; }
        if (world.IsRoomShort) { Draw = Draw.WithShortRoom(lives: KeepsImages ? 1 : 2); }
        ClusterUuid = GroupsScenario.NewGuid(world.Prng);
        for (int i = 0; i < Draw.Mons + Draw.SpareMons; i++)
        {
            _mons.Add(new MonNode(this, (uint)i, isSpare: i >= Draw.Mons));
        }
        for (int i = 0; i < Draw.Osds; i++) { _osds.Add(new OsdNode(this, i)); }
    }

    public ClusterDraw Draw { get; }
    public RoomChecker RoomChecker { get; }
    public WaitChecker WaitChecker { get; }
    public Guid ClusterUuid { get; protected set; }
    public IReadOnlyList<MonNode> Mons => _mons;
    public IReadOnlyList<OsdNode> Osds => _osds;
    public IReadOnlyList<SimImage> Images => _images;
    public IReadOnlyList<ClientNode> Clients => _clients;

    /// <summary>Splits PGs during the trouble; null = they stay as they are.</summary>
    public PoolSplitter? Splitter { get; set; }

    /// <summary>No image is removed under its clients.</summary>
    public virtual bool KeepsImages => true;

    /// <summary>One in so many I/Os goes beyond the end of its image; 0 = none.</summary>
    public virtual int BeyondEvery => 0;

    /// <summary>Share of discards and writes of zeros in what is not read.</summary>
    public virtual int ZeroPercent => Draw.ZeroPercent;

    /// <summary>Some reads ask only where there are holes.</summary>
    public virtual bool ReadsMaps => false;

    /// <inheritdoc cref="ClusterDraw.LargeOneIn"/>
    public virtual int LargeOneIn => Draw.LargeOneIn;

    /// <summary>Length of a discard or write of zeros.</summary>
    public virtual int ZeroSectors(int drawn) => drawn;

    /// <summary>First sector that clients may discard or fill with zeros.</summary>
    public virtual long FirstZeroSector => 0;

    /// <summary>False if a write that ends before this sector must never be refused for lack of room.</summary>
    public virtual bool MayLackRoom(long endSector) => !Draw.IsRoomShort;

    /// <summary>True if OSDs lose room for a while. Where room is short, only overwrites must then succeed.</summary>
    public virtual bool LosesRoom => false;

    /// <summary>See OsdOptions; 0 = no scrubs.</summary>
    public virtual long ScrubIntervalNanos => 0;

    /// <inheritdoc cref="ScrubIntervalNanos"/>
    public virtual long ScrubBytesPerSecond => 32 * Units.MiB;

    /// <summary>Some clients read from the replica beside them.</summary>
    public virtual bool MayReadFollowers => true;

    /// <summary>Clients begin no I/O at this moment.</summary>
    public virtual bool IsQuiet => !HoldsStill && Draw.OperationsPerSecond > 0
        && Operations > World.Now / Units.NanosPerSecond * Draw.OperationsPerSecond;

    /// <summary>Source of the keys of a server; null = it knows no keys.</summary>
    public virtual ISecretSource? SecretsOf(SimHost host) => null;

    public virtual BackupTimes BackupTimes => new();

    /// <summary>It stays down from now on.</summary>
    public virtual bool IsRetired(OsdNode osd) => false;

    /// <summary>Of the founders: what is in everybody's settings.</summary>
    public IReadOnlyList<NetAddress> MonAddresses => Addresses(_mons[..Draw.Mons]);

    private static List<NetAddress> Addresses(List<MonNode> mons)
    {
        var addresses = new List<NetAddress>();
        foreach (MonNode mon in mons) { addresses.Add(mon.Address); }
        return addresses;
    }

    public override long Operations
    {
        get
        {
            long completed = 0;
            foreach (ClientNode client in _clients) { completed += client.Completed; }
            return completed;
        }
    }

    public override long Faults => _nemesis?.Count ?? 0;

    public override string Describe() =>
        $"{Draw} {_plan}; {Operations} I/Os, {_nextWrite - 1} writes, {Faults} "
        + $"troubles, {WaitChecker.LongestSeenNanos / Units.NanosPerMilli} ms waited"
        + string.Concat(_keepers.ConvertAll(keeper => $"; {keeper}"));

    /// <summary>Called with the latency of each I/O of a client.</summary>
    public virtual void OnIoEnded(long nanos) { }

    /// <summary>Called at a moment that should meet some I/O.</summary>
    public virtual void Burst() { }

    public long NextWrite() => _nextWrite++;

    public void Note(SimHost host, string text) => World.Trace.Add(World.Now, host.Name, TraceKind.Note, text: text);

    public MonClientOptions ClientOptions() => new()
    {
        Mons = Addresses(_mons), // a client that starts again has been told of all of them
        Instance = GroupsScenario.NewGuid(World.Prng),
        Cluster = ClusterUuid,
    };

    /// <summary>More than 1 if each image must have objects in so many PGs.</summary>
    protected virtual uint LeastSpread => 1;

    /// <summary>Draws the spread of a new image: one, two or four PGs, or all.</summary>
    public uint NextSpread()
    {
        if (!World.HasBands || !BeginsUpgraded) { return 0; }
        World.Spreads.Add((1U << World.Prng.Below(4)) % 8 * LeastSpread);
        return World.Spreads[^1];
    }

    /// <summary>Draws whether a client watches only its own images.</summary>
    public void MaybeNarrow(MonClient mon)
    {
        if (World.HasBands && World.Prng.Below(4) > 0) { mon.Narrow(); }
    }

    /// <summary>The middle of a place that I/O crowds around.</summary>
    public virtual long HotSpot(ImageHistory image, int spot)
    {
        // The first object border, the start, the end, and one in the middle of things.
        long border = Draw.ObjectBytes / Units.SectorBytes;
        return (spot % 4) switch
        {
            0 => Math.Min(border, image.SectorCount / 2),
            1 => 0,
            2 => image.SectorCount - 1,
            _ => image.SectorCount / 3,
        };
    }

    public override void Run()
    {
        Build();
        if (KeepsItsWord) { WatchForDamage(); }
        WatchRoomAndWaits();
        BeginWork();
        Splitter?.Begin();
        MakeTrouble();
        foreach (MonNode mon in _mons)
        {
            if (!mon.Host.IsRunning) { mon.Start(); }
        }
        World.RunFor(Units.NanosPerSecond);
        if (Splitter is not null)
        {
            Splitter.End();
            Await("all splits", () => Splitter.IsDone, 300 * Units.NanosPerSecond, () => $"{Splitter}{State()}");
        }
        if (World.TroubleSeconds > 0 && World.Prng.Below(4) == 0) { LiveWithoutMonitors(); }
        Settle();
    }

    /// <summary>All devices give back what was written to them.</summary>
    protected virtual bool KeepsItsWord => true;

    /// <summary>What it looks for lasts: counts of a whole life, and what has been wrong for a second.</summary>
    private void WatchForDamage() => World.Schedule((World.TroubleSeconds > 0 ? 200 : 50) * Units.NanosPerMilli, () =>
    {
        foreach (OsdNode osd in _osds) { RestChecker.RequireNoDamage(osd); }
        _lostReplicas.Check(World.Now);
        CopyChecker.Check(_osds);
        WatchForDamage();
    });

    protected void WatchRoomAndWaits() => World.Schedule(200 * Units.NanosPerMilli, () =>
    {
        // The look at the trouble is dear, and most moments have nothing that it could excuse.
        if (WaitChecker.HasOld || RoomChecker.IsTight) { _trouble.Look(); }
        RoomChecker.RequireNeed(World.Now);
        RoomChecker.Look(World.Now);
        WaitChecker.Look();
        WatchRoomAndWaits();
    });

    /// <summary>From a healthy cluster at work to one in which nothing is broken any more,
    /// however much was in between.</summary>
    protected virtual void MakeTrouble()
    {
        var nodes = new List<ISimNode>(_osds);
        if (Draw.Mons > 1 || World.Prng.Below(2) == 0) { nodes.AddRange(_mons); }
        _nemesis = new Nemesis(World, nodes, _plan);
        BeginFaults();
        if (KeepsItsWord || !World.HasPairs) { _nemesis.Begin(); } // damage is the one failure that a pair survives
        if (World.TroubleSeconds > 0) { ScheduleRareTrouble(); }
        if (Draw.EmptyOneOsd && Draw.Replicas > 1)
        {
            World.Schedule(World.Prng.Between(1, Draw.TroubleNanos / 2), EmptyOneOsd);
        }
        World.RunFor(Draw.TroubleNanos);
        // Where most I/O waits for what is broken, trouble goes on until there has been enough of it.
        for (int more = 0; more < 240 && Operations < LeastPerSecond * World.TroubleSeconds; more++)
        {
            World.RunFor(10 * Units.NanosPerSecond);
        }
        _nemesis.HealAll();
    }

    /// <summary>False if the cluster begins at the level of the previous release.</summary>
    public virtual bool BeginsUpgraded => true;

    /// <summary>Set it to let the level of such a cluster rise, which has its old blocks scrubbed.</summary>
    public bool IsUpgraded { get; set; }

    /// <summary>True if the OSDs have heard that every PG has checked its blocks with plain CRCs.</summary>
    public bool HasEndedUpgrade => Shards() is [_, ..] shards
        && shards.TrueForAll(shard => shard.Map.Cluster is { HasOwnLevel: true, ScrubDueMillis: 0 });

    /// <summary>A healthy cluster with its pool and images.</summary>
    protected void Build()
    {
        foreach (MonNode mon in _mons) { mon.Start(); }
        foreach (OsdNode osd in _osds) { osd.Start(); }
        var admin = new AdminNode(this);
        admin.Start();
        Await("OSDs up", () => AllOsds(osd => osd.IsStarted), 30 * Units.NanosPerSecond);
        _ = admin.Command("pool create", new ControlRequest
        {
            PoolCreate = new PoolCreateRequest
            {
                Name = PoolName,
                Replicas = Draw.Replicas,
                AllowLessSafety = World.HasPairs,
                PgCount = Draw.PgCount,
                ObjectBytes = Draw.ObjectBytes,
            },
        });
        for (int i = 0; i < Draw.Images; i++)
        {
            string name = $"image{i}";
            ControlReply made = admin.Command("image create", new ControlRequest
            {
                ImageCreate =
                    new() { Pool = PoolName, Name = name, SizeBytes = Draw.ImageBytes, Spread = NextSpread() },
            });
            var image = new SimImage(name, Draw.ImageBytes);
            OnImageMade(image.Life(made.ImageCreateResult.Id));
            _images.Add(image);
        }
        admin.Stop();
    }

    /// <summary>Nobody has opened it yet.</summary>
    protected virtual void OnImageMade(ImageLife image) { }

    /// <summary>Starts the clients.</summary>
    protected virtual void BeginWork()
    {
        int number = 0;
        foreach (SimImage image in _images)
        {
            _clients.Add(new ClientNode(this, number++, image, isReader: false));
            if (Draw.TakeOverPerMillion > 0) { _clients.Add(new ClientNode(this, number++, image, isReader: false)); }
            if (World.Prng.Below(2) == 0 || Draw.AlwaysReaders)
            {
                _clients.Add(new ClientNode(this, number++, image, isReader: true));
            }
        }
        foreach (ClientNode client in _clients) { client.Start(); }
        if (Draw.KillClients) { ScheduleClientKill(); }
        World.RunFor(Units.NanosPerSecond);
    }

    protected void ScheduleClientKill() => World.Schedule(World.Prng.Between(500, 6000) * Units.NanosPerMilli, () =>
    {
        if (_stopped) { return; }
        if (HoldsStill)
        {
            ScheduleClientKill();
            return;
        }
        ClientNode client = _clients[World.Prng.Below(_clients.Count)];
        client.Kill();
        World.Schedule(World.Prng.Between(1, 1000) * Units.NanosPerMilli, () =>
        {
            if (!client.Host.IsRunning) { client.Start(); }
        });
        ScheduleClientKill();
    });

    private void BeginFaults()
    {
        Prng prng = World.Prng;
        World.StallPerMillion = Draw.StallPerMillion;
        World.Network.Faults = new NetFaults
        {
            LatePerMillion = prng.Below(2) == 0 ? 0 : prng.Below(3_000),
            ResetPerMillion = prng.Below(2) == 0 ? 0 : prng.Below(1_000),
            WindowBytes = prng.Below(2) == 0 ? 256 * 1024 : 16 * 1024,
            SendQueueBytes = prng.Below(2) == 0 ? NetLimits.MaxSendQueueBytes : 256 * 1024,
            FrameLossPerMillion = Draw.LossyFrames ? prng.Below(10_000) : 0,
            FrameDoublePerMillion = Draw.LossyFrames ? prng.Below(10_000) : 0,
            FrameOvertakenPerMillion = Draw.LossyFrames ? prng.Below(10_000) : 0,
        };
    }

    /// <summary>Starts one more client, which works until the end of the run.</summary>
    protected void AddClient(ClientNode client)
    {
        _clients.Add(client);
        client.Start();
    }

    /// <summary>Starts the clients of one machine.</summary>
    protected void AddClients(params ClientNode[] clients)
    {
        _clients.AddRange(clients);
        clients[0].Start();
    }

    /// <summary>It belongs to the cluster from now on.</summary>
    protected void AddOsd(OsdNode osd) => _osds.Add(osd);

    /// <summary>Of long runs: all monitors are gone for a while, or somebody sets a machine's wall clock.</summary>
    private void ScheduleRareTrouble() => World.Schedule(World.Prng.Between(5, 60) * Units.NanosPerSecond, () =>
    {
        if (_nemesis!.IsOver) { return; }
        ScheduleRareTrouble();
        SimHost host = World.Hosts[World.Prng.Below(World.Hosts.Count)];
        host.Clock.JumpWall(World.Prng.Between(-100_000_000, 100_000_000));
        if (World.Prng.Below(2) == 0) { return; }
        Reached.Mark("sim: all monitors away");
        foreach (MonNode mon in _mons)
        {
            if (!mon.Host.IsRunning) { continue; }
            if (World.Prng.Below(2) == 0) { mon.Host.Kill(); } else { mon.Host.CutPower(); }
            World.Schedule(World.Prng.Between(1, 10_000) * Units.NanosPerMilli, () =>
            {
                if (!mon.Host.IsRunning) { mon.Start(); }
            });
        }
    });

    private void EmptyOneOsd()
    {
        OsdNode osd = _osds[World.Prng.Below(_osds.Count)];
        if (osd.Host.IsRunning) { osd.Host.CutPower(); }
        osd.EmptyDevice(sameUuid: World.Prng.Below(2) == 0);
        World.Schedule(World.Prng.Between(1, 2000) * Units.NanosPerMilli, () =>
        {
            if (!osd.Host.IsRunning) { osd.Start(); }
        });
    }
}
