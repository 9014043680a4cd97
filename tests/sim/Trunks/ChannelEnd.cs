using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Trunks;
using Fastblock.Tests.Sim.Lanes;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Trunks;

/// <summary>One end of a connection in a simulated trunk.</summary>
internal sealed class ChannelEnd : FrameEnd, IChannelOwner
{
    public ChannelEnd(SimWorld world, TrunkEnd side) : base(world)
    {
        Channel = new Channel(side.Reactor, this);
        LongestHoldNanos = 1L << (10 + Prng.Below(14));
    }

    public Channel Channel { get; }

    /// <summary>Null while the channel has reported no end.</summary>
    public Errno? Reason { get; private set; }

    protected override IFrameStream Stream => Channel;

    public void OnOpened() => Require(Reason is null, "a closed channel was opened");

    public void OnClosed(Errno reason)
    {
        Require(Reason is null, "a channel has ended twice");
        Reason = reason;
        ClearReader();
    }
}
