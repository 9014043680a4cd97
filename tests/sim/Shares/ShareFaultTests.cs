using System;
using System.Collections.Generic;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Shares;

/// <summary>Faults while requests wait for their turn.</summary>
public sealed class ShareFaultTests
{
    public static IEnumerable<object[]> Seeds() => FixedSeeds.For("shares");

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Images_that_take_turns_keep_their_data(ulong seed) => FixedSeeds.Check("shares", seed);

    [Fact]
    public void A_client_that_holds_back_outlives_lost_links_and_a_lost_leader()
    {
        using BusyCluster cluster = new(6);
        SteadyLoad quiet = cluster.Open(), noisy = cluster.Open(quiet, mib: 8);
        quiet.Start(depth: 1);
        noisy.Start(depth: 256, kib: 16);
        cluster.Measure(120);
        Assert.NotEqual(0, cluster.Refusals);
        Array.ForEach([.. noisy.Seat.Transport.Connections], link => link.Break());
        cluster.Measure(50);
        cluster.Osds[0].Host.Kill();
        noisy.Stop();
        quiet.Stop();
        cluster.Measure(2000);
        Assert.Equal(0, noisy.UnderWay + quiet.UnderWay);
        cluster.Osds[0].Start();
        cluster.Measure(2000);
        cluster.Drain();
    }
}
