using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Forks;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: show when other replicas restore a write that one disk has corrupted at the end of its log.</summary>
public sealed class CorruptTailTests
{
    /// <summary>The last case is a known limit.</summary>
    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, true, true)]
    [InlineData(true, false, false)]
    public void A_write_on_two_replicas_is_lost_if_the_intact_one_returns_last(bool rots, bool isFirst, bool isKept)
    {
        using ForkBench bench = new(osds: 3);
        (OsdNode leader, OsdNode intact, OsdNode behind) = (bench.Leader, bench.Followers[0], bench.Followers[1]);
        bench.World.RunFor(Units.NanosPerSecond);
        byte old = bench.Read(0)[0];
        bench.World.Network.CutBoth(leader.Host, behind.Host);
        bench.Write(0);
        OsdShard shard = OnePg.ShardOf(leader);
        long payload = OsdNode.OffsetOf(shard,
            shard.Objects.Locator.Locate(ForkBench.Id(0), ForkBench.ObjectOf(0), 0).Address);
        foreach (OsdNode osd in bench.Osds) { osd.Host.CutPower(); }
        if (rots) { Assert.True(leader.Disk.TryRot(payload, bit: 5)); }

        bench.World.Network.HealAll();
        (isFirst ? intact : leader).Start();
        behind.Start();
        _ = bench.LeaderOf(0);
        (isFirst ? leader : intact).Start();
        bench.World.RunFor(5 * Units.NanosPerSecond);
        Assert.Equal(isKept, bench.Read(0)[0] != old);
    }
}
