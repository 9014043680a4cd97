using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Csi.Node;

/// <summary>A line of the kernel's table of mounts. The table answers even if a file system hangs or has
/// failed.</summary>
/// <param name="Number">MAJOR:MINOR of the file system.</param>
/// <param name="Root">The part of the file system that is mounted.</param>
internal sealed record MountEntry(string Number, string Root, string Point, string Type, bool IsReadOnly)
{
    public static List<MountEntry> All()
    {
        List<MountEntry> all = [];
        foreach (string line in File.ReadAllText("/proc/self/mountinfo").Split('\n'))
        {
            if (line.Split(' ') is not [_, _, { } number, { } root, { } point, { } flags, .. { } rest]) { continue; }
            all.Add(new MountEntry(number, Unescape(root), Unescape(point), rest[Array.IndexOf(rest, "-") + 1],
                flags.StartsWith("ro", StringComparison.Ordinal)));
        }
        return all;
    }

    /// <summary>Returns the uppermost mount at a path.</summary>
    public static MountEntry? At(string path) => All().FindLast(one => one.IsAt(path));

    /// <summary>Checks the path of a call, at which something is to be mounted or unmounted.</summary>
    public static string RequirePath(string path, string name)
    {
        path = Refusal.Required(path, name).TrimEnd('/');
        return path.StartsWith('/') && !path.Contains('\0') && Path.GetFileName(path) is not ("." or "..")
            && new FileInfo(path).LinkTarget is null ? path
            : throw Refusal.Invalid($"the {name} must be absolute, and no symbolic link");
    }

    public static void Unmount(string path)
    {
        Errno error = MountCalls.Unmount(path);
        if (error != Errno.None) { throw OperatorException.FromErrno(error, $"{path} was not unmounted"); }
    }

    /// <summary>Ends the copies of a mount in containers that no unmount reaches, such as those with a private view of
    /// the node's root. The kernel drops them with their folder, so that is replaced, if it is empty.</summary>
    public static void DropCopies(string path)
    {
        if (!Directory.Exists(path)) { return; }
        string fresh = $"{path}.fastblock";
        try
        {
            // In one step: without the folder, kubelet takes a block volume as unstaged.
            Directory.CreateDirectory(fresh, File.GetUnixFileMode(path));
            if (MountCalls.Replace(path, fresh) != Errno.None) { Directory.Delete(fresh); }
        }
        catch (IOException)
        {
            // A node with a full disk must still unstage. If a copy is left, the map service refuses.
        }
    }

    /// <summary>Compares the folders themselves: links and bind mounts give kubelet's folder several paths.</summary>
    public bool IsAt(string path) => Point == path || (Path.GetFileName(Point) == Path.GetFileName(path)
        && Libc.stat(Path.GetDirectoryName(Point) ?? "", out FileStatus own) == 0
        && Libc.stat(Path.GetDirectoryName(path) ?? "", out FileStatus other) == 0
        && own.Device == other.Device && own.Inode == other.Inode);

    /// <summary>True if the file of a device is mounted here.</summary>
    public bool Shows(string device) => Path.GetFileName(Root) == Path.GetFileName(device) && Point != device
        && Libc.stat(Point, out FileStatus status) == 0 && status.IsBlockDevice;

    private static string Unescape(string path) =>
        path.Replace(@"\040", " ").Replace(@"\011", "\t").Replace(@"\012", "\n").Replace(@"\134", @"\");
}
