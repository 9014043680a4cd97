using System;
using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>The arriving bodies of one transport that are longer than one receive can bring. Together they hold at most
/// <paramref name="maxBytes"/>. Above that, the peer whose unfinished body began first loses its connection.</summary>
internal sealed class LongBodies(long maxBytes)
{
    private readonly List<LongBody> _arriving = [];

    /// <summary>Number of bytes that have arrived of all incomplete bodies.</summary>
    public long Bytes { get; private set; }

    /// <summary>Reserves memory for a body; null if the system has none.</summary>
    public LongBody? TryBegin(IFrameStream stream, int bytes)
    {
        LongBody? body = LongBody.TryReserve(stream, bytes);
        if (body is not null) { _arriving.Add(body); }
        return body;
    }

    /// <summary>Adds bytes that have arrived. Other peers may lose their connections for it.</summary>
    public void Append(LongBody body, ReadOnlySpan<byte> bytes)
    {
        body.Append(bytes);
        Bytes += bytes.Length;
        if (body.IsComplete) { Forget(body); }
        while (Bytes > maxBytes && !Sabotage.Is(SabotageKind.HalfMessagesUnbounded))
        {
            LongBody oldest = _arriving[0];
            oldest.Stream.Close(Errno.NoBuffers);
            Release(oldest);
        }
    }

    /// <summary>Gives the memory back. Further calls have no effect.</summary>
    public void Release(LongBody body)
    {
        Forget(body);
        body.Free();
    }

    private void Forget(LongBody body)
    {
        if (_arriving.Remove(body)) { Bytes -= body.Filled; }
    }
}
