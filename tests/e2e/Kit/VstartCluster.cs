using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net.Http;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Xunit;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>A cluster of real processes in a temporary folder, started by `fastblock vstart --detach`, stopped and
/// deleted at the end. When a test fails, the ends of the servers' logs are in its message.</summary>
internal sealed class VstartCluster : IDisposable
{
    private readonly List<string> _arguments;
    private readonly Func<string, string[]> _place;
    private readonly List<HeldPort?> _heldPorts = [];

    private VstartCluster(string directory, List<string> arguments, Func<string, string[]> place)
    {
        Root = directory;
        _arguments = arguments;
        _place = place;
    }

    public string Root { get; }
    public string NbdSocket => Path.Combine(Root, "nbd.sock");

    /// <summary>Output of the last run of vstart.</summary>
    public string Said { get; private set; } = "";

    /// <summary>As NBD clients name the export vol/demo.</summary>
    public string NbdUri => $"nbd+unix:///vol/demo?socket={NbdSocket}";

    public static VstartCluster Start(params string[] options) =>
        StartIn(Directory.CreateTempSubdirectory("fb"), options);

    /// <param name="folder">Is deleted with the cluster.</param>
    public static VstartCluster StartIn(DirectoryInfo folder, params string[] options)
    {
        string directory = Path.Combine(folder.FullName, "c");
        VstartCluster cluster = new(directory,
            ["vstart", "--dir", directory, "--no-bench", "--detach", "--nbd-port", "0", .. options], _ => []);
        try
        {
            cluster.StartMissing();
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
        return cluster;
    }

    /// <summary>A cluster in a folder that is laid out as vstart does it, whose servers
    /// somebody else makes and starts.</summary>
    /// <param name="place">Begins the command line of a program that is to run where a server (its name), the
    /// client or the operator is.</param>
    public static VstartCluster Over(string directory, Func<string, string[]> place) => new(directory, [], place);

    /// <summary>The command line that runs <paramref name="command"/> where <paramref name="who"/> is.</summary>
    public string[] At(string who, params string[] command) => [.. _place(who), .. command];

    /// <summary>Runs vstart on the folder: starts whatever is not running.</summary>
    public void StartMissing()
    {
        CommandResult result = Shell.Fastblock([.. _arguments]);
        Assert.True(result.Code == 0, $"{result.Line}\n{result.Error}{Logs()}");
        Said = result.Output;
    }

    /// <summary>Stops all servers. The ports of the monitors stay reserved, so that no other test takes them.</summary>
    public void Stop()
    {
        _ = Shell.Fastblock("vstart", "stop", "--dir", Root).Ok();
        string config = File.ReadAllText(Path.Combine(Root, "fastblock.toml"));
        _heldPorts.AddRange(Regex.Matches(config, @"(?<=127\.0\.0\.1:)\d+").Select(
            port => HeldPort.TryTake(int.Parse(port.Value, CultureInfo.InvariantCulture), afterOurselves: true)));
    }

    /// <summary>A command against this cluster.</summary>
    public CommandResult Cli(params string[] arguments)
    {
        string[] command = At("operator",
            [Binary.Path, .. arguments, "--config", Path.Combine(Root, "fastblock.toml")]);
        return Shell.Run(command[0], command[1..]);
    }

    /// <summary>Waits for a monitor that leads.</summary>
    public JsonElement Status() => Cli("status", "--json", "--timeout", "120").Json();

    public void UntilClean() => Shell.Until("all PGs to be clean", () =>
    {
        CommandResult result = Cli("status", "--json", "--timeout", "5");
        return result.Code == 0
            && result.Json().GetProperty("pgs_clean").GetInt32() == result.Json().GetProperty("pgs").GetInt32();
    }, () => Logs() + Cli("health", "--timeout", "5").Output);

    public void UntilNothingMoves() => Shell.Until("nothing to move any more", () =>
    {
        CommandResult result = Cli("status", "--json", "--timeout", "5");
        if (result.Code != 0) { return false; }
        JsonElement status = result.Json(), recovery = status.GetProperty("recovery");
        return recovery.GetProperty("pgs_moving").GetInt32() == 0 && recovery.GetProperty("pgs_waiting").GetInt32() == 0
            && status.GetProperty("pgs_clean").GetInt32() == status.GetProperty("pgs").GetInt32();
    });

    /// <summary>PGs of which the OSD has a voting replica.</summary>
    public int PgsOn(int osd) => Cli("pg", "ls", "--json").Json().EnumerateArray()
        .Count(pg => pg.GetProperty("voters").EnumerateArray().Any(voter => voter.GetInt32() == osd));

    public bool IsRunning(string server) => ChildProcess.IsAlive(ProcessOf(server));

    public void Kill(string server) => Signal(server, ChildProcess.SIGKILL);

    public void Signal(string server, int signal)
    {
        ProcessId id = ProcessOf(server);
        Assert.True(ChildProcess.TrySignal(id, signal), $"{server} does not run");
        if (signal == ChildProcess.SIGKILL) { Shell.Until($"{server} to be gone", () => !ChildProcess.IsAlive(id)); }
        // The other threads go on working until the one that takes the signal has had a core.
        if (signal == Faults.SIGSTOP) { Shell.Until($"{server} to stand still", () => Faults.IsStopped(id.Pid)); }
    }

    public IEnumerable<string> Servers()
    {
        foreach (string file in Directory.GetFiles(Path.Combine(Root, "pids"), "*.pid"))
        {
            yield return Path.GetFileNameWithoutExtension(file);
        }
    }

    /// <summary>The OSD that leads the PG of an image's first object; waits while one is being elected.</summary>
    public string LeaderOf(string image, long offset = 0)
    {
        string pg = Cli("pg", "map", image, "--offset", offset.ToString(CultureInfo.InvariantCulture), "--json")
            .Json().GetProperty("pg").GetString()!;
        string leader = "";
        Shell.Until($"PG {pg} to have a leader", () =>
        {
            foreach (JsonElement row in Cli("pg", "ls", "--json").Json().EnumerateArray())
            {
                if (row.GetProperty("pg").GetString() != pg
                    || row.GetProperty("leader").ValueKind != JsonValueKind.Number)
                {
                    continue;
                }
                leader = ServerOf(row.GetProperty("leader").GetUInt32());
            }
            return leader.Length > 0;
        });
        return leader;
    }

    /// <summary>Starts a server; it goes on until it is stopped or the cluster is disposed of.</summary>
    public void Run(string server, string[] command)
    {
        string[] whole = At(server, command);
        Errno status = ChildProcess.TryStart(whole[0], whole[1..], Path.Combine(Root, "logs", server + ".log"),
            out ProcessId id);
        Assert.Equal(Errno.None, status);
        File.WriteAllText(Path.Combine(Root, "pids", server + ".pid"), id + "\n");
    }

    /// <summary>vstart numbers its servers from 0 in the order in which it makes them, as
    /// the monitors number OSDs.</summary>
    public static string ServerOf(uint osd) => $"osd.{osd}";

    /// <summary>A value of a server's /metrics page, the first of that name; 0 when it is not there.</summary>
    public double Metric(string server, string name)
    {
        string settings = File.ReadAllText(Path.Combine(Root, "vstart.toml"));
        Match port = Regex.Match(settings, $"(?m)^\"{Regex.Escape(server)}\" = (\\d+)$");
        Assert.True(port.Success, $"{server} has no metrics port\n{settings}");
        using HttpClient client = new();
        string page = client.GetStringAsync(new Uri($"http://127.0.0.1:{port.Groups[1].Value}/metrics")).Result;
        Match value = Regex.Match(page, $"(?m)^{name}(\\{{.*\\}})? (\\S+)$");
        return value.Success ? double.Parse(value.Groups[2].Value, CultureInfo.InvariantCulture) : 0;
    }

    public string Logs()
    {
        string text = "";
        string folder = Path.Combine(Root, "logs");
        if (!Directory.Exists(folder)) { return text; }
        foreach (string file in Directory.GetFiles(folder, "*.log"))
        {
            string[] lines = File.ReadAllLines(file);
            text += $"\n--- {Path.GetFileName(file)}\n{string.Join('\n', lines[Math.Max(0, lines.Length - 15)..])}";
        }
        return text;
    }

    public void Dispose()
    {
        if (Directory.Exists(Path.Combine(Root, "pids")))
        {
            foreach (string server in Servers())
            {
                _ = ChildProcess.TrySignal(ProcessOf(server), 18 /* SIGCONT: a stopped one cannot end */);
            }
            _ = Shell.Fastblock("vstart", "stop", "--dir", Root);
            foreach (string server in Servers())
            {
                _ = ChildProcess.TrySignal(ProcessOf(server), ChildProcess.SIGKILL);
            }
        }
        _heldPorts.ForEach(port => port?.Dispose());
        Directory.Delete(Path.GetDirectoryName(Root)!, recursive: true);
    }

    public ProcessId ProcessOf(string server)
    {
        string path = Path.Combine(Root, "pids", server + ".pid");
        return File.Exists(path) && ProcessId.TryParse(File.ReadAllText(path), out ProcessId id) ? id : default;
    }
}
