using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Finds what must be done with the previous release before a host may restart with this one.</summary>
internal static class UpgradeCheck
{
    private const int MaxNamed = 10;

    /// <exception cref="OperatorException">Names each obstacle and its remedy.</exception>
    public static void Require(VersionsResult versions)
    {
        List<string> obstacles = [];
        List<ServerVersion> tooOld = [.. versions.Servers.Where(IsTooOld)];
        if (tooOld.Count > 0)
        {
            obstacles.Add($"{NamesOf(tooOld)} would be locked out: upgrade to {Levels.PreviousRelease} there");
        }
        List<ServerVersion> writingTwice =
            [.. versions.Servers.Where(server => server is { HasWritesOnce: true, WritesOnce: false })];
        if (writingTwice.Count > 0)
        {
            obstacles.Add($"small writes are written twice on {NamesOf(writingTwice)}: run 'fastblock config set osd "
                + "write_once all'");
        }
        if (obstacles.Count == 0) { return; }
        throw new OperatorException(ExitCode.WrongState, $"restart: the cluster is not ready for {Levels.OwnRelease}, "
            + $"so nothing was stopped: {string.Join("; ", obstacles)}")
        {
            Reason = ErrorCode.UpgradeNeeded,
        };
    }

    /// <summary>Refuses to restart a vhost server that opens its sockets to a group by its umask.</summary>
    public static void RequireSocketGroup(ThisHost host, List<Server> running)
    {
        if (!running.Contains(Server.Vhost)) { return; }
        string file = host.Files.EnvironmentOf(Server.Vhost);
        string line = new NoteFile(file)[HostServers.OptionsVariable]
            + (host.Servers is SystemdServers ? SystemdServers.PropertyOf(Server.Vhost, "ExecStart") : "");
        bool losesGroup = FrontEndLine.Of(host, Server.Vhost).LetsGroupWrite
            && !line.Contains("--socket-group", StringComparison.Ordinal);
        if (!losesGroup || !RunsOlder(host, Server.Vhost.Role)) { return; }
        string place = host.Servers is SystemdServers ? $"ExecStart of {Server.Vhost.Unit}"
            : $"{HostServers.OptionsVariable} in {file}";
        throw new OperatorException(ExitCode.WrongState, "restart: nothing was stopped, because guests would lose the "
            + $"sockets of their disks: add --socket-group with the group of QEMU to {place}");
    }

    /// <summary>True if a front end with this role runs an earlier release on this machine.</summary>
    public static bool RunsOlder(ThisHost host, string role) =>
        host.Cluster.Ask(new ControlRequest { Versions = new() }).VersionsResult.Servers.Any(server =>
            RunTimeSettings.RoleOf(server.Name) == role && server.Host == HostName.Full
            && ProductVersion.IsOlder(server.Version, Levels.OwnRelease));

    private static bool IsTooOld(ServerVersion server) =>
        server.Version.Length > 0 && ProductVersion.IsOlder(server.Version, Levels.PreviousRelease);

    private static string NamesOf(List<ServerVersion> servers)
    {
        IEnumerable<string> names = servers.Take(MaxNamed)
            .Select(server => server.Host.Length > 0 ? $"{server.Name} ({server.Host})" : server.Name);
        string more = servers.Count > MaxNamed ? $" and {servers.Count - MaxNamed} more" : "";
        return string.Join(", ", names) + more;
    }
}
