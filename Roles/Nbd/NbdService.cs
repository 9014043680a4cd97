using System.Numerics;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.FrontEnd;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Shared.Tls.Keys;

namespace Fastblock.Roles.Nbd;

/// <summary>One run of `fastblock nbd`: listens, opens the image, and serves until a signal or until another client
/// takes the image over. Shuts down cleanly.</summary>
internal sealed class NbdService : IImageFaultListener, IRunnable
{
    /// <summary>Maximum time for a clean shutdown: finishing the I/O in flight, then giving the image back.</summary>
    private const long StopNanos = 5 * Units.NanosPerSecond;

    /// <summary>Maximum time for a cancelled open to give back what it has taken.</summary>
    private const long CancelNanos = 500 * Units.NanosPerMilli;

    private readonly ClusterSession _session;
    private readonly NbdServeOptions _options;
    private readonly ReactorSignal<Errno> _ended = new();
    private readonly ReactorSignal<ImageOpenResult> _opened = new();
    private ImageClient? _image;
    private NbdTls? _tls;
    private string _why = "";

    private NbdService(ClusterSession session, NbdServeOptions options)
    {
        _session = session;
        _options = options;
    }

    public static ReactorTask<ExitCode> RunAsync(ClusterSession session, NbdServeOptions options) =>
        new NbdService(session, options).RunAsync();

    void IImageFaultListener.OnImageFault(Errno status, string text)
    {
        _why = text;
        End(status);
    }

    /// <summary>Handles a signal, on the reactor.</summary>
    void IRunnable.Run() => End(Errno.None);

    private async ReactorTask<ExitCode> RunAsync()
    {
        Reactor reactor = _session.Reactor;
        Log log = new("nbd", reactor.Clock, new StderrLogOutput(), _session.Config.Log.Level);
        _tls = NbdTls.TryCreate(_options, _session.Config.Nbd.TlsClients, log);
        _options.Reload.Follow(log, _session.MonNames,
            ("nbd.tls_clients", config => _tls?.Change(config.Nbd.TlsClients)));
        ServerReporter.StartFor(_session, _options.Reload, $"nbd.{_options.Image}");
        bool hasOthers = BitOperations.PopCount(_options.CoreMask) > 1;
        NbdStrangers? strangers = _tls is null && _options.Tls != TlsMode.Off ? new(_options.Listen, log) : null;
        if (strangers is not null) { _session.Mon.AddListener(strangers); }
        NbdServer server = new(reactor, log)
        {
            Orphans = hasOthers ? new NbdOrphans() : null,
            Tls = _tls,
            Strangers = strangers,
        };
        MonImageAuthority authority = new(reactor, _session.Mon, _session.Instance)
        {
            Processes = OwnerProcesses.Instance,
        };
        using NbdCores others = new(server);
        ImageClient image = new(reactor, _session.Transport, authority,
            _session.ImageOptions with { IsShared = hasOthers }, reactor.Prng.Fork());
        using MetricsRegistry metrics = new();
        NbdMetrics.Register(metrics, core: 0, server, image);
        using ClusterWait wait = new(_session, log);
        using MetricsServer? endpoint = MetricsEndpoint.TryServe(_options.MetricsAddress, metrics, wait.Before(Health),
            _session.Config.Nbd.MetricsKeys, log);
        // after the metrics thread has started: a thread inherits the core of the thread that creates it
        if (NbdCores.FirstOf(_options.CoreMask) is int core) { _ = CoreSet.PinThisThread(core); }
        using EndSignals signals = new(OnSignal);
        // Before the wait, which may report the server as started: clients that follow it must find the socket.
        StreamAddress[] bound = await ListenAsync(server);
        if (!await wait.RunAsync(_ended))
        {
            await server.QuiesceAsync();
            await server.EndAsync();
            return ExitCode.Ok;
        }
        _image = image;
        OpenAsync(image).Start();
        ImageOpenResult opened = await _opened;
        if (_ended.IsSet)
        {
            log.Info("stopping before the image was open");
            if (await WithinAsync(StopAsync(server, others, opened.IsOk ? image : null))) { await server.EndAsync(); }
            return ExitCode.Ok;
        }
        if (!opened.IsOk)
        {
            await server.QuiesceAsync();
            await server.EndAsync();
            string option = opened.Status == Errno.Busy && Mode == ImageOpenMode.Write
                ? "; --take-over fences it off and continues" : "";
            throw new OperatorException(OperatorException.CodeOf(opened.Status),
                $"image '{_options.Image}' cannot be opened: {opened.Text}{option}");
        }
        if (opened.Text.Length > 0) { log.Info($"image {_options.Image}: {opened.Text}"); }
        image.FaultListener = this;
        if (hasOthers && await others.OpenAsync(_session, image, _options, this, metrics, log) is string wrong)
        {
            if (await WithinAsync(StopAsync(server, others, image))) { await server.EndAsync(); }
            if (_ended.IsSet && await _ended == Errno.None) { return ExitCode.Ok; } // stopped by a signal meanwhile
            throw new OperatorException(ExitCode.Failed,
                $"image '{_options.Image}' cannot be served on all cores: {wrong}");
        }
        server.PassOn = fd => others.TryServe(fd, server.Load);
        server.Open(new NbdExport(_options.ExportName, image, _options.ReadOnly));
        foreach (StreamAddress address in bound)
        {
            log.Info($"export '{_options.ExportName}' of image {_options.Image}, {SizeText.Format(image.SizeBytes)}"
                + $"{(_options.ReadOnly ? ", read-only" : "")}, at {address}");
        }
        if (_tls is not null) { new TlsExpiryCheck(reactor, _tls.Keys, log).Start(); }
        new RefusalReport(reactor, _session.Mon, log).Start();
        if (endpoint is not null) { log.Info($"metrics at {endpoint.Url}"); }
        FrontEndBuffers.LogReduced(log);
        Errno outcome;
        using (wait.Ready([reactor, .. others.Reactors], Health)) { outcome = await _ended; }
        if (outcome == Errno.None) { log.Info("stopping"); }
        bool inTime = await WithinAsync(StopAsync(server, others, image));
        if (inTime)
        {
            await server.EndAsync(); // the image is free already, so a slow client does not delay its next owner
            await others.EndAsync();
        }
        if (outcome == Errno.None)
        {
            return inTime ? ExitCode.Ok
                : throw new OperatorException(ExitCode.Timeout, $"the cluster did not answer within "
                + $"{StopNanos / Units.NanosPerSecond} s: {image.Outstanding + others.Outstanding} I/Os of image "
                + $"'{_options.Image}' were given up, done or not");
        }
        throw new OperatorException(OperatorException.CodeOf(outcome),
            $"the export of image '{_options.Image}' has ended: {_why}. Every unanswered write may or may not have "
                + $"been done; nothing of it is done later");
    }

    private async ReactorTask OpenAsync(ImageClient image)
    {
        ImageOpenResult result = await image.OpenAsync(_options.Image.Pool, _options.Image.Image, Mode,
            ClientDescription.Of("nbd"), _session.LeftNanos);
        if (!_opened.IsSet) { _opened.Set(result); }
    }

    private static async ReactorTask StopAsync(NbdServer server, NbdCores others, ImageClient? image)
    {
        await server.QuiesceAsync();
        await others.QuiesceAsync();
        if (image is not null) { await image.CloseAsync(); }
    }

    /// <summary>Waits a limited time for the work to end.</summary>
    /// <returns>True if the work ended in time.</returns>
    private async ReactorTask<bool> WithinAsync(ReactorTask work)
    {
        ReactorSignal<bool> done = new();
        CallbackTimer late = new(_ => done.Set(false));
        _session.Reactor.Arm(late, _session.Reactor.NowNanos + StopNanos);
        FinishAsync().Start();
        bool inTime = await done;
        _session.Reactor.Disarm(late);
        return inTime;

        async ReactorTask FinishAsync()
        {
            await work;
            if (!done.IsSet) { done.Set(true); }
        }
    }

    private ImageOpenMode Mode => _options.ReadOnly ? ImageOpenMode.ReadOnly
        : _options.TakeOver ? ImageOpenMode.TakeOver : ImageOpenMode.Write;

    private async ReactorTask<StreamAddress[]> ListenAsync(NbdServer server)
    {
        StreamAddress[] bound = new StreamAddress[_options.Listen.Count];
        for (int i = 0; i < bound.Length; i++)
        {
            Errno error = server.Listen(_options.Listen[i], out bound[i]);
            if (error == Errno.None) { continue; }
            await server.QuiesceAsync();
            await server.EndAsync();
            string text = $"cannot listen on {_options.Listen[i]}";
            throw error == Errno.NotFound
                ? new OperatorException(ExitCode.NotFound, $"{text}: that folder does not exist")
                : OperatorException.FromErrno(error, text);
        }
        return bound;
    }

    private void OnSignal(PosixSignalContext context)
    {
        if (_ended.IsSet) { return; } // a second signal ends the process at once
        context.Cancel = true;
        _session.Reactor.Post(this);
    }

    private void End(Errno status)
    {
        if (_ended.IsSet) { return; }
        bool wasOpening = !_opened.IsSet;
        _ended.Set(status);
        if (!wasOpening) { return; }
        _session.Reactor.Arm(new CallbackTimer(_ =>
        {
            if (!_opened.IsSet) { _opened.Set(new ImageOpenResult(Errno.Canceled, "stopped")); }
        }), _session.Reactor.NowNanos + CancelNanos);
        _image?.CancelOpen();
    }

    /// <summary>Returns the answer to /health.</summary>
    public (bool IsHealthy, string Text) Health() =>
        _ended.IsSet ? (false, "ending")
            : (true, $"serving {_options.Image}"
                + ((_tls?.Keys.Trouble ?? _tls?.Keys.Warning) is string warning ? $"; {warning}" : ""));
}
