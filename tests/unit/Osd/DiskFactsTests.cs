using System;
using System.IO;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Commands;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>Goal: an OSD names its disk as the label on that disk does, whichever driver has it.</summary>
public sealed class DiskFactsTests : IDisposable
{
    private readonly string _sys = Directory.CreateTempSubdirectory("fastblock-sys-").FullName;

    public void Dispose() => Directory.Delete(_sys, recursive: true);

    [Theory]
    [InlineData("nvme1n1", "", "0", "device/serial", "S4EW123     \n", "nvme")]
    [InlineData("nvme1n1", "nvme1n1p2", "0", "device/serial", "S4EW123\n", "nvme")]
    [InlineData("sda", "sda1", "1", "device/vpd_pg80", "\0\0\0(   S4EW123", "hdd")]
    [InlineData("vdb", "", "0", "serial", "S4EW123", "ssd")]
    public void Disks_and_their_partitions_are_described(string disk, string part, string turns, string attribute,
        string serial, string wanted)
    {
        Write($"{disk}/queue/rotational", turns + "\n");
        Write($"{disk}/device/model", "Some Disk 1TB   \n");
        Write($"{disk}/{attribute}", serial);
        if (part.Length > 0) { Write($"{disk}/{part}/partition", "1\n"); }
        string link = Directory.CreateSymbolicLink(Path.Combine(_sys, "link"), Path.Combine(disk, part)).FullName;
        Assert.Equal(new DiskRecord { Model = "Some Disk 1TB", Serial = "S4EW123" },
            DiskFacts.Describe(link, out string found));
        Assert.Equal(wanted, found);
    }

    [Fact]
    public void A_file_on_no_disk_has_its_path_and_no_class()
    {
        Write("osd.img", "");
        string path = Path.Combine(_sys, "osd.img");
        Assert.Equal((new DiskRecord { Path = path }, ""), (DiskFacts.Of(path, out string found, _sys), found));
    }

    private void Write(string name, string text)
    {
        _ = Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(_sys, name))!);
        File.WriteAllText(Path.Combine(_sys, name), text);
    }
}
