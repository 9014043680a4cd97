using System;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.FrontEnd;
using Fastblock.Roles.Vhost.Block;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>One reactor that serves disks, with its own connections to monitors and OSDs. Each disk has one core for
/// its messages; its queues are spread over all cores.</summary>
internal sealed class VhostCore : IRunnable, IDisposable
{
    private readonly ClientCore? _own; // the first one belongs to the command

    /// <summary>Creates the first core from the command's own reactor.</summary>
    /// <param name="core">Core to which the reactor is bound; -1 = none.</param>
    public VhostCore(ClusterSession session, int core)
    {
        (Reactor, Transport, Number) = (session.Reactor, session.Transport, core);
        Authority = new MonImageAuthority(Reactor, session.Mon, session.Instance)
        {
            Processes = OwnerProcesses.Instance,
        };
        ImageOptions = session.ImageOptions;
        Streams = new TcpStreams(Reactor);
    }

    /// <summary>Creates a further core, on a separate thread that is bound to it.</summary>
    public VhostCore(ClusterSession session, int index, int core)
    {
        _own = new ClientCore(session, core, $"vhost-{index}", session.Reactor.Strategy, FrontEndBuffers.Classes);
        (Reactor, Transport, Authority, Number) = (_own.Reactor, _own.Transport, _own.Authority, core);
        ImageOptions = session.ImageOptions;
        Streams = new TcpStreams(Reactor);
        _own.Start();
        Reactor.Post(this);
    }

    public int Number { get; }
    public Reactor Reactor { get; }
    public ITransport Transport { get; }
    public MonImageAuthority Authority { get; }
    public ImageClientOptions ImageOptions { get; }
    public TcpStreams Streams { get; }
    public CoreBudgets Budgets { get; } = new();

    /// <summary>Number of disks whose messages this core handles.</summary>
    public int Disks { get; set; }

    /// <summary>True if this core is in the mask, or may be when the kernel places it; 0 = any core.</summary>
    public bool IsIn(ulong mask) => mask == 0 || (mask & (Number < 0 ? RpcCores.Allowed() : 1UL << Number)) != 0;

    /// <summary>Starts a further core, on its own thread.</summary>
    void IRunnable.Run() => _own!.Mon.Start();

    /// <summary>Stops the core, on its reactor, after its last disk.</summary>
    public void Stop() => _own?.Mon.Stop();

    public void Dispose()
    {
        if (_own is null) { return; }
        _own.Dispose(); // ends the ring before the memory that it points to
        Streams.Dispose();
    }
}
