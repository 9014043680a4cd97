using System;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Monitors;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Shared.FrontEnd;

/// <summary>An additional core of a client: a reactor on its own thread, with its own connections to monitors and OSDs.
/// The command's own reactor is the first core.</summary>
internal sealed class ClientCore : IDisposable
{
    private readonly ClusterSession _session;
    private readonly ClientReactor _own;
    private readonly ReactorThread _thread;

    /// <param name="core">Processor core on which it runs.</param>
    /// <param name="name">Name of the thread.</param>
    /// <param name="classes">Size classes of the buffer pool, if the default is too small.</param>
    public ClientCore(ClusterSession session, int core, string name, WaitStrategy strategy = WaitStrategy.Adaptive,
        (int Bytes, int Count)[]? classes = null)
    {
        _session = session;
        _own = ClientReactor.Create(strategy, classes);
        session.Prepare(_own.Transport);
        Mon = new MonClient(Reactor, Transport, new MonClientOptions
        {
            Mons = session.MonNames.Addresses,
            Names = session.MonNames,
            Instance = session.Instance,
            Keys = session.Keys,
        }, Reactor.Prng);
        Authority = new MonImageAuthority(Reactor, Mon, session.Instance) { Processes = OwnerProcesses.Instance };
        _thread = new ReactorThread(Reactor, core, name);
    }

    public Reactor Reactor => _own.Reactor;
    public TcpTransport Transport => _own.Transport;

    /// <summary>Is started and stopped on this core's reactor.</summary>
    public MonClient Mon { get; }
    public MonImageAuthority Authority { get; }

    /// <summary>Creates a client for an image; call before <see cref="Start"/>.</summary>
    public ImageClient CreateImage() =>
        new(Reactor, Transport, Authority, _session.ImageOptions, Reactor.Prng.Fork());

    /// <summary>Starts the thread. Call it after everything that belongs to the reactor has been created.</summary>
    public void Start() => _thread.Start();

    /// <summary>Runs work on this core.</summary>
    /// <returns>Null, or the reason for the failure.</returns>
    public ReactorTask<string?> RunAsync(Func<ReactorTask<string?>> work) =>
        ReactorCall.RunAsync(_session.Reactor, Reactor, work);

    /// <summary>Ends the thread. After that, objects that used the reactor can be disposed.</summary>
    public void Stop() => _thread.Stop();

    public void Dispose()
    {
        Stop();
        _own.Dispose();
    }
}
