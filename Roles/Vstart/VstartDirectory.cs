using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;

namespace Fastblock.Roles.Vstart;

/// <summary>The folder of a vstart cluster: devices, logs, pid files, the configuration for the command line.</summary>
internal sealed class VstartDirectory
{
    /// <summary>Limit of the small files that vstart writes for itself.</summary>
    public const int NoteBytesMax = 4096;

    /// <summary>Maximum bytes of a socket's path: sun_path of unix(7) without its terminating zero.</summary>
    private const int SocketPathBytesMax = 107;

    public VstartDirectory(string path) => Root = Path.GetFullPath(path);

    /// <summary>Absolute path of the folder.</summary>
    public string Root { get; }

    /// <summary>Path for `fastblock --config`.</summary>
    public string Config => Path.Combine(Root, "fastblock.toml");

    public string Settings => Path.Combine(Root, VstartFolder.Settings);
    /// <summary>Key of the cluster's administrator.</summary>
    public string Key => Path.Combine(Root, KeyPlaces.FileName);
    public string LockFile => Path.Combine(Root, "vstart.lock");
    public string NbdSocket => Path.Combine(Root, "nbd.sock");
    public string MonDevice(int id) => Path.Combine(Root, $"mon.{id}.img");
    public string OsdDevice(int index) => Path.Combine(Root, $"osd.{index}.img");
    public string Log(string server) => Path.Combine(Root, VstartFolder.Logs, server + ".log");

    public bool HasCluster => File.Exists(Settings);

    /// <summary>Creates the folder. An obstacle is an operator's error. Refuses a
    /// folder with other things in it.</summary>
    public void Create()
    {
        if (System.Text.Encoding.UTF8.GetByteCount(NbdSocket) > SocketPathBytesMax)
        {
            throw new OperatorException(ExitCode.Usage,
                $"--dir {Root}: the path is too long for a unix socket in it (at most {SocketPathBytesMax} bytes)");
        }
        if (File.Exists(Root))
        {
            throw new OperatorException(ExitCode.Usage, $"--dir {Root}: this is a file, not a folder");
        }
        try
        {
            bool isNew = !Directory.Exists(Root);
            if (!isNew && !HasCluster && HasForeignEntries())
            {
                throw new OperatorException(ExitCode.WrongState,
                    $"--dir {Root}: the folder is not empty and holds no vstart cluster; choose another or empty it");
            }
            Directory.CreateDirectory(Path.Combine(Root, VstartFolder.Logs));
            Directory.CreateDirectory(Path.Combine(Root, "pids"));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            ExitCode code = failure is UnauthorizedAccessException ? ExitCode.Permission : ExitCode.Failed;
            throw new OperatorException(code, $"--dir {Root}: the folder cannot be made: {failure.Message}");
        }
    }

    /// <summary>True if the folder has entries that vstart did not make. Leftovers of an aborted attempt do not
    /// count.</summary>
    private bool HasForeignEntries() => Array.Exists(Directory.GetFileSystemEntries(Root),
        entry => Path.GetFileName(entry) is not (VstartFolder.Logs or "pids") && entry != LockFile
            && entry != Unfinished(Settings));

    /// <summary>Returns the name of a file of the folder until the file is complete.</summary>
    public static string Unfinished(string path) => path + ".new";

    /// <summary>Replaces a file as a whole. After a kill or a power cut, either the old or the new file is
    /// there.</summary>
    public static void Write(string path, string text)
    {
        string unfinished = Unfinished(path);
        using (FileStream file = File.Create(unfinished))
        {
            file.Write(System.Text.Encoding.UTF8.GetBytes(text));
            file.Flush(flushToDisk: true);
        }
        Rename(unfinished, path);
    }

    /// <summary>Gives a complete file its final name, durably. A rename changes the folder, and only an fsync of
    /// the folder makes it durable.</summary>
    public static void Rename(string unfinished, string path)
    {
        File.Move(unfinished, path, overwrite: true);
        Errno error = UringFile.SyncDirectoryOf(path);
        if (error != Errno.None) { throw OperatorException.FromErrno(error, $"{path}: the folder cannot be synced"); }
    }

    /// <summary>Deletes everything that vstart made except for the configuration, which the user may have edited.
    /// Called only when no server runs.</summary>
    public void Wipe()
    {
        foreach (string pattern in (string[])["mon.*.img", "osd.*.img", "*.new", VstartFolder.Settings, "cluster.uuid",
            "nbd.sock", KeyPlaces.FileName])
        {
            foreach (string file in Directory.GetFiles(Root, pattern)) { File.Delete(file); }
        }
        foreach (string server in Servers()) { ForgetProcess(server); } // of servers that were killed
    }

    /// <summary>Returns the process of a server by its pid file, or default if it has none.
    /// The process may have ended.</summary>
    public ProcessId ProcessOf(string server)
    {
        string path = PidFile(server);
        return File.Exists(path) && ProcessId.TryParse(SmallFile.ReadText(path, NoteBytesMax), out ProcessId id) ? id
            : default;
    }

    public void SaveProcess(string server, ProcessId id) => File.WriteAllText(PidFile(server), id + "\n");

    public void ForgetProcess(string server) => File.Delete(PidFile(server));

    /// <summary>Returns all servers with a pid file, in the order in which they are stopped:
    /// front ends, OSDs, monitors.</summary>
    public List<string> Servers()
    {
        List<string> servers = [];
        string pids = Path.Combine(Root, "pids");
        if (!Directory.Exists(pids)) { return servers; }
        foreach (string file in Directory.GetFiles(pids, "*.pid"))
        {
            servers.Add(Path.GetFileNameWithoutExtension(file));
        }
        servers.Sort((a, b) => Rank(a) != Rank(b) ? Rank(a) - Rank(b) : string.CompareOrdinal(a, b));
        return servers;
    }

    /// <summary>Returns the end of a server's log, for an error message.</summary>
    public string LogTail(string server)
    {
        if (!File.Exists(Log(server))) { return "  (no log)"; }
        string[] lines = SmallFile.ReadEnd(Log(server), NoteBytesMax).Split('\n');
        return "  " + string.Join("\n  ", lines[Math.Max(0, lines.Length - 5)..]);
    }

    private static int Rank(string server) => server.StartsWith("mon", StringComparison.Ordinal) ? 2
        : server.StartsWith("osd", StringComparison.Ordinal) ? 1 : 0;

    private string PidFile(string server) => Path.Combine(Root, "pids", server + ".pid");
}
