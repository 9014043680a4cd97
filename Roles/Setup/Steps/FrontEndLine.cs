using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Roles.Setup.Doctor;
using Fastblock.Roles.Setup.Local;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>The way in which a running front end was started, as /proc shows it.</summary>
/// <param name="Folder">Folder of the process in /proc.</param>
/// <param name="Options">Its arguments, without the role.</param>
internal sealed record FrontEndLine(string Folder, List<string> Options)
{
    private const int FileBytesMax = 16 << 20;

    /// <summary>Id of its effective user.</summary>
    public string User => HostFiles.Field(Read("status"), "Uid:")?.Split('\t').ElementAtOrDefault(1) ?? "";

    /// <summary>True if its umask lets the group write to new files.</summary>
    public bool LetsGroupWrite =>
        HostFiles.Field(Read("status"), "Umask:") is [.., char group, _] && group is '0' or '1' or '4' or '5';

    public static FrontEndLine Of(string folder, string role)
    {
        FrontEndLine line = new(folder, []);
        line.Options.AddRange(line.Read("cmdline").TrimEnd('\0').Split('\0').Skip(1));
        _ = line.Options.Remove(role);
        return line;
    }

    /// <summary>Returns one of the host's own servers. It shows nothing if that does not run.</summary>
    public static FrontEndLine Of(ThisHost host, Server server) => Of($"/proc/{ProcessOf(host, server)}", server.Role);

    /// <returns>The id of the process of one of the host's own servers; "0" = it does not run.</returns>
    public static string ProcessOf(ThisHost host, Server server)
    {
        if (host.Servers is SystemdServers) { return SystemdServers.PropertyOf(server, "MainPID"); }
        string file = host.Files.PidOf(server);
        bool isKnown = ProcessId.TryParse(File.Exists(file) ? File.ReadAllText(file) : "", out ProcessId id);
        return isKnown && ChildProcess.IsAlive(id) ? $"{id.Pid}" : "0";
    }

    /// <summary>Returns the values of an option, in both of its spellings.</summary>
    public static List<string> ValuesOf(List<string> options, string name)
    {
        List<string> words = [.. options.SelectMany(word => word.StartsWith('-') ? word.Split('=', 2) : [word])];
        return [.. words.Where((_, at) => at > 0 && words[at - 1] == name)];
    }

    public List<string> ValuesOf(string name) => ValuesOf(Options, name);

    /// <summary>Returns the path at which this process finds a file of that one.</summary>
    public string PathOf(string path) => Path.IsPathRooted(path) ? $"{Folder}/root{path}" : $"{Folder}/cwd/{path}";

    /// <returns>Its configuration file, as it names that; null = it has none.</returns>
    public string? FindConfig()
    {
        const string Variable = "FASTBLOCK_CONFIG=";
        string? variable = Array.Find(Read("environ").Split('\0'),
            one => one.StartsWith(Variable, StringComparison.Ordinal));
        return ValuesOf("--config").Concat(ValuesOf("-c")).FirstOrDefault() ?? variable?[Variable.Length..]
            ?? Array.Find(["fastblock.toml", "/etc/fastblock/fastblock.toml"], path => File.Exists(PathOf(path)));
    }

    /// <returns>Nothing if the process is gone, or does not show the file.</returns>
    public string Read(string name)
    {
        try
        {
            return SmallFile.ReadText($"{Folder}/{name}", FileBytesMax);
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
