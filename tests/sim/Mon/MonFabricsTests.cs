using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Records of NVMe over Fabrics over the ends of leaders, and with monitors of unknown versions.</summary>
public sealed class MonFabricsTests
{
    private static readonly Guid Gateway = new("dddddddd-0000-0000-0000-000000000001");
    private static readonly ControlRequest Create = new()
    {
        SubsystemCreate = new SubsystemCreateRequest { Subsystem = "db", AnyHost = true },
    };

    private static uint Announce(MonWorld world)
    {
        ControlReply reply = world.Ask(new ControlRequest
        {
            GatewayAnnounce = new GatewayAnnounceRequest
            {
                Name = "gw",
                Instance = UuidBytes.ToBytes(Gateway),
                Addresses = { "10.0.0.1:4420" },
            },
        });
        Assert.Equal(ControlStatus.StatusOk, reply.Status);
        return reply.GatewayAnnounceResult.Number;
    }

    private static ReservationResult Register(MonWorld world, ulong image, ulong generation, int host)
    {
        ControlReply reply = world.Ask(new ControlRequest
        {
            Reservation = new ReservationRequest
            {
                Image = image,
                Instance = UuidBytes.ToBytes(Gateway),
                Generation = generation,
                Host = UuidBytes.ToBytes(new Guid(host, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1)),
                Action = ReservationAction.ReservationRegister,
                OtherKey = 5,
            },
        });
        Assert.Equal(ControlStatus.StatusOk, reply.Status);
        return reply.ReservationResult;
    }

    /// <summary>The owner goes on with what hosts have registered, whichever monitor leads. A gateway is gone only when
    /// the new leader has not heard it for the full time.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Reservations_and_gateways_outlive_every_leader(ulong seed)
    {
        using MonWorld world = new(seed, mons: 3);
        world.StartAll();
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        world.KeepOsdReporting();
        ulong image = world.Ask(new ControlRequest
        {
            ImageCreate = new ImageCreateRequest { Pool = "vol", Name = "demo", SizeBytes = Units.MiB },
        }).ImageCreateResult.Id;
        Assert.Equal(ControlStatus.StatusOk, world.Ask(Create.Clone()).Status);
        Assert.Equal(1u, Announce(world));
        ulong generation = world.Ask(new ControlRequest
        {
            ImageAcquire = new ImageAcquireRequest { Image = image, Instance = UuidBytes.ToBytes(Gateway) },
        }).ImageAcquireResult.Generation;
        Assert.Equal(1u, Register(world, image, generation, host: 1).Record.Generation);

        MonNode old = world.Leader!;
        old.Kill();
        Assert.Equal(2u, Register(world, image, generation, host: 2).Record.Generation);
        Assert.Equal(1u, Announce(world));
        old.Start();
        foreach (MonNode mon in world.Mons)
        {
            mon.Host.Kill();
            mon.Start();
        }
        ReservationRecord last = Register(world, image, generation, host: 3).Record;
        Assert.Equal((3u, 3), (last.Generation, last.Registrants.Count));

        world.Sim.RunFor(8 * Units.NanosPerSecond);
        FabricsMap map = world.Client.Map.Fabrics;
        Assert.True(map.Gateways.Single().IsAlive);
        world.Require(() => !world.Client.Map.Fabrics.Gateways.Single().IsAlive, "the silent gateway is gone", 5);
        Assert.Equal(last, world.Client.Map.Fabrics.ReservationOf(new ImageId(image)).ToRecord());
        world.RequireConverged();
    }
}
