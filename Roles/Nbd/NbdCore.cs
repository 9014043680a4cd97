using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.FrontEnd;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Nbd;

/// <summary>An additional core of an NBD server. It serves its connections independently, with its own client of the
/// shared image and its own connections to OSDs and monitors. Called from the first core's reactor.</summary>
internal sealed class NbdCore : IDisposable
{
    private readonly Reactor _first;
    private readonly ClientCore _core;
    private readonly ImageClient _image;
    private readonly NbdServer _server;

    /// <param name="index">Index among the server's cores; the first one is 0.</param>
    /// <param name="core">Processor core on which it runs.</param>
    public NbdCore(ClusterSession session, int index, int core, NbdServer first, Log log)
    {
        _first = session.Reactor;
        _core = new ClientCore(session, core, $"nbd-{index}", classes: FrontEndBuffers.Classes);
        _image = _core.CreateImage();
        _server = new NbdServer(_core.Reactor, log)
        {
            Orphans = first.Orphans,
            Tls = first.Tls,
            Strangers = first.Strangers,
        };
        _core.Start();
    }

    /// <summary>Joins the image and starts to serve.</summary>
    /// <returns>Null, or the reason for the failure.</returns>
    public ReactorTask<string?> OpenAsync(SharedImage open, NbdServeOptions options, IImageFaultListener faults,
        long timeoutNanos) => _core.RunAsync(async () =>
    {
        _core.Mon.Start();
        ImageOpenResult joined = await _image.JoinAsync(open, timeoutNanos);
        if (!joined.IsOk) { return joined.Text; }
        _image.FaultListener = new Fault(_first, faults);
        _server.Open(new NbdExport(options.ExportName, _image, options.ReadOnly));
        return null;
    });

    public Reactor Reactor => _core.Reactor;

    /// <summary>Number of I/Os in flight, at most a moment old.</summary>
    public long Outstanding => _image.Outstanding;

    public void AddMetrics(MetricsRegistry metrics, int index) => NbdMetrics.Register(metrics, index, _server, _image);

    /// <summary>Serves a connection that was accepted elsewhere, and owns it from now on.</summary>
    public void Serve(int fd)
    {
        _server.Expect();
        _core.Reactor.Post(new Handed(_server, fd));
    }

    /// <inheritdoc cref="NbdServer.Load"/>
    public int Load => _server.Load;

    /// <summary>Accepts no more commands, and waits for all I/O to end. After that the owner may close the
    /// image.</summary>
    public ReactorTask<string?> QuiesceAsync() => _core.RunAsync(async () =>
    {
        await _server.QuiesceAsync();
        await _image.CloseAsync();
        return null;
    });

    /// <summary>Waits until the clients have gone or have been disconnected.</summary>
    public ReactorTask<string?> EndAsync() => _core.RunAsync(async () =>
    {
        await _server.EndAsync();
        _core.Mon.Stop();
        return null;
    });

    public void Dispose()
    {
        _core.Stop();
        _server.Dispose();
        _core.Dispose();
    }

    private sealed class Handed(NbdServer server, int fd) : IRunnable
    {
        public void Run() => server.Serve(fd);
    }

    /// <summary>Reports a fault of this core's image, which ends the whole server.</summary>
    private sealed class Fault(Reactor first, IImageFaultListener faults) : IImageFaultListener, IRunnable
    {
        private Errno _status;
        private string _text = "";

        public void OnImageFault(Errno status, string text)
        {
            (_status, _text) = (status, text);
            first.Post(this);
        }

        public void Run() => faults.OnImageFault(_status, _text);
    }
}
