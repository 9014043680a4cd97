using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf;

/// <summary>Goal: a host's I/O reaches no other volume than the one that the host means, even if the records give its
/// number to another image.</summary>
public sealed class ReusedNumberTests
{
    private const int NoNamespace = 0x0B;
    private const byte Page = 0, List = 2;
    private static readonly NamespaceInfo Replacement = new(1, new ImageId(2));

    private readonly TargetBench _bench = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_controller_shows_no_second_volume_under_a_number(bool hasPause)
    {
        HostController host = _bench.Host();
        if (hasPause) { _bench.Serve(); }
        _bench.Serve(Replacement);
        RequireHidden(host);
        _bench.Serve([.. TargetBench.Subsystem.Namespaces]);
        Assert.Equal(0, Write(host));
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_volume_that_an_older_monitor_has_marked_is_not_served()
    {
        _bench.Serve(Replacement with { IsReused = true });
        RequireHidden(HostController.Connect(_bench.Connect, HostName.Number(1), TargetBench.Nqn, keepAliveMillis: 0));
        Assert.Contains(_bench.Lines, line => line.Contains("add it with an unused number", StringComparison.Ordinal));
    }

    [Fact]
    public void A_write_that_reaches_the_second_volume_is_noticed() =>
        _ = Defect.MustBeNoticed(SabotageKind.NamespaceUnidentified, $"{NoNamespace}",
            new ReusedNumberTests().A_volume_that_an_older_monitor_has_marked_is_not_served);

    [Fact]
    public void Data_that_arrives_late_stays_with_the_volume_of_its_command()
    {
        HostQueue queue = _bench.Host().Queues[0];
        List<HostPdu> requests = [];
        queue.CapsuleDataBytes = 0;
        queue.KeptRequests = requests;
        HostIo io = queue.Submit(NvmeCommand.Deallocate(1, 1), NvmeCommand.Ranges((0, 8)));
        Assert.True(queue.Step());
        _bench.Serve(Replacement);
        queue.Answer(requests[0]);
        Assert.Equal(NoNamespace, queue.Finish(io).Status);
        Assert.Equal(0, _bench.Other.Changes);
    }

    private void RequireHidden(HostController host)
    {
        byte[] list = host.Admin.Run(NvmeCommand.Identify(List, 0)).Ok().Received;
        byte[] page = host.Admin.Run(NvmeCommand.Identify(Page, 1)).Ok().Received;
        _bench.Wait(60 * Units.NanosPerSecond);
        Assert.Equal(NoNamespace, Write(host));
        Assert.Equal(NoNamespace, host.Queues[0].Run(NvmeCommand.Read(1, 0, 1)).Status);
        Assert.Equal(0, _bench.Other.Changes);
        Assert.DoesNotContain(list, one => one != 0);
        Assert.DoesNotContain(page, one => one != 0);
    }

    private static int Write(HostController host) =>
        host.Queues[0].Run(NvmeCommand.Write(1, 0, 1), new byte[512]).Status;
}
