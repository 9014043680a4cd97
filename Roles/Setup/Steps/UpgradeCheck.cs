using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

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
