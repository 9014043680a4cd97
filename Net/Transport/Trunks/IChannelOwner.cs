using Fastblock.Native.Base;

namespace Fastblock.Net.Transport.Trunks;

/// <summary>The connection that a channel carries.</summary>
internal interface IChannelOwner : IStreamReader
{
    /// <summary>Called when the channel has got its trunk.</summary>
    void OnOpened();

    /// <summary>Called exactly once, in the run phase after the end of the channel.</summary>
    void OnClosed(Errno reason);
}
