using System.Collections.Generic;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Lanes;

/// <summary>Goal: a lane of RDMA is a stream that keeps its order and never stands still. Method: see
/// <see cref="LaneScenario"/>.</summary>
public sealed class LaneSeedTests
{
    public static IEnumerable<object[]> Seeds() => FixedSeeds.For("lanes");

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Frames_arrive_in_order_and_everything_is_given_back(ulong seed) => FixedSeeds.Check("lanes", seed);
}
