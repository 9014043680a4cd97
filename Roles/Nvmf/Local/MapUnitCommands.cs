using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Diagnostics;
using System.Threading;
using Fastblock.Native.Linux;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Nvmf.Local.Kernel;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Management;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary>The commands that units run: <c>map serve</c>, <c>map boot</c> and <c>map shutdown</c>.</summary>
internal static class MapUnitCommands
{
    public static Command Serve(Option<string?> socket)
    {
        Option<string?> host = new("--host")
        {
            Description = "Name under which images are attached. Default: [map] host of the configuration, else that "
                + "of the machine.",
            HelpName = "NAME",
        };
        Option<bool> waits = new("--wait")
        {
            Description = "If another service runs on this machine, wait for its end and take its devices over.",
        };
        Option<bool> unmaps = new("--unmap-at-shutdown")
        {
            Description = "While the host's systemd shuts down, do as 'map shutdown' on SIGTERM, or once I/O stands "
                + "still. For a container with the host's process ids.",
        };
        ManualCommand serve = new("serve", "Serve the mapped devices of this machine, until SIGINT or SIGTERM. Their "
            + "I/O waits while it does not run.", "fastblock map serve")
        {
            host, waits, unmaps, socket,
        };
        return serve.Does(parsed =>
        {
            bool isProtected = IoFlusher.TrySet(); // before any thread starts
            using ConfigReload reload = new(parsed, "map");
            MapConfig settings = reload.AtStart.Map;
            string name =
                AttachedName.Of(parsed.GetValue(host) ?? (settings.Host.Length > 0 ? settings.Host : HostName.Full));
            if (!Names.IsValid(name))
            {
                throw new OperatorException(ExitCode.Usage,
                    $"'{name}' is not a host name: {Names.Rule}; set it with --host, or as host in section [map]");
            }
            string path = DeviceMapClient.SocketOf(parsed.GetValue(socket));
            RequireRoot("serve");
            isProtected &= Libc.mlockall(Libc.MCL_CURRENT | Libc.MCL_FUTURE | Libc.MCL_ONFAULT) == 0;
            _ = ThreadPool.SetMinThreads(Enum.GetValues<SlowWork.Kind>().Length * SlowWork.ThreadsOfKind, 1);
            using MachineId machine =
                parsed.GetValue(waits) ? MachineId.Await(settings.StateDir) : new(settings.StateDir);
            MapServeOptions options = new()
            {
                Settings = settings with { Host = name },
                Socket = path,
                Machine = machine.Text,
                Kernel = new LinuxKernel(machine.Text),
                Links = new DeviceLinks(),
                UnmapsAtShutdown = parsed.GetValue(unmaps),
                Reload = reload,
                CoreMask = settings.CoreMask,
                MetricsAddress = settings.MetricsAddress,
            };
            return FrontEndProcess.Run(parsed, options, process =>
            {
                if (!isProtected)
                {
                    process.Log.Warn("without CAP_SYS_RESOURCE and CAP_IPC_LOCK, I/O can hang when memory is short");
                }
                return MapService.RunAsync(process, options);
            });
        });
    }

    public static Command Boot(Option<string?> socket)
    {
        ManualCommand boot = new("boot", "Map the images that were mapped with --at-boot, and wait for them. After "
            + "--timeout the service goes on alone.", "fastblock map boot --timeout 20");
        boot.Options.Add(socket);
        return boot.Does(parsed =>
            MapCommand.Print(parsed, AwaitBoot(MapCommand.ClientOf(parsed, socket), CommonOptions.TimeoutOf(parsed))));
    }

    public static Command Shutdown(Option<string?> socket)
    {
        Option<string?> nqn = new("--nqn") { Description = "Only the device of this subsystem.", HelpName = "NQN" };
        ManualCommand shutdown = new("shutdown", "Flush all mapped devices for at most 25 s or --timeout, then remove "
            + "them, also those in use.", "fastblock map shutdown")
        {
            nqn, socket,
        };
        return shutdown.Does(parsed =>
        {
            RequireRoot("shutdown");
            int count = MapShutdown.Run(DeviceMapClient.SocketOf(parsed.GetValue(socket)),
                CommonOptions.TimeoutOf(parsed), parsed.GetValue(nqn) is { } only ? [only] : null);
            CommandOutput.PrintObject(parsed.GetValue(CommonOptions.Json), json => json.WriteNumber("removed", count),
                $"devices removed: {count}");
            return ExitCode.Ok;
        });
    }

    private static List<DeviceMapRow> AwaitBoot(DeviceMapClient client, TimeSpan timeout)
    {
        long began = Stopwatch.GetTimestamp();
        _ = client.Call("map_boot", _ => { }, _ => true);
        List<DeviceMapRow> rows;
        while ((rows = client.List().FindAll(row => row.AtBoot)).Exists(row => row.State == DeviceMapRow.Connecting)
            && Stopwatch.GetElapsedTime(began) < timeout)
        {
            Thread.Sleep(100 + (10 * rows.Count));
        }
        return rows.FindAll(row => row.State != DeviceMapRow.Live) is not [{ } first, ..] missing ? rows
            : throw new OperatorException(first.State == DeviceMapRow.Ended ? ExitCode.WrongState : ExitCode.Timeout,
                $"{missing.Count} of {rows.Count} images are not mapped; {first.Image}: {first.Reason}");
    }

    private static void RequireRoot(string command)
    {
        if (Libc.geteuid() != 0) { throw new OperatorException(ExitCode.Permission, $"'map {command}' needs root"); }
    }
}
