using System.Collections.Generic;
using System.Linq;
using System.Numerics;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Restores;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>Devices are copied under load, running or stopped, and put back later: one, two or all, with and without
/// the monitors' own. The seeds take the stories in turn. A write is lost only with its last replica, or on the
/// operator's word, and no write after the restore is. Ordinary trouble follows.</summary>
internal sealed class RestoreScenario(SimWorld world) : ClusterScenario(world, draw => Shape(draw, world.Seed))
{
    public const int Stories = 11;
    public const ulong FirstForgettingSeed = (3 * Stories) + 4;

    public const ulong FirstAddingSeed = FirstForgettingSeed + (4 * Stories);

    /// <summary>True if the story of this seed puts the monitors' devices back, too.</summary>
    public static bool RestoresMonitors(ulong seed) => seed % Stories is 4 or 5 or 7;

    /// <summary>True for a quarter of the seeds of story 4, which put back the monitors alone.</summary>
    private static bool ForgetsMoves(ulong seed) => seed % (4 * Stories) == FirstForgettingSeed;

    /// <summary>True for every other one of those, in which the PG moves to OSDs that these monitors add.</summary>
    private static bool AddsOsds(ulong seed) => seed % (8 * Stories) == FirstAddingSeed;

    private readonly LossChecker _losses = new();
    private readonly List<(ISimNode Node, byte[]?[] Medium)> _copies = [];
    private string _story = "";

    public override int ZeroPercent => 0;

    private Prng Prng => World.Prng;

    public override string Describe() => $"{base.Describe()}; {_story}";

    private static ClusterDraw Shape(ClusterDraw draw, ulong seed) => draw.WithSmallEntries() with
    {
        Osds = AddsOsds(seed) ? 4 : ForgetsMoves(seed) ? 6 : seed % Stories is 7 or 8 or 10 ? 4 : 3,
        Replicas = 3,
        MovesPgs = true,
        EmptyOneOsd = false,
        KillClients = false,
        TakeOverPerMillion = 0,
        ReadPercent = 50,
        OperationsPerSecond = 60,
        TroubleNanos = draw.TroubleNanos / 4,
    };

    protected override void OnImageMade(ImageLife image) => image.History.Losses = _losses;

    protected override void MakeTrouble()
    {
        int first = Prng.Below(3), second = (first + 1 + Prng.Below(2)) % 3;
        (OsdNode a, OsdNode b, OsdNode c) = (Osds[first], Osds[second], Osds[3 - first - second]);
        Wait(500, 1500);
        switch (World.Seed % Stories)
        {
            case 0: OneWhileAnotherLags(a, b, c, hasMonitors: true); break;
            case 1: OneWhileAnotherLags(a, b, c, hasMonitors: false); break;
            case 2: TwoOfThree(a, b, c); break;
            case 3: EveryOsd(); break;
            case 4 when ForgetsMoves(World.Seed): MonitorsThatMoveAPg(); break;
            case 4: WholeCluster(); break;
            case 5: TwoWithTheMonitors(a, b, c); break;
            case 6: OneWithItsMemory(a); break;
            case 7: AllButOneThatIsPutOut(); break;
            case 8: EveryOsdAfterAMove(); break;
            case 9: EveryOsdTwice(); break;
            default: AllButOneThatWasReplaced(); break;
        }
        base.MakeTrouble();
    }

    /// <summary>The copy and the lagging replica are a majority that lacks acknowledged writes.</summary>
    private void OneWhileAnotherLags(OsdNode restored, OsdNode lagging, OsdNode keeper, bool hasMonitors)
    {
        _story = $"{restored.Host.Name} while {lagging.Host.Name} lags{(hasMonitors ? "" : ", no monitors")}";
        Copy([restored]);
        Crash([lagging]);
        Work();
        Crash(hasMonitors ? [restored, keeper] : [restored, keeper, .. Mons]);
        PutBack();
        Start([restored, lagging]);
        Wait(1000, 4000);
        if (Prng.Below(2) == 0) { Restart(restored); }
        Wait(1, 3000);
        keeper.Start();
        Wait(2000, 3000);
        Start(Mons);
        RestoreOperator admin = new(this);
        admin.AwaitHealth("OSD_RESTORED");
        admin.ClearMarks([restored]);
        admin.AwaitHealth();
        admin.Leave();
    }

    /// <summary>The third OSD has everything, and comes late.</summary>
    private void TwoOfThree(OsdNode a, OsdNode b, OsdNode keeper)
    {
        _story = $"all but {keeper.Host.Name}";
        Copy([a, b]);
        Work();
        EndClients();
        Await("the third has everything", () => RestoreOperator.ReplicasOf(keeper).All(HasLongestLog),
            30 * Units.NanosPerSecond, State);
        Crash(Osds);
        PutBack();
        Start([a, b]);
        StartClients();
        Wait(1000, 5000);
        keeper.Start();
        RestoreOperator admin = new(this);
        admin.AwaitHealth("OSD_RESTORED", "PG_NO_QUORUM");
        Accept(admin, [a, b]);
    }

    private void EveryOsd()
    {
        _story = "all OSDs";
        Copy(Osds);
        Work();
        EndClients();
        RestoreEveryOsd();
        LearnWhatIsLeft();
    }

    /// <summary>The second time, the copies are older than the incarnations of their PGs.</summary>
    private void EveryOsdTwice()
    {
        _story = "all OSDs, twice";
        Copy(Osds);
        Work();
        EndClients();
        RestoreEveryOsd();
        Wait(1000, 8000);
        RestoreEveryOsd();
        LearnWhatIsLeft();
    }

    /// <summary>The PGs continue from an OSD that they had left after the copy.</summary>
    private void EveryOsdAfterAMove()
    {
        OsdNode left = Osds.First(osd => RestoreOperator.ReplicasOf(osd).Any());
        _story = $"all OSDs, after {left.Host.Name} was put out";
        Copy(Osds);
        Work();
        EndClients();
        RestoreOperator admin = new(this);
        admin.PutOut(left);
        Wait(2000, 3000);
        RestoreEveryOsd(from: left);
        admin.PutIn(left);
        admin.Leave();
        LearnWhatIsLeft();
    }

    /// <summary>The OSD that was replaced after the copy has the newest data that are left.</summary>
    private void AllButOneThatWasReplaced()
    {
        OsdNode left = Osds.First(osd => RestoreOperator.ReplicasOf(osd).Any());
        OsdNode[] others = [.. Osds.Where(osd => osd != left)];
        _story = $"all but {left.Host.Name}, which was replaced";
        Copy(others);
        Work();
        // A newcomer learns the members at the end of its first backfill. Until then no PG can continue from it.
        HashSet<PgId> held = [.. RestoreOperator.ReplicasOf(left)
            .Where(pg => pg.Group!.Members != RaftMembers.Unknown).Select(pg => pg.Id)];
        Crash([left]);
        RestoreOperator admin = new(this);
        admin.PutOut(left);
        EndClients();
        Crash(others);
        PutBack();
        Start(others);
        Wait(0, 3000);
        left.Start();
        admin.AwaitCode("PG_NO_QUORUM");
        Wait(4000, 5000);
        Require(held.IsSubsetOf(RestoreOperator.ReplicasOf(left).Select(pg => pg.Id)),
            "the newest replica that is left was deleted");
        Accept(admin, others, from: left);
        admin = new RestoreOperator(this);
        admin.PutIn(left);
        admin.Leave();
        LearnWhatIsLeft();
    }

    private void RestoreEveryOsd(OsdNode? from = null)
    {
        Crash(Osds);
        PutBack();
        Start(Osds);
        RestoreOperator admin = new(this);
        admin.AwaitCode("PG_NO_QUORUM");
        Wait(4000, 5000);
        Require(Osds.Sum(osd => RestoreOperator.ReplicasOf(osd).Count()) >= 3 * Draw.PgCount,
            "a replica of a PG without a leader was deleted");
        Accept(admin, Osds, from);
    }

    /// <summary>Nothing can notice, and nothing may be raised.</summary>
    private void WholeCluster()
    {
        _story = "the whole cluster";
        foreach (OsdNode osd in Osds) { CutPowerWhileWriting(osd); }
        Copy([.. Osds, .. Mons]);
        Work();
        EndClients();
        Crash([.. Osds, .. Mons]);
        PutBack();
        foreach (OsdNode osd in Osds) { osd.WasRestored = false; }
        Start([.. Mons, .. Osds]);
        LearnWhatIsLeft();
        RestoreOperator admin = new(this);
        admin.AwaitHealth();
        admin.Leave();
    }

    /// <summary>The witnesses hear of the OSD while its newest batches are not durable, and never will be.</summary>
    private void CutPowerWhileWriting(OsdNode osd)
    {
        ulong before = osd.Server!.Shards[0].Copies.Own.Batch;
        _ = World.RunUntil(() => osd.Server.Shards[0].Copies.Own.Batch != before, Units.NanosPerSecond);
        osd.Disk.Faults.SlowFactor = 100_000;
        Wait(1000, 1200);
        osd.Host.CutPower();
        osd.Disk.Faults.SlowFactor = 1;
        osd.Start();
        Work();
    }

    /// <summary>Only the third OSD knows better, and comes when the others have gone on.</summary>
    private void TwoWithTheMonitors(OsdNode a, OsdNode b, OsdNode keeper)
    {
        _story = $"all but {keeper.Host.Name}, and the monitors";
        Copy([a, b, .. Mons]);
        Work();
        EndClients();
        Crash([.. Osds, .. Mons]);
        PutBack();
        Start([.. Mons, a, b]);
        LearnWhatIsLeft();
        for (int i = 0; i < 3; i++) { Work(); }
        if (Prng.Below(3) > 0)
        {
            Crash([a, b]);
            Wait(1, 500);
            Start([a, b]);
            if (Prng.Below(2) == 0) { Work(); } // else the third is back before any PG has a leader
        }
        keeper.Start();
        RestoreOperator admin = new(this);
        admin.AwaitHealth("PG_DIVERGED", "PG_DEGRADED");
        if (Prng.Below(2) == 0) { Restart(keeper); }
        Work();
        // A shard that had no write after the copy has nothing to keep.
        int[] unkept = [.. keeper.Server!.Shards.Where(shard => shard.Pgs.Exists(pg => pg.Aside != default))
            .Select(shard => shard.Pgs.Count(pg => pg is not { IsWhole: true, Aside.Reason: PgAside.Diverged }))];
        Require(unkept.Length > 0 && unkept.Sum() == 0 && RestoreOperator.ReplicasOf(keeper).Count() == Draw.PgCount,
            "not all diverged replicas are kept");
        admin.Discard();
        admin.AwaitHealth();
        admin.Leave();
    }

    /// <summary>The OSD that knows better comes when its PGs have replaced it.</summary>
    private void AllButOneThatIsPutOut()
    {
        OsdNode keeper = Osds[Prng.Below(Osds.Count)];
        if (!RestoreOperator.ReplicasOf(keeper).Any()) { keeper = Osds.First(osd => osd != keeper); }
        OsdNode[] others = [.. Osds.Where(osd => osd != keeper)];
        _story = $"all but {keeper.Host.Name}, which is put out, and the monitors";
        Copy([.. others, .. Mons]);
        Work();
        Dictionary<PgId, ulong> copied = RestoreOperator.ReplicasOf(keeper)
            .ToDictionary(pg => pg.Id, pg => pg.Group!.LastIndex.Value);
        Work();
        PgId[] newer = [.. RestoreOperator.ReplicasOf(keeper)
            .Where(pg => pg.Group!.Commit.Value > copied[pg.Id]).Select(pg => pg.Id)];
        Work(); // the witnesses hear of it
        EndClients();
        Crash([.. Osds, .. Mons]);
        PutBack();
        Start([.. Mons, .. others]);
        LearnWhatIsLeft();
        RestoreOperator admin = new(this);
        admin.PutOut(keeper);
        keeper.Start();
        if (newer.Length > 0) { admin.AwaitCode("PG_DIVERGED"); }
        Work();
        Require(!newer.Except(RestoreOperator.ReplicasOf(keeper)
            .Where(pg => pg is { IsWhole: true, Aside.Reason: PgAside.Diverged }).Select(pg => pg.Id)).Any(),
            "not all diverged replicas are kept");
        admin.AwaitMonitors();
        Work(); // each restored OSD gives its verdict
        admin.Discard();
        admin.PutIn(keeper);
        admin.AwaitHealth();
        admin.Leave();
    }

    /// <summary>Restored monitors move a PG off all its OSDs. Then one of these returns with a newer map, which
    /// 'mon recover' takes. Every PG must be found, also if only one of its replicas runs, or if that map lacks its
    /// OSDs.</summary>
    private void MonitorsThatMoveAPg()
    {
        PgId moved = Osds.SelectMany(RestoreOperator.ReplicasOf).First().Id;
        OsdNode[] Holders() => [.. Osds.Where(osd => RestoreOperator.ReplicasOf(osd).Any(pg => pg.Id == moved))];
        OsdNode[] former = Holders(), others = [.. Osds.Where(osd => osd != former[0])];
        _story = $"the monitors, which move pg {moved} while {former[0].Host.Name} has a newer map";
        EndClients();
        Crash(others);
        foreach (MonNode mon in Mons) { _copies.Add((mon, mon.Host.Disks[0].Copy())); }
        RestoreOperator admin = new(this);
        admin.PutIn(former[0]);
        admin.MakeImages(20);
        admin.Leave();
        Wait(3000, 4000);
        PgId[] ofAbsent = [.. RestoreOperator.ReplicasOf(former[0]).Select(pg => pg.Id)];
        Crash([former[0], .. Mons]);
        PutBack();
        Start([.. Mons, .. others]);
        while (Osds.Count < 6)
        {
            OsdNode added = new(this, Osds.Count);
            AddOsd(added);
            added.Start();
        }
        admin = new RestoreOperator(this);
        former[0].MovedBeforeRecovery.UnionWith(ofAbsent);
        foreach (OsdNode osd in former) { admin.PutOut(osd); }
        Wait(3000, 4000);
        OsdNode[] away = Prng.Below(2) == 0 ? [] : [.. Holders().Except(former).Skip(1)];
        Crash(away);
        former[0].Start();
        admin.AwaitCode("MON_STORE_OLD");
        admin.AwaitMonitors();
        admin.Leave();
        admin = new RestoreOperator(this);
        admin.AwaitNamed(moved, Holders().Except(former));
        Start(away);
        admin.DiscardUntilHealthy();
        admin.Leave();
        StartClients();
    }

    /// <summary>No process of the simulator can be reverted. So its peers get what it would have told them in the
    /// time that it has lost.</summary>
    private void OneWithItsMemory(OsdNode reverted)
    {
        _story = $"{reverted.Host.Name} with its memory";
        reverted.WasRestored = true;
        World.Network.Isolate(reverted.Host);
        Wait(8000, 9000);
        foreach (OsdNode witness in Osds.Where(osd => osd != reverted))
        {
            foreach (OsdShard shard in witness.Server!.Shards)
            {
                foreach (OsdShard own in reverted.Server!.Shards)
                {
                    PeerShard end = new(own.Self, own.Index);
                    if (shard.Host.FindLink(end) is null) { continue; }
                    LogPosition later = own.Copies.Own.Now with { Batch = own.Copies.Own.Batch + 1 };
                    witness.Host.Process!.Seats[shard.Index].Do(() => new PeerPositions(shard).Remember(end, later));
                }
            }
        }
        Wait(100, 200);
        World.Network.HealAll();
        RestoreOperator admin = new(this);
        admin.AwaitHealth("OSD_RESTORED");
        admin.ClearMarks([reverted]);
        admin.Leave();
    }

    private void Accept(RestoreOperator admin, IReadOnlyList<OsdNode> restored, OsdNode? from = null)
    {
        if (Prng.Below(2) == 0) { Restart(restored[0]); }
        Await("all copies are set aside", () => restored.All(osd => osd.IsStarted
            && RestoreOperator.ReplicasOf(osd).All(pg => pg.Aside.Reason is PgAside.Restored))
            && Osds.All(osd => osd.IsStarted), 30 * Units.NanosPerSecond, State);
        admin.Recover(from);
        admin.AwaitHealth("OSD_RESTORED", "PG_DATA_LOSS_ACCEPTED");
        admin.ClearMarks(restored);
        admin.Leave();
    }

    private bool HasLongestLog(PgReplica pg) => Osds.SelectMany(RestoreOperator.ReplicasOf)
        .All(other => other.Id != pg.Id || other.Group!.LastIndex <= pg.Group!.Applied);

    /// <summary>Copies the devices at one moment; half of the seeds stop their processes for it.</summary>
    private void Copy(IReadOnlyList<ISimNode> nodes)
    {
        _losses.KeepAllSoFar();
        bool stops = Prng.Below(2) == 0;
        _story += stops ? ", copied at rest" : ", copied at work";
        if (stops) { Crash(nodes); }
        foreach (ISimNode node in nodes) { _copies.Add((node, node.Host.Disks[0].Copy())); }
        if (!stops) { return; }
        Start(nodes);
        Work();
    }

    private void PutBack()
    {
        Wait(100, 500); // writes of a killed process end
        foreach ((ISimNode node, byte[]?[] medium) in _copies)
        {
            node.Host.Disks[0].PutBack([.. medium.Select(block => block?.ToArray())]); // the disk takes the blocks
            if (node is OsdNode osd) { osd.WasRestored = true; }
        }
    }

    /// <summary>Lets clients write to every shard that has a PG, and witnesses hear of it.</summary>
    private void Work()
    {
        long wanted = Operations + 60;
        Await("clients go on", () => Operations >= wanted, 60 * Units.NanosPerSecond, State);
        Wait(1500, 2500);
    }

    /// <summary>Reads everything, which must be one prefix of its history, and starts the clients again.</summary>
    private void LearnWhatIsLeft()
    {
        int pgs = (int)BitOperations.RoundUpToPowerOf2(AllPgs);
        _losses.BeginLearning((image, sector) => new PgId(new PoolId(1), Placement.PgNumber(
            new ObjectId(new ImageId(image), (uint)(sector * Units.SectorBytes / Draw.ObjectBytes)), pgs)));
        ReadAllBack();
        _story += $", {_losses.Check()} writes lost";
        StartClients();
    }

    private void EndClients()
    {
        foreach (ClientNode client in Clients) { client.Kill(); }
        Wait(500, 1000);
    }

    private void StartClients()
    {
        foreach (ClientNode client in Clients) { client.Start(); }
    }

    private void Crash(IEnumerable<ISimNode> nodes)
    {
        foreach (ISimNode node in nodes)
        {
            if (Prng.Below(2) == 0) { node.Host.CutPower(); } else { node.Host.Kill(); }
        }
    }

    private static void Start(IEnumerable<ISimNode> nodes)
    {
        foreach (ISimNode node in nodes.Where(node => !node.Host.IsRunning)) { node.Start(); }
    }

    private void Restart(OsdNode osd)
    {
        Crash([osd]);
        Wait(1, 500);
        osd.Start();
    }

    private void Wait(int fromMillis, int toMillis) =>
        World.RunFor(Prng.Between(fromMillis, toMillis) * Units.NanosPerMilli);
}
