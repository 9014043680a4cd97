using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Doctor;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Names the front ends of this machine that the operator restarts, and that this release would lock out
/// then. They go on working as they are, so they hold up no upgrade.</summary>
internal static class OtherFrontEnds
{
    public static void TellLockouts(ThisHost host)
    {
        foreach (LocalServer server in LocalServer.FindAll(new HostFiles("")))
        {
            if (server.Role is not ("nbd" or "nvmf" or "vhost")) { continue; }
            FrontEndLine line = FrontEndLine.Of($"/proc/{server.Pid}", server.Role);
            if (IsSameFile($"{line.Folder}/exe", OwnExecutable.Path) || !IsOfHost(host.Files, line)) { continue; }
            List<string> lockouts = LockoutsOf(host, server, line);
            if (lockouts.Count == 0) { continue; }
            ClusterCalls.Tell($"{server.Name} needs a change before it starts with {Levels.OwnRelease}:\n  "
                + string.Join("\n  ", lockouts));
        }
    }

    private static List<string> LockoutsOf(ThisHost host, LocalServer server, FrontEndLine line)
    {
        try
        {
            FastblockConfig config = line.FindConfig() is { } path ? ConfigReader.Load(line.PathOf(path)) : new();
            if (server.Role == "nbd") { return new NbdLockouts(line, config).Find(); }
            if (!UpgradeCheck.RunsOlder(host, server.Role)) { return []; }
            // 'restart' refuses to lock out the clients of the servers that it restarts.
            Server own = server.Role == "vhost" ? Server.Vhost : Server.Nvmf;
            if (IsUnit(line, own) || FrontEndLine.ProcessOf(host, own) == server.Pid) { return []; }
            return own == Server.Vhost ? OfVhost(line) : NvmeLockouts.OfProcess(host, line, config.Nvmf);
        }
        catch (OperatorException failure)
        {
            return [$"its settings cannot be checked: {HostFiles.Printable(failure.Message)}"];
        }
    }

    /// <summary>Returns a line if the group of a vhost server would lose its sockets.</summary>
    internal static List<string> OfVhost(FrontEndLine line)
    {
        bool hasGroup = line.ValuesOf("--socket-group").Count > 0;
        return hasGroup || !line.LetsGroupWrite ? []
            : ["its group would lose the disks' sockets: if QEMU needs them, add --socket-group GROUP"];
    }

    /// <summary>A host in a folder has only the processes that use its configuration.</summary>
    private static bool IsOfHost(HostLayout files, FrontEndLine line) =>
        files.IsSystem || (line.FindConfig() is { } path && IsSameFile(line.PathOf(path), files.Config));

    private static bool IsUnit(FrontEndLine line, Server server) =>
        line.Read("cgroup").Split('\n').Any(row => row.EndsWith($"/{server.Unit}", StringComparison.Ordinal));

    private static bool IsSameFile(string one, string other) => Libc.stat(one, out FileStatus first) == 0
        && Libc.stat(other, out FileStatus second) == 0 && (first.Device, first.Inode) == (second.Device, second.Inode);
}
