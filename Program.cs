using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Bench;
using Fastblock.Roles.Cli;
using Fastblock.Roles.Cli.Access;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Cli.Copy;
using Fastblock.Roles.Cli.Events;
using Fastblock.Roles.Cli.Files;
using Fastblock.Roles.Cli.Fsck;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Cli.Mirrors;
using Fastblock.Roles.Cli.Servers;
using Fastblock.Roles.Cli.Snapshots;
using Fastblock.Roles.Cli.Watch;
using Fastblock.Roles.Csi;
using Fastblock.Roles.Mon.Commands;
using Fastblock.Roles.Nbd;
using Fastblock.Roles.Nvmf.Local;
using Fastblock.Roles.Nvmf.Service;
using Fastblock.Roles.Osd.Commands;
using Fastblock.Roles.Setup;
using Fastblock.Roles.Setup.Doctor;
using Fastblock.Roles.Setup.Growth;
using Fastblock.Roles.Setup.Manual;
using Fastblock.Roles.Setup.Node;
using Fastblock.Roles.Setup.Proxmox;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Vhost.Management;
using Fastblock.Roles.Vstart;
using Fastblock.Roles.Worker;

namespace Fastblock;

/// <summary>The root command. Every role contributes its own subcommand.</summary>
internal static class Program
{
    public static int Main(string[] args)
    {
        StderrWriter.Install(); // must come first: no file may be open yet
        // Answered before the command tree is built: scripts ask for it often, and it must work on a broken host.
        if (VersionOutput.TryPrint(args) || MapCommand.TryRunAsChild(args)) { return (int)ExitCode.Ok; }
        ResourceLimits.RaiseOpenFiles();
        GarbageMode.UseForSmallHeap();
        return (int)new CommandRun(args).Run(CreateRoot());
    }

    /// <summary>Returns the tree of all commands.</summary>
    internal static RootCommand CreateRoot()
    {
        GroupedRoot root = new("fastblock: a replicated block store for all-flash clusters, in one executable.",
            Groups());
        foreach (Option option in (Option[])[CommonOptions.Config, CommonOptions.Mon, CommonOptions.Key,
            CommonOptions.Json, CommonOptions.Timeout])
        {
            root.Options.Add(option);
        }
        ManualHelp.Install(root);
        return root;
    }

    /// <summary>All commands, in the groups and the order in which `--help` lists them.</summary>
    private static CommandGroup[] Groups() =>
    [
        new("Set-up", [VstartCommand.Create(), InitCommand.Create(), JoinCommand.CreateToken(), JoinCommand.Create(),
            LeaveCommand.Create(), HostCommand.Create(), AuthCommand.Create(), ClusterCommand.Create(),
            ConfigCommand.Create(), ProxmoxCommand.Create()]),
        new("Servers", [MonAdminCommands.AddTo(MonCommand.Create()),
            OsdListCommands.AddTo(OsdCommand.Create().With(
                [OsdGrowCommand.Create(), OsdRemakeCommand.Create(OsdMkfs.RemakeAsync, VstartOsd.Find)])),
            VhostCommand.Create(), NvmfCommand.Create(), NbdCommand.Create(),
            WorkerCommand.Create().With(WorkerSwitchCommands.Create()), RestartCommand.Create(),
            OkToStopCommand.Create(), CsiCommand.Create(), NodeCommand.Create()]),
        new("Images", [PoolCommand.Create(), ImageCommand.Create().With(CopyCommands.OfImage()),
            SnapCommand.Create().With(CopyCommands.OfSnap()),
            GroupCommand.Create(SnapCommand.OfGroup().With(CopyCommands.OfGroupSnap())), TrashCommand.Create(),
            MirrorCommand.Create(),
            SubsystemCommand.Create(), SessionCommand.Create(), MapCommand.Create(), MapCommand.CreateUnmap()]),
        new("Backups", [RepoCommand.Create(),
            BackupCommand.Create().With([GetCommand.Create(PrivateExport.ServeAsync)])]),
        new("Watching", [StatusCommand.Create(), HealthCommand.Create(), TopCommand.Create(), DfCommand.Create(),
            EventsCommand.Create(), VersionsCommand.Create(), LogCommand.Create()]),
        new("Repair", [DoctorCommand.Create(), PgCommand.Create(), FsckCommand.Create(), InspectCommand.Create()]),
        new("Tools", [BenchCommand.Create(), ManPagesCommand.Create(), CompleteCommand.Create()]),
    ];
}
