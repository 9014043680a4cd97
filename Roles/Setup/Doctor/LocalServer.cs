using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary>A server process of this host, as /proc shows it to every user.</summary>
/// <param name="Device">Value of its --device; empty = none.</param>
/// <param name="Cores">Cores to which threads of it are bound, in ascending order.</param>
internal sealed record LocalServer(string Pid, string Role, string Device, List<int> Cores)
{
    /// <summary>Options with a value that may stand before the role.</summary>
    private static readonly string[] CommonWithValue = ["--config", "-c", "--mon", "-m", "--key", "--timeout"];

    public string Name => $"{Role} (pid {Pid})";

    public static List<LocalServer> FindAll(HostFiles host)
    {
        List<LocalServer> servers = [];
        foreach (string pid in host.Names("/proc"))
        {
            if (HostFiles.NumberOf(pid) is null
                || host.Text($"/proc/{pid}/cmdline", Reduce)?.Split('\0') is not [_, string role, .. string[] rest])
            {
                continue;
            }
            servers.Add(new LocalServer(pid, role, rest is [_, string device] ? device : "", BoundCores(host, pid)));
        }
        return servers;
    }

    /// <summary>Cuts the command line of a server down to role and device. The rest may hold a key, which must not
    /// get into a record.</summary>
    /// <returns>Empty for all other processes.</returns>
    private static string Reduce(string line)
    {
        string[] words = line.TrimEnd('\0').Split('\0');
        if (!Path.GetFileName(words[0]).StartsWith("fastblock", StringComparison.Ordinal)) { return ""; }
        int at = 1;
        while (at < words.Length && words[at].StartsWith('-'))
        {
            at += Array.IndexOf(CommonWithValue, words[at]) >= 0 ? 2 : 1;
        }
        if (at < words.Length && words[at..] is ["map", "serve", ..]) { return "fastblock\0map\0serve"; }
        if (at < words.Length && words[at..] is ["osd", "shared", ..]) { return "fastblock\0osd\0shared"; }
        if (at >= words.Length || words[at] is not ("osd" or "mon" or "vhost" or "nvmf" or "nbd")) { return ""; }
        string next = words.ElementAtOrDefault(at + 1) ?? "-";
        bool isImage = words[at] == "nbd" || next.Contains('/', StringComparison.Ordinal);
        if (!isImage && !next.StartsWith('-')) { return ""; } // a subcommand
        string device = "";
        for (int i = at + 1; i < words.Length; i++)
        {
            if (words[i - 1] == "--device") { device = words[i]; }
            else if (words[i].Split('=', 2) is ["--device", string joined]) { device = joined; }
        }
        return $"fastblock\0{words[at]}" + (device.Length > 0 ? $"\0--device\0{device}" : "");
    }

    private static List<int> BoundCores(HostFiles host, string pid)
    {
        const string Allowed = "Cpus_allowed_list:";
        List<int> cores = [];
        foreach (string thread in host.Names($"/proc/{pid}/task"))
        {
            string? line = host.Text($"/proc/{pid}/task/{thread}/status",
                text => $"{Allowed}\t{HostFiles.Field(text, Allowed)}\n");
            if (CoreList.Parse(HostFiles.Field(line, Allowed)) is [int core] && !cores.Contains(core))
            {
                cores.Add(core);
            }
        }
        cores.Sort();
        return cores;
    }
}
