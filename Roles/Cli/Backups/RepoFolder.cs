using System;
using System.Globalization;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>Prepares the folder of a repository for the workers, which have their own user and hosts. Blocks.</summary>
internal static class RepoFolder
{
    private const string WorkerUser = "fastblock-worker", WorkerKey = "/etc/fastblock/worker.key";
    private const uint OwnerOnly = 0b111_000_000, OthersWrite = 0b000_010_010, OthersSearch = 0b000_001_001;
    private const int CurrentFolder = -100;

    /// <summary>The folders that the worker's unit hides, or makes read-only.</summary>
    private static readonly string[] Closed = ["/home", "/root", "/tmp", "/var/tmp", "/usr", "/boot", "/etc"];

    /// <summary>True if a path lies in a folder by its text, or through links. Neither has to exist.</summary>
    public static bool IsIn(string path, string folder) =>
        $"{WithoutLinks(path)}/".StartsWith($"{WithoutLinks(folder)}/", StringComparison.Ordinal)
        || $"{path}/".StartsWith($"{folder}/", StringComparison.Ordinal);

    /// <summary>Makes the folder, but not its parent, which may be a missing mount. Root gives an empty one to the
    /// worker's user.</summary>
    public static void Make(string folder)
    {
        Errno error = Directory.Exists(folder) || Libc.mkdirat(CurrentFolder, folder, OwnerOnly) == 0 ? Errno.None
            : Libc.LastErrno;
        if (error is not Errno.None)
        {
            throw error is not Errno.NotFound ? OperatorException.FromErrno(error, $"{folder} cannot be made")
                : new(ExitCode.NotFound, $"{Path.GetDirectoryName(folder)} does not exist: mount or make it");
        }
        DurableFile.SyncFolderOf(folder);
        if (Libc.geteuid() == 0 && StatusOf(folder).Owner == 0 && FindWorker() is (uint user, uint group)
            && Directory.EnumerateFileSystemEntries(folder).All(path => Path.GetFileName(path) == "lost+found"))
        {
            _ = Libc.lchown($"{folder}/.", user, group); // an NFS server may refuse, which WhyClosed reports
        }
    }

    /// <returns>Null unless this host's worker service is known to lack access.</returns>
    public static string? WhyClosed(string folder)
    {
        if (!File.Exists(WorkerKey) || FindWorker() is not (uint user, _)) { return null; }
        if (Array.Find(Closed, one => IsIn(folder, one)) is { } closed)
        {
            return $"the worker's service cannot write below {closed}: use a folder below /mnt or /srv";
        }
        for (string? at = folder; at is not null; at = Path.GetDirectoryName(at))
        {
            FileStatus status = StatusOf(at);
            if (status.Owner == user || (status.Mode & (at == folder ? OthersWrite : OthersSearch)) != 0) { continue; }
            return $"the worker's user cannot write to {folder}: run "
                + $"'{(at == folder ? $"chown -R {WorkerUser}:" : "chmod o+x")} {ShellText.Quote(at)}'";
        }
        return null;
    }

    public static bool IsOnRoot(string folder) => StatusOf(folder).Device == StatusOf("/").Device;

    /// <summary>True if the folder is on no network file system.</summary>
    public static bool IsLocal(string folder) =>
        IsOnRoot(folder) || new DriveInfo(folder).DriveType is DriveType.Fixed or DriveType.Ram or DriveType.Removable;

    private static unsafe string WithoutLinks(string path)
    {
        const int MaxPathBytes = 4096;
        sbyte* real = stackalloc sbyte[MaxPathBytes];
        for (string? at = path; at is not null; at = Path.GetDirectoryName(at))
        {
            if (Libc.realpath(at, real) is not null) { return Path.Join(new string(real), path[at.Length..]); }
        }
        return path;
    }

    private static FileStatus StatusOf(string path) => Libc.stat(path, out FileStatus status) == 0 ? status
        : throw OperatorException.FromErrno(Libc.LastErrno, $"the folder {path} cannot be read");

    private static (uint User, uint Group)? FindWorker() => File.Exists("/etc/passwd")
        && File.ReadLines("/etc/passwd").Select(line => line.Split(':')).FirstOrDefault(row => row[0] == WorkerUser)
            is [_, _, string first, string second, ..]
        && uint.TryParse(first, CultureInfo.InvariantCulture, out uint user)
        && uint.TryParse(second, CultureInfo.InvariantCulture, out uint group) ? (user, group) : null;
}
