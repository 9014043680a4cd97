using System.Linq;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Forks;
using Fastblock.Tests.Sim.Harness;
using Xunit;
using static Fastblock.Tests.Sim.Forks.ForkBench;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>The monitors' word may be ten seconds old. So an OSD that starts must hear its running peers before it
/// takes part, whatever has become of their connections to it.</summary>
public sealed class StartingWitnessTests
{
    private const string Unheard = "a running peer was not heard";

    private static readonly NetAddress Nowhere = new(IPAddress.Parse("10.9.9.9"), 6800);

    [Theory]
    [InlineData(100)] // the peers still have their connections
    [InlineData(4500)] // they dial, and get no answer
    public void After_a_power_cut_an_OSD_hears_its_peers_first(int awayMillis)
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.KnockAnsweredLate, Unheard, Run);

        void Run()
        {
            using ForkBench bench = new(osds: 3);
            OsdNode last = LastOf(bench);
            bench.World.RunFor(Units.NanosPerSecond);
            last.Host.CutPower();
            bench.World.RunFor(awayMillis * Units.NanosPerMilli);
            last.Start();
            RequirePeersHeard(bench, last);
        }
    }

    /// <summary>Its port may be busy for a while, or its peers may not know its new address.</summary>
    [Fact]
    public void An_OSD_that_cannot_be_reached_until_it_registers_hears_its_peers_first()
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.PatienceFromStart, Unheard, Run);

        static void Run()
        {
            using ForkBench bench = new(osds: 3);
            OsdNode last = LastOf(bench);
            last.Host.Kill();
            bench.World.Network.Isolate(last.Host);
            last.Start();
            bench.World.RunFor(2 * Units.NanosPerSecond);
            bench.World.Network.Heal(last.Host, bench.Mons[0].Host);
            bench.Until("the OSD registers", () => bench.Admin.Map.Osds[^1].Boots == 2);
            bench.World.RunFor(100 * Units.NanosPerMilli);
            Assert.False(On(last, 0)!.Group!.TakesPart, Unheard);
            bench.World.Network.HealAll();
            RequirePeersHeard(bench, last);
        }
    }

    [Fact]
    public void A_callback_to_an_old_address_does_not_delay_the_new_one()
    {
        using ForkBench bench = new(osds: 3);
        OsdNode last = LastOf(bench), first = bench.Osds.MinBy(osd => osd.Id)!;
        OsdInfo known = bench.Admin.Map.Osds[^1];
        bench.Mons[0].Host.Kill();
        Tell(first, known, Nowhere);
        bench.World.RunFor(Units.NanosPerSecond); // the peer knocks
        Assert.False(HasAllLinks(last));
        Tell(first, known, known.ClusterAddress!);
        bench.World.RunFor(50 * Units.NanosPerMilli);
        Assert.True(HasAllLinks(last));
    }

    [Fact]
    public void A_knock_at_an_old_address_does_not_delay_the_next_one()
    {
        using ForkBench bench = new(osds: 3);
        (OsdNode last, OsdInfo first) = (LastOf(bench), bench.Admin.Map.Osds[0]);
        bench.Mons[0].Host.Kill();
        bench.World.RunFor(Units.NanosPerSecond);
        last.Host.CutPower();
        last.Start();
        bench.Until("the OSD starts", () => last.IsStarted);
        Tell(last, first, Nowhere);
        bench.World.RunFor(500 * Units.NanosPerMilli);
        Assert.False(HasAllLinks(last));
        Tell(last, first, first.ClusterAddress!);
        bench.World.RunFor(300 * Units.NanosPerMilli);
        Assert.True(HasAllLinks(last));
    }

    private static void Tell(OsdNode osd, OsdInfo peer, NetAddress address) => osd.Host.Process!.Seats[0].Do(
        () => OnePg.ShardOf(osd).Host.SetPeerAddress(new NodeId(peer.Id.Value), address, peer.Device));

    /// <summary>Each callback replaces a connection, which must not go on for ever.</summary>
    [Theory]
    [InlineData(150)]
    [InlineData(400)]
    public void A_slow_link_comes_to_rest_after_knocks(int delayMillis)
    {
        using ForkBench bench = new(osds: 3);
        OsdNode last = LastOf(bench), first = bench.Osds.MinBy(osd => osd.Id)!;
        last.Host.CutPower();
        bench.World.Network.SlowDown(first.Host, last.Host, delayMillis * Units.NanosPerMilli);
        bench.World.Network.SlowDown(last.Host, first.Host, delayMillis * Units.NanosPerMilli);
        last.Start();
        bench.World.RunFor(5 * Units.NanosPerSecond);
        Assert.False(bench.World.RunUntil(() => !HasAllLinks(last), 10 * Units.NanosPerSecond));
    }

    /// <summary>Returns the OSD that dials nobody.</summary>
    private static OsdNode LastOf(ForkBench bench) => bench.Osds.MaxBy(osd => osd.Id)!;

    private static void RequirePeersHeard(ForkBench bench, OsdNode osd)
    {
        bench.Until("the replica takes part", () => On(osd, 0)?.Group!.TakesPart is true);
        Assert.True(HasAllLinks(osd), Unheard);
    }

    private static bool HasAllLinks(OsdNode osd) => OnePg.ShardOf(osd).Host.Links.Count(link => link.IsUp) == 2;
}
