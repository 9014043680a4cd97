using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>Two OSDs are destroyed under load, some time after a third one was cut off, so that what is left lacks
/// what was acknowledged. The operator gives them up and lets every PG that has no majority go on from what is
/// left, while monitors and OSDs are killed; and the destroyed ones come back with all that they had, one or both,
/// at any time. Then everything must show one prefix of its history, nothing of what was lost may return, and all
/// PGs must get their replicas back.</summary>
internal sealed class LostMajorityScenario : ClusterScenario
{
    private readonly LossChecker _losses = new();
    private readonly StringBuilder _done = new();
    private readonly List<OsdNode> _destroyed = [];
    private readonly HashSet<PgId> _recovered = [];
    private readonly HashSet<PgId> _salvaged = [];

    /// <summary>Replicas that were being backfilled when the others were destroyed. No other may need a salvage.
    /// </summary>
    private readonly HashSet<(uint Osd, PgId Pg)> _unfilled = [];
    private bool _troubleEnds;

    public LostMajorityScenario(SimWorld world) : base(world, Shape) { }

    public override string Describe() => $"{base.Describe()};{_done}";

    public override int ZeroPercent => 0;

    public override bool IsRetired(OsdNode osd) => _destroyed.Contains(osd);

    private static ClusterDraw Shape(ClusterDraw draw) => draw.WithSmallEntries() with
    {
        Osds = 5,
        Replicas = 3,
        PgCount = 8,
        MovesPgs = true,
        EmptyOneOsd = false,
        LossyFrames = false,
        KillClients = false,
        ZeroPercent = 0,
        MaxRecoveries = 3,
    };

    private Prng Prng => World.Prng;

    protected override void OnImageMade(ImageLife image) => image.History.Losses = _losses;

    protected override void MakeTrouble()
    {
        _losses.KeepAllSoFar();
        World.RunFor(Millis(500, 2000));
        Destroy();
        foreach (ClientNode client in Clients) { client.Kill(); }
        var admin = new AdminNode(this, "operator");
        admin.Start();
        foreach (OsdNode osd in _destroyed)
        {
            _ = admin.Command("osd rm", new ControlRequest
            {
                OsdRemove = new OsdRemoveRequest { Id = osd.Id!.Value, Force = true, AllowDataLoss = true },
            }, ControlStatus.StatusNotFound);
        }
        foreach (OsdNode osd in _destroyed)
        {
            if (Prng.Below(3) > 0) { World.Schedule(Millis(1, Prng.Below(2) == 0 ? 500 : 15_000), () => Return(osd)); }
        }
        ScheduleTrouble();
        Recover(admin);
        _troubleEnds = true;
        World.RunFor(2 * Units.NanosPerSecond);
        foreach (OsdNode osd in Osds)
        {
            if (!osd.Host.IsRunning && !IsRetired(osd)) { osd.Start(); }
        }
        foreach (MonNode mon in Mons)
        {
            if (!mon.Host.IsRunning) { mon.Start(); }
        }
        NoteRecovered(admin);
        if (_salvaged.Count > 0) { TrimHoles(admin); }
        Learn(admin);
        foreach (ClientNode client in Clients) { client.Start(); }
        foreach (OsdNode osd in _destroyed)
        {
            if (Prng.Below(2) == 0) { World.Schedule(Millis(1, 3000), () => Return(osd)); }
        }
        World.RunFor(Millis(2000, 5000));
        _ = admin.Command("pg recover --clear-mark",
            new ControlRequest { PgRecover = new PgRecoverRequest { Pg = Any(admin.Map).Value, ClearMark = true } });
        admin.Stop();
    }

    private static PgId Any(ClusterMap map)
    {
        foreach (PgInfo pg in map.Pgs) { return pg.Id; }
        throw new SimFailure("there is no PG");
    }

    private long Millis(int from, int to) => Prng.Between(from, to) * Units.NanosPerMilli;

    /// <summary>A third one lags, then two are gone.</summary>
    private void Destroy()
    {
        int first = Prng.Below(Osds.Count);
        int second = (first + 1 + Prng.Below(Osds.Count - 1)) % Osds.Count;
        SimHost? lagging = null;
        if (Prng.Below(3) > 0)
        {
            OsdNode lags = Osds[(first + second + 1) % Osds.Count];
            if (lags != Osds[first] && lags != Osds[second]) { lagging = lags.Host; }
        }
        if (lagging is not null)
        {
            World.Network.Isolate(lagging);
            World.RunFor(Millis(1, 3000));
        }
        foreach (int i in (int[])[first, second])
        {
            _ = _done.Append($" destroyed {Osds[i].Host.Name}");
            if (Prng.Below(2) == 0) { Osds[i].Host.CutPower(); } else { Osds[i].Host.Kill(); }
            _destroyed.Add(Osds[i]);
            World.RunFor(Millis(0, 300));
        }
        World.Network.HealAll();
        World.RunFor(Millis(0, 2000));
        // An OSD that is down counts as it was at its end.
        _unfilled.UnionWith(from osd in Osds
                            where osd.Server is not null && !IsRetired(osd)
                            from pg in osd.Server!.Shards.SelectMany(shard => shard.Pgs)
                            where pg.Group is { IsRecovering: true, IsCorrupted: false }
                            select (osd.Id!.Value, pg.Id));
    }

    private void Return(OsdNode osd)
    {
        if (osd.Host.IsRunning) { return; }
        Reached.Mark("sim: a destroyed OSD came back");
        _ = _done.Append($" {osd.Host.Name} is back");
        osd.Start();
    }

    private void ScheduleTrouble() => World.Schedule(Millis(1, 1500), () =>
    {
        if (_troubleEnds) { return; }
        ScheduleTrouble();
        Crash(Prng.Below(3) == 0 ? Mons[Prng.Below(Mons.Count)] : Osds[Prng.Below(Osds.Count)]);
    });

    private void Crash(ISimNode node)
    {
        if (!node.Host.IsRunning || (node is OsdNode osd && IsRetired(osd))) { return; }
        if (Prng.Below(2) == 0) { node.Host.CutPower(); } else { node.Host.Kill(); }
        World.Schedule(Millis(1, 1500), () =>
        {
            if (!node.Host.IsRunning) { node.Start(); }
        });
    }

    // ---- the operator ----

    private void Recover(AdminNode admin)
    {
        for (int i = 0; i < 200; i++)
        {
            NoteRecovered(admin);
            ControlReply? stats = admin.Try(new ControlRequest { PgStats = new PgStatsRequest() });
            bool isDone = stats is { Status: ControlStatus.StatusOk };
            foreach (PgStatus status in stats?.PgStatsResult?.Pgs ?? [])
            {
                if (status.HasLeader) { continue; }
                isDone = false;
                Recover(admin, new PgId(status.Pg));
            }
            if (isDone && !IsAnyPending(admin.Map)) { return; }
            World.RunFor(300 * Units.NanosPerMilli);
            if (i == 60) { _troubleEnds = true; }
        }
        throw new SimFailure($"PGs without a majority are not recovered: {Places(admin.Map)}{State()}");
    }

    private void Recover(AdminNode admin, PgId pg)
    {
        ControlReply? asked = admin.Try(
            new ControlRequest { PgRecover = new PgRecoverRequest { Pg = pg.Value, CheckOnly = true } });
        if (asked?.PgRecoverResult is { } advice && advice.Refusal.Contains("--damaged", StringComparison.Ordinal))
        {
            Salvage(admin, pg, advice.Members.Last(member => member.HasReplica).Osd);
        }
        if (asked?.PgRecoverResult is not { Refusal: "", UnderWay: false } result) { return; }
        if (result.Empty) { throw new SimFailure($"pg {pg} is said to have no replica left"); }
        (ulong Term, ulong Index) best = default;
        uint from = uint.MaxValue;
        foreach (PgRecoverMember member in result.Members)
        {
            if (!member.Whole || GroupOf(member.Osd, pg) is not { } group) { continue; }
            (ulong, ulong) end = Prng.Below(4) == 0 ? (ulong.MaxValue, 0)
                : (group.LastTerm.Value, group.LastIndex.Value);
            if (from != uint.MaxValue && end.CompareTo(best) <= 0) { continue; }
            (best, from) = (end, member.Osd);
        }
        if (from == uint.MaxValue) { return; }
        ControlReply? reply = admin.Try(
            new ControlRequest { PgRecover = new PgRecoverRequest { Pg = pg.Value, From = from } });
        if (reply is not { Status: ControlStatus.StatusOk }) { return; }
        Reached.Mark("sim: PG recovered with data loss");
        // In the middle of it, or soon after: from now on nobody else has the data.
        if (Prng.Below(2) == 0) { World.Schedule(Millis(1, 1000), () => Crash(Osds.Single(osd => osd.Id == from))); }
    }

    /// <summary>Follows the advice of a refusal. The PG must still show one prefix of its history.</summary>
    private void Salvage(AdminNode admin, PgId pg, uint from)
    {
        if (!_unfilled.Contains((from, pg))) { return; }
        _ = admin.Try(new ControlRequest { PgRecover = new() { Pg = pg.Value, From = from, Damaged = true } });
        _ = _salvaged.Add(pg);
        _ = _done.Append($" salvages {pg}");
    }

    /// <summary>Runs the manual's fstrim: after a salvage, blocks that were never written are errors until they are
    /// discarded. All others must be readable.</summary>
    private void TrimHoles(AdminNode admin)
    {
        foreach (SimImage image in Images)
        {
            foreach (ImageLife life in image.Lives) { life.History.Losses = null; } // a trim is no lost write
            VerifyNode trimmer = new(this, image)
            {
                Trims = (id, first) => _salvaged.Contains(PgOf(admin, id, first))
                    && !Enumerable.Range(0, VerifyNode.BlockSectors).Any(i => _losses.WasWritten(id, first + i)),
            };
            trimmer.Start();
            Await($"{image.Name} trimmed", () => trimmer.IsDone, 120 * Units.NanosPerSecond,
                () => trimmer.State + State());
            trimmer.Host.EndOrderly();
            foreach (ImageLife life in image.Lives) { life.History.Losses = _losses; }
        }
    }

    private PgId PgOf(AdminNode admin, ulong image, long sector) => admin.Map.PgOf(admin.Map.Pools.Last(),
        new ObjectId(new ImageId(image), (uint)(sector * Units.SectorBytes / Draw.ObjectBytes)));

    private RaftGroup? GroupOf(uint osd, PgId pg)
    {
        foreach (OsdNode node in Osds)
        {
            if (node.Id != osd || !node.IsStarted) { continue; }
            foreach (OsdShard shard in node.Server!.Shards)
            {
                if (shard.TryGetPg(pg, out PgReplica? replica)) { return replica.Group; }
            }
        }
        return null;
    }

    private void NoteRecovered(AdminNode admin)
    {
        foreach (PgInfo pg in admin.Map.Pgs)
        {
            if (pg.Recovery is not null && _recovered.Add(pg.Id)) { _ = _done.Append($" recovered {pg.Id}"); }
        }
    }

    private static bool IsAnyPending(ClusterMap map)
    {
        foreach (PgInfo pg in map.Pgs)
        {
            if (pg.Recovery is { IsPending: true }) { return true; }
        }
        return false;
    }

    private static string Places(ClusterMap map)
    {
        var text = new StringBuilder();
        foreach (PgInfo pg in map.Pgs)
        {
            _ = text.AppendLine()
                .Append($"  pg {pg.Id} incarnation {pg.Incarnation} {pg.State} recovery {pg.Recovery}: ");
            foreach (PgMember member in pg.Holders) { _ = text.Append($" {member.Osd.Value}"); }
        }
        return text.ToString();
    }

    // ---- what is left ----

    /// <summary>Reads everything that was ever written, and compares it with what may be there.</summary>
    private void Learn(AdminNode admin)
    {
        _losses.BeginLearning((image, sector) =>
        {
            PgId pg = PgOf(admin, image, sector);
            return _recovered.Contains(pg) ? pg : null;
        });
        ReadAllBack();
        int lost = _losses.Check();
        _ = _done.Append($" {_losses.Learned} sectors looked at, {lost} acknowledged writes lost");
        if (lost > 0) { Reached.Mark("sim: acknowledged writes lost with their majority"); }
    }
}
