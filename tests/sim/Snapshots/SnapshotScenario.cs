using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Objects.Move;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Snapshots of single volumes and of all at once, while every party crashes, stands still or hears late.
/// I/O runs in chains across cores, machines and volumes: each begins when the one before is answered, so a snapshot
/// without one moment shows a later link without an earlier one.</summary>
internal sealed class SnapshotScenario(SimWorld world, SnapshotTrouble trouble)
    : RebalanceScenario(world, draw => Shape(draw, world.Seed, trouble)), IMapListener
{
    private const long SettleNanos = 300 * Units.NanosPerSecond;

    private readonly List<OwnerNode> _owners = [];
    private SnapshotOperator _operator = null!;
    private ClientSeat _seat = null!;
    private MediumDamage? _damage;
    private byte[]?[]? _monitorCopy;
    private long _ticks;
    private long _ios;

    public List<Volume> Volumes { get; } = [];

    /// <summary>The open volumes of all cores of all owners.</summary>
    public List<VolumePort> Ports { get; } = [];

    public bool IsTight => trouble is SnapshotTrouble.FullDevices;
    public bool IsOver { get; private set; }

    /// <summary>True until a damaged medium is repaired.</summary>
    public bool MayBeDamaged => _damage is not null;

    /// <summary>Snapshots below this id are older than a recovery, and must be refused as bases.</summary>
    public ulong RecoveredAt { get; private set; }

    /// <summary>True if the log takes writes of a whole allocation unit.</summary>
    public bool WritesUnits => Draw.LogBytes >= 8 * Units.MiB;

    public override long Operations => _ios;
    public override long ScrubIntervalNanos => World.Seed % 3 == 0 ? 5 * Units.NanosPerSecond : 0;

    protected override bool ChangesOsds => Draw.MovesPgs;
    protected override bool KeepsItsWord => trouble is not SnapshotTrouble.Damage;

    public override string Describe() => $"{base.Describe()}; {_operator?.Commands} snapshots";

    /// <summary>Returns the next number in the order of all that clients do and see.</summary>
    public long Tick() => ++_ticks;

    public void CountIo() => _ios++;

    public long Pause(int maxMillis) =>
        World.Prng.Between(1, maxMillis * Units.NanosPerMilli) * (World.TroubleSeconds > 0 ? 16 : 1);

    /// <summary>Begins a fast chain and a slow one.</summary>
    public void Burst()
    {
        Chain(links: 12, maxPauseNanos: 1);
        Chain(links: 6, 10 * Units.NanosPerMilli);
    }

    void IMapListener.OnMapChanged(ClusterMap map, MapDelta delta)
    {
        if (delta.Images.Exists(id => map.TryGetImage(id, out ImageInfo? one) && one.Snapshots.IsInRound)) { Burst(); }
    }

    private static ClusterDraw Shape(ClusterDraw draw, ulong seed, SnapshotTrouble trouble)
    {
        draw = draw with
        {
            Mons = seed % 5 == 0 || trouble is SnapshotTrouble.OldMonitor ? 1 : 3,
            Images = 0,
            ObjectBytes = draw.ObjectBytes > 64u << 10 ? 256u << 10 : 64u << 10,
            ImageBytes = (320 * Units.KiB) + (draw.Depth % 3 * 3 * Units.SectorBytes),
            PgCount = Math.Max(2, draw.PgCount / 4),
            Replicas = trouble is SnapshotTrouble.Moves ? Math.Min(3, draw.Replicas) : 3,
            MovesPgs = trouble is SnapshotTrouble.Moves && seed % 2 == 0,
            KillClients = false,
        };
        bool isLossy = seed % 4 == 1 && trouble is not SnapshotTrouble.Damage;
        if (!draw.MovesPgs) { draw = draw with { Osds = 3, OutAfterNanos = 0, LossyFrames = isLossy }; }
        if (trouble is not SnapshotTrouble.FullDevices) { return draw; }
        return (draw with { Shards = 1, LeastReserveBytes = 0, MoveObjects = 2 })
            .WithData((2 + (draw.Depth % 3)) * Units.MiB);
    }

    public override void Run()
    {
        foreach (OsdNode osd in Osds)
        {
            osd.WriteOnce = WriteOnceMode.All; // later ones may have the older format
            if (World.Seed % 7 == 3) { osd.AvoidHashedPayloads(); }
        }
        base.Run();
    }

    protected override void BeginWork()
    {
        AdminNode admin = new(this, "maker");
        admin.Start();
        for (int i = 0; i < 3; i++)
        {
            ImageCreateRequest request = new() { Pool = PoolName, Name = $"v{i}", SizeBytes = Draw.ImageBytes };
            ControlReply made = admin.Command("image create", new ControlRequest { ImageCreate = request });
            Volumes.Add(new Volume(request.Name, new ImageId(made.ImageCreateResult.Id), request.SizeBytes));
        }
        admin.Stop();
        _owners.AddRange([new(this, "owner0", Volumes[..2]), new(this, "owner1", Volumes[2..])]);
        if (Draw.TakeOverPerMillion > 0) { _owners.Add(new OwnerNode(this, "rival", Volumes) { IsRival = true }); }
        _owners.ForEach(owner => owner.Start());
        _seat = new ClientSeat(this, World.AddHost("backup").Start().Seats[0], ClientOptions());
        _seat.Mon.AddListener(this);
        _operator = new SnapshotOperator(this, _seat);
        Every(300, () => Chain(links: 6, 50 * Units.NanosPerMilli));
        World.RunFor(3 * Units.NanosPerSecond);
        Do("the first snapshot", async () => _ = await _operator.TakeAsync(Volumes)); // needs word of all OSDs
    }

    protected override void MakeTrouble()
    {
        Prng prng = World.Prng;
        if (trouble is SnapshotTrouble.Kills) { KillInEachStep(); }
        _operator.Begin(keep: IsTight ? 40 : 1 << prng.Below(6), resizes: prng.Below(2) == 0);
        NemesisPlan plan = NemesisPlan.Draw(prng, maxDown: 2);
        Nemesis ofOwners = new(World, _owners, plan with { IntervalNanos = Units.NanosPerSecond + Pause(3000) });
        ofOwners.Begin();
        if (prng.Below(3) > 0) { Every(1000, DelayMaps); }
        if (prng.Below(4) > 0) { Every(400, Tidy); }
        if (!KeepsItsWord) { (_damage = new MediumDamage(this, Osds[prng.Below(Osds.Count)])).Schedule(); }
        if (trouble is SnapshotTrouble.OldMonitor)
        {
            World.Schedule(prng.Between(1, Draw.TroubleNanos / 2), () => _monitorCopy = Mons[0].Host.Disks[0].Copy());
        }
        WatchScrubs(() => false);
        base.MakeTrouble();
        ofOwners.HealAll();
    }

    protected override void Settle()
    {
        IsOver = true;
        Await("all I/O and all commands end", () => _operator.IsAtRest && _owners.TrueForAll(owner => owner.IsAtRest),
            SettleNanos, Waits);
        if (_damage is not null) { RequireRepair(_damage.Victim); }
        _damage = null;
        if (_monitorCopy is not null) { RecoverMonitor(_monitorCopy); }
        if (IsTight) { Do("the devices fill up", FillAsync); }
        else { base.Settle(); }
        Do("all snapshots are read", async () =>
        {
            _ = await _operator.TakeAsync(Volumes);
            foreach (TakenSnapshot one in _operator.Live.OrderBy(one => one.Id)) { await _operator.AuditAsync(one); }
        });
        if (!IsTight) { AuditReplicas(); }
        Do("half of the snapshots are removed", () => RemoveAsync(keep: Math.Min(6, _operator.Live.Count / 2)));
        base.Settle(); // a full replica may catch up only now
        AuditReplicas();
        ScrubAll();
        RequireAllFreed();
    }

    /// <summary>The first owner is away for half of the rounds, so that the leaders of PGs are gates.</summary>
    private void KillInEachStep()
    {
        foreach ((bool areLeadersGates, int party, int step) in
            from leaders in (bool[])[false, true]
            from party in Enumerable.Range(0, 3)
            from step in Enumerable.Range(1, 3)
            select (leaders, party, step))
        {
            int rounds = 0;
            do
            {
                Require(rounds++ < 50, $"no round has step {step}");
                if (areLeadersGates && (rounds > 1 || _owners[0].Host.IsRunning)) { KillWhileOpen(_owners[0]); }
            }
            while (!TryReach(step));
            ISimNode victim = party == 0 ? Mons.First(mon => mon.Server is { IsLeader: true })
                : party == 1 ? _owners[1] : Leaders().Select(one => one.Osd).FirstOrDefault(Osds[0]);
            victim.Host.CutPower();
            World.RunFor(World.Prng.Between(1, 2 * Units.NanosPerSecond));
            victim.Start();
            Await("the snapshot", () => _operator.IsAtRest, SettleNanos, Waits);
            foreach (TakenSnapshot one in _operator.Live[^3..]) { Do("it is read", () => _operator.AuditAsync(one)); }
        }
        _owners[0].Start();

        // A round leaves steps out while few volumes are open.
        bool TryReach(int step)
        {
            Await("the last snapshot", () => _operator.IsAtRest, SettleNanos, Waits);
            World.RunFor(2 * Units.NanosPerSecond);
            ulong last = _operator.Live[^1].Id;
            _operator.Start(async () => _ = await _operator.TakeAsync(Volumes));
            Await($"step {step}", () => StepAfter(last) >= step, SettleNanos, Waits);
            return StepAfter(last) == step;
        }

        int StepAfter(ulong id) => Mons.FirstOrDefault(mon => mon.Server is { IsLeader: true })
            ?.Server!.Store.Map.Images.First().Snapshots is not { } of ? 0
            : of.Taken > id ? 3 : of.IsRaising ? 2 : of.IsHolding ? 1 : 0;
    }

    private void KillWhileOpen(OwnerNode owner)
    {
        if (!owner.Host.IsRunning) { owner.Start(); }
        Await("an open volume", () => Ports.Exists(port => port.Seat.Process == owner.Host.Process), SettleNanos);
        owner.Host.Kill();
    }

    /// <summary>Lets the OSDs log a new stamp and trim a snapshot. As with short room, they do not store that map.
    /// </summary>
    /// <returns>The snapshot that a recovery brings back.</returns>
    private TakenSnapshot ChangeUnstored()
    {
        TakenSnapshot removed = _operator.Live[World.Prng.Below(_operator.Live.Count)];
        foreach (OsdNode osd in Osds) { osd.Server!.Shards[0].MapCopy!.Stop(); }
        Do("the last changes", async () =>
        {
            _ = _operator.Live.RemoveAll((await _operator.TakeAsync(Volumes)).Contains);
            _ = await _operator.CoverAsync(ImageOp.Write);
            await _operator.RemoveAsync(removed);
        });
        World.RunFor(World.Prng.Between(1, Units.NanosPerSecond));
        foreach (OsdNode osd in Osds)
        {
            osd.Host.CutPower();
            osd.Start();
        }
        return removed;
    }

    private void RecoverMonitor(byte[]?[] copy)
    {
        World.RunFor(10 * Units.NanosPerSecond); // the OSDs get the last changes
        TakenSnapshot? back = World.Seed % 2 == 0 ? ChangeUnstored() : null;
        Mons[0].Host.CutPower();
        Mons[0].Host.Disks[0].PutBack(copy);
        Mons[0].Start();
        Await("the old store is noticed", () => Mons[0].Server is { IsStoreOld: true }, SettleNanos, State);
        AdminNode admin = new(this, "rescuer");
        admin.Start();
        _ = admin.Command("mon recover", new ControlRequest { MonRecover = new MonRecoverRequest() });
        admin.Stop();
        RecoveredAt = Mons[0].Server!.Store.Map.Pools.Single().RecoveredAt;
        Require(back is null || back.Id < RecoveredAt, $"{back} is back without a mark");
        if (back is not null) { Do($"{back} is removed again", () => _operator.RemoveAsync(back)); }
        int listed = Mons[0].Server!.Store.Map.Images.Sum(image => image.Snapshots.Count);
        Require(listed == _operator.Live.Count, $"{listed} snapshots are recovered, not {_operator.Live.Count}");
    }

    private async ReactorTask FillAsync()
    {
        do { _ = await _operator.TakeAsync(Volumes); }
        while (await _operator.CoverAsync(ImageOp.Write));
    }

    private async ReactorTask RemoveAsync(int keep)
    {
        List<TakenSnapshot> live = _operator.Live;
        while (live.Count > keep) { await _operator.RemoveAsync(live[World.Prng.Below(live.Count)]); }
    }

    private void AuditReplicas()
    {
        Await("all shards have a map", () => Shards().TrueForAll(shard => shard.Map.Cluster is not null), SettleNanos,
            State);
        foreach (TakenSnapshot snapshot in _operator.Live)
        {
            TakenSnapshot? since = _operator.Before(snapshot).FindLast(one => one.Id >= RecoveredAt);
            int compared = Osds.Where(osd => !IsRetired(osd))
                .Sum(osd => osd.Server!.Shards.Sum(shard => new ReplicaAudit(this, osd, shard, snapshot).Run(since)));
            Require(compared >= Draw.Replicas * snapshot.Contents!.Length, $"{snapshot} lacks replicas");
        }
    }

    /// <summary>Without snapshots and data, the volumes must take no room. They stay, since their removal would also
    /// free what was forgotten.</summary>
    private void RequireAllFreed()
    {
        Do("room comes back", async () =>
        {
            await RemoveAsync(keep: 0);
            while (!await _operator.CoverAsync(ImageOp.Write)) { await _seat.PauseAsync(1000); }
            Require(await _operator.CoverAsync(ImageOp.Discard), "a discard without snapshots lacks room");
        });
        for (int second = 0; Used() is { Length: > 0 } used; second++)
        {
            Require(second < 120, $"space is not freed:{used}{State()}");
            World.RunFor(Units.NanosPerSecond);
        }
        // Beside the leak of a lost place page, no search can succeed. Failed ones are repeated ever more seldom.
        Await("the pages of lost tables are found", () => Shards().Select(shard => shard.Objects)
            .All(store => store.History.Leaks.Pages == 0 || store.History.Leaks.Pages < store.Budget.Leaked),
            4 * SettleNanos, State);
        AwaitEqualReplicas();
    }

    private string Used() => string.Concat(
        from osd in Osds
        where !IsRetired(osd)
        from shard in osd.Server!.Shards
        from pg in shard.Pgs
        where shard.Objects.UsedBytesOf(pg.Id) > 0
        select $" {osd.Host.Name} pg {pg.Id} uses {shard.Objects.UsedBytesOf(pg.Id)} bytes");

    private void Chain(int links, long maxPauseNanos)
    {
        _ = Ports.RemoveAll(port => !port.Seat.Process.IsAlive);
        List<VolumePort> ready = Ports.FindAll(port => port.Client.Outstanding < 6 && !port.Seat.Process.IsPaused);
        if (links == 0 || IsOver || ready.Count == 0) { return; }
        VolumePort next = ready[World.Prng.Below(ready.Count)];
        next.Seat.Do(() => LinkAsync().Start());

        async ReactorTask LinkAsync()
        {
            await next.WorkAsync();
            World.Schedule(World.Prng.Between(1, maxPauseNanos), () => Chain(links - 1, maxPauseNanos));
        }
    }

    /// <summary>Lets one machine hear late from one monitor. Its other core may listen to another one.</summary>
    private void DelayMaps()
    {
        List<ISimNode> nodes = [.. _owners, .. _owners, .. Osds, .. Mons];
        SimHost from = Mons[World.Prng.Below(Mons.Count)].Host, to = nodes[World.Prng.Below(nodes.Count)].Host;
        World.Network.SlowDown(from, to, Units.NanosPerMilli << World.Prng.Below(10));
        World.Schedule(Pause(2000), () => World.Network.SlowDown(from, to, 0));
    }

    /// <summary>Makes a shard move its blocks home and fold an object, as a heavier load would. Followers that were
    /// away then need state transfers.</summary>
    private void Tidy()
    {
        OsdNode osd = Osds[World.Prng.Below(Osds.Count)];
        if (!osd.IsStarted) { return; }
        OsdShard shard = osd.Server!.Shards[World.Prng.Below(Draw.Shards)];
        ObjectId obj = new(Volumes[World.Prng.Below(Volumes.Count)].Id, (uint)World.Prng.Below(2));
        PgId pg = Placement.PgOf(_seat.Mon.Map.Pools.Single(), obj);
        osd.Host.Process!.Seats[shard.Index].Do(() =>
        {
            if (World.Prng.Below(2) == 0) { shard.SharedLog.CleanOnce(); }
            else if (shard.Objects.WritesOnce) { shard.TidyAsync(pg, obj, MoveKind.Fold).Forget(); }
        });
    }

    private void Every(int maxPauseMillis, Action action) => World.Schedule(Pause(maxPauseMillis), () =>
    {
        if (IsOver) { return; }
        action();
        Every(maxPauseMillis, action);
    });

    private void Do(string what, Func<ReactorTask> work)
    {
        _operator.Start(work);
        Await(what, () => _operator.IsAtRest, SettleNanos, Waits);
    }

    private string Waits() => string.Concat(_operator.Asked)
        + string.Concat(_seat.Mon.Map.Images.Select(image => $"\n  {image.Name}: {image.Snapshots}"))
        + string.Concat(Ports.Select(port => $"\n  {port.Client.Name}: {port.Client.Outstanding} I/Os")) + State();
}
