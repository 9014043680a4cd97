using System;
using System.Collections.Generic;
using System.Net.Sockets;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Chooses TCP ports on 127.0.0.1 and holds each until the end of the start. So no other server of this
/// cluster, and no other vstart, gets the port before its server listens.</summary>
internal sealed class FreePorts : IDisposable
{
    /// <summary>First port. The range lies below the ports that the kernel gives to outgoing connections, so that none
    /// of them takes a chosen port.</summary>
    private const int First = 20_000;
    private const int End = 32_000;

    private readonly List<IDisposable> _held = [];

    public static bool IsFree(int port)
    {
        using HeldPort? held = HeldPort.TryTake(port, afterOurselves: true);
        return held is not null;
    }

    /// <summary>Returns <paramref name="preferred"/> if it is free, else any free port.</summary>
    /// <param name="wasOurs">True for a port that this same cluster had before.</param>
    public int Take(int preferred, bool wasOurs = false)
    {
        if (TryHold(preferred, wasOurs)) { return preferred; }
        // The start depends on the process id, so that clusters started side by side try different ports.
        for (int i = 0, port = First + (Environment.ProcessId * 31 % (End - First)); i < End - First; i++, port++)
        {
            if (port >= End) { port = First; }
            if (TryHold(port, wasOurs: false)) { return port; }
        }
        return preferred;
    }

    public void Dispose()
    {
        foreach (IDisposable one in _held) { one.Dispose(); }
        _held.Clear();
    }

    private bool TryHold(int port, bool wasOurs)
    {
        if (TryClaim(port) is not { } claim) { return false; }
        if (HeldPort.TryTake(port, wasOurs) is not { } taken)
        {
            claim.Dispose();
            return false;
        }
        _held.AddRange(taken, claim);
        return true;
    }

    /// <summary>Binds an abstract socket that is named after the port. A <see cref="HeldPort"/> alone does not keep out
    /// a cluster that had the port before, since that one ignores all but listeners.</summary>
    /// <returns>Null if this or another vstart has chosen the port.</returns>
    private static Socket? TryClaim(int port)
    {
        Socket claim = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        try
        {
            claim.Bind(new UnixDomainSocketEndPoint($"\0fastblock-vstart-{port}"));
            return claim;
        }
        catch (SocketException)
        {
            claim.Dispose();
            return null;
        }
    }
}
