using System;

namespace Fastblock.Net.Transport;

/// <summary>Takes the bytes of a lane or a channel.</summary>
internal interface IStreamReader
{
    /// <summary>Receives bytes, valid during the call only. Those that are not consumed are offered again, together
    /// with new ones.</summary>
    /// <returns>Number of consumed bytes.</returns>
    int OnReceived(IFrameStream stream, ReadOnlySpan<byte> bytes);

    /// <summary>Called when the buffer given to <see cref="IFrameStream.ReceiveInto"/> is full.</summary>
    void OnFilled(IFrameStream stream);
}
