using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf;

/// <summary>Goal: hosts of two subsystems use one image. After one subsystem has lost it, no write of its host lands,
/// and the other host sees no error.</summary>
public sealed class SharedVolumeTests
{
    private const int InternalError = 0x06, NoNamespace = 0x0B, Conflict = 0x83;

    private static readonly SubsystemInfo Emptied = TargetBench.Subsystem with { Namespaces = [] };
    private static readonly SubsystemInfo Second =
        TargetBench.Subsystem with { Nqn = TargetBench.Nqn + "2", Serial = "2" };

    private readonly TargetBench _bench = new();
    private readonly HostQueue _old, _new;

    public SharedVolumeTests()
    {
        Serve(TargetBench.Subsystem, Second);
        _old = _bench.Host().Queues[0];
        _new = HostController.Connect(_bench.Connect, HostName.Number(2), Second.Nqn, keepAliveMillis: 0).Queues[0];
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_the_writes_in_flight_of_the_remaining_host_land(bool isSubsystemRemoved)
    {
        _ = _new.Finish(Write(_new, 0)).Ok();
        _bench.Image.HoldsChanges = true;
        HostIo late = Write(_old, 1), kept = Write(_new, 2);
        _bench.Pump(20);
        Assert.Equal(2, _bench.Image.Pending);
        Serve(isSubsystemRemoved ? [Second] : [Emptied, Second]);
        _bench.Image.HoldsChanges = false;
        _bench.Image.Kick();
        _ = _new.Finish(kept).Ok();
        Assert.False(IsWritten(1), "the late write has landed");
        Assert.True(IsWritten(2));
        if (!isSubsystemRemoved) { Assert.Equal(NoNamespace, _old.Finish(late).Status); }
        _bench.AssertAtRest();
    }

    /// <summary>A denied host's write ends by itself. After a removal, a new generation ends it.</summary>
    [Theory]
    [InlineData("remove")]
    [InlineData("deny")]
    [InlineData("rm")]
    public void A_write_counts_against_the_served_epoch_until_it_cannot_land(string how)
    {
        _ = _new.Finish(Write(_new, 0)).Ok();
        _bench.Image.HoldsChanges = true;
        (_, _) = (Write(_old, 1), Write(_new, 2));
        _bench.Pump(20);
        Assert.Equal((2, 0), (_bench.Image.Pending, _bench.Core.RemovedWrites()));
        SubsystemInfo closed = TargetBench.Subsystem with { AnyHost = false, Hosts = [] };
        _bench.Gateway.Serve(how == "rm" ? [Second] : [how == "deny" ? closed : Emptied, Second], []);
        Assert.Equal((1, how == "deny" ? 0 : 1), Counts());
        _bench.Pump(20);
        Assert.Equal((how == "deny" ? 1 : 0, 0), Counts());
        _bench.Image.HoldsChanges = false;
        _bench.Image.Kick();
        _bench.Pump(20);
        Assert.Equal((0, 0), Counts());

        (int, int) Counts() => (_bench.Core.RemovedWrites(), _bench.Gateway.Keeper.UnfinishedTakes);
    }

    [Fact]
    public void A_late_write_is_noticed() => _ = Defect.MustBeNoticed(SabotageKind.WithdrawnHostWrites, "has landed",
        () => Only_the_writes_in_flight_of_the_remaining_host_land(false));

    [Fact]
    public void A_write_whose_data_comes_after_the_removal_fails()
    {
        List<HostPdu> requests = [];
        (_old.CapsuleDataBytes, _old.KeptRequests) = (0, requests);
        HostIo late = Write(_old, 1);
        Assert.True(_old.Step());
        Serve(Emptied, Second);
        _old.Answer(requests[0]);
        Assert.Equal((NoNamespace, false), (_old.Finish(late).Status, IsWritten(1)));
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_write_that_waits_for_its_path_fails()
    {
        HostIo waiting = Write(_new, 1); // its host has not proved yet that it is there
        _bench.Pump(20);
        Serve(TargetBench.Subsystem, Second with { Namespaces = [] });
        Assert.Equal((NoNamespace, false), (_new.Finish(waiting).Status, IsWritten(1)));
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_host_that_has_lost_the_volume_keeps_no_image_owned_and_may_get_it_back()
    {
        Serve(Emptied, Second);
        _bench.Wait(2 * new PathLimits().IdleNanos);
        Assert.True(_bench.Image.IsReadOnly);
        Serve(TargetBench.Subsystem, Second);
        _ = _old.Finish(Write(_old, 1)).Ok();
        Assert.Equal(1, _new.Run(NvmeCommand.Read(1, 1, 1)).Ok().Received[0]);
    }

    [Fact]
    public void A_reservation_binds_the_hosts_of_both_subsystems()
    {
        _bench.Gateway.SetReservation(new ReservationInfo
        {
            Image = new ImageId(1),
            Kind = ReservationKind.WriteExclusive,
            Holder = HostName.Number(1).Id,
        });
        Assert.Equal((0, Conflict), (_old.Finish(Write(_old, 1)).Status, _new.Finish(Write(_new, 1)).Status));
    }

    [Theory]
    [InlineData(ReservationKind.ExclusiveAccess, InternalError)]
    [InlineData(ReservationKind.WriteExclusive, 0)]
    internal void Only_a_reservation_that_excludes_reads_needs_all_PGs(ReservationKind kind, int status)
    {
        _bench.GrantsReservations = true;
        _bench.GrantedKind = kind;
        _bench.ReachesAllPgs = false;
        Assert.Equal(status, Acquire());
        Assert.Equal(Conflict, _new.Finish(Write(_new, 1)).Status);
        _bench.ReachesAllPgs = true;
        Assert.Equal(0, Acquire());

        int Acquire() => _old.Run(NvmeCommand.Acquire(1, action: 0, (int)kind), NvmeCommand.Keys(1)).Status;
    }

    [Fact]
    public void A_reservation_that_spares_the_reads_of_other_gateways_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.ReservationSparesReads, "Equal",
            () => Only_a_reservation_that_excludes_reads_needs_all_PGs(ReservationKind.ExclusiveAccess, InternalError));

    /// <summary>OSDs keep such a read waiting until its gateway has the map with the reservation.</summary>
    [Fact]
    public void A_read_that_began_before_its_gateway_learned_of_the_reservation_gets_no_data()
    {
        _bench.Image.IsStuck = true;
        HostIo read = _new.Submit(NvmeCommand.Read(1, 1, 1));
        _bench.Pump(20);
        Assert.Equal(1, _bench.Image.Pending);
        _bench.Gateway.SetReservation(new ReservationInfo
        {
            Image = new ImageId(1),
            Kind = ReservationKind.ExclusiveAccess,
            Holder = HostName.Number(1).Id,
        });
        _bench.Image.IsStuck = false;
        _bench.Image.Kick();
        Assert.Equal(Conflict, _new.Finish(read).Status);
    }

    private static HostIo Write(HostQueue queue, byte sector) =>
        queue.Submit(NvmeCommand.Write(1, sector, 1), [.. Enumerable.Repeat((byte)1, 512)]);

    private bool IsWritten(int sector) => _bench.Image.Data[sector * 512] != 0;

    private void Serve(params SubsystemInfo[] subsystems)
    {
        _bench.Gateway.Serve(subsystems, []);
        _bench.Pump(20);
    }
}
