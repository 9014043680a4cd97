using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Vstart;

/// <summary>Starts, watches and stops the processes of a vstart cluster. All of them run this same
/// executable.</summary>
internal sealed class VstartServers(VstartDirectory directory)
{
    /// <summary>Time after which a server that has not stopped is killed.</summary>
    private static readonly TimeSpan StopTimeMax = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, ProcessId> _started = [];

    public bool IsRunning(string server) => ChildProcess.IsAlive(directory.ProcessOf(server));

    /// <summary>Starts a server unless it runs already.</summary>
    /// <returns>True if it had to be started.</returns>
    public bool Ensure(string server, params string[] arguments)
    {
        if (IsRunning(server)) { return false; }
        Errno error = ChildProcess.TryStart(OwnExecutable.Path, arguments, directory.Log(server), out ProcessId id);
        if (error is not Errno.None) { throw OperatorException.FromErrno(error, $"{server} cannot be started"); }
        directory.SaveProcess(server, id);
        _started[server] = id;
        return true;
    }

    /// <summary>Runs a command to its end. After a failure, the error contains the command's own message.</summary>
    public static void Run(string server, params string[] arguments)
    {
        (int code, string _, string error) = OwnExecutable.Run(arguments);
        if (code != 0) { throw new OperatorException((ExitCode)code, $"{server}: {error.Trim()}"); }
    }

    /// <summary>Runs a command of this executable. Captures its result, and leaves its
    /// progress on this terminal.</summary>
    public static (int Code, string Output) Query(params string[] arguments)
    {
        using Process process = Process.Start(
            new ProcessStartInfo(OwnExecutable.Path, arguments) { RedirectStandardOutput = true })!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return (process.ExitCode, output);
    }

    /// <summary>Runs a command of this executable on this terminal.</summary>
    public static int CommandInForeground(params string[] arguments)
    {
        Console.Out.Flush();
        return Process.Run(OwnExecutable.Path, arguments).ExitCode;
    }

    /// <summary>Prints one line for the operator. A terminal that has gone away must not stop the work.</summary>
    public static void Tell(string line)
    {
        try
        {
            Console.Error.WriteLine(line);
        }
        catch (IOException)
        {
            return; // the terminal is gone
        }
    }

    /// <summary>Reports each server that this process started and that has died, once. True if there was any.</summary>
    public bool ReportDeaths()
    {
        bool any = false;
        foreach (string server in new List<string>(_started.Keys))
        {
            string? how = ChildProcess.Reap(_started[server]);
            if (how is null) { continue; }
            _started.Remove(server);
            // replaced by a new process
            if (directory.ProcessOf(server) is { Pid: > 0 } current && ChildProcess.IsAlive(current)) { continue; }
            Tell($"{server} ended ({how}); its log says:\n{directory.LogTail(server)}");
            any = true;
        }
        return any;
    }

    /// <summary>Stops all servers with a pid file, front ends first, each group in parallel.
    /// Kills those that do not stop.</summary>
    /// <returns>Number of stopped servers.</returns>
    public int StopAll()
    {
        int stopped = 0;
        List<string> group = [];
        foreach (string server in directory.Servers())
        {
            if (group.Count > 0 && server[0] != group[0][0])
            {
                stopped += StopGroup(group);
                group.Clear();
            }
            group.Add(server);
        }
        return stopped + StopGroup(group);
    }

    public int StopGroup(List<string> servers)
    {
        int stopped = 0;
        foreach (string server in servers)
        {
            if (ChildProcess.TrySignal(directory.ProcessOf(server), ChildProcess.SIGTERM)) { stopped++; }
        }
        long deadline = Environment.TickCount64 + (long)StopTimeMax.TotalMilliseconds;
        foreach (string server in servers)
        {
            ProcessId id = directory.ProcessOf(server);
            while (ChildProcess.IsAlive(id))
            {
                _ = ChildProcess.Reap(id);
                if (Environment.TickCount64 > deadline)
                {
                    Tell($"{server} did not stop in {StopTimeMax.TotalSeconds:0} s and is killed");
                    _ = ChildProcess.TrySignal(id, ChildProcess.SIGKILL);
                    deadline = Environment.TickCount64 + 1000;
                }
                Thread.Sleep(10);
            }
            _ = ChildProcess.Reap(id);
            directory.ForgetProcess(server);
            _started.Remove(server);
        }
        return stopped;
    }
}
