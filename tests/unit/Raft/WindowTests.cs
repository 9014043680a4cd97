using System.Linq;
using Fastblock.Raft;
using Xunit;

namespace Fastblock.Tests.Unit.Raft;

/// <summary>Goal: a follower that takes entries slowly costs its leader little more than it takes.</summary>
public sealed class WindowTests
{
    private const int Backlog = 200;

    [Fact]
    public void A_follower_that_is_often_full_is_not_sent_the_whole_window_each_time()
    {
        (RaftNet net, RaftPeer leader, RaftPeer slow) = Behind();
        int before = slow.Log.Count;
        int received = slow.EntriesReceived;
        for (int round = 0; round < 20; round++)
        {
            slow.LogLimit = slow.Log.Count + 4;
            slow.Do(slow.Node.OnRoom);
            net.Run(20);
        }
        int taken = slow.Log.Count - before;
        Assert.InRange(taken, 60, 80);
        Assert.InRange(slow.EntriesReceived - received, taken, 4 * taken);
        Assert.True(leader.Node.IsLeader);
    }

    [Fact]
    public void The_window_grows_back_when_the_follower_has_room()
    {
        (RaftNet net, RaftPeer leader, RaftPeer slow) = Behind();
        slow.LogLimit = int.MaxValue;
        net.Run(200);
        Assert.Equal(leader.Log, slow.Log);
        for (ulong i = 0; i < Backlog; i++) { Assert.True(leader.Propose(i)); }
        leader.Flush();
        Progress progress = leader.Node.Peers[leader.Node.PeerIndex(slow.Id)];
        Assert.Equal((ulong)net.WindowEntries, progress.Next - progress.Match - 1);
    }

    [Fact]
    public void A_follower_can_be_spared_only_while_the_others_are_a_majority()
    {
        (RaftNet net, RaftPeer leader, RaftPeer slow) = Behind();
        RaftPeer sound = net.Peers.Single(peer => peer != leader && peer != slow);
        Assert.True(leader.Node.CanCommitWithout(leader.Node.PeerIndex(slow.Id), leader.Now));
        Assert.False(leader.Node.CanCommitWithout(leader.Node.PeerIndex(sound.Id), leader.Now));
        sound.Crash(0);
        net.Run(200);
        Assert.True(leader.Node.IsLeader);
        Assert.False(leader.Node.CanCommitWithout(leader.Node.PeerIndex(slow.Id), leader.Now));
    }

    private static (RaftNet Net, RaftPeer Leader, RaftPeer Slow) Behind()
    {
        RaftNet net = new(1, 3);
        net.StartAll();
        RaftPeer leader = net.Elect();
        net.Run(50);
        RaftPeer slow = net.Peers.First(peer => peer != leader);
        slow.LogLimit = slow.Log.Count;
        for (ulong i = 0; i < Backlog; i++) { Assert.True(leader.Propose(i)); }
        net.Run(100);
        return (net, leader, slow);
    }
}
