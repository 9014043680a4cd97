using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>One disk, host or link fails by half, under an OSD that leads. No request waits for more than 5 s. After
/// 30 s health names the fault, and the mean latency is at most twice the usual. When the fault has ended, health is
/// well again. Where no OSD is to blame, no leadership moves.</summary>
internal sealed class HalvesScenario(SimWorld world) : ClusterScenario(world, draw => Shape(draw, FaultOf(world)))
{
    private const long Second = Units.NanosPerSecond;
    private const long Milli = Units.NanosPerMilli;

    private readonly HalfFault _fault = FaultOf(world);
    private readonly WaitBound _waits = new();
    private AdminNode _admin = null!;
    private OsdNode _victim = null!;
    private bool _isOver;
    private bool _isIdle;

    public override bool IsQuiet => _isIdle || base.IsQuiet;

    /// <summary>A flood has to hit one device.</summary>
    public override bool MayReadFollowers => _fault != HalfFault.Flood;

    private Prng Prng => World.Prng;

    private static HalfFault FaultOf(SimWorld world) =>
        (HalfFault)(world.Seed % (ulong)Enum.GetValues<HalfFault>().Length);

    private static ClusterDraw Shape(ClusterDraw draw, HalfFault fault) => draw.WithSmallEntries() with
    {
        Osds = fault == HalfFault.TwoAtOnce ? 3 : draw.Osds,
        Shards = fault is HalfFault.Flood or HalfFault.Relapses ? 1 : draw.Shards,
        Replicas = 3,
        PgCount = fault == HalfFault.Flood ? 1u : 8u,
        Images = 1,
        ObjectBytes = 64u << 10,
        ImageBytes = Units.MiB,
        HotSpots = 16,
        MaxOps = 256,
        MaxSectors = Math.Min(draw.WithSmallEntries().MaxSectors, 64),
        ReadPercent = fault == HalfFault.Flood ? 97 : draw.ReadPercent,
        Depth = fault == HalfFault.Flood ? 16 : 4,
        PauseMillis = fault switch { HalfFault.Flood => 4, HalfFault.Relapses => 1500, _ => 40 + (draw.Depth * 20) },
        TakeOverPerMillion = 0,
        KillClients = false,
        EmptyOneOsd = false,
        OutAfterNanos = fault == HalfFault.HungDevice ? 15 * Second : 0,
    };

    public override string Describe() =>
        $"{_fault}, longest wait {_waits.LongestSeenNanos / Milli} ms; {base.Describe()}";

    /// <summary>One in each object, so that all PGs have work.</summary>
    public override long HotSpot(ImageHistory image, int spot) => (image.SectorCount * spot / Draw.HotSpots) + 64;

    public override void OnIoEnded(long nanos) => _waits.OnEnded(nanos);

    protected override void MakeTrouble()
    {
        _admin = new AdminNode(this, "operator");
        _admin.Start();
        World.RunFor(4 * Second);
        _ = _waits.TakeMean();
        World.RunFor(4 * Second);
        long usual = _waits.TakeMean();
        bool isOfClient = _fault is HalfFault.ClientCut or HalfFault.ClientLosesLarge;
        OsdNode[] leaders = [.. Osds.Where(isOfClient ? LeadsAnObject : Leads)];
        _victim = leaders[Prng.Below(leaders.Length)];
        World.RunFor(Prng.Between(0, Second));
        Note(_victim.Host, $"fault: {_fault}");
        switch (_fault)
        {
            case HalfFault.AllSlow or HalfFault.Flood: RequireThatNothingMoves(); break;
            case HalfFault.Relapses: Relapse(); break;
            case HalfFault.TwoAtOnce: FailTwo(); break;
            default: RequireThePromise(Begin(), usual); break;
        }
        Heal();
        AwaitHealth("health to be well again", 100 * Second, health => health.Items.All(
            item => item.Level is HealthLevel.HealthOk || (Draw.IsRoomShort && item.Code == "NO_ROOM_FOR_LOSS")));
    }

    private void RequireThePromise(string code, long usual)
    {
        long end = World.Now + (30 * Second);
        if (_fault == HalfFault.OwnerWithoutMonitors) { RequireThatTheOwnerStays(); }
        AwaitHealth($"health to say {code}", end - World.Now, health => health.Items.Any(item => item.Code == code));
        World.RunFor(Math.Max(0, end - World.Now));
        _ = _waits.TakeMean();
        World.RunFor(10 * Second);
        long mean = _waits.TakeMean();
        Require(mean <= 2 * usual, $"requests take {mean / 1000} us, and usually {usual / 1000} us{State()}");
        HealthResult last = Health();
        Require(last.Items.Any(item => item.Code == code), $"health has forgotten {code}: {last}");
        foreach (OsdNode osd in Osds.Where(osd => osd != _victim))
        {
            Require(!osd.Server!.Shards.Any(shard => shard.Host.IsShunned), $"{osd.Host.Name} is shunned: {last}");
        }
        if (_fault != HalfFault.HungDevice || Osds.Count < 4) { return; }
        Await("the hung OSD to go out",
            () => _admin.Map.TryGetOsd(new OsdId(_victim.Id!.Value), out OsdInfo? osd) && !osd.In, 10 * Second);
    }

    /// <returns>The health code that names the fault.</returns>
    private string Begin()
    {
        SimHost host = _victim.Host;
        SimHost[] clients = [.. Clients.Select(client => client.Host)];
        switch (_fault)
        {
            case HalfFault.SlowDevice:
                long nanos = 50 * Milli << Prng.Below(6);
                int kinds = Prng.Below(4);
                _victim.Disk.Faults = new DiskFaults
                {
                    ReadDelayNanos = kinds == 0 ? 0 : nanos + (nanos / 4),
                    WriteDelayNanos = kinds == 1 ? 0 : nanos + (nanos / 4),
                };
                return "OSD_SLOW";
            case HalfFault.HungDevice:
                _victim.Disk.Faults = new DiskFaults { IsHung = true };
                return "OSD_HUNG";
            case HalfFault.Starved:
                Starve();
                return "OSD_LAGGING";
            case HalfFault.SlowHost:
                long delay = Prng.Between(20, 120) * Milli;
                Each([.. World.Hosts], (from, to) => World.Network.SlowDown(from, to, delay));
                return "OSD_LAGGING";
            case HalfFault.Flapping:
                int way = Prng.Below(3);
                Flap(way);
                return way < 2 ? "OSD_FLAPPING" : "OSD_LAGGING";
            case HalfFault.ClientCut:
                Each(clients, World.Network.Cut);
                return "CLIENT_CUT_OFF";
            case HalfFault.ClientLosesLarge:
                Each(clients, World.Network.LoseLarge);
                return "CLIENT_CUT_OFF";
            case HalfFault.HostLosesLarge:
                Each([.. World.Hosts], World.Network.LoseLarge);
                return "LARGE_PACKETS_LOST";
            case HalfFault.OsdLink:
                PgInfo led = _admin.Map.Pgs.First(pg => pg.PreferredLeader.Value == _victim.Id);
                uint peer = led.Members.First(member => member.Osd.Value != _victim.Id).Osd.Value;
                bool isCut = Prng.Below(2) == 0;
                Each([Osds.First(osd => osd.Id == peer).Host], isCut ? World.Network.Cut : World.Network.LoseLarge);
                return isCut ? "OSD_UNREACHABLE" : "LARGE_PACKETS_LOST";
            default:
                foreach (MonNode mon in Mons) { World.Network.CutBoth(mon.Host, clients[0]); }
                return "OWNER_CUT_OFF";
        }

        // Harms the ways from the victim to the others, those back, or both.
        void Each(SimHost[] others, Action<SimHost, SimHost> harm)
        {
            int ways = Prng.Below(4);
            foreach (SimHost other in others.Where(other => other != host))
            {
                if (ways != 0) { harm(host, other); }
                if (ways != 1) { harm(other, host); }
            }
        }
    }

    private void Starve()
    {
        if (_isOver) { return; }
        long nanos = Prng.Between(70, 120) * Milli;
        _victim.Host.Process!.Pause(nanos);
        World.Schedule(nanos + (5 * Milli), Starve);
    }

    private void Flap(int way)
    {
        if (_isOver) { return; }
        long nanos = Prng.Between(way == 0 ? 100 : 1000, 4000) * Milli;
        if (way == 0) { _victim.Host.Kill(); }
        else if (way == 1) { _victim.Host.Process!.Pause(nanos); }
        else { World.Network.Isolate(_victim.Host); }
        World.Schedule(nanos, () =>
        {
            if (!_victim.Host.IsRunning) { _victim.Start(); }
            World.Network.HealAll();
            World.Schedule(Prng.Between(3, 8) * Second, () => Flap(way));
        });
    }

    /// <summary>The owner keeps its image, whether it writes or not.</summary>
    private void RequireThatTheOwnerStays()
    {
        _isIdle = Prng.Below(2) == 0;
        World.RunFor(10 * Second);
        _isIdle = false;
        ControlReply? reply = _admin.Try(new ControlRequest
        {
            ImageAcquire = new ImageAcquireRequest
            {
                Image = _admin.Map.Images.First().Id.Value,
                Instance = UuidBytes.ToBytes(ClientOptions().Instance),
            },
        });
        Require(reply?.Status is ControlStatus.StatusWrongState, $"a plain open has taken a used image: {reply}");
    }

    private void RequireThatNothingMoves()
    {
        Dictionary<PgId, ulong> before = Terms();
        // These go to their preferred leaders in any case, up to 10 s after an attempt that came too early.
        HashSet<PgId> away = [.. Osds.SelectMany(ReplicasOf).Where(pg => pg.Group!.IsLeader
            && pg.Group.Config.Preferred != pg.Group.LeaderHint).Select(pg => pg.Id)];
        long nanos = 30 * Milli << Prng.Below(6);
        _waits.IsBounded = false;
        foreach (OsdNode osd in Osds)
        {
            osd.Disk.Faults = _fault == HalfFault.Flood ? new DiskFaults { ServiceNanos = 8 * Milli }
                : new DiskFaults { ReadDelayNanos = nanos, WriteDelayNanos = nanos };
        }
        World.RunFor(20 * Second);
        HealthResult health = Health();
        Require(!health.Items.Any(item => item.Code.StartsWith("OSD_", StringComparison.Ordinal)),
            $"an OSD is blamed: {health}");
        Require(Terms().All(pg => pg.Value - before[pg.Key] <= (away.Contains(pg.Key) ? 1ul : 0)),
            $"a leadership has moved{State()}");
        if (_fault == HalfFault.AllSlow && Prng.Below(2) == 0) { RequireElections(); }
        _isIdle = true; // the devices do not all finish their last slow requests at one moment
        World.RunFor(4 * nanos);
    }

    /// <summary>Slow devices still elect leaders, although storing a vote outlasts the election time.</summary>
    private void RequireElections()
    {
        _victim.Host.Kill();
        Await("all PGs to have a leader", () => _admin.Map.Pgs.All(pg => Osds.Any(osd => osd != _victim
            && osd.Server!.Shards.Any(shard => shard.Host.FindGroup(pg.Id) is { IsReady: true }))), 60 * Second);
        _victim.Start();
    }

    private void Relapse()
    {
        Dictionary<PgId, ulong> before = Terms();
        for (int second = 0; second < 600; second++)
        {
            long nanos = Leads(_victim) ? 300 * Milli : 0;
            _victim.Disk.Faults = new DiskFaults { ReadDelayNanos = nanos, WriteDelayNanos = nanos };
            World.RunFor(Second);
        }
        ulong changes = Terms().Max(pg => pg.Value - before[pg.Key]);
        Require(changes is >= 3 and <= 10, $"a PG has had {changes} new leaders in ten minutes");
    }

    private void FailTwo()
    {
        _waits.IsBounded = false;
        _victim.Disk.Faults = new DiskFaults { IsHung = true };
        World.RunFor(Prng.Between(0, 5) * Second);
        OsdNode second = Osds.First(osd => osd != _victim);
        second.Host.Kill();
        AwaitHealth("an error", 30 * Second, health => health.Level is HealthLevel.HealthErr);
        second.Start();
    }

    private void Heal()
    {
        (_isOver, _isIdle) = (true, true);
        World.Network.HealAll();
        foreach (OsdNode osd in Osds) { osd.Disk.Faults = new DiskFaults(); }
    }

    private void AwaitHealth(string what, long limitNanos, Func<HealthResult, bool> holds)
    {
        long end = World.Now + limitNanos;
        for (HealthResult health = Health(); !holds(health); health = Health())
        {
            Require(World.Now < end, $"waited {limitNanos / Second} s for {what}: {health}{State()}");
            World.RunFor(Second);
        }
    }

    private HealthResult Health() =>
        _admin.Command("health", new ControlRequest { Health = new HealthRequest() }).HealthResult;

    private static IEnumerable<PgReplica> ReplicasOf(OsdNode osd) =>
        osd.IsStarted ? osd.Server!.Shards.SelectMany(shard => shard.Pgs).Where(pg => pg.Group is not null) : [];

    private static bool Leads(OsdNode osd) => ReplicasOf(osd).Any(pg => pg.Group!.IsLeader);

    /// <summary>A client cannot notice a cut from an OSD that leads only PGs without objects of its image.</summary>
    private bool LeadsAnObject(OsdNode osd) => ReplicasOf(osd).Any(pg => pg.Group!.IsLeader
        && Enumerable.Range(0, Draw.HotSpots).Any(index => pg.Id.Number
            == Placement.PgNumber(new ObjectId(_admin.Map.Images.First().Id, (uint)index), (int)Draw.PgCount)));

    private Dictionary<PgId, ulong> Terms() => Osds.SelectMany(ReplicasOf).GroupBy(pg => pg.Id)
        .ToDictionary(pg => pg.Key, pg => pg.Max(replica => replica.Group!.Term.Value));
}
