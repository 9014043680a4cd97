using System;
using Fastblock.Native.Base;
using Fastblock.Net.Transport.Trunks;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Trunks;

/// <summary>Goal: a peer that breaks the rules or falls silent costs only its trunk. Method: bytes and ticks for an
/// accepting end with one channel.</summary>
public sealed class TrunkRuleTests : IDisposable
{
    private const string Ticket = "00000000000000000000000000000000", Ping = "0500000000000000";

    private readonly SimWorld _world = new(1);
    private readonly TrunkEnd _end;
    private readonly ChannelEnd _channel;

    public TrunkRuleTests()
    {
        _end = new TrunkEnd(_world, connects: false);
        _channel = new ChannelEnd(_world, _end);
        _end.Offered.Add(Guid.Empty, _channel.Channel);
        Receive("0110000001000000" + Ticket);
    }

    public void Dispose()
    {
        _end.Dispose();
        _channel.Dispose();
        _world.Dispose();
    }

    [Theory]
    [InlineData("0000000001000000")] // no such kind
    [InlineData("0110000001000000" + Ticket)] // a number again
    [InlineData("0111000002000000" + Ticket)]
    [InlineData("0201001001000000")] // more than the window
    [InlineData("0201000002000000")] // a channel that never was
    [InlineData("0301000001000000")] // credit for nothing
    public void A_wrong_chunk_ends_the_trunk(string chunk)
    {
        Receive(chunk);
        Assert.Equal((Errno.Protocol, Errno.Protocol), (_end.Reason, _channel.Reason));
    }

    [Fact]
    public void A_ticket_opens_one_channel()
    {
        Receive("0110000002000000" + Ticket + "0201000002000000ff");
        Assert.Equal((1u, true, true), (_channel.Channel.Id, _channel.Channel.IsOpen, _end.IsOpen));
        Assert.Equal(ChunkHead.SizeBytes, _end.QueuedBytes); // the second one's Close
    }

    [Theory]
    [InlineData("", Trunk.SilentTicks)]
    [InlineData(Ping, Trunk.StuckTicks + 1)] // it talks, but takes nothing
    [InlineData("0400000001000000", Trunk.SilentTicks)] // no channel is left
    public void A_useless_trunk_ends(string eachTick, int ticks)
    {
        for (int tick = 0; tick <= ticks; tick++)
        {
            Assert.True(_end.IsOpen);
            if (eachTick.Length > 0) { Receive(eachTick); }
            _end.Trunk.Tick();
        }
        Assert.False(_end.IsOpen);
    }

    [Fact]
    public void Random_chunks_deliver_no_frame()
    {
        for (int round = 0; round < 2000; round++)
        {
            using TrunkEnd end = new(_world, connects: false);
            using ChannelEnd channel = new(_world, end);
            end.Offered.Add(Guid.Empty, channel.Channel);
            _ = end.Trunk.Receive(Convert.FromHexString("0110000001000000" + Ticket));
            for (Prng prng = _world.Prng; end.IsOpen; end.Step(null))
            {
                byte[] bytes = new byte[ChunkHead.SizeBytes * (1 + prng.Below(2))];
                new ChunkHead((ChunkKind)prng.Below(7), (uint)prng.Below(3), 8 * prng.Below(9)).Write(bytes);
                _ = end.Trunk.Receive(bytes);
            }
            Assert.True(channel is { Frames: 0, Reason: not null, HoldsNoBuffer: true });
        }
    }

    private void Receive(string hex)
    {
        _ = _end.Trunk.Receive(Convert.FromHexString(hex));
        _end.Step(null);
    }
}
