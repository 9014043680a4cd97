using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Monitors and one client, all production code, on simulated machines.</summary>
internal sealed class MonWorld : IDisposable
{
    public static readonly Guid Cluster = new("c0c0c0c0-0000-0000-0000-000000000001");

    public MonWorld(ulong seed, int mons, long diskBytes = 16 * Units.MiB)
    {
        Sim = new SimWorld(seed);
        for (uint id = 0; id < mons; id++) { Mons.Add(new MonNode(this, id, diskBytes)); }
        ClientHost = Sim.AddHost("client");
        Seat = ClientHost.Start().Seats[0];
        NetAddress[] addresses = [.. Mons.Select(mon => mon.Address)];
        foreach (MonNode mon in Mons) { mon.Make(Cluster, Store(mon.Id), addresses); }
        Client = new MonClient(Seat.Reactor, Seat.Transport, new MonClientOptions
        {
            Mons = addresses,
            Instance = new Guid("c1c1c1c1-0000-0000-0000-000000000001"),
            Cluster = Cluster,
        }, Sim.Prng.Fork());
    }

    public SimWorld Sim { get; }
    public List<MonNode> Mons { get; } = [];
    public SimHost ClientHost { get; }
    public SimSeat Seat { get; }
    public MonClient Client { get; }

    /// <summary>Work over a few OSDs and PGs is cut into steps, too.</summary>
    public MonOptions Options { get; set; } = new() { ItemsPerStep = 2, StepRestNanos = Units.NanosPerMilli };

    /// <summary>True if the monitors make keys. Without, they are like those of an older version.</summary>
    public bool HasKeys { get; init; }

    public MonNode? Leader => Mons.Find(mon => mon.IsLeader && !mon.Host.Process!.IsPaused);

    /// <summary>One more client, on a machine of its own.</summary>
    /// <param name="keys">Null = it has no key.</param>
    public (SimSeat Seat, MonClient Client) NewClient(string name, IKeyRing? keys, int attemptMillis = 3000,
        List<MonNode>? mons = null)
    {
        SimSeat seat = Sim.AddHost(name).Start().Seats[0];
        seat.Transport.Keys = keys;
        MonClient client = new(seat.Reactor, seat.Transport, new MonClientOptions
        {
            Mons = [.. (mons ?? Mons).Select(mon => mon.Address)],
            Instance = new Guid(Sim.Prng.Below(int.MaxValue), 1, 2, 3, 4, 5, 6, 7, 8, 9, 10),
            Cluster = Cluster,
            AttemptNanos = attemptMillis * Units.NanosPerMilli,
        }, Sim.Prng.Fork());
        seat.Do(client.Start);
        return (seat, client);
    }

    /// <summary>One more monitor, registered and made, but not started.</summary>
    public MonNode Add(long diskBytes = 16 * Units.MiB)
    {
        MonNode mon = new(this, (uint)Mons.Count, diskBytes);
        Mons.Add(mon);
        mon.MakeJoining(Store((uint)Mons.Count - 1, life: 7));
        return mon;
    }

    public ControlReply Remove(MonNode mon, bool force = false) =>
        Ask(new ControlRequest { MonRemove = new MonRemoveRequest { Id = mon.Id, Force = force } }, seconds: 120);

    /// <summary>It has been told that it is removed, and its process has ended.</summary>
    public void RequireEnded(MonNode mon) =>
        Require(() => mon.Removed.Length > 0 && mon.Server is null, $"mon.{mon.Id} ends");

    /// <summary>The map's list is these, and all vote.</summary>
    public void RequireMembers(params MonNode[] mons)
    {
        uint[] ids = [.. mons.Select(mon => mon.Id).Order()];
        Require(() => Leader is { Server: { } leader } && leader.Store.Map.Cluster!.Mons is { } list
            && list.All(mon => mon.State is MonRecordState.MonMember)
            && list.Select(mon => mon.Id.Value).SequenceEqual(ids), $"the monitors are {string.Join(' ', ids)}", 60);
    }

    public static Guid Store(uint id, short life = 1) => new((int)id + 1, life, 9, 1, 2, 3, 4, 5, 6, 7, 8);

    public void StartAll()
    {
        foreach (MonNode mon in Mons) { mon.Start(); }
        Seat.Do(Client.Start);
        Require(() => Client.IsMapReady, "the client has a map");
    }

    /// <summary>Starts a command; the reply arrives in the box.</summary>
    /// <param name="asker">Null = the world's own client.</param>
    public List<ControlReply> Begin(ControlRequest request, long seconds = 30,
        (SimSeat Seat, MonClient Client)? asker = null)
    {
        List<ControlReply> box = [];
        (SimSeat seat, MonClient client) = asker ?? (Seat, Client);
        seat.Do(() => RunAsync().Start());
        return box;

        async ReactorTask RunAsync() => box.Add(await client.RequestAsync(request, seconds * Units.NanosPerSecond));
    }

    public ControlReply Ask(ControlRequest request, long seconds = 30, (SimSeat Seat, MonClient Client)? asker = null)
    {
        List<ControlReply> box = Begin(request, seconds, asker);
        Require(() => box.Count > 0, $"an answer to {request.CommandCase}", seconds + 5);
        return box[0];
    }

    public ControlReply NewOsd(uint id) => Ask(NewOsdRequest(id));

    public static ControlRequest NewOsdRequest(uint id) => new()
    {
        OsdNew = Unit.Mon.MonFixture.NewOsd(id, $"h{id}", Cluster),
    };

    public static OsdBootRequest BootOf(uint id) => Unit.Mon.MonFixture.BootOf(id, cluster: Cluster);

    /// <summary>The first OSD, made and up as far as the monitors know.</summary>
    public OsdInfo BootOsd()
    {
        _ = NewOsd(0);
        _ = Ask(new ControlRequest { OsdBoot = BootOf(0) });
        Require(() => Client.Map.Osds.Exists(osd => osd.Up), "an OSD in the client's map");
        return Client.Map.Osds[0];
    }

    /// <summary>Returns a heartbeat of the first OSD.</summary>
    public ControlRequest Heartbeat() => new()
    {
        OsdHeartbeat = new()
        {
            DeviceUuid = UuidBytes.ToBytes(Client.Map.Osds[0].Device),
            Boots = Client.Map.Osds[0].Boots,
            Full = true,
        },
    };

    /// <summary>Has the first OSD report for good. Monitors that miss a member serve only while one does.</summary>
    public void KeepOsdReporting()
    {
        (SimSeat seat, MonClient client) = NewClient("osd", keys: null, attemptMillis: 500);
        seat.Do(() => ReportAsync().Start());

        async ReactorTask ReportAsync()
        {
            while (true)
            {
                _ = await client.RequestAsync(Heartbeat(), Units.NanosPerSecond);
                await seat.Reactor.Delay(200 * Units.NanosPerMilli);
            }
        }
    }

    /// <summary>A pool of single replicas.</summary>
    public void NewPool(int pgs)
    {
        PoolCreateRequest pool = new()
        {
            Name = "vol",
            Replicas = 1,
            PgCount = (uint)pgs,
            FailureDomain = FailureDomainKind.FailureDomainOsd,
        };
        Assert.Equal(ControlStatus.StatusOk, Ask(new ControlRequest { PoolCreate = pool }).Status);
        Require(() => Client.Map.PgCount == pgs, "the pool in the client's map");
    }

    public void Require(Func<bool> condition, string what, long seconds = 30)
    {
        if (Sim.RunUntil(condition, seconds * Units.NanosPerSecond)) { return; }
        Assert.Fail($"seed {Sim.Seed}: not in {seconds} s: {what}\n"
            + string.Join('\n', Mons.SelectMany(mon => mon.Lines).TakeLast(40)));
    }

    /// <summary>All running monitors agree, and the client's mirror with them.</summary>
    public void RequireConverged()
    {
        Require(() => Leader is { } leader
            && Mons.TrueForAll(mon => mon.Server is null || mon.Server.Store.Revision == leader.Server!.Store.Revision)
            && Client.Map.Epoch.Value == leader.Server!.Store.Revision, "everybody is at the same revision");
        MonNode first = Leader!;
        foreach (MonNode mon in Mons.Where(mon => mon.Server is not null)) { Assert.Equal(first.Dump(), mon.Dump()); }
        Assert.Equal(first.Server!.Store.Map.Osds, Client.Map.Osds);
    }

    public void Dispose() => Sim.Dispose();
}
