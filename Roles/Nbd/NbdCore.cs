using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.FrontEnd;

namespace Fastblock.Roles.Nbd;

/// <summary>An additional core of an NBD server. It serves its connections independently, with its own client of the
/// shared image and its own connections to OSDs and monitors. Called from the first core's reactor.</summary>
internal sealed class NbdCore(ClientCore core, NbdServer first, Log log) : IDisposable
{
    private const long JoinNanos = 5 * Units.NanosPerSecond;

    public NbdServer Server { get; } = new(core.Reactor, log)
    {
        Tls = first.Tls,
        Trusted = first.Trusted,
    };

    /// <summary>Joins the image and starts to serve.</summary>
    /// <returns>Null, or the reason for the failure.</returns>
    public ReactorTask<string?> OpenAsync(MultiCoreImage image, NbdExport export) => image.JoinAsync(core.Images,
        JoinNanos, client => Server.Open(export.With(client)));

    /// <summary>Serves a connection that was accepted elsewhere, and owns it from now on.</summary>
    public void Serve(int fd)
    {
        Server.Expect();
        core.Reactor.Post(new Handed(Server, fd));
    }

    /// <summary>Accepts no more commands, and waits for all I/O to end. After that the image may be closed.</summary>
    public ReactorTask QuiesceAsync() => core.RunAsync(Server.QuiesceAsync);

    /// <summary>Waits until the clients have gone or have been disconnected.</summary>
    public async ReactorTask EndAsync()
    {
        await core.RunAsync(Server.EndAsync);
        await core.DisconnectAsync();
    }

    public void Dispose() => Server.Dispose();

    private sealed class Handed(NbdServer server, int fd) : IRunnable
    {
        public void Run() => server.Serve(fd);
    }
}
