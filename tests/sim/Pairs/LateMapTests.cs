using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Pairs;

/// <summary>Goal: a failover keeps its time limit also for clients whose monitor has failed with the OSD.</summary>
public sealed class LateMapTests
{
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void Clients_go_on_without_the_new_map(ulong seed) => Assert.Null(SimRunner.Run("late map", seed, world =>
    {
        world.HasPairs = true;
        return new WithoutMonitors(world);
    }, new SimOptions()).Failure);

    private sealed class WithoutMonitors(SimWorld world) : FailoverScenario(world)
    {
        protected override void MakeTrouble()
        {
            AwaitBoth();
            foreach (ClientNode client in Clients)
            {
                foreach (MonNode mon in Mons) { World.Network.CutBoth(client.Host, mon.Host); }
            }
            Survive(Failure.PowerCut, Osds[0]);
            AwaitBoth();
        }
    }
}
