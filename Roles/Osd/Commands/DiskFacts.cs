using System;
using System.IO;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Osd.Commands;

/// <summary>Asks the kernel which physical disk an OSD lies on, for the operator who has to pull it.</summary>
internal static class DiskFacts
{
    private const int AttributeBytesMax = 4096;

    /// <param name="device">As given to the OSD. A file is described by the disk of its file system.</param>
    /// <param name="sys">The folder of sysfs.</param>
    /// <param name="deviceClass">nvme, ssd or hdd; empty = the kernel does not tell.</param>
    public static DiskRecord Of(string device, out string deviceClass, string sys = "/sys")
    {
        deviceClass = SpdkName.IsMeant(device) ? "nvme" : "";
        if (Libc.stat(device, out FileStatus status) != 0) { return new DiskRecord { Path = Shown(device) }; }
        string path = new FileInfo(device).ResolveLinkTarget(returnFinalTarget: true)?.FullName
            ?? Path.GetFullPath(device);
        (ulong major, ulong minor) = ((status.Device >> 8) & 0xFFF,
            (status.Device & 0xFF) | ((status.Device >> 12) & 0xFFF00));
        DiskRecord disk = Describe(status.IsBlockDevice ? $"{sys}/class/block/{Path.GetFileName(path)}"
            : $"{sys}/dev/block/{major}:{minor}", out deviceClass);
        disk.Path = Shown(path);
        return disk;
    }

    /// <param name="block">The folder of a disk or a partition in sysfs, or a link to it.</param>
    internal static DiskRecord Describe(string block, out string deviceClass)
    {
        deviceClass = "";
        if (!Directory.Exists(block)) { return new DiskRecord(); }
        block = new DirectoryInfo(block).ResolveLinkTarget(returnFinalTarget: true)?.FullName ?? block;
        if (File.Exists(Path.Combine(block, "partition"))) { block = Path.GetDirectoryName(block)!; }
        deviceClass = Path.GetFileName(block).StartsWith("nvme", StringComparison.Ordinal) ? "nvme"
            : Read("queue/rotational") switch { "0" => "ssd", "1" => "hdd", _ => "" };
        // NVMe and virtio have an attribute. SCSI and SATA have a page with a header of four bytes.
        string serial = Read("device/serial") + Read("serial");
        return new DiskRecord
        {
            Model = Read("device/model"),
            Serial = serial.Length > 0 ? serial : Read("device/vpd_pg80", skip: 4),
        };

        string Read(string name, int skip = 0)
        {
            try
            {
                byte[] bytes = SmallFile.ReadBytes(Path.Combine(block, name), AttributeBytesMax);
                return Shown(Encoding.ASCII.GetString(bytes.AsSpan(Math.Min(skip, bytes.Length))));
            }
            catch (Exception missing) when (missing is IOException or UnauthorizedAccessException)
            {
                return "";
            }
        }
    }

    /// <summary>Returns a text as the monitors take it: printable, and its end if it is too long.</summary>
    private static string Shown(string text)
    {
        string plain = new string(Array.ConvertAll(text.ToCharArray(), c => c is > ' ' and < '\x7F' ? c : ' ')).Trim();
        return plain[Math.Max(0, plain.Length - ClusterLimits.MaxTextChars)..];
    }
}
