using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>The threads and trunks that the servers of a shared process use, one of each for every core.</summary>
internal sealed class SharedCores
{
    private const int LookMillis = 10;

    private readonly List<(SharedThread Thread, TcpTrunks Trunks)> _cores = [];
    private int _servers;

    /// <param name="process">Owns the threads, and has not started them.</param>
    public SharedCores(ServerProcess process, ulong mask)
    {
        (Process, Mask) = (process, mask);
        foreach (ReactorContext seat in process.Seats)
        {
            _cores.Add((new SharedThread(seat.Reactor), new TcpTrunks(seat.Reactor, seat.Transport.Options)));
        }
    }

    public ServerProcess Process { get; }

    /// <inheritdoc cref="ServerProcessOptions.CoreMask"/>
    public ulong Mask { get; }

    /// <summary>Number of servers; changed atomically.</summary>
    public ref int Servers => ref _servers;

    public TcpTrunks TrunksOf(int core) => _cores[core].Trunks;

    /// <summary>Runs a reactor until it is stopped, and closes its ring. That takes as long as its device hangs: the
    /// kernel must not find memory or descriptors that belong to another server by then.</summary>
    public void Run(ReactorContext guest)
    {
        _cores[guest.Reactor.Index].Thread.Run(guest.Reactor, guest.Transport.TryLeave);
        ((UringEventSource)guest.Reactor.Source).Close(long.MaxValue);
        while (Volatile.Read(ref guest.Reactor.BlockingCalls) > 0) { Thread.Sleep(LookMillis); }
    }
}
