using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Outliers;

/// <summary>Requests to a changed PG wait for the new map, so no monitor may get it a heartbeat late.</summary>
public sealed class NewMapTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Followers_get_a_new_map_at_once(ulong seed)
    {
        SimResult result = Run(seed, SabotageKind.None);
        Assert.True(result.Failure is null, result.Report);
    }

    [Fact]
    public void A_follower_that_waits_for_the_heartbeat_would_be_noticed() => Assert.Contains(
        "lacks the new map", Run(1, SabotageKind.MapCommitNotAnnounced).Report, StringComparison.Ordinal);

    private static SimResult Run(ulong seed, SabotageKind defect) =>
        SimRunner.Run("newmap", seed, world => new OneGoesOut(world), new SimOptions { Sabotage = defect });

    private sealed class OneGoesOut(SimWorld world) : ClusterScenario(world, draw => draw.WithSmallEntries() with
    {
        Mons = 3,
        Osds = 4,
        Replicas = 3,
        PgCount = 8,
        StallPerMillion = 0,
        LossyFrames = false,
        EmptyOneOsd = false,
    })
    {
        protected override void MakeTrouble()
        {
            AdminNode admin = new(this, "operator");
            admin.Start();
            World.RunFor(Units.NanosPerSecond);
            _ = admin.Command("out",
                new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { Osds[0].Id!.Value } } });
            for (int look = 0; look < 100; look++)
            {
                ulong newest = Mons.Max(EpochOf);
                World.RunFor(20 * Units.NanosPerMilli);
                Require(Mons.Min(EpochOf) >= newest, $"a monitor lacks the new map of epoch {newest}");
            }
        }

        private static ulong EpochOf(MonNode mon) => mon.Server!.Store.Map.Epoch.Value;
    }
}
