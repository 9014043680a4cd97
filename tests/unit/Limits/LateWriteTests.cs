using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Nbd;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Nbd;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Limits;

/// <summary>Goal: no write of a client that has gone, or has lost its right, lands on its successor's data.</summary>
public sealed class LateWriteTests
{
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void An_NBD_client_loses_its_throttled_changes_unless_it_says_goodbye(bool saysGoodbye, int left)
    {
        ClientBench cluster = ClientBench.Opened();
        cluster.Client.Limiter.Local = ThrottleTests.Of((LimitKind.Iops, 1));
        _ = cluster.Read(0, 4096);
        NbdBench bench = new() { Export = new NbdExport("vol/demo", cluster.Client, false, null) };
        FakeStream stream = bench.Ready();
        stream.Type(NbdBench.Command(NbdWire.CMD_TRIM, 1, 0, 4096));
        if (saysGoodbye) { stream.Type(NbdBench.Command(NbdWire.CMD_DISC, 2, 0, 0)); }
        bench.Pump();
        Assert.Equal(1, cluster.Client.Throttled);
        stream.HangUp();
        bench.Pump();
        Assert.Equal(left, cluster.Client.Throttled);
    }

    [Fact]
    public void A_preemption_waits_for_the_writes_of_a_host_that_has_left()
    {
        TargetBench bench = new() { GrantsReservations = true };
        HostQueue successor = bench.Host(2).Queues[0];
        (HostController victim, _) = LeaveWrite(bench);
        ((MemoryWire)victim.Admin.Wire).Stream.HangUp();
        bench.Pump();
        Func<bool> isDone = Preempt(bench, successor);
        Assert.False(isDone());
        bench.Image.HoldsChanges = false;
        bench.Image.Kick();
        bench.Wait(Units.NanosPerSecond / 10);
        Assert.True(isDone());
    }

    [Fact]
    public void A_preemption_ends_throttled_writes_with_a_conflict()
    {
        TargetBench bench = new() { GrantsReservations = true };
        HostQueue successor = bench.Host(2).Queues[0];
        bench.Image.MayDelayWrites = true;
        (HostController victim, HostIo write) = LeaveWrite(bench);
        int changes = bench.Image.Changes;
        Assert.True(Preempt(bench, successor)());
        Assert.Equal((0x83, changes), (victim.Queues[0].Finish(write).Status, bench.Image.Changes));
    }

    private static (HostController Host, HostIo Write) LeaveWrite(TargetBench bench)
    {
        HostController host = bench.Host();
        bench.Image.HoldsChanges = true;
        HostIo write = host.Queues[0].Submit(NvmeCommand.Write(1, 0, 8), new byte[4096]);
        bench.Pump();
        return (host, write);
    }

    private static Func<bool> Preempt(TargetBench bench, HostQueue queue)
    {
        HostIo preemption = queue.Submit(NvmeCommand.Acquire(1, action: 2, type: 1), NvmeCommand.Keys(2, 1));
        bench.Wait(Units.NanosPerSecond / 10);
        return () => (preemption.IsDone || queue.Wire.HasBytes) && queue.Finish(preemption).Ok().IsDone;
    }
}
