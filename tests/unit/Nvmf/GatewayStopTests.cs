using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf;

/// <summary>Goal: a gateway that stops leaves no reader behind, and does not hang on an open.</summary>
public sealed class GatewayStopTests
{
    [Theory]
    [InlineData(100, true)]
    [InlineData(60_000, false)]
    public void A_stop_waits_briefly_for_a_volume_that_is_being_opened(long openMillis, bool isClosed)
    {
        TargetBench bench = new() { OpenNanos = openMillis * Units.NanosPerMilli };
        RamVolume first = bench.LastOpened!;
        bench.Serve(new NamespaceInfo(1, new ImageId(1)), new NamespaceInfo(2, new ImageId(2)));
        Stop(bench);
        Assert.True(first.IsClosed);
        Assert.Equal(isClosed, bench.LastOpened != first && bench.LastOpened!.IsClosed);
    }

    [Fact]
    public void A_stop_waits_for_a_volume_that_has_just_been_removed()
    {
        TargetBench bench = new() { OpenNanos = 100 * Units.NanosPerMilli };
        bench.Serve(new NamespaceInfo(2, new ImageId(2)));
        bench.Wait(Units.NanosPerSecond);
        bench.Serve();
        Assert.False(bench.LastOpened!.IsClosed);
        Stop(bench);
        Assert.True(bench.LastOpened.IsClosed);
    }

    private static void Stop(TargetBench bench)
    {
        ReactorTask stop = bench.Gateway.StopAsync();
        long deadline = bench.Clock.NowNanos + (2 * Units.NanosPerSecond);
        while (!stop.IsCompleted && bench.Clock.NowNanos < deadline) { bench.Pump(); }
        Assert.True(stop.IsCompleted);
    }
}
