using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Tls.Keys;

namespace Fastblock.Roles.Nbd;

/// <summary>One run of `fastblock nbd`: listens, opens the image, and serves until a signal or until another client
/// takes the image over. Shuts down cleanly.</summary>
internal sealed class NbdService : IImageFaultListener
{
    /// <summary>Maximum time for a clean shutdown: finishing the I/O in flight, then giving the image back.</summary>
    private const long StopNanos = 5 * Units.NanosPerSecond;

    /// <summary>Maximum time for a cancelled open to give back what it has taken.</summary>
    private const long CancelNanos = 500 * Units.NanosPerMilli;

    private readonly FrontEndProcess _process;
    private readonly ClusterSession _session;
    private readonly NbdServeOptions _options;
    private readonly ReactorSignal<ImageOpenResult> _opened = new();
    private NbdTls? _tls;
    private MultiCoreImage? _since; // the snapshot of the bitmap, which is not removed while it is open
    private string _why = "";

    private NbdService(FrontEndProcess process, NbdServeOptions options) =>
        (_process, _session, _options) = (process, process.Session, options);

    public static ReactorTask<ExitCode> RunAsync(FrontEndProcess process, NbdServeOptions options) =>
        new NbdService(process, options).RunAsync();

    void IImageFaultListener.OnImageFault(Errno status, string text)
    {
        _why = text;
        _process.End(status);
    }

    private async ReactorTask<ExitCode> RunAsync()
    {
        Reactor reactor = _session.Reactor;
        Log log = _process.Log;
        _tls = NbdTls.TryCreate(_options, _session.Config.Nbd.TlsClients, log);
        _process.Follow(("nbd.tls_clients", config => _tls?.Change(config.Nbd.TlsClients)));
        _process.StartReports(_options.Image.ToString());
        using ClientCores cores = new(_session, _options);
        NbdServer server = new(reactor, log) { Tls = _tls, Trusted = _options.Trusted };
        NbdCores others = new(_process, cores, server);
        MultiCoreImage image = new(cores.First.Images, isShared: cores.HasOthers);
        NbdMetrics.Register(_process.Metrics, core: 0, server, image.First);
        _process.OnEnding = () => CancelOpen(image);
        _process.Start(_session.Config.Nbd.MetricsKeys, Health);
        cores.PinFirst();
        // Before the wait, which may report the server as started: clients that follow it must find the socket.
        StreamAddress[] bound = await ListenAsync(server, _options.Listen);
        if (!await _process.WaitForClusterAsync())
        {
            await server.QuiesceAsync();
            await server.EndAsync();
            return ExitCode.Ok;
        }
        DirtyBitmap? bitmap = await FindBitmapAsync(server);
        if (bitmap is not null) { _since = new MultiCoreImage(cores.First.Images, isShared: false); }
        OpenAsync(image, bitmap).Start();
        ImageOpenResult opened = await _opened;
        if (_process.IsEnding)
        {
            log.Info("stopping before the image was open");
            if (await StopInTimeAsync(server, others, opened.IsOk ? image : null)) { await server.EndAsync(); }
            return ExitCode.Ok;
        }
        if (!opened.IsOk)
        {
            await StopAsync(server, others, image: null);
            await server.EndAsync();
            string option = opened.Status == Errno.Busy && Mode == ImageOpenMode.Shared
                && opened != ImageOpenResult.Replaced && image.First.Info.Writers.Open.Length == 0
                ? "; --take-over fences it off and continues" : "";
            throw new OperatorException(OperatorException.CodeOf(opened.Status),
                $"image '{_options.Image}' cannot be opened: {opened.Text}{option}")
            { Reason = opened.Code };
        }
        if (opened.Text.Length > 0) { log.Info($"image {_options.Image}: {opened.Text}"); }
        image.FaultListener = this;
        NbdExport export = new(_options.ExportName, image.First, _options.ReadOnly, bitmap)
        {
            Seat = new WriterSeat(_options.WritingConnections),
        };
        if (await others.OpenAsync(image, export) is string wrong)
        {
            if (await StopInTimeAsync(server, others, image)) { await server.EndAsync(); }
            if (_process.IsEnding && _process.Fault == Errno.None) { return ExitCode.Ok; } // a signal came meanwhile
            throw new OperatorException(ExitCode.Failed,
                $"image '{_options.Image}' cannot be served on all cores: {wrong}");
        }
        server.PassOn = fd => others.TryServe(fd, server.Load);
        server.Open(export);
        foreach (StreamAddress address in bound)
        {
            log.Info($"export '{_options.ExportName}' of image {_options.Image}, "
                + $"{SizeText.Format(image.First.SizeBytes)}{(_options.ReadOnly ? ", read-only" : "")}, at {address}");
        }
        if (_tls is not null) { new TlsExpiryCheck(reactor, _tls.Keys, log).Start(); }
        _process.WatchRefusals();
        await _process.ServeAsync(cores);
        bool inTime = await StopInTimeAsync(server, others, image);
        if (inTime)
        {
            await server.EndAsync(); // the image is free already, so a slow client does not delay its next owner
            await others.EndAsync();
        }
        if (_process.Fault == Errno.None)
        {
            return inTime ? ExitCode.Ok : throw FrontEndProcess.LateStop(StopNanos,
                $"{image.Outstanding} I/Os of image '{_options.Image}' were given up, done or not");
        }
        throw new OperatorException(OperatorException.CodeOf(_process.Fault),
            $"the export of image '{_options.Image}' has ended: {_why}. Every unanswered write may or may not have "
                + $"been done; nothing of it is done later");
    }

    private async ReactorTask<DirtyBitmap?> FindBitmapAsync(NbdServer server)
    {
        if (_options.ChangedSince is not { } name) { return null; }
        try
        {
            return await DirtyBitmap.FindAsync(_session, _options.Image, name);
        }
        catch (OperatorException)
        {
            await server.QuiesceAsync();
            await server.EndAsync();
            throw;
        }
    }

    private async ReactorTask OpenAsync(MultiCoreImage image, DirtyBitmap? bitmap)
    {
        ImageOpenResult result = new(Errno.None, "");
        if (bitmap is not null)
        {
            result = await OpenAsync(_since!, _options.Image with { Snapshot = bitmap.Name }, ImageOpenMode.ReadOnly);
            if (result.IsOk && _since!.First.Snapshot != bitmap.Snapshot)
            {
                result = new ImageOpenResult(Errno.Stale, bitmap.Replaced().Message);
            }
            _session.RenewTimeout(); // a slow key must not use up the time for the image
        }
        if (_process.IsEnding) { result = new ImageOpenResult(Errno.Canceled, "stopped"); }
        if (result.IsOk) { result = await OpenAsync(image, _options.Image, Mode, _since?.First.ImageId ?? default); }
        if (!_opened.IsSet) { _opened.Set(result); }
    }

    private ReactorTask<ImageOpenResult> OpenAsync(MultiCoreImage image, ImageSpec spec, ImageOpenMode mode,
        ImageId known = default) =>
        image.OpenAsync(spec.Pool, spec.NameInPool, mode, ClientDescription.Of("nbd"), _session.LeftNanos, known);

    private ReactorTask<bool> StopInTimeAsync(NbdServer server, NbdCores others, MultiCoreImage? image) =>
        _process.StopInTimeAsync(StopAsync(server, others, image), StopNanos);

    private async ReactorTask StopAsync(NbdServer server, NbdCores others, MultiCoreImage? image)
    {
        image?.First.EndWaits();
        await server.QuiesceAsync();
        await others.QuiesceAsync();
        if (image is not null) { await image.CloseAsync(); }
        if (_since is not null) { await _since.CloseAsync(); }
    }

    private ImageOpenMode Mode => _options.ReadOnly ? ImageOpenMode.ReadOnly
        : _options.TakeOver ? ImageOpenMode.TakeOver : ImageOpenMode.Shared;

    /// <summary>Listens on all addresses, or ends the server and throws.</summary>
    public static async ReactorTask<StreamAddress[]> ListenAsync(NbdServer server, IReadOnlyList<StreamAddress> listen)
    {
        StreamAddress[] bound = new StreamAddress[listen.Count];
        for (int i = 0; i < bound.Length; i++)
        {
            Errno error = server.Listen(listen[i], out bound[i]);
            if (error == Errno.None) { continue; }
            await server.QuiesceAsync();
            await server.EndAsync();
            string text = $"cannot listen on {listen[i]}";
            if (listen[i].Group is uint group) { text += $" for group {group}, of which this user must be a member"; }
            throw error == Errno.NotFound
                ? new OperatorException(ExitCode.NotFound, $"{text}: that folder does not exist")
                : OperatorException.FromErrno(error, text);
        }
        return bound;
    }

    private void CancelOpen(MultiCoreImage image)
    {
        if (_opened.IsSet) { return; }
        _session.Reactor.Arm(new CallbackTimer(_ =>
        {
            if (!_opened.IsSet) { _opened.Set(new ImageOpenResult(Errno.Canceled, "stopped")); }
        }), _session.Reactor.NowNanos + CancelNanos);
        image.First.CancelOpen();
    }

    private (bool IsHealthy, string Text) Health() => (true, $"serving {_options.Image}"
        + ((_tls?.Keys.Trouble ?? _tls?.Keys.Warning) is string warning ? $"; {warning}" : ""));
}
