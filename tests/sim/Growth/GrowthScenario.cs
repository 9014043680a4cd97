using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Clones;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Growth;

/// <summary>The work of <see cref="CloneScenario"/>, on one host that becomes three, nine, and three again. Its pools
/// get three replicas and split, a device grows, and new OSDs have their own numbers of shards. Each step has its own
/// mix of trouble.</summary>
internal sealed class GrowthScenario : CloneScenario
{
    private readonly List<OsdNode> _retired = [];

    public GrowthScenario(SimWorld world) : base(world, Shape) =>
        Splitter = new PoolSplitter(this) { PauseMillis = 8000 };

    protected override bool ChangesOsds => false;

    protected override int ReplicasAtEnd => 3;

    protected override int PauseFactor => 3;

    /// <summary>Simulated OSDs cannot join a cluster that requires keys.</summary>
    protected override bool HasKeys => false;

    private ClusterMap Map => Seat.Mon.Map;

    public override bool IsRetired(OsdNode osd) => _retired.Contains(osd);

    /// <summary>Damage waits for three replicas.</summary>
    protected override void BeginDamage() { }

    protected override void MakeTrouble()
    {
        base.MakeTrouble();
        AddHosts(2);
        foreach (string pool in (string[])[PoolName, SmallPool])
        {
            Command(new ControlRequest { PoolSet = new() { Name = pool, Replicas = 3 } });
        }
        Trouble();
        Until("three replicas", () => Map.Pgs.All(pg => pg.IsSettled && pg.Voters.Count == 3));

        base.BeginDamage();
        AddHosts(6);
        OsdNode grown = Osds[World.Prng.Below(3)];
        grown.Grow(2 * grown.DiskBytes);
        if (grown.Host.IsRunning) { grown.Host.Kill(); }
        grown.Start();
        Trouble();
        Until("a larger device", () => grown.Server?.Shards[0].Layout.Label.Extensions.Count == 1);

        List<OsdNode> leaving = [.. Osds.Where(osd => osd != Damage?.Victim)];
        while (leaving.Count > 6) { _ = leaving.Remove(Operator.Any(leaving)); }
        // Without damage elsewhere, one of them may be lost with all its replicas.
        if (!HasDamage && World.Prng.Below(2) == 0) { Retire(leaving[0]); }
        Command(new ControlRequest { OsdMark = new() { Ids = { leaving.Select(osd => osd.Id!.Value) } } });
        Trouble();
        Until("six hosts to be empty", () => !leaving.Exists(osd => Map.Pgs.Any(pg => pg.Has(new(osd.Id!.Value)))));
        leaving.ForEach(Retire);
        leaving.ForEach(osd => Command(new ControlRequest { OsdRemove = new() { Id = osd.Id!.Value } }));
    }

    private static ClusterDraw Shape(ClusterDraw draw) => draw with
    {
        Osds = 1,
        Replicas = 1,
        PgCount = 1,
        MovesPgs = true,
        PlaceBytes = draw.Depth % 2 == 0 ? 256 * Units.MiB : draw.PlaceBytes,
        OutAfterNanos = 0,
        LossyFrames = false,
        TroubleNanos = 3 * Units.NanosPerSecond,
    };

    private void AddHosts(int count)
    {
        for (int i = 0; i < count; i++)
        {
            OsdNode osd = new(this, Osds.Count);
            if (World.Prng.Below(2) == 0) { osd.Shards = 1 + World.Prng.Below(4); }
            AddOsd(osd);
            osd.Start();
        }
        Until("the new hosts", () => Map.Osds.Count(osd => osd.Boots > 0) == Osds.Count);
    }

    private void Retire(OsdNode osd)
    {
        _retired.Add(osd);
        SwitchOffRetired();
    }

    private void SwitchOffRetired()
    {
        foreach (OsdNode osd in _retired.Where(osd => osd.Host.IsRunning)) { osd.Host.CutPower(); }
    }

    private void Trouble()
    {
        Nemesis nemesis = new(World, [.. Osds.Except(_retired), .. Mons, .. Owners], NemesisPlan.Draw(World.Prng, 2));
        nemesis.Begin();
        World.RunFor(World.Prng.Between(1, 2 * Draw.TroubleNanos));
        nemesis.HealAll();
    }

    /// <summary>Repeats a command while the cluster is not ready for it.</summary>
    private void Command(ControlRequest request)
    {
        ControlReply? reply = null;
        Operator.Start(async () =>
        {
            while ((reply = await Operator.AskAsync(request.Clone(), ControlStatus.StatusWrongState)).Status
                is not ControlStatus.StatusOk)
            {
                await Seat.PauseAsync(200);
                World.Schedule(1, SwitchOffRetired); // earlier trouble may have started them again
            }
        });
        Await($"{request}", () => reply?.Status is ControlStatus.StatusOk, SettleNanos, () => $"{reply}{Waits()}");
    }

    /// <summary>Waits for a condition that costs too much to be tested after each event.</summary>
    private void Until(string what, Func<bool> holds)
    {
        for (long end = World.Now + SettleNanos; !holds(); World.RunFor(100 * Units.NanosPerMilli))
        {
            if (World.Now > end) { throw new SimFailure($"waits for ever for {what}: {Splitter}{Places()}{State()}"); }
        }
    }
}
