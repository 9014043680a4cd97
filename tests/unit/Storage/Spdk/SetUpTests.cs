using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Spdk;
using Fastblock.Storage.Device;
using Fastblock.Storage.Spdk;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Spdk;

/// <summary>Names of disks, and the steps of the set-up, in a folder that stands for the machine.</summary>
public sealed class SetUpTests : IDisposable
{
    private const string Address = "0000:5e:00.0", Devices = "/sys/bus/pci/devices", Disk = $"{Devices}/{Address}";
    private const string Group = "/sys/kernel/iommu_groups/17";

    private readonly string _root = Directory.CreateTempSubdirectory("fastblock-test-").FullName;

    public SetUpTests()
    {
        Write($"{Disk}/class", "0x010802");
        Write($"{Disk}/config", "");
        Write("/dev/vfio/17", "");
        Write("/proc/self/limits", "Max open files 1024 1024 files\nMax locked memory   unlimited   unlimited   bytes");
        Write("/proc/self/status", "CapEff:\t0000000000000000\nCapBnd:\t000001ffffffffff");
        Link($"{Group}/devices/{Address}", Disk);
        Link($"{Disk}/iommu_group", Group);
        Link($"{Disk}/driver", "/vfio-pci");
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("spdk:0000:5e:00.0", Address, 1, null)]
    [InlineData("spdk:5E:00.0/2", Address, 2, null)]
    [InlineData("spdk:10000:01:00.0/blob=osd-3.a_b", "10000:01:00.0", 1, "osd-3.a_b")]
    [InlineData("spdk:0000:5e:00.0/7/blob=7", Address, 7, "7")]
    public void A_name_has_its_parts(string path, string address, uint number, string? blob)
    {
        SpdkName name = SpdkName.Parse(path);
        Assert.Equal((address, number, blob), (name.Address, name.Namespace, name.Blob));
    }

    [Theory]
    [InlineData("")]
    [InlineData("/dev/nvme0n1")]
    [InlineData("0000:5e:00")]
    [InlineData("0000:5e:00.0 -x")]
    [InlineData("0000:5e:00.0/")]
    [InlineData("0000:5e:00.0/0")]
    [InlineData("0000:5e:00.0/4294967295")]
    [InlineData("0000:5e:00.0/1/2")]
    [InlineData("0000:5e:00.0/blob=")]
    [InlineData("0000:5e:00.0/blob=a/1")]
    [InlineData("0000:5e:00.0/blob=a b")]
    [InlineData("0000:5e:00.0/blob=0123456789012345678901234567890123456789012345678901234567890123")]
    public void A_malformed_name_is_refused(string rest) =>
        Assert.Equal(Errno.Invalid, Assert.Throws<SpdkException>(() => SpdkName.Parse("spdk:" + rest)).Error);

    [Fact]
    public void Another_version_of_the_library_is_found()
    {
        Write("/lib/libspdk_nvme.so", "");
        Write("/lib/libspdk_nvme.so.18.0", "");
        Assert.Null(SpdkLibraries.FindOtherVersion($":{_root}/none:{_root}/lib"));
        Write("/lib/libspdk_nvme.so.15.0", "");
        Assert.Equal($"{_root}/lib/libspdk_nvme.so.15.0", SpdkLibraries.FindOtherVersion($"{_root}/lib"));
    }

    [Fact]
    public void An_IOMMU_spares_huge_pages_unless_it_is_narrow()
    {
        Write($"{Disk}/iommu/intel-iommu/cap", "d2008c222f0606");
        Open().Dispose();
        Write($"{Disk}/iommu/intel-iommu/cap", "d2008c22260206");
        Write("/sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages", "17");
        Refused("needs 36 MiB of huge pages, and 34 MiB are free: raise vm.nr_hugepages by 1");
        Write("/sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages", "18");
        using PciDisk disk = Open();
        Assert.True(disk is { HasIommu: true, NeedsHugePages: true });
    }

    [Fact]
    public void The_driver_and_the_IOMMU_are_named()
    {
        Link($"{Disk}/driver", "/nvme");
        Refused($"mounted file systems: hand it over with 'driverctl set-override {Address} vfio-pci'");
        Link($"{Disk}/driver", "/vfio-pci");
        Write($"{Group}/name", "vfio-noiommu");
        Refused("--unsafe-no-iommu");
        File.Delete($"{_root}{Disk}/iommu_group");
        File.Delete($"{_root}{Disk}/driver");
        Refused("has no driver: switch the IOMMU on");
    }

    [Fact]
    public void A_group_may_have_bridges_but_no_other_devices()
    {
        Link($"{Group}/devices/0000:5d:00.0/driver", "/pcieport");
        Open().Dispose();
        Link($"{Group}/devices/0000:5f:00.0/driver", "/ixgbe");
        Refused("shares IOMMU group 17 with 0000:5f:00.0, which the driver ixgbe has");
    }

    [Fact]
    public void Locked_memory_needs_a_limit_or_the_capability()
    {
        Write("/proc/self/limits", "Max locked memory         8388608              8388608              bytes");
        Refused("may lock 8 MiB: set LimitMEMLOCK=infinity");
        Write("/proc/self/status", "CapEff:\t0000000000004000\nCapBnd:\t0");
        Open().Dispose();
    }

    [Fact]
    public void Without_an_IOMMU_the_disk_is_locked_here()
    {
        Link($"{Disk}/driver", "/uio_pci_generic");
        Write("/sys/kernel/mm/hugepages/hugepages-1048576kB/free_hugepages", "1");
        using (Open(allowsNoIommu: true))
        {
            Assert.Equal(Errno.Busy, Assert.Throws<SpdkException>(() => Open(allowsNoIommu: true)).Error);
        }
        Write($"/var/tmp/spdk_pci_lock_{Address}", new string(' ', Units.BlockBytes));
        Open(allowsNoIommu: true).Dispose();
        Assert.Equal(Errno.None,
            UringFile.TryOpen($"{_root}/var/tmp/spdk_pci_lock_{Address}", out UringFile? anotherProgram, out _));
        using (anotherProgram)
        {
            Assert.Equal(Errno.Busy, Assert.Throws<SpdkException>(() => Open(allowsNoIommu: true)).Error);
        }
    }

    private PciDisk Open(bool allowsNoIommu = false)
    {
        PciDisk disk = new(Address, allowsNoIommu, _root);
        disk.Lock();
        disk.RequireMemory(36);
        return disk;
    }

    private void Refused(string text) =>
        Assert.Contains(text, Assert.Throws<SpdkException>(() => Open()).Message, StringComparison.Ordinal);

    private void Write(string path, string text)
    {
        _ = Directory.CreateDirectory(Path.GetDirectoryName(_root + path)!);
        File.WriteAllText(_root + path, text + "\n");
    }

    private void Link(string path, string target)
    {
        _ = Directory.CreateDirectory(Path.GetDirectoryName(_root + path)!);
        File.Delete(_root + path);
        _ = File.CreateSymbolicLink(_root + path, _root + target);
    }
}
