using System;
using System.Collections.Generic;
using System.CommandLine;
using System.CommandLine.Help;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Roles.Bench;
using Fastblock.Roles.Cli;
using Fastblock.Roles.Cli.Access;
using Fastblock.Roles.Cli.Events;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Cli.Servers;
using Fastblock.Roles.Cli.Watch;
using Fastblock.Roles.Mon.Commands;
using Fastblock.Roles.Nbd;
using Fastblock.Roles.Nvmf.Service;
using Fastblock.Roles.Osd.Commands;
using Fastblock.Roles.Setup;
using Fastblock.Roles.Setup.Doctor;
using Fastblock.Roles.Setup.Manual;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Vhost.Management;
using Fastblock.Roles.Vstart;

namespace Fastblock;

/// <summary>The root command. Every role contributes its own subcommand. Operators' mistakes are turned into one line
/// on stderr and an exit code here, and only here.</summary>
internal static class Program
{
    public static int Main(string[] args)
    {
        StderrWriter.Install(); // must come first: no file may be open yet
        // Answered before the command tree is built: scripts ask for it often, and it must work on a broken host.
        if (VersionOutput.TryPrint(args)) { return (int)ExitCode.Ok; }
        ResourceLimits.RaiseOpenFiles();
        try { return Run(args); }
        catch (OperatorException mistake) { return Tell([mistake.Message], args, mistake.Code); }
        catch (UnauthorizedAccessException denied) { return Tell([denied.Message], args, ExitCode.Permission); }
        catch (Exception failure) when (failure is IOException or OutOfMemoryException) // a full disk, a closed pipe
        {
            return Tell([failure.Message], args, ExitCode.Failed);
        }
    }

    private static int Tell(IReadOnlyList<string> errors, string[] args, ExitCode code)
    {
        foreach (string error in errors) { Console.Error.WriteLine($"fastblock: {SecretWords.Hide(error, args)}"); }
        return (int)code;
    }

    private static int Run(string[] args)
    {
        RootCommand root = CreateRoot();
        ParseResult parsed = root.Parse(args);
        IReadOnlyList<string> mistakes = parsed.Action is HelpAction or ManualHelp ? [] : UsageErrors.Describe(parsed);
        if (mistakes.Count > 0) { return Tell(mistakes, args, ExitCode.Usage); }
        return parsed.Invoke(new InvocationConfiguration
        {
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = null, // roles install their own signal handling
        });
    }

    /// <summary>All commands, in the order in which `--help` lists them.</summary>
    internal static RootCommand CreateRoot()
    {
        RootCommand root = new("fastblock: a replicated block store for all-flash clusters, in one executable.");
        foreach (Option option in (Option[])[CommonOptions.Config, CommonOptions.Mon, CommonOptions.Key,
            CommonOptions.Json, CommonOptions.Timeout])
        {
            root.Options.Add(option);
        }
        foreach (Command command in Commands()) { root.Subcommands.Add(command); }
        ManualHelp.Install(root);
        return root;
    }

    private static Command[] Commands() =>
    [
        InitCommand.Create(), JoinCommand.Create(), JoinCommand.CreateToken(), RestartCommand.Create(),
        LeaveCommand.Create(), HostCommand.Create(),
        VstartCommand.Create(), MonAdminCommands.AddTo(MonCommand.Create()), OsdListCommands.AddTo(OsdCommand.Create()),
        NbdCommand.Create(), VhostCommand.Create(), NvmfCommand.Create(), BenchCommand.Create(),
        StatusCommand.Create(), HealthCommand.Create(), TopCommand.Create(), DfCommand.Create(),
        ClusterCommand.Create(), PoolCommand.Create(), ImageCommand.Create(), SubsystemCommand.Create(),
        SessionCommand.Create(), PgCommand.Create(), AuthCommand.Create(), ConfigCommand.Create(), LogCommand.Create(),
        InspectCommand.Create(), FsckCommand.Create(), ManPagesCommand.Create(), CompleteCommand.Create(),
        OkToStopCommand.Create(), VersionsCommand.Create(),
        DoctorCommand.Create(), EventsCommand.Create(),
    ];
}
