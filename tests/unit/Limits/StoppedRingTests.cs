using Fastblock.Net.Proto;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.Unit.Limits;

/// <summary>Goal: a guest that resets its disk gets no I/O past its limit, and leaves none waiting.</summary>
public sealed class StoppedRingTests
{
    [Fact]
    public void A_ring_that_stops_withdraws_its_throttled_requests()
    {
        ClientBench cluster = ClientBench.Opened();
        cluster.Client.Limiter.Local = ThrottleTests.Of((LimitKind.Iops, 1));
        _ = cluster.Read(0, 4096);
        long sent = cluster.Client.Stats.Sent;
        using RingBench bench = new(isPacked: false, hasEventIndex: false, size: 256);
        bench.Port.Image = cluster.Client;
        GuestLoad load = new(bench.Rig, bench.Driver, RingBench.ImageBytes, seed: 1);
        for (int i = 0; i < 100; i++) { _ = load.TrySubmit(); }
        bench.Worker.OnKick();
        bench.Pump();
        Assert.InRange(cluster.Client.Throttled, 10, 100);
        bench.Worker.Stop();
        cluster.Step(); // flushes end
        Assert.Equal((0, sent), (bench.Port.Device.Orphans, cluster.Client.Stats.Sent));
        Assert.Equal(0, bench.Budgets.Writes.UnderWayBytes + bench.Budgets.Reads.UnderWayBytes);
    }
}
