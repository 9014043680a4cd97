using Fastblock.Native.Base;
using Fastblock.Raft;
using Xunit;

namespace Fastblock.Tests.Unit.Replication;

public sealed class OlderPeerTests
{
    /// <summary>The node with the lower id dials, so the role's check of those that dial in never sees this one.
    /// </summary>
    [Fact]
    public void A_peer_that_is_too_old_gets_no_link_when_it_is_dialled()
    {
        using ReplicaWorld world = new(9);
        world.StartAll();
        _ = world.WaitForLeader();
        (ReplicaNode dialler, ReplicaNode older) = (world.Nodes[0], world.Nodes[2]);
        Assert.True(IsLinked());
        dialler.Host!.WhyTooOld = peer => peer.NodeId == older.Id.Value ? "too old" : null;
        older.Kill();
        older.Start(format: false);
        world.Sim.RunFor(5 * Units.NanosPerSecond);
        Assert.False(IsLinked());
        dialler.Host.WhyTooOld = null;
        world.Sim.RunFor(5 * Units.NanosPerSecond);
        Assert.True(IsLinked());

        bool IsLinked() => dialler.Host!.Links.Exists(link => link.Id == older.Id && link.IsUp);
    }

    [Fact]
    public void A_link_ends_when_its_peer_has_become_too_old()
    {
        using ReplicaWorld world = new(9);
        world.StartAll();
        _ = world.WaitForLeader();
        ReplicaNode judge = world.Nodes[0];
        NodeId older = world.Nodes[2].Id;
        judge.Host!.WhyTooOld = peer => peer.NodeId == older.Value ? "too old" : null;
        judge.Host.DropTooOldPeers();
        world.Sim.RunFor(5 * Units.NanosPerSecond);
        Assert.Equal([world.Nodes[1].Id], judge.Host.Links.FindAll(link => link.IsUp).ConvertAll(link => link.Id));
    }
}
