using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Shards;

/// <summary>The rebalance scenario on OSDs with one to four shards.</summary>
internal sealed class OwnShardsScenario(SimWorld world)
    : RebalanceScenario(world, draw => draw with { HasOwnShards = true, OperationsPerSecond = 60 });
