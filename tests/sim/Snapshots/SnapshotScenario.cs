using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Restores;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Snapshots of single volumes and of all at once, while every party crashes, stands still or hears late.
/// </summary>
internal sealed class SnapshotScenario(SimWorld world, SnapshotTrouble trouble)
    : VolumeScenario(world, draw => Shape(draw, world.Seed, trouble))
{
    private byte[]?[]? _monitorCopy;

    public override bool IsTight => trouble is SnapshotTrouble.FullDevices;
    protected override bool KeepsItsWord => trouble is not SnapshotTrouble.Damage;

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

    protected override void BeginWork()
    {
        AdminNode admin = new(this, "maker");
        admin.Start();
        for (int i = 0; i < 3; i++)
        {
            ImageCreateRequest request = new() { Pool = PoolName, Name = $"v{i}", SizeBytes = Draw.ImageBytes };
            request.Spread = NextSpread();
            ControlReply made = admin.Command("image create", new ControlRequest { ImageCreate = request });
            Volumes.Add(new Volume(request.Name, new ImageId(made.ImageCreateResult.Id), request.SizeBytes));
        }
        admin.Stop();
        Owners.AddRange([new(this, "owner0", Volumes[..2]), new(this, "owner1", Volumes[2..])]);
        if (Draw.TakeOverPerMillion > 0) { Owners.Add(new OwnerNode(this, "rival", Volumes) { IsRival = true }); }
        Owners.ForEach(owner => owner.Start());
        StartOperator();
        Every(300, () => Chain(links: 6, 50 * Units.NanosPerMilli));
        World.RunFor(3 * Units.NanosPerSecond);
        Do("the first snapshot", async () => _ = await Operator.TakeAsync(Volumes)); // needs word of all OSDs
    }

    protected override void MakeTrouble()
    {
        Prng prng = World.Prng;
        if (trouble is SnapshotTrouble.Kills) { KillInEachStep(); }
        Operator.Begin(keep: IsTight ? 40 : 1 << prng.Below(6), resizes: prng.Below(2) == 0);
        Nemesis ofOwners = BeginTrouble();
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
        EndAll();
        if (_monitorCopy is not null) { RecoverMonitor(_monitorCopy); }
        if (IsTight) { Do("the devices fill up", FillAsync); }
        else { base.Settle(); }
        Do("all snapshots are read", async () =>
        {
            _ = await Operator.TakeAsync(Volumes);
            foreach (TakenSnapshot one in Operator.Live.OrderBy(one => one.Id)) { await Operator.AuditAsync(one); }
        });
        if (!IsTight) { AuditReplicas(); }
        Do("half of the snapshots are removed", () => RemoveAsync(keep: Math.Min(6, Operator.Live.Count / 2)));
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
                if (areLeadersGates && (rounds > 1 || Owners[0].Host.IsRunning)) { KillWhileOpen(Owners[0]); }
            }
            while (!TryReach(step));
            ISimNode victim = party == 0 ? Mons.First(mon => mon.Server is { IsLeader: true })
                : party == 1 ? Owners[1] : Leaders().Select(one => one.Osd).FirstOrDefault(Osds[0]);
            victim.Host.CutPower();
            World.RunFor(World.Prng.Between(1, 2 * Units.NanosPerSecond));
            victim.Start();
            Await("the snapshot", () => Operator.IsAtRest, SettleNanos, Waits);
            foreach (TakenSnapshot one in Operator.Live[^3..]) { Do("it is read", () => Operator.AuditAsync(one)); }
        }
        Owners[0].Start();

        // A round leaves steps out while few volumes are open.
        bool TryReach(int step)
        {
            Await("the last snapshot", () => Operator.IsAtRest, SettleNanos, Waits);
            World.RunFor(2 * Units.NanosPerSecond);
            ulong last = Operator.Live[^1].Id;
            Operator.Start(async () => _ = await Operator.TakeAsync(Volumes));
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
        TakenSnapshot removed = Operator.Live[World.Prng.Below(Operator.Live.Count)];
        foreach (OsdNode osd in Osds) { osd.Server!.Shards[0].MapCopy!.Stop(); }
        Do("the last changes", async () =>
        {
            _ = Operator.Live.RemoveAll((await Operator.TakeAsync(Volumes)).Contains);
            _ = await Operator.CoverAsync(ImageOp.Write);
            await Operator.RemoveAsync(removed);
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
        _ = MonRecovery.AcceptingGap(admin);
        RecoveredAt = Mons[0].Server!.Store.Map.Pools.Single().RecoveredAt;
        foreach (TakenSnapshot one in Operator.Live)
        {
            LabelChangeRequest trust = new() { Image = one.Volume.Id.Value, Snapshot = one.Id };
            trust.Set[RecoveryMark.Label] = RecoveryMark.ValueFor(RecoveredAt);
            _ = admin.Command("snap trust", new ControlRequest { LabelChange = trust });
        }
        admin.Stop();
        Require(back is null || back.Id < RecoveredAt, $"{back} is back without a mark");
        if (back is not null) { Do($"{back} is removed again", () => Operator.RemoveAsync(back)); }
        int listed = Mons[0].Server!.Store.Map.Images.Sum(image => image.Snapshots.Count);
        Require(listed == Operator.Live.Count, $"{listed} snapshots are recovered, not {Operator.Live.Count}");
    }

    private async ReactorTask FillAsync()
    {
        do { _ = await Operator.TakeAsync(Volumes); }
        while (await Operator.CoverAsync(ImageOp.Write));
    }

    private async ReactorTask RemoveAsync(int keep)
    {
        List<TakenSnapshot> live = Operator.Live;
        while (live.Count > keep) { await Operator.RemoveAsync(live[World.Prng.Below(live.Count)]); }
    }

    private void AuditReplicas()
    {
        Await("all shards have a map", () => Shards().TrueForAll(shard => shard.Map.Cluster is not null), SettleNanos,
            State);
        foreach (TakenSnapshot snapshot in Operator.Live)
        {
            TakenSnapshot? since = Operator.Before(snapshot).FindLast(one => one.Id >= RecoveredAt);
            long wanted = Draw.Replicas * snapshot.Contents!.Length;
            int?[] compared;
            HashSet<(OsdShard, PgId)> before;
            int rounds = 0;
            do // a replica that has moved meanwhile is audited at its new place
            {
                Require(rounds++ < 10, $"the replicas of {snapshot} keep moving");
                before = Replicas();
                compared = [.. Osds.Where(osd => !IsRetired(osd)).SelectMany(osd =>
                    osd.Server!.Shards.Select(shard => new ReplicaAudit(this, osd, shard, snapshot).Run(since)))];
            }
            while (compared.Contains(null) || (compared.Sum() < wanted && !before.SetEquals(Replicas())));
            Require(compared.Sum() >= wanted, $"{snapshot} lacks replicas");
        }

        HashSet<(OsdShard, PgId)> Replicas() => [.. Shards().SelectMany(shard => shard.Pgs, (at, pg) => (at, pg.Id))];
    }

    /// <summary>Without snapshots and data, the volumes must take no room. They stay, since their removal would also
    /// free what was forgotten.</summary>
    private void RequireAllFreed()
    {
        Do("room comes back", async () =>
        {
            await RemoveAsync(keep: 0);
            while (!await Operator.CoverAsync(ImageOp.Write)) { await Seat.PauseAsync(1000); }
            Require(await Operator.CoverAsync(ImageOp.Discard), "a discard without snapshots lacks room");
        });
        AwaitNoUse();
        // Failed searches are repeated ever more seldom.
        Await("the pages of lost tables are found", () => Shards().Select(shard => shard.Objects)
            .All(store => store.Budget.Leaked == 0),
            4 * SettleNanos, State);
        AwaitEqualReplicas();
    }
}
