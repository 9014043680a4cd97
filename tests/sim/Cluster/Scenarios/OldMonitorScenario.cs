using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Restores;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>A monitor, mostly the only one, is started on an old copy of its device, as an
/// operator would who has a backup:
/// <code>
///   copy ──► images change hands, are made and removed ──► monitor on the copy ──► (nobody who knows more is heard)
///   ──► mon recover ──► trouble as ever
/// </code>
/// Whatever the monitor gives out before it knows better, no write may be lost, and after the recovery everything is
/// there that was. A monitor that is made again, with nothing at all, is only an older copy. Where there are three
/// monitors, one of them is put back, and the others supply it with what it lacks.</summary>
internal sealed class OldMonitorScenario(SimWorld world) : ClusterScenario(world, Shape)
{
    private readonly SortedDictionary<string, ulong> _made = [];
    private string _story = "";

    public override string Describe() => $"{base.Describe()}; {_story}";

    /// <summary>True if the monitor is lost while PGs split, of which its copy knows nothing.</summary>
    private bool Splits => Mons.Count == 1 && World.Seed % 3 == 0;

    protected override uint AllPgs => (Splits ? 4U : 1U) * Draw.PgCount;

    private static ClusterDraw Shape(ClusterDraw draw) => draw.WithSmallEntries() with
    {
        TakeOverPerMillion = 300_000,
        EmptyOneOsd = false,
        LossyFrames = false,
        OperationsPerSecond = 100,
        TroubleNanos = draw.TroubleNanos / 2,
    };

    protected override void MakeTrouble()
    {
        MonNode mon = Mons[World.Prng.Below(Mons.Count)];
        AdminNode admin = new(this, "operator");
        admin.Start();
        MakeImage(admin, "kept");
        MakeImage(admin, "removed");
        World.RunFor(Millis(0, 1000));
        byte[]?[] copy = mon.Host.Disks[0].Copy();
        _ = admin.Command("image rm", new ControlRequest
        {
            ImageRemove = new ImageRemoveRequest { Pool = PoolName, Name = "removed" },
        }, alsoFine: ControlStatus.StatusNotFound);
        _ = _made.Remove("removed");
        MakeImage(admin, "new");
        if (Splits)
        {
            _ = admin.Command("pool set", new() { PoolSet = new() { Name = PoolName, Pgs = AllPgs } });
        }
        World.RunFor(Millis(0, 3000));
        admin.Stop();

        bool restartsOsds = World.Prng.Below(3) == 0;
        bool isEmpty = Mons.Count == 1 && World.Prng.Below(4) == 0;
        bool isDeaf = World.Prng.Below(2) == 0 && !isEmpty;
        _story =
            $"{(isEmpty ? "empty" : "old")} "
            + $"store{(restartsOsds ? ", OSDs restarted" : "")}{(isDeaf ? ", heard late" : "")}";
        mon.Host.CutPower();
        World.RunFor(Millis(0, 500));
        if (isEmpty) { mon.EmptyDevice(formatAgain: true); } else { mon.Host.Disks[0].PutBack(copy); }
        if (Mons.Count > 1)
        {
            _story = "one of three on an old store";
            mon.Start();
            World.RunFor(Millis(0, 3000));
            base.MakeTrouble();
            Await("all monitors have the same store", AreMonitorsEqual, 30 * Units.NanosPerSecond, State);
            return;
        }
        if (restartsOsds) { RestartOsds(); }
        if (isDeaf) { ServeOneClient(mon); } else { mon.Start(); }
        World.RunFor(Millis(0, 3000));
        Recover(mon);
        if (Splits)
        {
            Await("the pool has split", () => mon.Server?.Store.Map.Pools.First().PgCount == AllPgs,
                60 * Units.NanosPerSecond, State);
        }
        base.MakeTrouble();
    }

    private bool AreMonitorsEqual()
    {
        ulong revision = Mons[0].Server?.Store.Revision ?? 0;
        return revision > 0
            && Mons.All(mon => mon.Server is { IsStoreOld: false } server && server.Store.Revision == revision);
    }

    private void MakeImage(AdminNode admin, string name)
    {
        ControlReply made = admin.Command("image create", new ControlRequest
        {
            ImageCreate = new ImageCreateRequest { Pool = PoolName, Name = name, SizeBytes = Units.MiB },
        });
        _made[name] = made.ImageCreateResult.Id;
    }

    private void RestartOsds()
    {
        foreach (OsdNode osd in Osds) { osd.Host.CutPower(); }
        World.RunFor(Millis(0, 500));
        foreach (OsdNode osd in Osds) { osd.Start(); }
    }

    /// <summary>The worst case: for seconds the monitor hears of nobody but clients that have just been
    /// started, and know nothing.</summary>
    private void ServeOneClient(MonNode mon)
    {
        List<ClientNode> fresh = [];
        foreach (SimImage image in Images)
        {
            List<ClientNode> writers = [.. Clients.Where(client => client.WritesTo(image))];
            fresh.Add(writers[World.Prng.Below(writers.Count)]);
        }
        foreach (SimHost host in World.Hosts)
        {
            if (host != mon.Host && !fresh.Exists(client => client.Host == host))
            {
                World.Network.CutBoth(mon.Host, host);
            }
        }
        foreach (ClientNode client in fresh) { client.Kill(); }
        mon.Start();
        World.RunFor(Millis(0, 500));
        foreach (ClientNode client in fresh)
        {
            if (!client.Host.IsRunning) { client.Start(); }
        }
        World.RunFor(Millis(2000, 6000));
        AdminNode admin = new(this, "newcomer"); // was never heard of, so nobody has cut it off
        admin.Start();
        ControlReply made = admin.Command("image create", new ControlRequest
        {
            ImageCreate = new ImageCreateRequest { Pool = PoolName, Name = "early", SizeBytes = Units.MiB },
        });
        Require(!_made.ContainsValue(made.ImageCreateResult.Id),
            $"image id {made.ImageCreateResult.Id} was given out twice");
        admin.Stop();
        World.Network.HealAll();
    }

    private void Recover(MonNode mon)
    {
        AdminNode admin = new(this, "rescuer");
        admin.Start();
        if (World.Prng.Below(3) == 0)
        {
            World.Schedule(Millis(1, 1000), () =>
            {
                if (mon.Host.IsRunning) { mon.Host.CutPower(); }
                World.Schedule(Millis(1, 500), mon.Restart);
            });
        }
        // Until an OSD has reported, the store does not know that it is behind.
        Await("the old store is noticed", () => mon.Server is { IsLeader: true } server && server.Store.Revision > 0
            && server.IsStoreOld, 30 * Units.NanosPerSecond, State);
        if (World.Seed % 2 == 1) { CutAfterFirstStep(mon); }
        ControlReply reply = MonRecovery.AcceptingGap(admin);
        Require(reply.MonRecoverResult is not null, "mon recover without a result");
        Require(reply.MonRecoverResult!.KnownEpoch < reply.MonRecoverResult.OsdEpoch + 1_000_000,
            "the recovery takes its own margin for lost maps");
        World.RunFor(Units.NanosPerSecond);
        ClusterMap map = mon.Server?.Store.Map ?? admin.Map;
        foreach ((string name, ulong id) in _made)
        {
            Require(map.TryGetImage(PoolName, name, out ImageInfo? image) && image.Id.Value == id,
                $"image {name}, id {id}, is not in the map any more");
        }
        Require(!map.TryGetImage(PoolName, "removed", out _), "an image that was removed is back");
        Require(!_made.ContainsValue(NextImage(admin)), "an image id was given out twice");
        admin.Stop();
    }

    private void CutAfterFirstStep(MonNode mon)
    {
        if (mon.Server is not { IsStoreOld: true } server || !mon.Host.IsRunning) { return; }
        if (server.Store.Counter(StoreKeys.RecoversEpoch) == 0)
        {
            World.Schedule(Units.NanosPerMilli / 20, () => CutAfterFirstStep(mon));
            return;
        }
        mon.Host.CutPower();
        World.Schedule(Millis(1, 500), mon.Restart);
    }

    private ulong NextImage(AdminNode admin)
    {
        ulong before = _made.Values.Max();
        MakeImage(admin, "later");
        ulong id = _made["later"];
        _ = _made.Remove("later");
        Require(id > before, $"image id {id} was given out after {before}");
        return id;
    }

    private long Millis(int from, int to) => World.Prng.Between(from, to) * Units.NanosPerMilli;
}
