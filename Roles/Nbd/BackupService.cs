using System.Collections.Generic;
using System.CommandLine;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Shared.Tls.Keys;

namespace Fastblock.Roles.Nbd;

/// <summary>One run of `fastblock nbd --repo`: serves a backup on one core until a signal. No fault of the repository
/// ends it.</summary>
internal sealed class BackupService(BackupReading reading, BackupImage image, NbdServeOptions options) : IRunnable
{
    /// <summary>Number of faults that are remembered, so that each has one line in the log.</summary>
    private const int MaxFaults = 1024;

    private readonly Log _log = reading.Log;
    private readonly ReactorSignal<bool> _ended = new();
    private readonly HashSet<string> _faults = [];
    private readonly HangWatch _hangs = new([reading.Reactor]);
    private volatile bool _isEnding;

    public static ExitCode Run(ParseResult parsed, NbdServeOptions options)
    {
        FrontEndBuffers.Fit(options.Role, coreMask: 0);
        FastblockConfig config = options.Reload.AtStart;
        return BackupReading.Run(parsed, config, options.Image, FrontEndBuffers.Classes, async reading =>
            await new BackupService(reading, await reading.OpenAsync(long.MaxValue), options).ServeAsync());
    }

    /// <summary>Handles a signal, on the reactor.</summary>
    void IRunnable.Run()
    {
        if (!_ended.IsSet) { _ended.Set(true); }
    }

    private async ReactorTask<ExitCode> ServeAsync()
    {
        NbdConfig config = options.Reload.AtStart.Nbd;
        NbdTls? tls = NbdTls.TryCreate(options, config.TlsClients, _log);
        options.Reload.Follow(_log, ("nbd.tls_clients", next => tls?.Change(next.Nbd.TlsClients)));
        NbdServer server = new(reading.Reactor, _log) { Tls = tls, Trusted = options.Trusted };
        using MetricsRegistry metrics = new();
        NbdMetrics.Register(metrics, core: 0, server, new ImageClientStats(), () => image.Outstanding);
        using MetricsServer? endpoint =
            MetricsEndpoint.TryServe(options.MetricsAddress, metrics, CheckHealth, config.MetricsKeys, _log);
        using EndSignals signals = new(OnSignal);
        StreamAddress[] bound = await NbdService.ListenAsync(server, options.Listen);
        image.OnFailure = OnFailure;
        server.Open(new NbdExport(options.ExportName, image, readOnly: true));
        foreach (StreamAddress address in bound)
        {
            _log.Info($"export '{options.ExportName}' of backup {image.Name}, {SizeText.Format(image.SizeBytes)}, "
                + $"read-only, at {address}");
        }
        if (endpoint is not null) { _log.Info($"metrics at {endpoint.Url}"); }
        if (tls is not null) { new TlsExpiryCheck(reading.Reactor, tls.Keys, _log).Start(); }
        using (ServiceManager.Ready([reading.Reactor], Health)) { _ = await _ended; }
        _log.Info("stopping");
        await reading.StopAsync(server.QuiesceAsync);
        await server.EndAsync();
        return ExitCode.Ok;
    }

    private void OnFailure(ImageIo io, OperatorException error)
    {
        if (_faults.Count == MaxFaults) { _faults.Clear(); }
        if (!_faults.Add(error.Message)) { return; }
        _log.Error($"a read of the backup has failed at byte {io.OffsetBytes}: {error.Message}");
    }

    private (bool IsHealthy, string Text) CheckHealth() => (_isEnding ? null : _hangs.FindHang()) ?? Health();

    private (bool IsHealthy, string Text) Health() => _isEnding ? (false, "ending")
        : image.Outages.IsAway ? (false, "waiting for the repository") : (true, $"serving {image.Name}");

    private void OnSignal(PosixSignalContext context)
    {
        if (_isEnding) { return; } // a second signal ends the process at once
        (context.Cancel, _isEnding) = (true, true);
        reading.Reactor.Post(this);
    }
}
