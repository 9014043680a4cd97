using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf;

/// <summary>Goal: a volume that its gateway cannot open holds up no host and no other volume.</summary>
public sealed class UnavailableVolumeTests
{
    private const int NotReady = 0x82, Inaccessible = 0x302;
    private const byte AnaLog = 0x0C;
    private const long ReopenNanos = 2 * Units.NanosPerSecond;
    private static readonly ImageOpenResult NoKey = new(Errno.NotPermitted, "it is encrypted");
    private static readonly NamespaceInfo[] Both = [new(1, new ImageId(1)), new(2, new ImageId(2))];

    private readonly TargetBench _bench = new();

    [Fact]
    public void Commands_fail_until_the_key_is_there()
    {
        _bench.OtherFailure = NoKey;
        _bench.Serve(Both);
        HostQueue queue = _bench.Host().Queues[0];
        HostIo read = queue.Run(NvmeCommand.Read(2, 0, 1));
        Assert.Equal((NotReady, true), (read.Status, read.DoNotRetry));
        Assert.Equal(NotReady, queue.Run(NvmeCommand.Write(2, 0, 512), new byte[512 * 512]).Status);
        _ = queue.Run(NvmeCommand.Read(1, 0, 1)).Ok();
        Assert.Contains("it is encrypted", _bench.Gateway.Trouble, StringComparison.Ordinal);
        _bench.OtherFailure = null;
        _bench.Wait(ReopenNanos);
        _ = queue.Run(NvmeCommand.Write(2, 0, 1), new byte[512]).Ok();
        Assert.Equal("", _bench.Gateway.Trouble);
        _bench.AssertAtRest();
    }

    [Fact]
    public void Commands_wait_for_silent_monitors_but_not_for_a_key()
    {
        _bench.OtherFailure = new ImageOpenResult(Errno.TimedOut, "no monitor answered");
        _bench.Serve(Both);
        HostQueue queue = _bench.Host().Queues[0];
        HostIo[] held =
            [queue.Submit(NvmeCommand.Read(2, 0, 1)), queue.Submit(NvmeCommand.Write(2, 0, 1), new byte[512])];
        _bench.Wait(ReopenNanos);
        Assert.False(queue.Wire.HasBytes);
        _bench.OtherFailure = NoKey;
        _bench.Wait(ReopenNanos);
        Assert.All(held, io => Assert.Equal(NotReady, queue.Finish(io).Status));
        _bench.Serve(Both[0]);
        Assert.Equal("", _bench.Gateway.Trouble);
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_host_with_several_paths_is_sent_to_the_gateway_that_owns_the_volume()
    {
        (_bench.OtherFailure, _bench.HasOtherOwner) = (NoKey, true);
        _bench.Serve(Both);
        HostController host =
            HostController.Connect(_bench.Connect, HostName.Number(2), TargetBench.Nqn, queues: 0, keepAliveMillis: 0);
        Assert.Equal(3, StateOfSecond(host));
        HostQueue queue = HostQueue.Over(_bench.Connect());
        _ = queue.Connect(host.Host, TargetBench.Nqn, 1, host.Id).Ok();
        Assert.Equal(Inaccessible, queue.Run(NvmeCommand.Read(2, 0, 1)).Status);
        Assert.Equal(NotReady, _bench.Host().Queues[0].Run(NvmeCommand.Read(2, 0, 1)).Status);
        host.TakeEvents();
        host.Events.Clear();
        _bench.HasOtherOwner = false;
        _bench.Serve(Both);
        _bench.Pump(20);
        host.TakeEvents();
        Assert.NotEmpty(host.Events);
        Assert.Equal(2, StateOfSecond(host));
        Assert.Equal(NotReady, queue.Run(NvmeCommand.Read(2, 0, 1)).Status);
    }

    /// <summary>The log has a head of 16 bytes, and 36 for each group, with the state at 16.</summary>
    private static int StateOfSecond(HostController host) =>
        host.Admin.Run(NvmeCommand.GetLog(AnaLog, 4096)).Ok().Received[16 + 36 + 16];
}
