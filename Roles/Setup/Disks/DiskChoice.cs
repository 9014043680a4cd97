using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Setup.Disks;

/// <summary>The disks that --disks names: free, none, or a list.</summary>
internal static class DiskChoice
{
    public const string Free = "free";
    public const string None = "none";

    /// <summary>Returns the disks that become OSDs, or are OSDs of this cluster already. Shows them, and those that
    /// the search passes over. A named disk that cannot be used is an error.</summary>
    /// <param name="cluster">As in <see cref="Disk.Examine"/>.</param>
    /// <param name="mayFindNone">True for a host that has joined before: the command then only starts its
    /// servers.</param>
    public static List<Disk> Of(string choice, string root, Guid? cluster, TextWriter shown, bool mayFindNone = false)
    {
        List<Disk> disks = choice == None ? [] : choice == Free ? new DiskSearch(root).List(cluster)
            : Named(choice, root, cluster);
        TextTable table = new("DISK", "SIZE", "MODEL", "USE");
        foreach (Disk disk in disks)
        {
            table.Add(disk.Path, SizeText.Format(disk.SizeBytes), disk.Model.Length > 0 ? disk.Model : "-",
                disk.WhyNot is { } why ? $"left alone: {why}"
                    : disk.Label is { } label ? $"is osd.{label.NodeId}" : "becomes an OSD");
        }
        if (disks.Count > 0) { table.WriteTo(shown); }
        disks = disks.FindAll(disk => disk.WhyNot is null);
        return disks.Count > 0 || choice == None || mayFindNone ? disks : throw new OperatorException(ExitCode.NotFound,
            "this host has no free disk: name disks or files with --disks PATH,PATH, or go on with --disks none");
    }

    private static List<Disk> Named(string list, string root, Guid? cluster)
    {
        List<Disk> disks = [];
        foreach (string word in list.Split(',', StringSplitOptions.TrimEntries))
        {
            if (word.Length == 0 || !NoteFile.CanHold(word))
            {
                throw new OperatorException(ExitCode.Usage,
                    "--disks: write free, none, or paths with commas between them and without quotes, \\ or $");
            }
            if (SpdkName.IsMeant(word))
            {
                throw new OperatorException(ExitCode.Usage,
                    $"--disks {word}: add disks of SPDK afterwards, with 'fastblock osd mkfs'");
            }
            string path = Path.GetFullPath(word);
            if (!Path.Exists(path))
            {
                throw new OperatorException(ExitCode.NotFound,
                    $"--disks: {path} does not exist; 'lsblk' lists the disks, and 'truncate -s 20G FILE' "
                        + "makes a file");
            }
            if (new DiskSearch(root).IsVolume(path))
            {
                throw new OperatorException(ExitCode.WrongState,
                    $"--disks: {path} is a volume of fastblock: name a disk of this host");
            }
            Disk disk = Disk.Examine(path, cluster);
            if (disk.WhyNot is { } why)
            {
                throw new OperatorException(ExitCode.WrongState, $"--disks: {path} cannot be used: {why}. If its data "
                    + "is not needed any more, 'blkdiscard' clears a disk");
            }
            if (!disks.Exists(other => other.Path == path)) { disks.Add(disk); }
        }
        return disks;
    }
}
