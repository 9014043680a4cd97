using System;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>The monitors keep reservations for the owner of an image, and for its successors.</summary>
public sealed class MonReservationTests
{
    private static readonly Guid First = new("aaaaaaaa-0000-0000-0000-00000000000a");
    private static readonly Guid Second = new("bbbbbbbb-0000-0000-0000-00000000000b");
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    private static Guid Host(int number) => new(number, 0, 0, 0, 0, 0, 0, 0, 0, 0, 9);

    private ControlReply Register(ulong image, Guid owner, ulong generation, Guid host) => _mon.Do(new ControlRequest
    {
        Reservation = new ReservationRequest
        {
            Image = image,
            Instance = UuidBytes.ToBytes(owner),
            Generation = generation,
            Host = UuidBytes.ToBytes(host),
            Action = ReservationAction.ReservationRegister,
            OtherKey = 5,
        },
    });

    [Fact]
    public void Only_the_owner_changes_a_reservation_and_its_successor_finds_it()
    {
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        Assert.Equal(ControlStatus.StatusPermission, Register(image, First, 0, Host(1)).Status);
        ulong old = _mon.Acquire(image, First).ImageAcquireResult.Generation;
        ControlReply reply = Register(image, First, old, Host(1));
        Assert.Equal((ControlStatus.StatusOk, ReservationOutcome.ReservationDone),
            (reply.Status, reply.ReservationResult.Outcome));
        Assert.Equal(_mon.Map.Fabrics.ReservationOf(new(image)).ToRecord(), reply.ReservationResult.Record);

        ulong now = _mon.Acquire(image, Second, takeOver: true).ImageAcquireResult.Generation;
        Assert.Equal(ControlStatus.StatusPermission, Register(image, First, old, Host(2)).Status);
        Assert.True(_mon.Map.Fabrics.ReservationOf(new(image)).IsRegistered(Host(1)));
        Assert.Equal(ControlStatus.StatusOk, Register(image, Second, now, Host(2)).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Register(image, Second, now, Guid.Empty).Status);
        Assert.Equal(ControlStatus.StatusNotFound, Register(image + 1, Second, now, Host(2)).Status);
    }

    [Theory]
    [InlineData(ReservationKind.WriteExclusive, false)]
    [InlineData(ReservationKind.WriteExclusiveAll, false)]
    [InlineData(ReservationKind.ExclusiveAccess, true)]
    [InlineData(ReservationKind.ExclusiveAccessAll, true)]
    internal void Readers_need_the_map_in_which_a_host_has_lost_its_reads(ReservationKind kind, bool excludesReads)
    {
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        ulong generation = _mon.Acquire(image, First).ImageAcquireResult.Generation;
        _ = Register(image, First, generation, Host(1));
        Assert.Equal(excludesReads, Withdraws(ReservationAction.ReservationAcquire, Host(1), key: 5));
        Assert.False(Withdraws(ReservationAction.ReservationRegister, Host(2), key: 0, otherKey: 6));
        Assert.Equal(excludesReads, Withdraws(ReservationAction.ReservationPreempt, Host(2), key: 6, otherKey: 5));
        Assert.False(Withdraws(ReservationAction.ReservationRelease, Host(2), key: 6));

        bool Withdraws(ReservationAction action, Guid host, ulong key, ulong otherKey = 0)
        {
            ReservationRequest request = new()
            {
                Image = image,
                Instance = UuidBytes.ToBytes(First),
                Generation = generation,
                Host = UuidBytes.ToBytes(host),
                Action = action,
                Type = (uint)kind,
                CurrentKey = key,
                OtherKey = otherKey,
            };
            ControlReply reply = _mon.Do(new() { Reservation = request });
            Assert.Equal(ReservationOutcome.ReservationDone, reply.ReservationResult.Outcome);
            return Assert.Single(_mon.Map.Images).WithdrawnAt == _mon.Store.Revision;
        }
    }

    [Fact]
    public void A_record_has_room_for_256_hosts()
    {
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        ulong generation = _mon.Acquire(image, First).ImageAcquireResult.Generation;
        for (int i = 1; i <= ClusterLimits.MaxRegistrants; i++)
        {
            Assert.Equal(ControlStatus.StatusOk, Register(image, First, generation, Host(i)).Status);
        }
        Assert.Equal(ControlStatus.StatusFailed, Register(image, First, generation, Host(257)).Status);
        Assert.Equal(256, _mon.Map.Fabrics.ReservationOf(new(image)).Registrants.Count);
    }

    [Fact]
    public void A_reservation_ends_with_the_last_subsystem_of_its_image()
    {
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        string[] names = ["one", "two"];
        foreach (string name in names)
        {
            _ = _mon.Do(new ControlRequest { SubsystemCreate = new() { Subsystem = name } });
            _ = _mon.Do(new ControlRequest
            {
                NamespaceAdd = new() { Subsystem = name, Pool = "vol", Image = "demo", Shared = true },
            });
        }
        _ = Register(image, First, _mon.Acquire(image, First).ImageAcquireResult.Generation, Host(1));
        foreach (string name in names)
        {
            Assert.True(_mon.Map.Fabrics.ReservationOf(new(image)).IsRegistered(Host(1)));
            _ = _mon.Do(new ControlRequest { NamespaceRemove = new() { Subsystem = name, Nsid = 1 } });
        }
        Assert.Empty(_mon.Map.Fabrics.Reservations);
    }

    [Fact]
    public void A_reservation_goes_with_its_image()
    {
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        ulong generation = _mon.Acquire(image, First).ImageAcquireResult.Generation;
        _ = Register(image, First, generation, Host(1));
        _ = _mon.Do(new ControlRequest
        {
            ImageRelease = new ImageReleaseRequest
            {
                Image = image,
                Instance = UuidBytes.ToBytes(First),
                Generation = generation,
            },
        });
        _ = _mon.Do(new ControlRequest { ImageRemove = new ImageRemoveRequest { Pool = "vol", Name = "demo" } });
        Assert.Empty(_mon.Map.Fabrics.Reservations);
    }
}
