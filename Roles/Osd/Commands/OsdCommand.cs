using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Numerics;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Osd.Sharing;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Osd.Commands;

/// <summary><c>fastblock osd</c>: runs one OSD on a device that <c>osd mkfs</c> has prepared.</summary>
internal static class OsdCommand
{
    private static readonly Option<string?> DeviceOption = new("--device", "-d")
    {
        Description = "File, block device or spdk:ADDRESS[/NSID][/blob=NAME] with the data; wins over [osd] device. "
            + "mem:SIZE keeps everything in memory (benchmarks).",
        HelpName = "PATH",
    };

    private static readonly Option<string?> CoreMaskOption = new("--core-mask")
    {
        Description = "Cores that run reactors, as a bit mask: 0x3 = cores 0 and 1. 0 = one reactor anywhere.",
        HelpName = "MASK",
    };

    private static readonly Option<string?> SharedOption = new("--shared-dir")
    {
        Description = "Run in one process with the OSDs that name the same folder and cores; wins over [osd] "
            + "shared_dir.",
        HelpName = "DIR",
    };

    private static readonly Option<bool> AloneOption = new("--alone")
    {
        Description = "Run in a process of its own, whatever --shared-dir or [osd] shared_dir says.",
    };

    private static readonly Option<bool> FallbackOption = new("--fallback")
    {
        Description = "Like --alone, but 'doctor' reports it. An OSD adds it when its shared process has died.",
    };

    private static readonly Option<string?> PublicOption = new("--public-address")
    {
        Description = "Where clients reach this OSD; port 0 takes a free one.",
        HelpName = "ADDR:PORT",
    };

    private static readonly Option<string?> ClusterOption = new("--cluster-address")
    {
        Description = "Where other OSDs reach it; the public address when not given.",
        HelpName = "ADDR:PORT",
    };

    private static readonly Option<string?> MetricsOption = new("--metrics")
    {
        Description = "HTTP address for /metrics and /health.",
        HelpName = "ADDR:PORT",
    };

    private static readonly Option<string?> HostOption = new("--host")
    {
        Description = "Failure domain, when it is not the one that mkfs was told any more.",
        HelpName = "NAME",
    };

    private static readonly Option<bool> NewMonitorsOption = new("--new-monitors")
    {
        Description = "Believe the monitors although their keys are new, until they have sent a map. Only after all "
            + "monitors were lost.",
    };

    private static readonly Option<bool> TakeDiskOption = new("--take-disk")
    {
        Description = "Mark a disk that another machine has not released as this machine's, and exit. That machine "
            + "must be powered off, or no longer see the disk.",
    };

    private static readonly Option<bool> GrowOption = new("--grow")
    {
        Description = "Take the space that was added to the device, if there is any. 'osd grow' does that for an OSD "
            + "that runs.",
    };

    public static ManualCommand Create()
    {
        ManualCommand osd = new("osd",
            "Run an OSD, or make, list, take out and remove OSDs. Each holds replicas of PGs on one device.",
            "fastblock osd mkfs --device /dev/nvme1n1 --mon 10.0.0.1:7300",
            "fastblock osd --device /dev/nvme1n1 --core-mask 0x3 --public-address 10.0.0.11:7400");
        foreach (Option option in (Option[])[DeviceOption, CoreMaskOption, SharedOption, AloneOption, FallbackOption,
            PublicOption, ClusterOption, MetricsOption, HostOption, NewMonitorsOption, TakeDiskOption, GrowOption,
            DeviceFile.NoIommuOption])
        {
            osd.Options.Add(option);
        }
        osd.Subcommands.Add(OsdMkfsCommand.Create());
        osd.Subcommands.Add(OsdSharedCommand.Create((parsed, hosted) => RunOnce(parsed, hosted) is OsdEnd.Grow));
        return osd.Does(Run);
    }

    private static ExitCode Run(ParseResult parsed)
    {
        _ = IoFlusher.TrySet(); // this host may map images
        IoFlusher.RestartWithoutCapability();
        OsdEnd end = RunOnce(parsed, hosted: null);
        if (end is OsdEnd.Exit) { return ExitCode.Ok; }
        string next = (end is OsdEnd.Grow ? GrowOption : FallbackOption).Name;
        // The process stays, so a restart needs nothing of the program that has started the OSD.
        List<string> arguments = OwnProgram.ReadArguments();
        Remove(arguments, NewMonitorsOption);
        Remove(arguments, GrowOption);
        ServiceManager.SetWatchdog(isOn: false);
        OwnProgram.CloseFilesAtStart();
        OwnProgram.StartAnew([.. arguments, next]);
        throw new IOException($"{OwnExecutable.Path} cannot be started again: start the OSD with {next}");
    }

    /// <summary>Removes a switch from a command line, with its value if it has one.</summary>
    private static void Remove(List<string> arguments, Option<bool> option)
    {
        while (arguments.FindIndex(word => word.Split('=', ':')[0] == option.Name) is > 0 and int at)
        {
            arguments.RemoveRange(at, at + 1 < arguments.Count && bool.TryParse(arguments[at + 1], out _) ? 2 : 1);
        }
    }

    /// <param name="hosted">Null unless this is a shared process.</param>
    private static OsdEnd RunOnce(ParseResult parsed, HostedOsd? hosted)
    {
        using ConfigReload reload = new(parsed, "osd");
        FastblockConfig config = reload.AtStart;
        OsdConfig osd = config.Osd;
        string device = parsed.GetValue(DeviceOption) ?? osd.Device;
        if (device.Length == 0)
        {
            throw new OperatorException(ExitCode.Usage,
                "no device: give --device PATH, or set device in section [osd]");
        }
        ulong mask = hosted?.Cores.Mask
            ?? (parsed.GetValue(CoreMaskOption) is string text ? CoreMask.Parse(text) : osd.CoreMask);
        CoreMask.Require(mask);
        string folder = parsed.GetValue(SharedOption) ?? osd.SharedDir;
        bool onlyTakesDisk = parsed.GetValue(TakeDiskOption);
        bool shouldMove = hosted is null && folder.Length > 0 && !parsed.GetValue(AloneOption) && !onlyTakesDisk;
        if (shouldMove && !parsed.GetValue(FallbackOption)
            && OsdSharedCommand.TryRun(parsed, config, folder, mask, device) is { } end)
        {
            return end;
        }
        string publicText = parsed.GetValue(PublicOption) ?? osd.PublicAddress;
        string clusterText = parsed.GetValue(ClusterOption)
            ?? (osd.ClusterAddress.Length > 0 ? osd.ClusterAddress : publicText);
        string metrics = parsed.GetValue(MetricsOption) ?? osd.MetricsAddress;
        MonNames mons = new(config);
        OsdOptions options = new OsdOptions
        {
            Mons = mons.Addresses,
            MonNames = mons,
            PublicAddress = OfferedAddress.Check(publicText, "public address", mons.Addresses, LocalRoute.SourceTo),
            ClusterAddress = OfferedAddress.Check(clusterText, "cluster address", mons.Addresses, LocalRoute.SourceTo),
            PublicLastPort = ListenPlace.Here(publicText, 0, "public address").LastPort,
            ClusterLastPort = ListenPlace.Here(clusterText, 0, "cluster address").LastPort,
            Host = parsed.GetValue(HostOption) ?? "",
            Machine = HostName.Full,
            Disk = DiskFacts.Of(device, out string deviceClass),
            DeviceClass = deviceClass,
            Secrets = KernelSecrets.Instance,
            // Under a common limit, the monitors must add the OSDs up.
            Memory = (MemoryLimit.Own.PlannedBytes, MemoryLimit.Own.IsOfMachine || hosted is not null),
            HasOpenMetrics = MetricsEndpoint.IsOpen(metrics, osd.MetricsKeys),
            TakesNewMonitors = parsed.GetValue(NewMonitorsOption),
            Grows = parsed.GetValue(GrowOption),
            HasFallenBack = shouldMove,
            TakesNewMonitorsOnce = id => NewMonitorsMark.TryTake(config.Cluster.MonsFile, id),
            GreetFirstNanos = Units.NanosPerSecond,
            Lease = osd.Lease != LeaseMode.Off,
            ClockMayStop = osd.Lease == LeaseMode.Auto && Machine.IsVirtual,
            ChecksumCacheBytes = osd.ChecksumCacheMib * Units.MiB,
        }.With(osd);
        using OsdDevice opened = Open(device, shares: shouldMove || hosted is not null, new DeviceAccess
        {
            Reactors = Math.Max(1, BitOperations.PopCount(mask)),
            AllowsNoIommu = parsed.GetValue(DeviceFile.NoIommuOption),
        });
        if (opened.IsBlockDevice)
        {
            string? joinedAs = JoinedHostOf(config);
            MachineMark own = new(HostName.Full, joinedAs ?? "");
            DiskClaim claim = new(own, parsed.GetValue(HostOption) ?? joinedAs, onlyTakesDisk) { Path = device };
            options = options with { IsOnBlockDevice = true, Claim = claim };
        }
        else if (onlyTakesDisk)
        {
            throw new OperatorException(ExitCode.Usage, $"--take-disk: {device} is no block device, and has no mark");
        }
        OsdMkfs.Registered? format = opened.IsMemory
            ? Register(parsed, opened, parsed.GetValue(HostOption) ?? HostName.Full) : null;
        using ServerProcess process = new(new ServerProcessOptions
        {
            Name = "osd",
            CoreMask = mask,
            Poll = osd.Poll,
            SpinNanos = osd.SpinMicros * Units.NanosPerMicro,
            Shared = hosted?.Cores,
        });
        hosted?.Attach(process, reload);
        return Serve(process, options, opened, format, metrics, reload, parsed, hosted) is ExitCode.Ok
            && process.IsRestarting ? OsdEnd.Grow : OsdEnd.Exit;
    }

    /// <returns>The name under which this machine has joined; null if no key beside its configuration tells.</returns>
    private static string? JoinedHostOf(FastblockConfig config)
    {
        if (Path.GetDirectoryName(config.Cluster.KeyPlaces?.ConfigFile) is not { } folder) { return null; }
        string key = Path.Combine(folder, KeyPlaces.HostFileName);
        try
        {
            return File.Exists(key) ? HostClients.HostOf(KeyReader.Read(key, out _).Name) : null;
        }
        catch (OperatorException)
        {
            return null; // an OSD needs no such key
        }
    }

    private static OsdDevice Open(string device, bool shares, DeviceAccess access)
    {
        try
        {
            return OsdDevice.Open(device, access);
        }
        catch (DeviceInUseException busy) when (shares)
        {
            // The OSD's last run may outlive its unit. Units try again only after other exit codes.
            throw new OperatorException(ExitCode.Failed,
                $"{busy.Message}. A shared process that hangs or has died keeps its devices until its disks answer");
        }
    }

    /// <summary>Registers a device in memory. It is new at every start, and gets an id like a device that was prepared
    /// with mkfs.</summary>
    private static OsdMkfs.Registered Register(ParseResult parsed, OsdDevice device, string host)
    {
        OsdMkfs.Registered? format = null;
        _ = ClusterSession.Run(parsed, async session =>
        {
            format = await OsdMkfs.RegisterAsync(session, Guid.NewGuid(), device.SizeBytes,
                new OsdMkfs.Place(host, "", 0), force: false);
            return ExitCode.Ok;
        });
        return format!;
    }

    private static ExitCode Serve(ServerProcess process, OsdOptions options, OsdDevice device,
        OsdMkfs.Registered? format, string metrics, ConfigReload reload, ParseResult parsed, HostedOsd? hosted)
    {
        Log log = new("osd", new BootClock(), hosted?.Output ?? new StderrLogOutput(), reload.AtStart.Log.Level);
        foreach (ReactorContext seat in process.Seats)
        {
            seat.Transport.Log = log;
            seat.Transport.UseRdma(reload.AtStart.Net.ToRdmaOptions(), log);
        }
        options.MonNames!.OnUnwritable = why => log.Warn($"the present monitors cannot be noted: {why}");
        MetricsTarget? target = null;
        options = options with { ListWithoutRdma = lines => ListWithoutRdma(process, lines), Metrics = () => target };
        using OsdServer server = new(options, log, shards => device.SeatsOn(process.Seats, shards))
        {
            OnFailed = process.Fail,
            OnRefused = process.Refuse,
            Settings = reload,
            SharesThreads = hosted is not null,
        };
        if (options.Claim is { IsForced: true })
        {
            return process.Run(() => StartAsync(process, server, device, format: null), () =>
            {
                log.Info($"this machine has taken the disk of osd.{server.Identity!.Id.Value}: start its OSD now");
                process.RequestEnd();
            }, server.StopAsync);
        }
        server.ProcessRequests = request => Answer(request, log, process, reload);
        GrowRestart restart = new(() => WhyNoRestart(parsed));
        server.GrowRequests = (reactor, request) =>
            GrowAsync(reactor, request, server.Spare!.Describe(), log, process, restart);
        reload.Follow(log, options.MonNames!,
        [
            ("osd.poll", config => process.SetPoll(config.Osd.Poll)),
            .. ConfigReload.Each(RunTimeSettings.OfOsds, config =>
            {
                process.SetSpin(config.Osd.SpinMicros * Units.NanosPerMicro);
                server.Tune(config.Osd);
            }),
        ]);
        device.WhenLost(server.OnDeviceLost);
        process.Health = () => OsdMetrics.HealthOf(server);
        using MetricsRegistry registry = new();
        using MetricsServer? endpoint = OsdMetrics.TryServe(server, registry, metrics,
            reload.AtStart.Osd.MetricsKeys, process.CheckHealth, log);
        target = endpoint?.Target;
        process.OnEnded = () => endpoint?.Dispose();
        return process.Run(() => StartAsync(process, server, device, format),
            () =>
            {
                log.Info(
                    $"osd.{server.Identity!.Id.Value} serves {server.Shards.Count} shards at {server.PublicAddress}");
                log.Info($"device by {device.Kind}; io_uring with {process.RingFeatures}");
                if (hosted is null) { ServiceManager.SetWatchdog(isOn: true); } // it is off after a new start
                process.LogReduced(log);
                if (options.ClockMayStop)
                {
                    log.Info(
                        "this is a virtual machine, whose clock may stand still: leaders here ask their followers "
                        + "before they read; "
                        + "osd.lease = \"on\" spares that where the machine is never paused nor moved");
                }
                if (endpoint is not null) { log.Info($"metrics at {endpoint.Url}"); }
            },
            () =>
            {
                log.Info("stopping");
                return server.StopAsync();
            });
    }

    private static void ListWithoutRdma(ServerProcess process, ICollection<string> lines)
    {
        foreach (ReactorContext seat in process.Seats)
        {
            seat.Transport.Rdma!.Troubles.ListWaiting(lines, ClusterLimits.MaxPeersWithoutRdma);
        }
    }

    private static async ReactorTask<string?> StartAsync(
        ServerProcess process, OsdServer server, OsdDevice device, OsdMkfs.Registered? format)
    {
        Reactor reactor = process.Seats[0].Reactor;
        if (format is not null)
        {
            await OsdMkfs.FormatAsync(reactor, device.On(reactor), format);
            device.Populate();
        }
        try
        {
            return await server.StartAsync();
        }
        catch (OperatorException refusal)
        {
            // The exit code decides whether a unit tries again.
            process.Refuse(refusal.Message, refusal.Code);
            return refusal.Message;
        }
    }

    private static async ReactorTask<ControlReply> GrowAsync(Reactor reactor, OsdGrowRequest request,
        OsdGrowResult room, Log log, ServerProcess process, GrowRestart restart)
    {
        if (request.Restart && room.GrownBytes > room.UsedBytes)
        {
            string? why = await restart.WhyNotAsync(reactor);
            if (why is not null) { return ControlCodec.Reply(ControlStatus.StatusWrongState, why); }
            log.Info($"starting anew, to grow from {room.UsedBytes / Units.MiB} to {room.GrownBytes / Units.MiB} MiB");
            process.RequestRestart();
        }
        return new ControlReply { OsdGrowResult = room };
    }

    /// <returns>Null if a new start would bring this OSD back.</returns>
    private static string? WhyNoRestart(ParseResult parsed)
    {
        if (OwnExecutable.IsReplaced) { return "its executable was replaced: restart it first"; }
        string device;
        try
        {
            OsdConfig config = CommonOptions.ConfigOf(parsed).Osd;
            device = parsed.GetValue(DeviceOption) ?? config.Device;
        }
        catch (OperatorException wrong)
        {
            return $"it would not start again: {wrong.Message}";
        }
        return SpdkName.IsMeant(device) || Path.Exists(device) ? null : $"it would not find '{device}' again";
    }

    private static ControlReply Answer(ControlRequest request, Log log, ServerProcess process, ConfigReload reload)
    {
        if (request.CommandCase != ControlRequest.CommandOneofCase.LogLevel)
        {
            return new ControlReply
            {
                Status = ControlStatus.StatusInvalid,
                Text = "an OSD does not answer that request",
            };
        }
        return ProcessSettings.Apply(request.LogLevel, log, process, reload);
    }
}
