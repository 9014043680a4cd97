using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Tests.Sim.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Moves;

/// <summary>Goal: moves of PGs neither stop nor wait without need.</summary>
public sealed class MoveTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Empty_pgs_move_by_the_hundred(bool byStateTransfer)
    {
        using MoveRig rig = new(osds: 4, pgs: 256);
        if (byStateTransfer) { rig.DropEntries(); }
        rig.Drain(rig.Osds[0]);
        rig.AwaitRest();
        Assert.InRange(rig.MostMoving, 100, 256);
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
