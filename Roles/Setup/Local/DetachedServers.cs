using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Text;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Local;

/// <summary>The servers of a host without systemd, as processes that outlive the command. They are found by their
/// arguments. Unlike a pid file, these cannot be missing after a command was killed.</summary>
/// <param name="host">Name of the host, which its gateway goes by.</param>
internal sealed class DetachedServers(HostPaths files, string host) : HostServers(files)
{
    /// <summary>Time after which a server that has not stopped is killed, as systemd does.</summary>
    private const long StopMillis = 90_000;

    private const int LogTailBytes = 1500;

    public override List<Server> Running()
    {
        List<Server> all = [Server.Mon, .. Osds(), Server.Vhost, Server.Nvmf];
        return all.FindAll(server => Find(MarkOf(server)).Count > 0);
    }

    public override void Start(Server server)
    {
        string[] mark = MarkOf(server);
        if (Find(mark).Count > 0) { return; }
        string[] more = server == Server.Nvmf ? ["--name", host, "--rpc-socket", SocketOf(server)] : [];
        Spawn(server, [.. mark, .. more, .. new NoteFile(Files.EnvironmentOf(server)).WordsOf("FASTBLOCK_OPTIONS")]);
    }

    public override void StartOsd(Server osd, string device)
    {
        if (Find(MarkOf(osd)).Count > 0) { return; }
        NoteDevice(osd, device);
        Start(osd);
    }

    public override void Stop(Server server) => Stop(MarkOf(server));

    public override void RequireAlive(Server server) => RequireAlive(server, MarkOf(server));

    /// <summary>The servers run as the user of the command.</summary>
    public override void HandOver(string path, bool mayWrite)
    {
    }

    /// <summary>Starts a process. Its arguments begin with a mark, by which it is found again.</summary>
    public void Spawn(Server server, string[] arguments)
    {
        HostPaths.MakeFolder(Files.Logs);
        Errno error = ChildProcess.TryStart(OwnExecutable.Path, arguments, LogOf(server), out ProcessId id);
        if (error is not Errno.None) { throw OperatorException.FromErrno(error, $"{server.Name} cannot be started"); }
        // The kernel shows the arguments a moment after posix_spawn has returned.
        while (ChildProcess.IsAlive(id) && !Has(id.Pid, arguments)) { Thread.Sleep(1); }
    }

    /// <summary>Stops the processes with a mark.</summary>
    public static void Stop(string[] mark)
    {
        foreach (ProcessId id in Find(mark))
        {
            long deadline = Environment.TickCount64 + StopMillis;
            _ = ChildProcess.TrySignal(id, ChildProcess.SIGTERM);
            while (ChildProcess.IsAlive(id))
            {
                if (Environment.TickCount64 > deadline) { _ = ChildProcess.TrySignal(id, ChildProcess.SIGKILL); }
                Thread.Sleep(10);
            }
            _ = ChildProcess.Reap(id);
        }
    }

    /// <inheritdoc cref="HostServers.RequireAlive"/>
    public void RequireAlive(Server server, string[] mark)
    {
        if (Find(mark).Count > 0) { return; }
        throw new OperatorException(ExitCode.Failed,
            $"{server.Name} has ended. Remove the cause, and repeat the command. "
                + $"{LogOf(server)} says:\n{Tail(server)}");
    }

    private string LogOf(Server server) => Path.Combine(Files.Logs, $"{server.Name}.log");

    private string Tail(Server server)
    {
        using FileStream log = new(LogOf(server), FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite);
        bool isCut = (log.Position = Math.Max(0, log.Length - LogTailBytes)) > 0;
        byte[] bytes = new byte[LogTailBytes];
        string text = Encoding.UTF8.GetString(bytes, 0, log.ReadAtLeast(bytes, LogTailBytes, false));
        return text[(isCut ? text.IndexOf('\n', StringComparison.Ordinal) + 1 : 0)..].TrimEnd();
    }

    /// <summary>Returns the first arguments of a server. Later versions must find the processes of this one, so they
    /// never change.</summary>
    private string[] MarkOf(Server server) => server.IsOsd || server == Server.Mon
        ? [server.Role, "--config", Files.Config, "--device", DeviceOf(server)]
        : [server.Role, "--config", Files.Config, "--key", Files.HostKey];

    /// <summary>Returns the management socket of a front end.</summary>
    public string SocketOf(Server server) => server == Server.Nvmf ? Path.Combine(Files.Lib, "nvmf.sock")
        : Path.Combine(ConfigReader.Load(Files.Config).Vhost.SocketDir, "rpc.sock");

    /// <summary>Finds the processes of this user whose arguments begin with a mark.</summary>
    private static List<ProcessId> Find(string[] mark)
    {
        List<ProcessId> found = [];
        foreach (string folder in Directory.GetDirectories("/proc"))
        {
            if (int.TryParse(Path.GetFileName(folder), NumberStyles.None, CultureInfo.InvariantCulture, out int pid)
                && Has(pid, mark) && UserOf(folder) == UserOf("/proc/self"))
            {
                found.Add(new ProcessId(pid, ChildProcess.StartTimeOf(pid)));
            }
        }
        return found;
    }

    /// <summary>True if a process is a front end of this host, however it was started.</summary>
    public static bool IsFrontEnd(int pid, HostPaths files) => Array.Exists([Server.Vhost, Server.Nvmf],
        server => Has(pid, files.IsSystem ? [server.Role] : [server.Role, "--config", files.Config]));

    private static bool Has(int pid, string[] mark)
    {
        string line = TryRead($"/proc/{pid}/cmdline");
        return line.AsSpan(line.IndexOf('\0', StringComparison.Ordinal) + 1)
            .StartsWith(string.Join('\0', mark) + "\0", StringComparison.Ordinal);
    }

    private static string? UserOf(string process) => Array.Find(TryRead($"{process}/status").Split('\n'),
        line => line.StartsWith("Uid:", StringComparison.Ordinal));

    /// <returns>Nothing if the process is gone.</returns>
    private static string TryRead(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
