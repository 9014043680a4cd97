using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects.Move;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>A cluster with volumes whose whole history is known. I/O runs in chains across cores, machines and volumes:
/// each begins when the one before is answered, so a snapshot without one moment shows a later link without an earlier
/// one.</summary>
internal abstract class VolumeScenario(SimWorld world, Func<ClusterDraw, ClusterDraw> shape)
    : RebalanceScenario(world, shape), IMapListener
{
    protected const long SettleNanos = 300 * Units.NanosPerSecond;

    private long _ticks;
    private long _ios;

    public List<Volume> Volumes { get; } = [];

    /// <summary>The open volumes of all cores of all owners.</summary>
    public List<VolumePort> Ports { get; } = [];

    /// <summary>The maps of all cores that have ever run.</summary>
    public List<ClusterMap> Maps { get; } = [];

    /// <summary>True if changes may fail for lack of room.</summary>
    public virtual bool IsTight => false;

    public bool IsOver { get; private set; }

    /// <summary>True until a damaged medium is repaired.</summary>
    public bool MayBeDamaged => Damage is not null;

    /// <summary>True if a medium is damaged at any time of the run.</summary>
    public bool HasDamage => !KeepsItsWord;

    /// <summary>Snapshots below this id are older than a recovery, and must be refused as bases.</summary>
    public ulong RecoveredAt { get; protected set; }

    /// <summary>True if the log takes writes of a whole allocation unit.</summary>
    public bool WritesUnits => Draw.LogBytes >= 8 * Units.MiB;

    public override long Operations => _ios;
    public override long ScrubIntervalNanos => World.Seed % 3 == 0 ? 5 * Units.NanosPerSecond : 0;

    protected override bool ChangesOsds => Draw.MovesPgs;

    /// <summary>True if clients let a change wait for room, instead of failing it.</summary>
    public virtual bool WaitsWhenFull => false;

    /// <summary>Makes all pauses of clients longer, for a scenario with many steps.</summary>
    protected virtual int PauseFactor => 1;
    protected List<OwnerNode> Owners { get; } = [];
    protected MediumDamage? Damage { get; private set; }
    public SnapshotOperator Operator { get; private set; } = null!;

    /// <summary>The core of the operator, which never fails.</summary>
    public ClientSeat Seat { get; private set; } = null!;

    public override string Describe() => $"{base.Describe()}; {Operator?.Commands} snapshots";

    /// <summary>Returns the next number in the order of all that clients do and see.</summary>
    public long Tick() => ++_ticks;

    public void CountIo() => _ios++;

    public long Pause(int maxMillis) =>
        World.Prng.Between(1, maxMillis * Units.NanosPerMilli) * (World.TroubleSeconds > 0 ? 16 : PauseFactor);

    /// <summary>Begins a fast chain and a slow one.</summary>
    public override void Burst()
    {
        Chain(links: 12, maxPauseNanos: 1);
        Chain(links: 6, 10 * Units.NanosPerMilli);
    }

    void IMapListener.OnMapChanged(ClusterMap map, MapDelta delta)
    {
        if (delta.Images.Exists(id => map.TryGetImage(id, out ImageInfo? one) && one.Snapshots.IsInRound)) { Burst(); }
    }

    public override void Run()
    {
        foreach (OsdNode osd in Osds)
        {
            if (World.Seed % 7 == 3) { osd.AvoidHashedPayloads(); }
        }
        base.Run();
    }

    /// <summary>Returns the options of one more client.</summary>
    public virtual ImageClientOptions Vary(ImageClientOptions options) => options;

    /// <summary>Called when a writer is told that it has lost its volume.</summary>
    public virtual void OnStale(Volume volume, ulong generation) { }

    /// <summary>Does one link of a chain.</summary>
    protected virtual ReactorTask WorkAsync(VolumePort port) => port.WorkAsync();

    protected void StartOperator()
    {
        Seat = new ClientSeat(this, World.AddHost("backup").Start().Seats[0], ClientOptions());
        Seat.Mon.AddListener(this);
        Operator = new SnapshotOperator(this, Seat);
    }

    /// <summary>Begins the trouble of owners, maps, logs and media.</summary>
    protected Nemesis BeginTrouble()
    {
        Prng prng = World.Prng;
        NemesisPlan plan = NemesisPlan.Draw(prng, maxDown: 2);
        Nemesis ofOwners = new(World, Owners, plan with { IntervalNanos = Units.NanosPerSecond + Pause(3000) });
        ofOwners.Begin();
        if (prng.Below(3) > 0) { Every(1000, DelayMaps); }
        if (prng.Below(4) > 0) { Every(400, Tidy); }
        BeginDamage();
        return ofOwners;
    }

    protected virtual void BeginDamage()
    {
        if (!KeepsItsWord) { (Damage = new MediumDamage(this, Osds[World.Prng.Below(Osds.Count)])).Schedule(); }
    }

    /// <summary>Waits for the end of all work, and for the repair of all damage.</summary>
    protected void EndAll()
    {
        IsOver = true;
        Await("all I/O and all commands end", () => Operator.IsAtRest && Owners.TrueForAll(owner => owner.IsAtRest),
            SettleNanos, Waits);
        if (Damage is not null) { RequireRepair(Damage.Victim); }
        Damage = null;
    }

    protected void AwaitNoUse()
    {
        for (int second = 0; Used() is { Length: > 0 } used; second++)
        {
            Require(second < 120, $"space is not freed:{used}{State()}");
            World.RunFor(Units.NanosPerSecond);
        }
    }

    /// <summary>Draws one of the first objects of a volume, or its mask.</summary>
    protected (PgId Pg, ObjectId Object) AnyObject()
    {
        Volume volume = Volumes[World.Prng.Below(Volumes.Count)];
        ObjectId obj = new(volume.Id, (uint)World.Prng.Below(2));
        return (PgOf(volume, obj), volume.Parent is not null && World.Prng.Below(2) == 0 ? obj.ToMask() : obj);
    }

    public PgId PgOf(Volume volume, ObjectId obj) =>
        Seat.Mon.Map.PgOf(Seat.Mon.Map.Pools.Single(pool => pool.Name == volume.Pool), obj);

    private string Used() => string.Concat(
        from osd in Osds
        where !IsRetired(osd)
        from shard in osd.Server!.Shards
        from pg in shard.Pgs
        where shard.Objects.UsedBytesOf(pg.Id) > 0
        select $" {osd.Host.Name} pg {pg.Id} uses {shard.Objects.UsedBytesOf(pg.Id)} bytes");

    protected void Chain(int links, long maxPauseNanos)
    {
        _ = Ports.RemoveAll(port => !port.Seat.Process.IsAlive);
        List<VolumePort> ready = Ports.FindAll(port => port.Client.Outstanding < 6 && !port.Seat.Process.IsPaused);
        if (links == 0 || IsOver || ready.Count == 0) { return; }
        VolumePort next = ready[World.Prng.Below(ready.Count)];
        next.Seat.Do(() => LinkAsync().Start());

        async ReactorTask LinkAsync()
        {
            await WorkAsync(next);
            World.Schedule(World.Prng.Between(1, maxPauseNanos), () => Chain(links - 1, maxPauseNanos));
        }
    }

    /// <summary>Lets one machine hear late from one monitor. Its other core may listen to another one.</summary>
    private void DelayMaps()
    {
        List<ISimNode> nodes = [.. Owners, .. Owners, .. Osds, .. Mons];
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
        OsdShard shard = osd.Server!.Shards[World.Prng.Below(osd.Shards)];
        (PgId pg, ObjectId obj) = AnyObject();
        osd.Host.Process!.Seats[shard.Index].Do(() =>
        {
            if (World.Prng.Below(2) == 0) { shard.SharedLog.CleanOnce(); }
            else { shard.Mover.TidyAsync(pg, obj, MoveKind.Fold).Forget(); }
        });
    }

    protected void Every(int maxPauseMillis, Action action) => World.Schedule(Pause(maxPauseMillis), () =>
    {
        if (IsOver) { return; }
        action();
        Every(maxPauseMillis, action);
    });

    public void Do(string what, Func<ReactorTask> work)
    {
        Operator.Start(work);
        Await(what, () => Operator.IsAtRest, SettleNanos, Waits);
    }

    protected string Waits() => string.Concat(Operator.Asked)
        + string.Concat(Seat.Mon.Map.Images.Select(image => $"\n  {image.Name}: {image.Snapshots}"))
        + string.Concat(Ports.Select(port => $"\n  {port.Client.Name}: {port.Client.Outstanding} I/Os")) + State();
}
