using System;
using System.Collections.Generic;
using static Fastblock.Roles.Setup.Doctor.DoctorReport;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary>Checks of a host that maps images: MAP. Other hosts pass.</summary>
internal sealed class MapChecks(HostSurvey host, DoctorReport report)
{
    /// <summary>Folder of the links that udev makes to the disks of guests.</summary>
    private const string Guests = "/dev/fastblock/guests";

    private const string Filter = "global_filter";

    private readonly HostFiles _files = host.Files;

    public void Run()
    {
        if (host.Servers.Count == 0) { report.Skip(Map, "no server runs on this host"); }
        if (!host.Servers.Exists(server => server.Role == "map")) { return; }
        CheckKernel();
        if (_files.Folder(Guests) is not null && _files.Folder("/etc/lvm") is not null) { CheckLvm(); }
    }

    private void CheckKernel()
    {
        if (_files.Folder("/sys/module/nvme_tcp") is null)
        {
            report.Add(Map, "the kernel has no driver for NVMe/TCP", "run 'modprobe nvme-tcp', also at each boot");
        }
        else if (_files.Line("/sys/module/nvme_core/parameters/multipath") != "Y")
        {
            report.Add(Map, "the kernel's NVMe multipath is off, so mapped images get I/O errors in a long pause",
                "boot with nvme_core.multipath=Y");
        }
    }

    private void CheckLvm()
    {
        // With this file, LVM reads only the disks that it lists.
        if (_files.Text("/etc/lvm/devices/system.devices", _ => "\n") is not null) { return; }
        string? filter = _files.Text("/etc/lvm/lvmlocal.conf", FilterIn) is { Length: > 0 } local ? local
            : _files.Text("/etc/lvm/lvm.conf", FilterIn);
        if (!HidesGuests(filter ?? ""))
        {
            report.Add(Map, "LVM reads the disks of guests, and may activate their volumes",
                $"put \"r|^{Guests}/|\" into {Filter} in /etc/lvm/lvm.conf, and accept no /dev/nvme* there");
        }
    }

    /// <summary>Cuts a configuration of LVM down to its last filter; empty if it has none.</summary>
    private static string FilterIn(string text)
    {
        text = string.Join(' ', new List<string>(text.Split('\n')).ConvertAll(line => line.Split('#')[0]));
        int start = text.LastIndexOf(Filter, StringComparison.Ordinal);
        if (start < 0) { return ""; }
        string[] parts = text[start..].Split('"');
        int end = Math.Min(2, parts.Length);
        while (end + 1 < parts.Length && parts[end].Trim() == ",") { end += 2; }
        return string.Join('"', parts[..end]) + "\"\n";
    }

    /// <summary>LVM takes a disk if the filter accepts one of its names, or rejects none. Only patterns of plain text
    /// and ".*" at their ends are understood.</summary>
    private static bool HidesGuests(string filter)
    {
        string[] parts = filter.Split('"');
        char byLink = Verdict($"{Guests}/nvme"), byNode = Verdict("/dev/nvme");
        return (byLink, byNode) is ('r', not 'a') or (not 'a', 'r');

        char Verdict(string path)
        {
            for (int i = 1; i < parts.Length; i += 2)
            {
                if (parts[i] is [char verdict, _, .. string pattern, _]
                    && path.Contains(pattern.Trim('^', '.', '*'), StringComparison.Ordinal))
                {
                    return verdict;
                }
            }
            return ' ';
        }
    }
}
