using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Local;

/// <summary>The files of a host.</summary>
/// <param name="Root">Absolute path of the folder with etc, var and run; "/" on a real host.</param>
internal sealed record HostLayout(string Root)
{
    public const UnixFileMode ForOwner = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    public const UnixFileMode ForServers = ForOwner | UnixFileMode.GroupRead;
    public const UnixFileMode ForAll = ForServers | UnixFileMode.OtherRead;

    private const UnixFileMode OpenFolder =
        ForAll | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>errno of a lock that another process holds. .NET gives it to the exception as HResult.</summary>
    private const int LockedHResult = 11;

    public bool IsSystem => Root == "/";
    public string Etc => Path.Combine(Root, "etc/fastblock");
    public string Lib => Path.Combine(Root, "var/lib/fastblock");
    public string Logs => Path.Combine(Root, "var/log/fastblock");
    public string Run => Path.Combine(Root, "run/fastblock-setup");

    public string Config => Path.Combine(Etc, "fastblock.toml");
    public string AdminKey => Path.Combine(Etc, KeyPlaces.FileName);
    public string HostKey => Path.Combine(Etc, KeyPlaces.HostFileName);
    public string WorkerKey => Path.Combine(Etc, "worker.key");
    public string MetricsToken => Path.Combine(Etc, "metrics.token");
    public string MetricsTls => Path.Combine(Etc, "metrics-tls");
    public string MetricsAuthority => Path.Combine(MetricsTls, "ca-cert.pem");
    public string MetricsCertificate => Path.Combine(MetricsTls, "server-cert.pem");
    public string MetricsKey => Path.Combine(MetricsTls, "server-key.pem");
    public string State => Path.Combine(Etc, "host.state");
    public string MonStore => Path.Combine(Lib, MonDevice.FileName);

    /// <summary>Options that give a new monitor room for 200,000 images with labels, unless the file system is
    /// small.</summary>
    public string[] NewMonStoreSize => new DriveInfo(Lib).AvailableFreeSpace >= 32 * Units.GiB ? ["--size", "1G"] : [];


    /// <summary>The store of a removed monitor, after a new one has replaced it.</summary>
    public string OldMonStore => $"{MonStore}.old";

    public string Mons => Path.Combine(Lib, "mons");

    /// <summary>Notes of a restart that has not finished. They end with a reboot, which restarts everything.</summary>
    public string Restart => Path.Combine(Run, "restart");

    /// <summary>Returns the file with the device and the options of a server.</summary>
    public string EnvironmentOf(Server server) => Path.Combine(Etc, $"{server.Name.Replace('.', '-')}.env");

    /// <summary>Returns the file with the process of a server that runs without systemd.</summary>
    public string PidOf(Server server) => Path.Combine(Logs, $"{server.Name}.pid");

    /// <summary>Returns the name that a file has until it is complete.</summary>
    public static string DraftOf(string path) => path + ".new";

    /// <summary>Makes a folder that every user may enter, whatever the umask is. An existing one stays as it is.
    /// </summary>
    public static void MakeFolder(string path)
    {
        if (Directory.Exists(path)) { return; }
        MakeFolder(Path.GetDirectoryName(path)!);
        _ = Directory.CreateDirectory(path);
        File.SetUnixFileMode(path, OpenFolder);
        DurableFile.SyncFolderOf(path);
    }

    /// <summary>Replaces a file as a whole, durably.</summary>
    public static void Write(string path, string text, UnixFileMode mode) =>
        DurableFile.Write(path, DraftOf(path), text, mode);

    /// <summary>Gives a draft its final name, durably.</summary>
    public static void Complete(string path) => DurableFile.Rename(DraftOf(path), path);

    /// <summary>Deletes a file and its draft, durably. They need not exist.</summary>
    public static void Delete(string path)
    {
        if (!Directory.Exists(Path.GetDirectoryName(path))) { return; }
        File.Delete(DraftOf(path));
        File.Delete(path);
        DurableFile.SyncFolderOf(path);
    }

    /// <summary>Locks a file. Only its owner can open it, so no other user can hold the lock.</summary>
    public static FileStream LockFile(string path) => new(path, new FileStreamOptions
    {
        Mode = FileMode.OpenOrCreate,
        Access = FileAccess.ReadWrite,
        Share = FileShare.None,
        UnixCreateMode = ForOwner,
    });

    /// <summary>Takes the lock that lets one command at a time change this host. It ends with the process, and
    /// children do not inherit it.</summary>
    public IDisposable Lock()
    {
        MakeFolder(Run);
        try { return LockFile(Path.Combine(Run, "lock")); }
        catch (IOException locked) when (locked.HResult == LockedHResult)
        {
            throw new OperatorException(ExitCode.WrongState,
                "another 'fastblock init', 'join', 'leave', 'restart' or 'osd remake' is at work on this host: "
                    + "wait for its end");
        }
    }
}
