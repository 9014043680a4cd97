using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Tests.Sim.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Moves;

/// <summary>Goal: moves of PGs neither stop nor wait without need.</summary>
public sealed class MoveTests
{
    /// <summary>The time is virtual, so it consists of the product's own waits.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Empty_pgs_move_at_200_a_second(bool byStateTransfer)
    {
        using MoveRig rig = new(osds: 4, pgs: 512);
        if (byStateTransfer) { rig.DropEntries(); }
        (long began, int moves) = (rig.World.Now, MoveRig.GroupsOf(rig.Osds[0]).Count());
        rig.Drain(rig.Osds[0]);
        rig.AwaitRest();
        Assert.InRange(moves * Units.NanosPerSecond / (rig.World.Now - began), 200, 100_000);
    }

    [Fact]
    public void A_pg_goes_on_when_all_newcomers_of_a_change_are_lost()
    {
        using MoveRig rig = new(osds: 8, pgs: 1);
        OsdNode[] first = [.. rig.Osds.Where(osd => MoveRig.GroupsOf(osd).Any())];
        foreach (OsdNode osd in first) { rig.Drain(osd); }
        Assert.True(rig.World.RunUntil(() => Joint() is not null, 30 * Units.NanosPerSecond));
        foreach (NodeId id in Joint()!.Voters.Except(Joint()!.Outgoing))
        {
            rig.Osds.Single(osd => osd.Id == id.Value).Host.Kill();
        }
        rig.AwaitRest();
        Assert.Equal(3, rig.Osds.Except(first).SelectMany(MoveRig.GroupsOf).Count());

        RaftMembers? Joint() =>
            first.SelectMany(MoveRig.GroupsOf).Select(group => group.Members).FirstOrDefault(all => all.IsJoint);
    }
}
