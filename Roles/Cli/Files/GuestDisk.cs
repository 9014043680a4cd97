using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Files;

/// <summary>The file systems of a backup, mounted by guestfish. Paths and devices are raw texts.</summary>
internal sealed class GuestDisk(Guestfish fish, string backup, Action<string> warn)
{
    /// <summary>Name of the NBD socket in the working folder of guestfish.</summary>
    public const string Socket = "nbd";

    /// <summary>Mount points of the guest's fstab that are not mounted here, such as those of other volumes.</summary>
    private string[] _absent = [];

    /// <summary>The device that is mounted at the root.</summary>
    private string _root = "";

    /// <summary>Boots the appliance. Since the drive is read-only, libguestfs puts an overlay on it. That takes the
    /// writes with which each mount replays its journal.</summary>
    public void Open(int sectorBytes)
    {
        // The socket's path is relative, because guestfish would split one with spaces into several servers.
        _ = fish.Ask($"add-drive \"\" readonly:true format:raw protocol:nbd server:unix:{Socket} "
            + $"blocksize:{sectorBytes}");
        try { _ = fish.Ask("run"); }
        catch (OperatorException error)
        {
            throw new OperatorException(error.Code,
                $"{error.Message.TrimEnd('.')}. 'libguestfs-test-tool' shows why its appliance does not start");
        }
    }

    /// <param name="chosen">The value of --filesystem; null = the only system, or else the only file system.</param>
    public void Mount(string? chosen)
    {
        if (chosen is null && Lines(fish.Try("inspect-os")) is [string root])
        {
            MountSystem(root);
            return;
        }
        MountRoot(Choose(chosen));
    }

    /// <summary>Finds a regular file or a folder. Symbolic links are followed within the guest.</summary>
    public GuestFile Find(string path)
    {
        string real = fish.Try("realpath", path);
        RequirePresent(real.Length > 0 ? real : path);
        if (real.Length == 0)
        {
            // A path that cannot be resolved may also be a sign of a corrupt file system, for which this throws.
            _ = fish.Ask("is-file", path, "followsymlinks:true");
            throw new OperatorException(ExitCode.NotFound,
                $"'{backup}' has no {Guestfish.Shown(path)} (/ is {Guestfish.Shown(_root)})");
        }
        ILookup<string, string> status = Pairs(fish.Ask("statns", real)).ToLookup(one => one.Key, one => one.Value);
        GuestFile file = new(real, Number("st_mode"), Number("st_size"), Number("st_mtime_sec"));
        if (!file.IsFolder && !file.IsRegular)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"{Guestfish.Shown(path)} in '{backup}' is neither a regular file nor a folder");
        }
        foreach (string point in _absent.Where(point => IsWithin(point, real)))
        {
            warn($"the file system that the guest mounts at {Guestfish.Shown(point)} is left out");
        }
        return file;

        long Number(string name) =>
            long.TryParse(status[name].FirstOrDefault(), CultureInfo.InvariantCulture, out long value) ? value
                : throw new OperatorException(ExitCode.Failed, $"guestfish reports no {name}");
    }

    private static string[] Lines(string answer) => answer.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Parses lines of the form "key: value".</summary>
    private static IEnumerable<(string Key, string Value)> Pairs(string answer) => Lines(answer)
        .Select(line => line.Split(": ", 2)).Where(parts => parts.Length == 2).Select(parts => (parts[0], parts[1]));

    private static bool IsWithin(string path, string folder) =>
        (path + "/").StartsWith(folder.TrimEnd('/') + "/", StringComparison.Ordinal);

    private void MountRoot(string device)
    {
        _root = device;
        if (fish.Try("vfs-type", device) == "ntfs")
        {
            throw new OperatorException(ExitCode.WrongState, $"'{backup}' has NTFS, whose journal only Windows "
                + "replays: restore the image, and attach it to a guest");
        }
        _ = fish.Ask("mount-ro", device, "/");
    }

    private void MountSystem(string root)
    {
        MountRoot(root);
        // Inspection silently omits the file systems of other disks, so only the fstab itself tells what is missing.
        Fstab fstab = new(Lines(fish.Try("head-n", "1000", "/etc/fstab")));
        foreach ((string point, string device) in
            Pairs(fish.Ask("inspect-get-mountpoints", root)).OrderBy(one => one.Key.Length))
        {
            if (point != "/" && fstab.IsSureOf(point)) { _ = fish.Try("mount-ro", device, point); }
        }
        string[] mounted = ["/", .. Pairs(fish.Ask("mountpoints")).Select(one => Resolve(one.Value))];
        _absent = [.. fstab.Points.Select(Resolve).Except(mounted)];

        string Resolve(string point) => fish.Try("realpath", point) is [_, ..] real ? real : point;
    }

    /// <summary>Refuses what lies beneath an unused mount point: an empty folder, or old files that the guest does not
    /// see.</summary>
    private void RequirePresent(string path)
    {
        if (Array.Find(_absent, point => IsWithin(path, point)) is not { } absent) { return; }
        throw new OperatorException(ExitCode.NotFound, $"the guest mounts a file system at {Guestfish.Shown(absent)} "
            + $"that is not in '{backup}', or cannot be mounted. Name the backup of its volume, or give --filesystem "
            + $"with one of these, and a path within it:{Describe(FileSystems())}");
    }

    private List<(string Device, string Type)> FileSystems() =>
        [.. Pairs(fish.Ask("list-filesystems")).Where(one => one.Value is not ("swap" or "unknown"))];

    private string Choose(string? chosen)
    {
        List<(string Device, string Type)> all = FileSystems();
        if (all.Count == 0)
        {
            throw new OperatorException(ExitCode.WrongState, $"'{backup}' has no file system that guestfish can "
                + "read. It may be encrypted by the guest, or span several images");
        }
        if (chosen is null)
        {
            return all.Count == 1 ? all[0].Device : throw new OperatorException(ExitCode.Usage,
                $"'{backup}' has several file systems. Choose one with --filesystem:{Describe(all)}");
        }
        return all.Exists(one => one.Device == chosen) ? chosen : throw new OperatorException(ExitCode.NotFound,
            $"'{backup}' has no file system {Guestfish.Shown(chosen)}, but these:{Describe(all)}");
    }

    private string Describe(List<(string Device, string Type)> all) => string.Concat(all.Select(one =>
    {
        string text = $"{one.Device}  {one.Type}";
        if (long.TryParse(fish.Try("blockdev-getsize64", one.Device), CultureInfo.InvariantCulture, out long bytes))
        {
            text += $", {SizeText.Format(bytes)}";
        }
        if (fish.Try("vfs-label", one.Device) is { Length: > 0 } label) { text += $", label {label}"; }
        return $"\n  {Guestfish.Shown(text)}";
    }));
}
