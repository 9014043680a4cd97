using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Growth;
using Fastblock.Tests.Sim.Pairs;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Scale;

/// <summary>Each seed takes another scenario with all its checkers. Its images lie in one, two, four or all PGs, so
/// that a few splits pass their bands.</summary>
internal static class BandScenarios
{
    /// <summary>A prime, since the scenarios choose their own variants by divisors of the seed.</summary>
    public const int Kinds = 23;

    public static ClusterScenario Create(SimWorld world)
    {
        world.HasBands = true;
        return (world.Seed % Kinds) switch
        {
            0 => new GrowthScenario(world),
            < 14 => SplitScenarios.Create(world),
            < 20 => SplitScenarios.CreateHard(world),
            20 => new OldMonitorScenario(world),
            _ => PairScenarios.Create(world),
        };
    }
}
