using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Snapshots;
using Fastblock.Tests.Unit.Replication;
using Xunit;

namespace Fastblock.Tests.Sim.Room;

public sealed class FullPeerTests
{
    /// <summary>The other follower is down, so the group cannot spare the full one.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_full_follower_stops_overwrites_unless_it_says_that_it_takes_them(bool takesThem)
    {
        using ReplicaWorld world = new(8);
        world.StartAll();
        ReplicaNode leader = world.WaitForLeader();
        ReplicaNode full = world.Nodes[(int)((leader.Id.Value + 1) % 3)];
        world.Nodes[(int)((leader.Id.Value + 2) % 3)].Kill();
        (full.Host!.IsStoreFull, full.Host.TakesOverwrites) = (true, takesThem);
        _ = world.Propose(leader, 1, blocks: 1);
        world.Sim.RunFor(Units.NanosPerSecond);
        Assert.True(leader.Group!.Voters.HasFullVoter);
        Assert.Equal(!takesThem, leader.Group.Voters.NeedsOverbookedVoter);
    }

    [Fact]
    public void In_a_full_pool_an_overwrite_fails_while_a_snapshot_needs_the_block()
    {
        using HistoryRig rig = new();
        _ = rig.Take("kept");
        AdminNode admin = new(rig.Pg);
        admin.Start();
        _ = admin.Command("pool quota", new() { PoolQuota = new() { Name = "vol", MaxUsedBytes = 1 } });
        Assert.Equal(DataStatus.NoSpace, Overwrite(sequence: 10));
        rig.Remove("kept");
        Assert.Equal(DataStatus.Ok, Overwrite(sequence: 11));

        DataStatus Overwrite(ulong sequence)
        {
            rig.Pg.World.RunFor(4 * Units.NanosPerSecond);
            return rig.Pg.Ask(1 + sequence, shard => rig.Pg.Client.WriteBlocks(shard, sequence, blocks: 1));
        }
    }
}
