using System;
using System.Linq;
using Fastblock.Native.Rdma;
using Xunit;
using Peer = Fastblock.Tests.Integration.TransportRig.Peer;

namespace Fastblock.Tests.Integration.Rdma;

/// <summary>What a device is asked for, and what it reports beside completions.</summary>
[Collection("kernel")]
public sealed class DeviceTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(106)]
    public void The_traffic_class_is_set_before_the_route_is_resolved(byte wanted)
    {
        using RdmaRig rig = new(trafficClass: wanted);
        _ = rig.PairOnLane();
        Assert.Equal(wanted == 0 ? null : wanted, Assert.Single(rig.Verbs.TrafficClasses.Distinct()));
    }

    [Theory]
    [InlineData(false, 0x10_0001)]
    [InlineData(true, 1)]
    public void Memory_has_relaxed_ordering_unless_that_is_refused(bool isRefused, int access)
    {
        using RdmaRig rig = new();
        rig.Verbs.RefusesRelaxed = isRefused;
        (Peer client, Peer server) = rig.PairOnLane();
        rig.PassDirect(client, server);
        Assert.Equal([access], rig.Verbs.Accesses.ToArray().Distinct());
    }

    [Fact]
    public void Events_are_acknowledged_and_those_that_matter_are_logged()
    {
        using RdmaRig rig = new();
        (Peer client, Peer server) = rig.PairOnLane();
        for (int i = 0; i < 100; i++) { rig.Verbs.Raise(DeviceEventKind.LastRequestReached); }
        rig.Until(() => rig.Verbs.OpenEvents == 0);
        Assert.Equal(0, Count("RDMA device"));
        rig.Verbs.Raise(DeviceEventKind.PortDown);
        rig.Verbs.Raise(DeviceEventKind.PortUp);
        for (int i = 0; i < 100; i++) { rig.Verbs.Raise(DeviceEventKind.PairAccessDenied); }
        rig.Until(() => rig.Verbs.OpenEvents == 0);
        Assert.Equal((1, 1), (Count("fake0 reports a failure: port 1 is down"), Count("fake0 reports: port 1 is up")));
        Assert.InRange(Count("fake0 has ended a connection: some event"), 1, 2); // once for each side
        rig.Pass(client, server, 100, 4096);

        int Count(string text) => rig.Lines.Count(line => line.Contains(text, StringComparison.Ordinal));
    }
}
