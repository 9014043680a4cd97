using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft.Host;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Pairs;
using Fastblock.Tests.Sim.Restores;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Tails;

/// <summary>All hosts lose their power under load, again and again. Pools have three replicas, or two in even seeds.
/// First all disks are in the middle of a write, and every PG must elect a leader. Then one disk corrupts its last
/// batches, and the only other replica that has them returns last:
/// <code>
///   behind    |----|       cut off      |  dark  |---------------------------
///   victim    |----------- acknowledges X  dark  |-- X is corrupt -- crashes --
///   intact    |----------- acknowledges |  dark                    |----------
/// </code></summary>
internal sealed class TailScenario : ClusterScenario
{
    private readonly PairChecker _commits;

    private TailScenario(SimWorld world) : base(world, draw => Shape(draw, world.HasPairs)) =>
        _commits = new PairChecker(this);

    private IEnumerable<RaftGroup> Groups => Osds.SelectMany(RestoreOperator.ReplicasOf).Select(pg => pg.Group!);

    /// <summary>True if each PG has a leader, and all its replicas vote and have no doubt.</summary>
    private bool IsWhole => Groups.Count(group => group.IsReady) == Draw.PgCount
        && Groups.Count(HasAllVoters) == Draw.PgCount * Draw.Replicas;

    public static TailScenario Create(SimWorld world)
    {
        world.HasPairs = world.Seed % 2 == 0;
        return new TailScenario(world);
    }

    protected override void MakeTrouble()
    {
        _commits.Watch();
        TearAllTails();
        OsdNode[] osds = [.. Osds.OrderBy(_ => World.Prng.Next())];
        for (int round = 0; round < 3; round++)
        {
            CorruptTails(victim: osds[0], intact: osds[1], behind: osds.ElementAtOrDefault(2));
        }
        AwaitWhole();
    }

    private static ClusterDraw Shape(ClusterDraw draw, bool hasPairs) => draw.WithSmallEntries() with
    {
        Osds = hasPairs ? 2 : 3,
        Replicas = 3,
        ReadPercent = 30,
        OperationsPerSecond = 40,
        TakeOverPerMillion = 0,
        KillClients = false,
        EmptyOneOsd = false,
    };

    private static DiskLog[] LogsOf(OsdNode osd) =>
        [.. osd.Server!.Shards.Where(shard => shard.Pgs.Count > 0).Select(shard => shard.SharedLog)];

    private bool HasAllVoters(RaftGroup group) => group is { IsInDoubt: false, IsRecovering: false, IsChanging: false }
        && group.Members.Voters.Length == Draw.Replicas && !group.LeaderHint.IsNone;

    private void TearAllTails()
    {
        AwaitWhole();
        foreach (OsdNode osd in Osds) { osd.Disk.Faults = new DiskFaults { WriteDelayNanos = Millis(20, 40) }; }
        Await("a write on every disk", () => Osds.All(IsWriting), 60 * Units.NanosPerSecond, State);
        World.RunFor(Millis(1, 10));
        CutAllPower();
        foreach (OsdNode osd in Osds)
        {
            osd.Disk.Faults = new DiskFaults();
            World.Schedule(Millis(1, 500), osd.Start);
        }

        static bool IsWriting(OsdNode osd) => LogsOf(osd).Any(log => log.LastSequence > log.DurableSequence);
    }

    private void CorruptTails(OsdNode victim, OsdNode intact, OsdNode? behind)
    {
        AwaitWhole();
        if (behind is not null && World.Prng.Below(4) > 0)
        {
            World.Network.Isolate(behind.Host);
            World.RunFor(Millis(1500, 2500));
        }
        DiskLog[] logs = LogsOf(victim);
        long entries = logs.Sum(log => log.Statistics.Entries);
        Await("a new entry", () => logs.Sum(log => log.Statistics.Entries) > entries, 60 * Units.NanosPerSecond, State);
        World.RunFor(World.Prng.Between(1, 5 * Units.NanosPerMilli));
        ShardLayout[] layouts = [.. victim.Server!.Shards.Select(shard => shard.Layout)];
        CutAllPower();
        foreach (ShardLayout layout in layouts) { Corrupt(victim, layout); }
        World.Network.HealAll();
        behind?.Start();
        victim.Start();
        for (int crashes = World.Prng.Below(3); crashes > 0; crashes--)
        {
            // Within the start, or after it.
            World.RunFor(World.Prng.Below(2) == 0 ? World.Prng.Between(1, 20 * Units.NanosPerMilli) : Millis(20, 2000));
            victim.Host.CutPower();
            victim.Start();
        }
        World.RunFor(Millis(4000, 6000));
        intact.Start();
    }

    private void Corrupt(OsdNode victim, ShardLayout layout)
    {
        LastBatch batch = new(victim.Disk, layout);
        TailPart part = Enum.GetValues<TailPart>()[World.Prng.Below(3)];
        int bit = World.Prng.Below(int.MaxValue);
        if (!batch.TryCorrupt(part, bit))
        {
            part = TailPart.Records; // the batch has no payload
            Require(batch.TryCorrupt(part, bit), $"shard {layout.Shard} of {victim.Host.Name} has no batch");
        }
        victim.IsDamaged = true;
        Note(victim.Host, $"{part} of the last batch of shard {layout.Shard} corrupted");
    }

    private void CutAllPower()
    {
        _commits.Look();
        foreach (OsdNode osd in Osds) { osd.Host.CutPower(); }
        foreach (MonNode mon in Mons) { mon.Host.CutPower(); }
        foreach (MonNode mon in Mons) { mon.Start(); }
    }

    private void AwaitWhole()
    {
        Await("a leader and all voters in each PG", () => IsWhole, 60 * Units.NanosPerSecond, State);
        World.RunFor(Millis(500, 1500));
    }

    private long Millis(int from, int to) => World.Prng.Between(from, to) * Units.NanosPerMilli;
}
