using Fastblock.Tests.Sim.Clones;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Growth;
using Fastblock.Tests.Sim.Snapshots;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Pairs;

/// <summary>Each seed takes another scenario with all its checkers, and gives its pools two replicas.</summary>
internal static class PairScenarios
{
    /// <summary>A prime, since the scenarios choose their own variants by divisors of the seed.</summary>
    public const int Kinds = 19;

    /// <summary>The first seed whose monitor forgets a permit.</summary>
    public const ulong RestoresMonitor = 5;

    /// <summary>The first seed in which an OSD fails during a change of voters.</summary>
    public const ulong StrikesMove = 3;

    public static ClusterScenario Create(SimWorld world)
    {
        world.HasPairs = true;
        ClusterScenario scenario = (world.Seed % Kinds) switch
        {
            < 3 => new FailoverScenario(world),
            StrikesMove => new StruckMoveScenario(world),
            4 => Splitting(new FailoverScenario(world), strikes: false),
            RestoresMonitor => new ForgottenPermitScenario(world),
            6 or 7 => new ClusterScenario(world, draw => draw with { Osds = 2, OperationsPerSecond = 200 }),
            8 or 9 => new ClusterScenario(world, draw => draw.InVirtualMachines() with { Osds = 2, Mons = 3 }),
            10 => new RebalanceScenario(world),
            11 => new PoolSetScenario(world),
            12 => Splitting(new ClusterScenario(world, SplitScenarios.WithManyObjects)),
            13 => Splitting(new RebalanceScenario(world, SplitScenarios.WithManyObjects)),
            14 => new SnapshotScenario(world, SnapshotTrouble.Moves),
            15 => Splitting(new CloneScenario(world)),
            16 => new SmallOsdScenario(world),
            17 => new FullScenario(world),
            _ => new LateMapScenario(world),
        };
        new PairChecker(scenario).Watch();
        return scenario;
    }

    private static ClusterScenario Splitting(ClusterScenario scenario, bool strikes = true)
    {
        bool hasDamage = scenario is VolumeScenario { HasDamage: true };
        scenario.Splitter = new PoolSplitter(scenario) { Strikes = strikes && !hasDamage };
        return scenario;
    }
}
