using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Two commands in three reach a follower first.</summary>
public sealed class RedirectTests
{
    [Fact]
    public void A_command_goes_on_to_the_leader_without_a_pause()
    {
        using MonWorld world = new(4, mons: 3);
        world.StartAll();
        world.Sim.RunFor(Units.NanosPerSecond);
        for (int client = 0; client < 8; client++)
        {
            List<ControlReply> replies =
                world.Begin(new() { ClusterFlags = new() }, asker: world.NewClient($"new{client}", keys: null));
            world.Sim.RunFor(19 * Units.NanosPerMilli); // virtual, and less than any pause
            Assert.Equal(ControlStatus.StatusOk, Assert.Single(replies).Status);
        }
    }
}
