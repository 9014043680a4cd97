using System;
using System.Globalization;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The text that names a client of an image: "nbd on HOST, pid N". Monitors store it, and programs of other
/// versions parse it, so its form is permanent. The parsers accept any text.</summary>
internal static class ClientDescription
{
    private const string BeforeHost = " on ", BeforePid = ", pid ";

    /// <summary>Describes this process.</summary>
    /// <param name="program">The command, as "nbd".</param>
    public static string Of(string program) =>
        $"{program}{BeforeHost}{Environment.MachineName}{BeforePid}{Environment.ProcessId}";

    /// <summary>Returns the host, or empty. Older clients name their host nowhere else.</summary>
    public static string HostIn(string description)
    {
        int from = description.LastIndexOf(BeforeHost, StringComparison.Ordinal),
            to = description.LastIndexOf(BeforePid, StringComparison.Ordinal);
        return from >= 0 && to > from + BeforeHost.Length ? description[(from + BeforeHost.Length)..to] : "";
    }

    /// <summary>Replaces the host of each description in a text.</summary>
    public static string ReplaceHosts(string text, Func<string, string> replace)
    {
        string[] parts = text.Split(BeforePid);
        for (int i = 0; i < parts.Length - 1; i++)
        {
            int at = parts[i].LastIndexOf(BeforeHost, StringComparison.Ordinal);
            if (at < 0) { continue; }
            int from = at + BeforeHost.Length;
            parts[i] = parts[i][..from] + replace(parts[i][from..]);
        }
        return string.Join(BeforePid, parts);
    }

    /// <summary>Returns the pid, or null unless the client runs on a host with this machine's name.</summary>
    public static int? LocalPidIn(string description) =>
        description.Split(BeforeHost + Environment.MachineName + BeforePid) is [_, .., string number]
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int pid) ? pid : null;
}
