using System;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Client.FrontEnd;

/// <summary>One core of a client: a reactor with its own connections to monitors and OSDs. The first core uses those of
/// the command, which also starts and ends them. Every further core has a thread. Called on the first core.</summary>
internal sealed class ClientCore : IRunnable, IDisposable
{
    private readonly ClusterSession _session;

    // All three are null for the first core.
    private readonly ClientReactor? _own;
    private readonly MonClient? _mon;
    private readonly ReactorThread? _thread;

    /// <summary>Creates the first core.</summary>
    public ClientCore(ClusterSession session)
    {
        _session = session;
        Images = ImagesOn(session.Reactor, session.Transport, session.Mon);
    }

    /// <summary>Creates a further core, which waits for work in the same way as the first.</summary>
    /// <param name="processor">Processor core on which it runs.</param>
    /// <param name="name">Name of the thread.</param>
    /// <param name="classes">Size classes of the buffer pool, if the default is too small.</param>
    public ClientCore(ClusterSession session, int processor, string name, (int Bytes, int Count)[]? classes = null)
    {
        _session = session;
        _own = ClientReactor.Create(session.Reactor.Strategy, classes);
        session.Prepare(_own.Transport);
        _mon = new MonClient(_own.Reactor, _own.Transport, new MonClientOptions
        {
            Mons = session.MonNames.Addresses,
            Names = session.MonNames,
            Instance = session.Instance,
            Keys = session.Keys,
        }, _own.Reactor.Prng);
        _mon.Narrow();
        _mon.Place = session.Mon.Place;
        Images = ImagesOn(_own.Reactor, _own.Transport, _mon);
        _thread = new ReactorThread(_own.Reactor, processor, name);
        Processor = processor;
    }

    /// <summary>Index among the cores of the process; the first one has 0.</summary>
    public int Index { get; init; }

    /// <summary>Processor core to which the reactor is bound; -1 = none.</summary>
    public int Processor { get; init; } = -1;

    public ImageCore Images { get; }
    public Reactor Reactor => Images.Reactor;

    /// <summary>Starts the thread of a further core, which connects to the monitors. Call it after everything that
    /// belongs to the reactor has been created.</summary>
    public void Start()
    {
        _thread!.Start();
        Reactor.Post(this);
    }

    /// <summary>Runs work on this core.</summary>
    public async ReactorTask RunAsync(Func<ReactorTask> work) =>
        _ = await ReactorCall.RunAsync(_session.Reactor, Reactor, async () =>
        {
            await work();
            return null;
        });

    /// <summary>Closes a further core's connections to the monitors. Call it after its images are closed.</summary>
    public ReactorTask DisconnectAsync() => RunAsync(() =>
    {
        _mon?.Stop();
        return ReactorTask.Completed;
    });

    /// <summary>Ends a further core's thread and ring. After that, objects that used them can be disposed.</summary>
    public void Dispose()
    {
        _thread?.Stop();
        _own?.Dispose();
    }

    void IRunnable.Run() => _mon!.Start();

    private ImageCore ImagesOn(Reactor reactor, ITransport transport, MonClient mon) => new(reactor, transport,
        new MonImageAuthority(reactor, mon, _session.Instance) { Processes = OwnerProcesses.Instance },
        _session.ImageOptions with { LogsNoSpace = true });
}
