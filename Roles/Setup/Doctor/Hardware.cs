using System;
using System.Collections.Generic;
using System.IO;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary>Finds disks and network cards in /sys. Each is named by its folder there.</summary>
internal sealed class Hardware(HostFiles host)
{
    /// <summary>Layers of device mapper, RAID, bonds and VLANs that are followed.</summary>
    private const int MaxLayers = 8;

    public static string NameOf(string folder) => Path.GetFileName(folder);

    /// <summary>Returns the disks beneath a block device or a file.</summary>
    public List<string> DisksOf(string device)
    {
        List<string> disks = [];
        if (host.Resolve(device) is not { } real) { return disks; }
        string? folder = real.StartsWith("/dev/", StringComparison.Ordinal) ? BlockFolder(real) : null;
        AddDisks(folder ?? FileSystemOf(real), disks, MaxLayers);
        return disks;
    }

    /// <summary>Returns the folder of the PCI device that "spdk:ADDRESS" names; null for other devices.</summary>
    public string? SpdkDisk(string device)
    {
        if (device.Split(':', 2) is not ["spdk", string rest]) { return null; }
        string address = rest.Split('/')[0].ToLowerInvariant();
        return host.Folder($"/sys/bus/pci/devices/{address}") ?? host.Folder($"/sys/bus/pci/devices/0000:{address}");
    }

    /// <summary>Returns the cards beneath a network interface.</summary>
    public List<string> CardsOf(string name)
    {
        List<string> cards = [];
        AddCards(host.Folder($"/sys/class/net/{name}"), cards, MaxLayers);
        return cards;
    }

    /// <summary>Returns the folder of a disk's NVMe controller; null if the disk is of another kind.</summary>
    public string? ControllerOf(string disk)
    {
        string? parent = NameOf(disk).StartsWith("nvme", StringComparison.Ordinal) ? HostFiles.Parent(disk) : null;
        if (parent is null || IsController(NameOf(parent))) { return parent; }
        // With the kernel's multipath a disk lies in its subsystem, beside links to the controllers.
        return host.Names(parent).Find(IsController) is { } name ? host.Folder($"{parent}/{name}") : null;
    }

    /// <summary>Returns a line of the nearest device that has it, on the way from a disk or card to its bus.</summary>
    public string? Inherited(string folder, string file)
    {
        for (string at = ControllerOf(folder) ?? folder; at.Length > "/sys/devices".Length; at = HostFiles.Parent(at))
        {
            if (host.Line($"{at}/{file}") is { } line) { return line; }
        }
        return null;
    }

    private static bool IsController(string name) =>
        name.StartsWith("nvme", StringComparison.Ordinal) && HostFiles.NumberOf(name["nvme".Length..]) >= 0;

    private string? BlockFolder(string node) => host.Folder($"/sys/class/block/{NameOf(node)}");

    /// <summary>Returns the block device of the file system that holds a path.</summary>
    private string? FileSystemOf(string path)
    {
        string best = "";
        string[] found = [];
        foreach (string line in host.Text("/proc/1/mountinfo", OnlyPlaces)?.Split('\n') ?? [])
        {
            string[] fields = line.Split(' ');
            if (fields.Length < 5) { continue; }
            string point = fields[4].Replace(@"\040", " ", StringComparison.Ordinal).TrimEnd('/') + "/";
            if (point.Length >= best.Length && path.StartsWith(point, StringComparison.Ordinal))
            {
                (best, found) = (point, fields);
            }
        }
        if (found.Length == 0) { return null; }
        // Btrfs has a device number of its own, but names its disk.
        return host.Folder($"/sys/dev/block/{found[2]}") ?? (found[^1].StartsWith('/')
            && host.Resolve(found[^1]) is { } source ? BlockFolder(source) : null);
    }

    /// <summary>Cuts each mount down to its first five fields and, for a device, its source. Options and other sources
    /// may name users and servers.</summary>
    private static string OnlyPlaces(string mounts)
    {
        List<string> lines = [];
        foreach (string line in mounts.Split('\n'))
        {
            string[] fields = line.Split(' ');
            if (fields.Length < 5) { continue; }
            string? source = Array.Find(fields[5..], field => field.StartsWith("/dev/", StringComparison.Ordinal));
            lines.Add($"{string.Join(' ', fields[..5])} {source ?? "-"}\n");
        }
        return string.Concat(lines);
    }

    private void AddDisks(string? folder, List<string> disks, int layers)
    {
        if (folder is null || layers == 0) { return; }
        if (host.Line($"{folder}/partition") is not null) { folder = HostFiles.Parent(folder); }
        List<string> lower = host.Names($"{folder}/slaves");
        foreach (string name in lower) { AddDisks(host.Folder($"{folder}/slaves/{name}"), disks, layers - 1); }
        if (lower.Count == 0 && !disks.Contains(folder)) { disks.Add(folder); }
    }

    private void AddCards(string? folder, List<string> cards, int layers)
    {
        if (folder is null || layers == 0) { return; }
        foreach (string name in host.Names(folder, "lower_"))
        {
            AddCards(host.Folder($"{folder}/{name}"), cards, layers - 1);
        }
        if (!folder.Contains("/virtual/", StringComparison.Ordinal) && !cards.Contains(folder)) { cards.Add(folder); }
    }
}
