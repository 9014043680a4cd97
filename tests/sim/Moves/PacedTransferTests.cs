using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Tests.Sim.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Moves;

/// <summary>Goal: a state transfer that is cut off lets go of the log at once. Method: its stream waits behind a
/// large copy, in virtual time.</summary>
public sealed class PacedTransferTests
{
    [Fact]
    public void A_transfer_that_is_cut_off_stops_waiting_for_its_pace()
    {
        using OneShard world = new(1);
        OneClient client = new(world);
        world.Do(shard => client.WriteBlocks(shard, sequence: 1, blocks: 1));
        world.Require(() => client.Answers.ContainsKey(2), "the write is answered");
        StateTransferStream stream = new(world.Shard!, world.Shard!.Pgs[0], new NoPath());
        Errno? ended = null;
        world.Do(shard =>
        {
            Assert.True(shard.Recovery.TryBeginIn(isUrgent: false));
            shard.Recovery.PayAsync(Units.GiB, isUrgent: true).Start();
            SendAsync().Start();
        });
        world.Sim.RunFor(100 * Units.NanosPerMilli);
        Assert.Null(ended);
        world.Do(_ => stream.Fail(Errno.NoSpace));
        world.Sim.RunFor(100 * Units.NanosPerMilli);
        Assert.Equal(Errno.NoSpace, ended);

        async ReactorTask SendAsync() => ended = await stream.SendObjectAsync(new(OneClient.Image.Id, 1), 1, null);
    }

    private sealed class NoPath : IStateTransferPath
    {
        public bool IsUrgent => false;

        public Errno TrySend(StateTransferPart part) => Errno.NotConnected;

        public void OnTaken(StateTransferPart last) { }
    }
}
