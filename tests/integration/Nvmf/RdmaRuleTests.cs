using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;
using RdmaGreeting = Fastblock.Roles.Nvmf.Wire.RdmaGreeting;

namespace Fastblock.Tests.Integration.Nvmf;

/// <summary>Goal: a host that breaks the rules of RDMA, or a device that refuses, costs one command or one connection,
/// and no memory.</summary>
public sealed class RdmaRuleTests : IDisposable
{
    private const int InvalidField = 2, SequenceError = 0xC, WrongLength = 0xF, WrongType = 0x11, WrongOffset = 0x16;
    private const int WrongParameter = 0x182;

    private readonly RdmaBench _bench = new();

    public void Dispose() => _bench.Dispose();

    [Fact]
    public void Wrong_requests_to_connect_are_refused_with_their_reason()
    {
        void Refused(bool isOpen, byte reason)
        {
            Assert.False(isOpen);
            Assert.Equal([0, 0, reason, 0], _bench.Verbs.LastRefusal);
        }
        Assert.Equal(1, RdmaGreeting.Read(new byte[31], out _, out _));
        Refused(_bench.Connect().Open(format: 1), 2);
        Refused(_bench.Connect().Open(queue: 33), 3);
        Refused(_bench.Connect().Open(sendSize: 0), 4);
        Refused(_bench.Connect().Open(receiveSize: 0), 5);
        Assert.True(_bench.Connect().Open(queue: 32, sendSize: ushort.MaxValue, receiveSize: ushort.MaxValue));
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_connect_has_to_fit_its_connection()
    {
        HostController host = _bench.Host();
        HostQueue queue = HostQueue.Over(_bench.Connect());
        RdmaWire wire = (RdmaWire)queue.Wire;
        Assert.True(wire.Open(queue: 1));
        (int, ulong) Connect(ushort number, ushort controller, int entries = 32)
        {
            HostIo io = queue.Connect(host.Host, host.Subsystem, number, controller, entries);
            return (io.Status, io.Result);
        }
        Assert.Equal(SequenceError, queue.Run(NvmeCommand.Read(1, 0, 1)).Status);
        Assert.Equal((WrongParameter, 42ul), Connect(0, 0xFFFF));
        Assert.Equal((WrongParameter, 44ul), Connect(1, host.Id, entries: 33));
        Assert.Equal((WrongParameter, 42ul), Connect(1, host.Id)); // in use
        wire.Change = capsule => capsule[..^1];
        Assert.Equal((WrongLength, 0ul), Connect(1, host.Id));
        HostController other = HostController.Connect(_bench.ConnectByTcp, host.Host, host.Subsystem, queues: 0);
        Assert.Equal((WrongParameter, 0x1_0010ul), Connect(1, other.Id));
        HostQueue admin = HostQueue.Over(_bench.Connect());
        Assert.Equal(WrongLength, admin.Run(NvmeCommand.Connect(0, 31), new byte[4097]).Status);
        Assert.Equal(WrongLength, admin.Run(NvmeCommand.Connect(0, 31), new byte[4096]).Status);
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_wrong_description_of_data_fails_only_its_command()
    {
        HostQueue queue = _bench.Host().Queues[0];
        int changes = _bench.Images[0].Changes;
        int StatusOf(bool reads, int blocks, Action<byte[]> change)
        {
            ((RdmaWire)queue.Wire).Change = capsule =>
            {
                change(capsule);
                return capsule;
            };
            return (reads ? queue.Run(NvmeCommand.Read(1, 0, blocks))
                : queue.Run(NvmeCommand.Write(1, 0, blocks), new byte[blocks * 512])).Status;
        }
        foreach (bool reads in (bool[])[true, false])
        {
            foreach (byte type in (byte[])[0x00, 0x01, 0x20, 0x41, 0x5A])
            {
                Assert.Equal(WrongType, StatusOf(reads, 16, capsule => capsule[39] = type));
            }
            Assert.Equal(WrongLength, StatusOf(reads, 16, capsule => (capsule[32], capsule[33]) = (0xFF, 0x1F)));
            Assert.Equal(WrongLength, StatusOf(reads, 16, capsule => capsule[33] = 0));
            Assert.Equal(InvalidField, StatusOf(reads, 16,
                capsule => BinaryPrimitives.WriteUInt64LittleEndian(capsule.AsSpan(24), ulong.MaxValue - 8191)));
            Assert.Equal(InvalidField, StatusOf(reads, 2049, _ => { }));
        }
        Assert.Equal(WrongLength, StatusOf(false, 16, capsule => capsule.AsSpan(32, 3).Fill(0xFF)));
        Assert.Equal(WrongOffset, StatusOf(false, 8, capsule => capsule[24] = 1));
        Assert.Equal(WrongLength, StatusOf(false, 8, capsule => capsule[32] = 1));
        Assert.Equal(WrongType, StatusOf(false, 8, capsule => capsule[39] = 0x40));
        Assert.Equal(changes, _bench.Images[0].Changes);
        Assert.Equal(0, StatusOf(true, 16, capsule => capsule[39] = 0x40));
        _bench.AssertAtRest();
    }

    [Theory]
    [InlineData(63)]
    [InlineData(64 + 4097)]
    [InlineData(64)] // with a key that the host does not have
    public void A_wrong_capsule_ends_its_connection(int bytes)
    {
        HostQueue queue = _bench.Host().Queues[0];
        ((RdmaWire)queue.Wire).Change = capsule =>
        {
            capsule[38] ^= 0x80;
            Array.Resize(ref capsule, bytes);
            return capsule;
        };
        _ = queue.Submit(NvmeCommand.Write(1, 0, 16), Bytes.Random(1, 8192));
        Assert.False(queue.Step());
        _bench.UntilSaid("a host at 127.0.0.1 has lost a connection over RDMA");
        _bench.AssertAtRest();
        Assert.Equal(new byte[8192], _bench.Data[..8192]);
    }

    [Fact]
    public void One_command_too_many_ends_the_connection()
    {
        HostQueue queue = _bench.Host(entries: 4).Queues[0];
        _bench.Images[0].IsStuck = true;
        for (int i = 0; i < 4; i++) { _ = queue.Submit(NvmeCommand.Write(1, 0, 1), new byte[512]); }
        _bench.Until(() => _bench.Images[0].Pending == 4);
        _ = queue.Submit(NvmeCommand.Flush(1));
        Assert.False(queue.Step());
        Assert.Equal(1, _bench.Cores[0].Stats.ProtocolErrors);
        _bench.Images[0].IsStuck = false;
        _bench.Images[0].Kick();
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_host_that_takes_no_answers_cannot_pile_them_up()
    {
        HostQueue queue = _bench.Host(entries: 4).Queues[0];
        RdmaWire wire = (RdmaWire)queue.Wire;
        wire.TakesAnswers = false;
        for (int i = 0; i < 250 && !wire.HasEnded; i++)
        {
            _ = queue.Submit(NvmeCommand.Flush(1));
            for (int round = 0; round < 3; round++) { _bench.Pump(); }
        }
        _bench.UntilSaid("more commands than it may");
        _bench.AssertAtRest();
    }

    [Fact]
    public void Small_answers_that_a_host_does_not_take_keep_few_buffers()
    {
        HostQueue admin = _bench.Host().Admin;
        _bench.Settle();
        int before = _bench.Cores[0].Reactor.Buffers.Outstanding;
        ((RdmaWire)admin.Wire).TakesAnswers = false;
        for (int i = 0; i < 160; i++)
        {
            _ = admin.Submit(NvmeCommand.GetLog(2, 4));
            for (int round = 0; round < 3; round++) { _bench.Pump(); }
        }
        Assert.InRange(_bench.Cores[0].Reactor.Buffers.Outstanding - before, 1, 17);
        _bench.AssertAtRest();
    }

    [Fact]
    public void An_admin_command_waits_for_a_buffer()
    {
        HostQueue admin = _bench.Host().Admin;
        List<PooledBuffer> all = [];
        while (_bench.Cores[0].Reactor.Buffers.TryRent(1) is { } buffer) { all.Add(buffer); }
        HostIo identify = admin.Submit(NvmeCommand.Identify(1));
        for (int round = 0; round < 100; round++) { _bench.Pump(); }
        all.ForEach(buffer => buffer.Release());
        _ = admin.Finish(identify).Ok();
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_flood_of_connections_fills_one_core_for_a_while()
    {
        RdmaWire[] wires = [.. Enumerable.Range(0, NvmfLimits.RdmaConnections + 1).Select(_ => _bench.Connect(1))];
        _bench.IsClockStopped = true;
        Assert.Equal(NvmfLimits.RdmaConnections, wires.Count(wire => wire.Open(queue: 2, sendSize: 127)));
        _bench.IsClockStopped = false;
        Assert.Equal([0, 0, 6, 0], _bench.Verbs.LastRefusal);
        _bench.UntilSaid("one core has 160 connections");
        _ = _bench.Host();
        Assert.Equal((9, 32), (_bench.Gateway.QueuesFor(32, isRdma: true), _bench.Gateway.QueuesFor(32)));
        _bench.Clock.NowNanos += Units.NanosPerSecond;
        _bench.Until(() => _bench.Cores[1].RdmaCount < NvmfLimits.RdmaConnections - Strangers.SparePlaces);
        Assert.Equal(NvmfLimits.RdmaConnections - Strangers.SparePlaces - 1, _bench.Cores[1].RdmaCount);
        _bench.Clock.NowNanos += 10 * Units.NanosPerSecond;
        _bench.Until(() => _bench.Cores[1].RdmaCount == 0);
        _ = _bench.Host(number: 2, queues: 2);
        _bench.AssertAtRest();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Too_little_locked_memory_is_named(bool isForPool)
    {
        _bench.Verbs.LockedLimit = isForPool ? 8 * Units.MiB : 2500 * Units.KiB; // the host's end takes 2,405 KiB
        HostQueue admin = HostQueue.Over(_bench.Connect());
        Assert.Equal(isForPool, ((RdmaWire)admin.Wire).Open());
        if (isForPool)
        {
            _ = admin.Connect(HostName.Number(1), TargetBench.Nqn).Ok();
            _ = admin.Run(NvmeCommand.SetProperty(0x14, 1)).Ok();
            _ = admin.Submit(NvmeCommand.Identify(1));
            Assert.False(admin.Step());
        }
        _bench.UntilSaid("ulimit -l");
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_link_may_fail_at_any_request()
    {
        for (int good = 0; good < 8; good++)
        {
            HostQueue queue = _bench.Host(number: good + 1).Queues[0];
            _bench.Verbs.FailsAfter = good;
            _ = queue.Submit(NvmeCommand.Write(1, 1000, 64), new byte[64 * 512]);
            _ = queue.Submit(NvmeCommand.Read(1, 0, 256));
            _ = queue.Ending();
        }
        _bench.AssertAtRest();
    }
}
