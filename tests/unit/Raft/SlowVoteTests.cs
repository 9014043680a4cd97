using System.Linq;
using Xunit;

namespace Fastblock.Tests.Unit.Raft;

/// <summary>Goal: a group elects a leader even if storing a vote takes longer than the election time.</summary>
public sealed class SlowVoteTests
{
    /// <param name="millis">Time of a write on each node's device; negative = the node is down.</param>
    [Theory]
    [InlineData(120, 120, 120)]
    [InlineData(200, 200, 200)]
    [InlineData(400, 400, 400)]
    [InlineData(400, 400, -1)]
    [InlineData(0, 400, -1)]
    [InlineData(0, 0, 300, -1, -1)]
    [InlineData(200, 250, 300, 350, 400)]
    public void Slow_devices_elect_a_leader(params int[] millis)
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            RaftNet net = new(seed, millis.Length);
            net.StartAll();
            foreach (RaftPeer peer in net.Peers.Where(peer => millis[peer.Id.Value] < 0)) { peer.Crash(kept: 0); }
            int[] waited = new int[millis.Length];
            for (int step = 0; step < 30_000 && net.Leader() is not { Node.IsReady: true }; step++)
            {
                for (int i = 0; i < millis.Length; i++)
                {
                    waited[i] = net[i].PendingWrites > 0 ? waited[i] + 1 : 0;
                    if (waited[i] > millis[i] && net[i].IsUp)
                    {
                        net[i].Hangs = false;
                        net[i].Sync();
                        waited[i] = 0;
                    }
                    net[i].Hangs = true;
                }
                net.Run(1);
            }
            Assert.True(net.Leader() is { Node.IsReady: true }, $"seed {seed}: no leader{net.State()}");
        }
    }
}
