using System;
using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Page;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Mon.Commands;

/// <summary><c>fastblock mon</c>: runs one monitor on a device that <c>mon mkfs</c> has prepared.</summary>
internal static class MonCommand
{
    private static readonly Option<string?> DeviceOption = new("--device", "-d")
    {
        Description = "File or block device of the metadata store; wins over [mon] device.",
        HelpName = "PATH",
    };

    private static readonly Option<string?> ListenOption = new("--listen")
    {
        Description = "Address to listen on instead of the one that the cluster knows this monitor by.",
        HelpName = "ADDR:PORT",
    };

    private static readonly Option<string?> MetricsOption = new("--metrics")
    {
        Description = "HTTP address for the status page, /metrics, /health and /targets.",
        HelpName = "ADDR:PORT",
    };

    public static Command Create()
    {
        ManualCommand mon = new("mon",
            "Run a monitor, or list, add, remove, back up and recover monitors. Monitors keep the cluster map.",
            "fastblock mon mkfs --device /var/lib/fastblock/mon --mons 10.0.0.1:7300",
            "fastblock mon --device /var/lib/fastblock/mon");
        foreach (Option option in (Option[])[DeviceOption, ListenOption, MetricsOption]) { mon.Options.Add(option); }
        foreach (Command command in (Command[])[MonMkfsCommand.Create(), MonAddCommand.Create(),
            MonOrderCommands.CreateMove(), MonOrderCommands.CreateAlone(), MonBackupCommands.CreateBackup(),
            MonBackupCommands.CreateRestore()])
        {
            mon.Subcommands.Add(command);
        }
        return mon.Does(Run);
    }

    private static ExitCode Run(ParseResult parsed)
    {
        using ConfigReload reload = new(parsed, "mon");
        FastblockConfig config = reload.AtStart;
        string device = parsed.GetValue(DeviceOption) ?? config.Mon.Device;
        if (device.Length == 0)
        {
            throw new OperatorException(ExitCode.Usage,
                "no device: give --device PATH, or set device in section [mon]");
        }
        string listen = parsed.GetValue(ListenOption) ?? config.Mon.Listen;
        string metrics = parsed.GetValue(MetricsOption) ?? config.Mon.MetricsAddress;
        MonOptions options = new MonOptions
        {
            Contacts = ContactsOf(config),
            Listen = listen.Length == 0 ? null : CommonOptions.Address(listen, MonNames.PortDefault, "listen address"),
            OrderPollNanos = Units.NanosPerSecond,
            ClockMayStop = Machine.IsVirtual,
            Secrets = KernelSecrets.Instance,
            VstartFolder = VstartFolder.Around(device),
            HasOpenMetrics = MetricsEndpoint.IsOpen(metrics, config.Mon.MetricsKeys),
            // A token of another file is this monitor's own, and none for new hosts.
            MetricsToken = () => config.Mon.MetricsKeys.TokenFile is var file
                && file.EndsWith("/fastblock/metrics.token", StringComparison.Ordinal)
                    ? MetricsAccess.TryRead(file, out _) ?? "" : "",
        }.With(config.Mon);
        using UringFile opened = DeviceFile.Open(device, "mon ('fastblock mon mkfs' prepares a device)");
        using ServerProcess process = new(new ServerProcessOptions { Name = "mon" });
        ReactorContext seat = process.Seats[0];
        Log log = new("mon", new BootClock(), new StderrLogOutput(), config.Log.Level);
        seat.Transport.Log = log;
        UringDevice store = new(seat.Reactor, opened);
        using MonServer server = new(options, seat.Reactor, seat.Transport, store, log)
        {
            OnFailed = process.Fail,
            OnRemoved = text => process.Refuse(text, ExitCode.WrongState),
            ProcessRequests = request => ProcessSettings.Apply(request.LogLevel, log, process, reload),
            Settings = reload,
        };
        reload.Follow(log, ConfigReload.Each(RunTimeSettings.OfMonitors, changed => server.Tune(changed.Mon)));
        using MonsFileKeeper? keeper = config.Cluster.MonsFile.Length == 0 ? null
            : new MonsFileKeeper(
                config.Cluster.MonsFile, () => server.ReplaysPast ? null : server.Store.Map.Cluster, log);
        SightFeed feed = new(seat.Reactor, server.LookAsync);
        using MetricsRegistry registry = new()
        {
            Changing = gauges =>
            {
                if (server.Counters.IsLeader == 1) { ClusterMetrics.Add(gauges, feed.Take()); }
            },
        };
        server.OnStarted = () => MonMetrics.Register(registry, server);
        process.Health = () => server.HasFailed ? (false, "failed") : (true, "ok");
        using MetricsServer? endpoint = MetricsEndpoint.TryServe(metrics, registry, process.CheckHealth,
            config.Mon.MetricsKeys with { AreKeysRequired = () => server.RequiresKeys }, log,
            new MonPages(feed).Answer);
        server.Metrics = endpoint?.Target;
        if (endpoint is not null) { feed.KeepHistory(); }
        return process.Run(() => StartAsync(server, store),
            () =>
            {
                log.Info($"mon.{server.Id.Value} listens on {server.Address}");
                process.LogReduced(log);
                if (endpoint is not null) { log.Info($"metrics at {endpoint.Url}"); }
                if (endpoint is not null) { log.Info($"status page at {endpoint.RootUrl}"); }
            },
            () =>
            {
                log.Info("stopping");
                return server.StopAsync();
            });
    }

    /// <summary>Starts the monitor. Also clears the mark of an mkfs that was killed at its very end: with the mark, the
    /// next mkfs would overwrite the device.</summary>
    private static async ReactorTask<string?> StartAsync(MonServer server, UringDevice device)
    {
        string? wrong = await server.StartAsync();
        if (wrong is null && await MkfsMark.ReadAsync(device, NodeKind.Mon) is not null)
        {
            _ = await MkfsMark.ClearAsync(device);
        }
        return wrong;
    }

    /// <summary>Returns the monitors that the configuration lists by IP address. Host names are left out: a monitor
    /// must be able to start while none can be resolved.</summary>
    private static List<NetAddress> ContactsOf(FastblockConfig config)
    {
        List<NetAddress> contacts = [];
        foreach (string text in config.Cluster.Mons)
        {
            if (NetAddress.TryParse(text.Trim(), MonNames.PortDefault, out NetAddress? address))
            {
                contacts.Add(address);
            }
        }
        return contacts;
    }
}
