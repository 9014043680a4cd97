using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Nvmf.Local.Kernel;

/// <summary>Finds the users of a block device, and writes their data back. Blocks for as long as the device
/// does.</summary>
internal sealed class DeviceUsers
{
    private readonly List<string> _family;
    private readonly HashSet<string> _numbers;

    /// <param name="disk">Its name in the kernel.</param>
    public DeviceUsers(string disk)
    {
        NvmeSysfs sysfs = new();
        _family = sysfs.FamilyOf(disk);
        _numbers = [.. _family.Select(sysfs.NumberOf)];
    }

    /// <summary>Returns "major:minor" of a node; null if it is no block device.</summary>
    public static string? NumberAt(string path) =>
        Libc.stat(path, out FileStatus status) == 0 && status.IsBlockDevice ? status.NodeNumber : null;

    /// <inheritdoc cref="IMapKernel.UseOf"/>
    public string Describe()
    {
        // The kernel refuses this for mounts of all namespaces, for swap, and for stacked devices.
        int fd = Libc.open($"/dev/{_family[^1]}", Libc.O_RDONLY | Libc.O_EXCL | Libc.O_CLOEXEC, 0);
        if (fd < 0 && Libc.LastErrno == Errno.Busy)
        {
            return MountPoints("self").FirstOrDefault() is { } point ? $"it is mounted at {point}"
                : Opener() ?? "it is mounted elsewhere, or another device is built on it";
        }
        string use = Opener() ?? Loop() ?? "";
        if (fd < 0) { return use; }
        if (use.Length == 0) { _ = Libc.fsync(fd); } // a container does not see all processes
        _ = Libc.close(fd);
        return use;
    }

    /// <returns>False if some data could not be written.</returns>
    public bool Flush()
    {
        bool isWritten = true;
        // A container lacks the mounts of its host.
        List<string> points = [.. MountPoints("self"), .. MountPoints("1").Select(point => $"/proc/1/root{point}")];
        foreach (string point in points) { Sync(point, Libc.syncfs); }
        // Another container may have the last mount, or be unmounting it.
        if (points.Count == 0 && IsHeld(_family[0]))
        {
            isWritten = KernelCall.RunProgram("/bin/sync", [], TimeSpan.FromMinutes(1)) == "";
        }
        foreach (string disk in _family) { Sync($"/dev/{disk}", Libc.fsync); }
        return isWritten;

        void Sync(string path, Func<int, int> call)
        {
            int fd = Libc.open(path, Libc.O_RDONLY | Libc.O_NONBLOCK | Libc.O_CLOEXEC, 0);
            if (fd < 0) { return; }
            isWritten &= call(fd) == 0;
            _ = Libc.close(fd);
        }
    }

    private static bool IsHeld(string disk)
    {
        int fd = Libc.open($"/dev/{disk}", Libc.O_RDONLY | Libc.O_EXCL | Libc.O_CLOEXEC, 0);
        if (fd < 0) { return Libc.LastErrno == Errno.Busy; }
        _ = Libc.close(fd);
        return false;
    }

    /// <summary>Other paths are not examined: they may lie on a mount that hangs.</summary>
    private static bool IsInDev(string? path) => path?.StartsWith("/dev/", StringComparison.Ordinal) is true;

    private static string? TargetOf(string link)
    {
        try { return new FileInfo(link).LinkTarget; }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException) { return null; }
    }

    private bool IsOwn(string path) => NumberAt(path) is { } number && _numbers.Contains(number);

    private IEnumerable<string> MountPoints(string process)
    {
        foreach (string line in File.ReadAllLines($"/proc/{process}/mountinfo"))
        {
            // Btrfs shows a number of its own, so the source counts, too.
            if (line.Split(' ') is [_, _, string number, _, string point, .., string source, _]
                && (_numbers.Contains(number) || (IsInDev(source) && IsOwn(source))))
            {
                yield return new StringBuilder(point).Replace(@"\040", " ").Replace(@"\011", "\t")
                    .Replace(@"\012", "\n").Replace(@"\134", @"\").ToString();
            }
        }
    }

    private string? Opener()
    {
        foreach (string name in NvmeSysfs.NamesIn("/proc"))
        {
            if (!int.TryParse(name, CultureInfo.InvariantCulture, out int pid) || pid == Environment.ProcessId
                || !NvmeSysfs.NamesIn($"/proc/{name}/fd").Select(fd => $"/proc/{name}/fd/{fd}")
                    .Any(link => IsInDev(TargetOf(link)) && IsOwn(link)))
            {
                continue;
            }
            // udev reads every device that is new, or that a writer has just closed.
            string program = NvmeSysfs.Read($"/proc/{name}/comm");
            if (program is not ("" or "(udev-worker)" or "systemd-udevd" or "udevd"))
            {
                return $"process {name} ({program}) has it open";
            }
        }
        return null;
    }

    private string? Loop() => Array.Find(NvmeSysfs.NamesIn("/sys/block"),
        name => name.StartsWith("loop", StringComparison.Ordinal)
            && NvmeSysfs.Read($"/sys/block/{name}/loop/backing_file") is var file && IsInDev(file) && IsOwn(file))
        is { } loop ? $"/dev/{loop} is built on it" : null;
}
