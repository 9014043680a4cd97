using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Attachments;
using Fastblock.Tests.Sim.Backups;
using Fastblock.Tests.Sim.Clones;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Groups;
using Fastblock.Tests.Sim.Growth;
using Fastblock.Tests.Sim.Lanes;
using Fastblock.Tests.Sim.Links;
using Fastblock.Tests.Sim.Nvmf;
using Fastblock.Tests.Sim.Pairs;
using Fastblock.Tests.Sim.Protocol;
using Fastblock.Tests.Sim.Restores;
using Fastblock.Tests.Sim.Room;
using Fastblock.Tests.Sim.Scale;
using Fastblock.Tests.Sim.Shards;
using Fastblock.Tests.Sim.Shares;
using Fastblock.Tests.Sim.Snapshots;
using Fastblock.Tests.Sim.Tails;
using Fastblock.Tests.Sim.Trunks;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Harness;

/// <summary>The scenarios and the seeds that every test run has of each. A run is remembered: the test of the seed and
/// the test of the coverage marks share it, whichever comes first.</summary>
internal static class FixedSeeds
{
    /// <summary>A scenario and the number of its seeds, from 1; 0 = only the runner runs it.</summary>
    /// <param name="TakesShortRoom">False if it writes more than its draw tells, and so needs large devices.</param>
    private sealed record Entry(ulong Count, Func<SimWorld, Scenario> Create, bool TakesShortRoom = true);

    private static readonly Dictionary<string, Entry> Scenarios = new()
    {
        ["protocol"] = new Entry(100, world => new ProtocolScenario(world, ProtocolKind.Plain)),
        ["reigns"] = new Entry(100, world => new ProtocolScenario(world, ProtocolKind.Reigns)),
        ["members"] = new Entry(100, world => new ProtocolScenario(world, ProtocolKind.Members)),
        ["stranded"] = new Entry(20, world => new ProtocolScenario(world, ProtocolKind.Stranded)),
        ["frozen"] = new Entry(60, world => new ProtocolScenario(world, ProtocolKind.Frozen)),
        ["retimed"] = new Entry(60, world => new ProtocolScenario(world, ProtocolKind.Retimed)),
        ["groups"] = new Entry(130, world => new GroupsScenario(world)),
        ["replaced"] = new Entry(100, world => new GroupsScenario(world, changes: true)),
        ["cluster"] = new Entry(102, world => new ClusterScenario(world)),
        ["virtual"] = new Entry(12, world => new ClusterScenario(world, draw => draw.InVirtualMachines())),
        ["emptied"] = new Entry(12, world => new EmptiedOsdScenario(world)),
        ["tails"] = new Entry(12, TailScenario.Create, TakesShortRoom: false),
        ["purged"] = new Entry(24, world => new PurgedImageScenario(world)),
        ["damage"] = new Entry(30, world => new DamageScenario(world)),
        ["differ"] = new Entry(12, world => new DifferenceScenario(world)),
        ["disk"] = new Entry(12, world => new BadDiskScenario(world)),
        ["halves"] = new Entry(28, world => new HalvesScenario(world)),
        ["links"] = new Entry(12, world => new LinksScenario(world)),
        ["stalls"] = new Entry(6, world => new StallScenario(world), TakesShortRoom: false),
        ["shares"] = new Entry(4, world => new SharesScenario(world)),
        ["busy"] = new Entry(4, world => new BusyPgScenario(world)),
        ["starved"] = new Entry(4, world => new StarvedStateTransferScenario(world)),
        ["small"] = new Entry(6, world => new SmallOsdScenario(world)),
        ["fullhost"] = new Entry(4, world => new FullHostScenario(world)),
        ["slowdisks"] = new Entry(6, world => new SlowDiskScenario(world)),
        ["tight"] = new Entry(12, world => new TightScenario(world)),
        ["full"] = new Entry(8, world => new FullScenario(world)),
        ["upgrade"] = new Entry(8, world => new UpgradeScenario(world)),
        ["places"] = new Entry(16, world => new PlacesScenario(world)),
        ["crashes"] = new Entry(2, world => new CrashCycleScenario(world)),
        ["atomic"] = new Entry(10, world => new AtomicScenario(world)),
        ["three"] = new Entry(0, world => new ClusterScenario(world,
            draw => draw with { Mons = 1, Osds = 3, Replicas = 3, LongOperationsPerSecond = 22 })),
        ["images"] = new Entry(45, world => new ImagesScenario(world)),
        ["rebalance"] = new Entry(14, world => new RebalanceScenario(world)),
        ["shards"] = new Entry(4, world => new OwnShardsScenario(world)),
        ["poolset"] = new Entry(10, world => new PoolSetScenario(world)),
        ["mixed"] = new Entry(12, world => new MixedScenario(world)),
        ["latemaps"] = new Entry(6, world => new LateMapScenario(world)),
        ["lostmajority"] = new Entry(16, world => new LostMajorityScenario(world)),
        ["monchanges"] = new Entry(12, world => new MonitorChangeScenario(world)),
        ["oldmonitor"] = new Entry(12, world => new OldMonitorScenario(world)),
        ["restores"] = new Entry(22, world => new RestoreScenario(world)),
        ["keys"] = new Entry(8, world => new KeysScenario(world)),
        ["gateways"] = new Entry(8, world => new GatewayScenario(world)),
        ["lanes"] = new Entry(40, world => new LaneScenario(world)),
        ["trunks"] = new Entry(20, world => new TrunkScenario(world)),
        ["monitors"] = new Entry(12, world => new MonitorScenario(world)),
        ["snapshots"] = WithSnapshots(20, SnapshotTrouble.Moves),
        ["fullsnapshots"] = WithSnapshots(6, SnapshotTrouble.FullDevices),
        ["rottensnapshots"] = WithSnapshots(8, SnapshotTrouble.Damage),
        ["oldsnapshots"] = WithSnapshots(4, SnapshotTrouble.OldMonitor),
        ["killedsnapshots"] = WithSnapshots(2, SnapshotTrouble.Kills),
        ["clones"] = new Entry(16, world => new CloneScenario(world), TakesShortRoom: false),
        ["brim"] = new Entry(16, world => new BrimScenario(world), TakesShortRoom: false),
        ["writers"] = new Entry(12, world => new WriterScenario(world), TakesShortRoom: false),
        ["attachments"] = new Entry(8, world => new AttachmentScenario(world), TakesShortRoom: false),
        ["splits"] = new Entry(26, SplitScenarios.Create, TakesShortRoom: false),
        ["pairs"] = new Entry(PairScenarios.Kinds, PairScenarios.Create, TakesShortRoom: false),
        ["hardsplits"] = new Entry(17, SplitScenarios.CreateHard, TakesShortRoom: false),
        ["bands"] = new Entry(BandScenarios.Kinds, BandScenarios.Create, TakesShortRoom: false),
        ["crowd"] = new Entry(4, world => new CrowdScenario(world), TakesShortRoom: false),
        ["backups"] = new Entry(8, world => new BackupScenario(world), TakesShortRoom: false),
        ["sites"] = new Entry(6, world => new SitesScenario(world), TakesShortRoom: false),
        ["growth"] = new Entry(4, world => new GrowthScenario(world), TakesShortRoom: false),
    };

    /// <summary>Seeds beyond the ranges that reach rare cases.</summary>
    private static readonly Dictionary<string, ulong[]> Found = new()
    {
        ["cluster"] = [108, 120, 167, 187], // logs are full while the cleaner works
        // a follower that is not heard; a leader's entry waits behind others; a late return to the preferred leader;
        // an OSD that leads no object of the client; all devices become slow before a leader's log has timed a write;
        // state transfers to a slow device write metadata while the cleaner copies their replicas' entries
        ["halves"] = [10201, 10598, 20538, 20879, 701582, 702563],
        // a state transfer needs pages that its own replica's entries hold; the entries that it pins close the log;
        // the log has room for only one such entry's data in each round of the cleaner;
        // a copy of a refused write arrives after a discard of its sectors
        ["full"] = [300038, 165, 702293, 706031],
        ["places"] = [702222], // a move home replaces the rotten place page before the scrub reads it
        ["disk"] = [703105], // a prewrite hangs for 220 s
        ["replaced"] = [200666], // a deposed leader has added a learner
        ["poolset"] = [200505], // an OSD starts with a discarded replica of a PG that wants it back
        // a disk hangs beside a shunned peer; the pool gets one replica; a shunned follower; a full pool;
        // a disk hangs at the end of a move, whose leader writes for other PGs (two seeds);
        // a failover within a move, after which no newcomer has room;
        // the replica that was left behind is full, and the trims come after the write that it refuses
        ["pairs"] = [115, 125, 133, 169, 10396, 10415, 702694, 703377],
        ["keys"] = [100045], // a write is sent again while its image is being closed
        // the recovered map does not name a PG's leader (three seeds), or any of its replicas;
        // it has a move that the restored replicas never made
        ["restores"] = [10996, 20687, 21469, 37, 81, 125, 169, 257, 701873, 705046],
        // a shortage begins long after the stall; PGs stall in turn (two seeds);
        // PGs without a quorum get their first entry only when the closed log opens
        ["stalls"] = [101004, 101091, 60, 706254],
        ["upgrade"] = [701011], // a replica with half-moved blocks is connected late
        ["tight"] = [72], // a lost request keeps the window of sequences closed
        // a lost request keeps a small table of requests full; a client comes to a monitor that lags;
        // a flatten brings an earlier view back, whose map is still kept;
        // a discard waits through a snapshot and a flatten; a removal arrives after its retry was refused
        ["clones"] = [137, 260, 701240, 701960, 705525],
        ["snapshots"] = [706234], // a move takes a replica away while it is audited
        ["backups"] =
        [
            701395, // a group loses a member, and takes two snapshots before the upkeep's next step
            1812, // only the comparison with the snapshot reads a lost pack
        ],
        ["sites"] = [1011], // an encrypted clone is flattened while its standby has only an ancestor
        // two backfills carry one disk's lost history to the last sound replica;
        // a leader has lost both tables of an object, and one follower needs a backfill
        ["rottensnapshots"] = [701401, 703602],
        // a leader misses the map with a snapshot, and then the monitor stops;
        // one core's writes fail while a comparison of another waits for room
        ["writers"] = [701322, 707022],
        // An OSD goes down just after it has kept a replica that has moved. A torn tail waits for a lost device.
        ["rebalance"] = [5291, 2018],
        ["brim"] = [774, 1516, 1672], // a paused voter beside a shunned one; idle leaders with old grants
        // entries of several leaders meet the last room of a follower (two seeds); a write follows a pending trim;
        // a trim comes during a move; an object folds while its discard is pending
        ["fullsnapshots"] = [103, 106, 148, 700063, 706927],
        ["links"] = [19], // other images leave a crowded table while one request is stuck
        ["shards"] = [128], // the first OSD with other shards comes after one was lost
        // a fence ends two fills that one write waits for; a new leader's map asks for the cut of a purged image
        ["splits"] = [3291, 702645],
        // new peers get the grants of a slow, small OSD; the splitter starts an emptied OSD early;
        // the OSD with the newest data is replaced during a PG's first backfill to it
        ["hardsplits"] = [779, 700025, 708102, 709060],
        ["bands"] = [2591, 2913], // a replica misses a split, and the other two are destroyed during its backfill
    };

    private static readonly ConcurrentDictionary<(string Name, ulong Seed), Lazy<SimResult>> Results = new();

    public static IEnumerable<string> Names => Scenarios.Keys;

    public static bool IsKnown(string name) => Scenarios.ContainsKey(name);

    /// <summary>The seeds for a test of this scenario: what the environment asks for, else the fixed ones.</summary>
    public static IEnumerable<object[]> For(string name)
    {
        foreach (ulong seed in SimRunner.Seeds(1, Scenarios[name].Count)) { yield return [seed]; }
        if (SimRunner.IsChosen) { yield break; }
        foreach (ulong seed in Found.GetValueOrDefault(name, [])) { yield return [seed]; }
    }

    /// <summary>Runs a seed, unless that was done; throws with the full report when it fails.</summary>
    public static void Check(string name, ulong seed)
    {
        SimResult result = Run(name, seed);
        if (result.Failure != null) { throw new SimFailure(result.Report); }
    }

    /// <summary>All fixed seeds have run after this, whatever came of them.</summary>
    public static void RunAll()
    {
        foreach ((string name, Entry entry) in Scenarios)
        {
            for (ulong seed = 1; seed <= entry.Count; seed++) { _ = Run(name, seed); }
        }
    }

    public static SimResult? FindBug(string name, SabotageKind kind, ulong first, ulong last, ulong step = 1) =>
        SimRunner.FindBug(name, kind, first, last, Scenarios[name].Create, seed => Run(name, seed), step);

    public static Scenario Create(string name, SimWorld world) => Scenarios[name].Create(world);

    /// <summary>Runs a seed, whether that was done before or not.</summary>
    public static SimResult RunAnew(string name, ulong seed, SimOptions options) =>
        SimRunner.Run(name, seed, Scenarios[name].Create,
            options with { IsRoomShort = options.IsRoomShort && Scenarios[name].TakesShortRoom });

    private static Entry WithSnapshots(ulong count, SnapshotTrouble trouble) =>
        new(count, world => new SnapshotScenario(world, trouble), TakesShortRoom: false);

    private static SimResult Run(string name, ulong seed) =>
        Results.GetOrAdd((name, seed),
            key => new Lazy<SimResult>(() => SimRunner.Run(key.Name, key.Seed, Scenarios[key.Name].Create,
                SimRunner.FromEnvironment(key.Name, key.Seed)))).Value;
}
