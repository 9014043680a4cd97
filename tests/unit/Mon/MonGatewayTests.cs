using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Gateways: numbers that stay, names that are taken, silence, and volumes that move too often.</summary>
public sealed class MonGatewayTests
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    private static Guid Process(byte number) => new(number, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7);

    private ControlReply Announce(string name, byte process, string? address = null, bool stopping = false) =>
        _mon.Do(new ControlRequest
        {
            GatewayAnnounce = new GatewayAnnounceRequest
            {
                Name = name,
                Instance = UuidBytes.ToBytes(Process(process)),
                Addresses = { address ?? $"10.0.0.{process}:4420" },
                Stopping = stopping,
                Host = "h",
            },
        });

    private uint NumberOf(string name, byte process, string? address = null) =>
        Announce(name, process, address).GatewayAnnounceResult.Number;

    private GatewayInfo Gateway(string name) =>
        _mon.Map.Fabrics.TryGetGateway(name, out GatewayInfo? gateway) ? gateway
            : throw new InvalidOperationException($"no gateway {name}");

    private void Pass(long seconds) => _mon.Now += seconds * Units.NanosPerSecond;

    [Fact]
    public void A_number_stays_with_the_name_over_restarts()
    {
        Assert.Equal((1u, 2u), (NumberOf("a", 1), NumberOf("b", 2)));
        Epoch before = _mon.Map.Epoch;
        Assert.Equal(1u, NumberOf("a", 1));
        Assert.Equal(before, _mon.Map.Epoch); // a renewal is no news for watchers
        // killed and started again: the same addresses, without any wait
        Assert.Equal(1u, NumberOf("a", 3, "10.0.0.1:4420"));
        Assert.Equal((Process(3), Process(1)), (Gateway("a").Instance, Gateway("a").Earlier.Single()));
        Assert.Equal(ControlStatus.StatusPermission, Announce("a", 1).Status);
        Assert.Equal(Process(3), Gateway("a").Instance);
    }

    [Fact]
    public void Addresses_for_rdma_are_kept_apart_and_identify_a_gateway()
    {
        ControlReply Over(byte process, string address) => _mon.Do(new ControlRequest
        {
            GatewayAnnounce = new GatewayAnnounceRequest
            {
                Name = "a",
                Instance = UuidBytes.ToBytes(Process(process)),
                RdmaAddresses = { address },
                Host = "h",
            },
        });
        Assert.NotEqual(ControlStatus.StatusOk, Over(1, "0.0.0.0:4420").Status);
        Assert.Equal(ControlStatus.StatusOk, Over(1, "10.0.0.1:4420").Status);
        Assert.Empty(Gateway("a").Addresses);
        Assert.Equal(["rdma://10.0.0.1:4420"], Gateway("a").AddressTexts());
        Assert.Contains("running at rdma://10.0.0.1:4420", Over(2, "10.0.0.2:4420").Text, StringComparison.Ordinal);
        Assert.Equal(ControlStatus.StatusOk, Over(2, "10.0.0.1:4420").Status);
    }

    [Fact]
    public void A_name_in_use_is_refused_until_its_gateway_is_silent_for_long()
    {
        _ = Announce("a", 1);
        Pass(9);
        ControlReply refused = Announce("a", 2);
        Assert.Equal(ControlStatus.StatusExists, refused.Status);
        Assert.Contains("10.0.0.1:4420: give this one another name", refused.Text, StringComparison.Ordinal);
        Pass(1);
        Assert.Equal(1u, NumberOf("a", 2));
    }

    [Fact]
    [Reaches("mon: silent gateway marked as gone")]
    public void Silence_makes_a_gateway_gone_and_its_return_alive()
    {
        _ = Announce("a", 1);
        _ = Announce("b", 2);
        Pass(9);
        Assert.False(_mon.HasHealth("GATEWAY_DOWN"));
        _ = Announce("b", 2);
        Pass(2);
        _mon.ReportAll();
        Assert.True(_mon.Tick());
        Assert.Equal((false, true), (Gateway("a").IsAlive, Gateway("b").IsAlive));
        Assert.False(_mon.HasHealth("GATEWAY_DOWN")); // nothing needs it
        _ = _mon.Do(new ControlRequest { SubsystemCreate = new SubsystemCreateRequest { Subsystem = "db" } });
        Assert.True(_mon.HasHealth("GATEWAY_DOWN"));
        _ = Announce("a", 1);
        Assert.True(Gateway("a").IsAlive);
        Assert.False(_mon.HasHealth("GATEWAY_DOWN"));
    }

    /// <summary>A new leader has heard nothing yet.</summary>
    [Fact]
    public void A_new_leader_gives_gateways_the_full_time()
    {
        _ = Announce("a", 1);
        Pass(60);
        _mon.Facts.Reset(_mon.Now);
        Pass(9);
        _mon.ReportAll();
        _ = _mon.Tick();
        Assert.True(Gateway("a").IsAlive);
        Pass(1);
        _mon.ReportAll();
        _ = _mon.Tick();
        Assert.False(Gateway("a").IsAlive);
    }

    [Fact]
    public void A_stopped_gateway_is_no_problem_and_keeps_its_number()
    {
        _ = _mon.Do(new ControlRequest { SubsystemCreate = new SubsystemCreateRequest { Subsystem = "db" } });
        _ = Announce("a", 1);
        _ = Announce("a", 1, stopping: true);
        Assert.Equal((false, true), (Gateway("a").IsAlive, Gateway("a").IsStopped));
        Assert.False(_mon.HasHealth("GATEWAY_DOWN"));
        Assert.Equal(2u, NumberOf("b", 2));
        Assert.Equal(1u, NumberOf("a", 3));
        // the last word of a process that was replaced
        Assert.Equal(ControlStatus.StatusOk, Announce("a", 1, stopping: true).Status);
        Assert.True(Gateway("a").IsAlive);
    }

    [Fact]
    public void When_numbers_run_out_the_longest_stopped_gateway_gives_its_own()
    {
        for (byte i = 1; i <= ClusterLimits.MaxGateways; i++) { Assert.Equal(i, NumberOf($"g{i}", i)); }
        ControlReply refused = Announce("more", 63);
        Assert.Equal(ControlStatus.StatusFailed, refused.Status);
        Assert.Contains("'fastblock subsystem forget NAME'", refused.Text, StringComparison.Ordinal);
        _ = Announce("g9", 9, stopping: true);
        _ = Announce("g5", 5, stopping: true);
        Assert.Equal(9u, NumberOf("more", 63));
        Assert.False(_mon.Map.Fabrics.TryGetGateway("g9", out _));
    }

    [Fact]
    public void Only_a_gateway_that_is_gone_can_be_forgotten()
    {
        _ = Announce("a", 1);
        ControlRequest forget = new() { GatewayForget = new GatewayForgetRequest { Name = "a" } };
        Assert.Equal(ControlStatus.StatusWrongState, _mon.Do(forget).Status);
        Pass(10);
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(forget).Status);
        Assert.Empty(_mon.Map.Fabrics.Gateways);
        Assert.Equal(ControlStatus.StatusNotFound, _mon.Do(forget).Status);
    }

    [Theory]
    [InlineData("a b", "10.0.0.1:4420")]
    [InlineData("a", "0.0.0.0:4420")]
    [InlineData("a", "10.0.0.1")]
    [InlineData("a", "host:4420")]
    public void Useless_announcements_are_refused(string name, string address) =>
        Assert.Equal(ControlStatus.StatusInvalid, Announce(name, 1, address).Status);

    // ---- volumes that move ----

    [Fact]
    public void After_three_moves_in_ten_seconds_the_next_waits_for_a_second()
    {
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        _ = Announce("a", 1);
        _ = Announce("b", 2);
        Assert.Equal(ControlStatus.StatusOk, _mon.Acquire(image, Process(1)).Status);
        foreach (byte process in (byte[])[2, 1, 2]) { Assert.Equal(ControlStatus.StatusOk, Move(process)); }
        Assert.False(_mon.HasHealth("IMAGE_CONTESTED"));
        Assert.Equal(ControlStatus.StatusAgain, Move(1));
        Assert.Equal(ControlStatus.StatusOk, Move(2)); // its own: a new generation, no move
        Assert.True(_mon.HasHealth("IMAGE_CONTESTED"));
        Pass(1);
        Assert.Equal(ControlStatus.StatusOk, Move(1));
        Assert.Equal(ControlStatus.StatusAgain, Move(2));
        Pass(10);
        foreach (byte process in (byte[])[2, 1, 2]) { Assert.Equal(ControlStatus.StatusOk, Move(process)); }
        Pass(60);
        Assert.False(_mon.HasHealth("IMAGE_CONTESTED"));

        ControlStatus Move(byte process) => _mon.Acquire(image, Process(process), takeOver: true).Status;
    }

    /// <summary>A fence, or a machine that takes its disk back, never waits.</summary>
    [Fact]
    public void Clients_that_are_no_gateways_take_over_as_often_as_they_want()
    {
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        _ = Announce("a", 1);
        for (int i = 0; i < 10; i++)
        {
            Assert.Equal(ControlStatus.StatusOk,
                _mon.Acquire(image, Process((byte)(1 + (i % 2))), takeOver: true).Status);
        }
    }

    /// <summary>A gateway that died takes its volumes along to the others, thousands at once.</summary>
    [Fact]
    public void Many_single_moves_are_remembered_only_for_a_while()
    {
        for (ulong image = 1; image <= 5000; image++)
        {
            Assert.True(_mon.Facts.TakeoverThrottle.TryMove(new ImageId(image), _mon.Now));
            Pass(1);
        }
        Assert.Empty(_mon.Facts.TakeoverThrottle.Contested(_mon.Now));
        Assert.InRange(_mon.Facts.TakeoverThrottle.Count, 1, 1024);
    }
}
