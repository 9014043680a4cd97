using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Forks;
using Xunit;
using static Fastblock.Tests.Sim.Forks.ForkBench;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>The monitors' word may be ten seconds old. So an OSD that starts must hear its running peers before it
/// takes part, whatever has become of their connections to it.</summary>
public sealed class StartingWitnessTests
{
    [Theory]
    [InlineData(100)] // the peers still have their connections
    [InlineData(4500)] // they dial, and get no answer
    [InlineData(6000)]
    [InlineData(7500)]
    [InlineData(20_000)]
    public void After_a_power_cut_an_OSD_hears_its_peers_first(int awayMillis) =>
        Assert.True(HearsPeersFirst(awayMillis));

    [Theory]
    [InlineData(100)]
    [InlineData(4500)]
    public void It_does_not_if_they_answer_its_knock_late(int awayMillis)
    {
        Sabotage.Use(SabotageKind.KnockAnsweredLate);
        try { Assert.False(HearsPeersFirst(awayMillis)); }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    /// <summary>Each callback replaces a connection, which must not go on for ever.</summary>
    [Theory]
    [InlineData(150)]
    [InlineData(400)]
    public void A_slow_link_comes_to_rest_after_knocks(int delayMillis)
    {
        using ForkBench bench = new(osds: 3);
        OsdNode last = bench.Osds.MaxBy(osd => osd.Id)!, first = bench.Osds.MinBy(osd => osd.Id)!;
        last.Host.CutPower();
        bench.World.Network.SlowDown(first.Host, last.Host, delayMillis * Units.NanosPerMilli);
        bench.World.Network.SlowDown(last.Host, first.Host, delayMillis * Units.NanosPerMilli);
        last.Start();
        bench.World.RunFor(5 * Units.NanosPerSecond);
        Assert.False(bench.World.RunUntil(() => !HasAllLinks(last), 10 * Units.NanosPerSecond));
    }

    private static bool HearsPeersFirst(int awayMillis)
    {
        using ForkBench bench = new(osds: 3);
        OsdNode last = bench.Osds.MaxBy(osd => osd.Id)!; // it dials nobody
        bench.World.RunFor(Units.NanosPerSecond);
        last.Host.CutPower();
        bench.World.RunFor(awayMillis * Units.NanosPerMilli);
        last.Start();
        bench.Until("the replica takes part", () => On(last, 0)?.Group!.TakesPart is true);
        return HasAllLinks(last);
    }

    private static bool HasAllLinks(OsdNode osd) => OnePg.ShardOf(osd).Host.Links.Count(link => link.IsUp) == 2;
}
