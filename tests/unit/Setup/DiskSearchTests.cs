using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Setup.Disks;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

/// <summary>The search for free disks, on a folder that looks like /sys, /proc and /dev. Its disks are sparse files.
/// </summary>
public sealed class DiskSearchTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("fbdisks").FullName;
    private int _minor;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    private void Write(string path, string text)
    {
        _ = Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(_root, path))!);
        File.WriteAllText(Path.Combine(_root, path), text + "\n");
    }

    /// <summary>Adds an empty disk of 2 GiB.</summary>
    /// <param name="attributes">Files of its folder in /sys, as PATH=TEXT.</param>
    private string Add(string name, string bus = "pci0000:00", params string[] attributes)
    {
        string folder = $"devices/{bus}/block/{name}";
        string[] usual = bus == "virtual" ? [] : ["device/model=Some SSD"];
        foreach (string pair in (string[])["size=4194304", $"dev=259:{_minor++}", "ro=0", .. usual, .. attributes])
        {
            Write($"sys/{folder}/{pair.Split('=')[0]}", pair.Split('=')[1]);
        }
        _ = Directory.CreateDirectory(Path.Combine(_root, "sys/block"));
        _ = Directory.CreateSymbolicLink(Path.Combine(_root, "sys/block", name), $"../{folder}");
        _ = Directory.CreateDirectory(Path.Combine(_root, "dev"));
        using FileStream device = File.Create(Path.Combine(_root, "dev", name));
        device.SetLength(2 * Units.GiB);
        return device.Name;
    }

    private static void Put(string device, long offset, params byte[] bytes)
    {
        using FileStream file = File.OpenWrite(device);
        file.Position = offset;
        file.Write(bytes);
    }

    [Fact]
    public void Only_a_local_disk_that_is_empty_and_unused_is_free()
    {
        _ = Add("sda");
        _ = Add("sdb");
        _ = Add("sdc");
        Write("proc/self/mountinfo",
            "20 1 259:0 / / rw - ext4 /dev/root rw\n21 20 0:33 / /home rw - btrfs /dev/sdb rw");
        Write("proc/swaps", "Filename Type Size\n/dev/sdc     partition\t2097148");
        _ = Add("sdd", attributes: "sdd1/partition=1");
        _ = Add("sde", attributes: "holders/dm-0/dev=253:0");
        _ = Add("sdf", attributes: "ro=1");
        _ = Add("sdg", "pci0000:00/usb2/2-1");
        _ = Add("sdh", "platform/host6/session1");
        _ = Add("sdi", attributes: "size=2048");
        Put(Add("sdj"), 1080, 0x53, 0xEF);
        Put(Add("sdk"), Units.MiB - 1, 1);
        _ = Add("nvme0n1", attributes: "device/transport=pcie");
        _ = Add("nvme1n1", attributes: "device/transport=tcp");
        _ = Add("nvme2n1", "virtual/nvme-subsystem", "device/nvme2/transport=rdma");
        _ = Add("nvme3n1", "virtual/nvme-subsystem", "device/nvme3/transport=pcie");
        _ = Add("nvme3c3n1", attributes: "hidden=1");
        _ = Add("vda", attributes: "queue/zoned=host-managed");
        _ = Add("loop0", "virtual");
        _ = Add("dm-0", "virtual");

        List<Disk> disks = new DiskSearch(_root).List(null);
        Assert.Equal(
            [
                "nvme0n1: ", "nvme1n1: it is reached over a network", "nvme2n1: it is reached over a network",
                "nvme3n1: ", "sda: it is mounted, or swap space", "sdb: it is mounted, or swap space",
                "sdc: it is mounted, or swap space", "sdd: it has partitions", "sde: dm-0 holds it",
                "sdf: it is read-only", "sdg: it is removable", "sdh: it is reached over a network",
                "sdi: it is smaller than 1 GiB", "sdj: it is not empty: an ext2, ext3 or ext4 file system",
                "sdk: it is not empty: data that is not zero", "vda: it is zoned",
            ],
            disks.ConvertAll(disk => $"{Path.GetFileName(disk.Path)}: {disk.WhyNot}"));
        using StringWriter shown = new();
        Assert.Equal(["nvme0n1", "nvme3n1"],
            DiskChoice.Of("free", _root, null, shown).ConvertAll(disk => Path.GetFileName(disk.Path)));
        Assert.Contains("left alone: it has partitions", shown.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_signature_at_the_end_counts_and_is_cleared()
    {
        string disk = Add("sda");
        Put(disk, (2 * Units.GiB) - 8192, 0xFC, 0x4E, 0x2B, 0xA9);
        Assert.Contains("last MiB", Disk.Examine(disk, null).WhyNot, StringComparison.Ordinal);
        Put(disk, (2 * Units.GiB) - Units.MiB, 1);
        Disk.Clear(disk);
        Assert.True(Disk.Examine(disk, null).IsNew);
    }

    [Theory]
    [InlineData("dev/nvme0n1")]
    [InlineData("dev/nvme0n1p1")]
    [InlineData("link")]
    public void A_volume_of_fastblock_is_refused_when_it_is_named(string name)
    {
        string volume = Add("nvme0n1", "virtual", "device/model=fastblock", "nvme0n1p1/partition=1");
        Write("dev/nvme0n1p1", "");
        _ = File.CreateSymbolicLink(Path.Combine(_root, "link"), volume);
        Assert.Contains("is a volume of fastblock", Assert.Throws<OperatorException>(
            () => DiskChoice.Of(Path.Combine(_root, name), _root, null, TextWriter.Null)).Message,
            StringComparison.Ordinal);
        _ = Assert.Single(DiskChoice.Of(Add("sda"), _root, null, TextWriter.Null));
    }

    [Theory]
    [InlineData("free", ExitCode.NotFound, "no free disk")]
    [InlineData("ROOT/dev/sda", ExitCode.WrongState, "not empty: an XFS file system")]
    [InlineData("ROOT/dev", ExitCode.WrongState, "it is neither a regular file nor a block device")]
    [InlineData("ROOT/dev/sdz", ExitCode.NotFound, "does not exist")]
    [InlineData(",", ExitCode.Usage, "write free, none")]
    [InlineData("a\"b", ExitCode.Usage, "without quotes")]
    [InlineData("spdk:0000:01:00.0", ExitCode.Usage, "osd mkfs")]
    internal void A_choice_that_cannot_be_followed_is_refused(string choice, ExitCode code, string text)
    {
        Put(Add("sda"), 0, "XFSB"u8.ToArray());
        OperatorException refusal = Assert.Throws<OperatorException>(
            () => DiskChoice.Of(choice.Replace("ROOT", _root, StringComparison.Ordinal), _root, null, TextWriter.Null));
        Assert.Equal(code, refusal.Code);
        Assert.Contains(text, refusal.Message, StringComparison.Ordinal);
    }
}
