using System;
using System.Globalization;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Spdk;

namespace Fastblock.Storage.Spdk;

/// <summary>What the kernel says of a disk and of this process, looked at before SPDK touches the disk. Each step of
/// the set-up that is missing has its own <see cref="SpdkException"/>. Nothing here changes the machine.</summary>
internal sealed unsafe class PciDisk : IDisposable
{
    private const string Vfio = "vfio-pci", Uio = "uio_pci_generic";
    private const ulong CapabilityToLock = 1 << 14;

    /// <summary>Bits of an address that an IOMMU must translate, so that the disk can use those of this process.
    /// </summary>
    private const int WideBits = 48;

    private readonly string _root, _address, _folder, _group;
    private readonly bool _isVfio;
    private int _lock = -1;

    /// <param name="root">Folder that has /sys, /proc, /dev and /var; empty but for tests.</param>
    public PciDisk(string address, bool allowsNoIommu, string root = "")
    {
        (_root, _address, _folder) = (root, address, $"{root}/sys/bus/pci/devices/{address}");
        if (!Directory.Exists(_folder))
        {
            throw new SpdkException(Errno.NotFound, $"there is no PCI device {address}: 'lspci -D' lists them");
        }
        if (TextOf($"{_folder}/class") != "0x010802")
        {
            throw new SpdkException(Errno.Invalid, $"PCI device {address} is no NVMe disk: 'lspci -D' lists them");
        }
        string driver = TargetOf($"{_folder}/driver");
        (_isVfio, _group) = (driver == Vfio, TargetOf($"{_folder}/iommu_group"));
        if (driver is not (Vfio or Uio)) { throw WrongDriver(driver); }
        HasIommu = _isVfio && TextOf($"{_folder}/iommu_group/name") != "vfio-noiommu";
        if (HasIommu) { RequireOwnGroup(); }
        else if (!allowsNoIommu)
        {
            throw new SpdkException(Errno.NotPermitted,
                $"no IOMMU confines the disk (driver {driver}), so a wrong address lets it write anywhere in memory: "
                + $"switch the IOMMU on and 'driverctl set-override {address} {Vfio}', or give --unsafe-no-iommu");
        }
        ulong intel = HexOf(TextOf($"{_folder}/iommu/intel-iommu/cap"));
        NeedsHugePages = !HasIommu || (intel != 0 && ((intel >> 16) & 0x3F) + 1 < WideBits);
    }

    public bool HasIommu { get; }

    /// <summary>True if the disk uses physical addresses. It then reaches only SPDK's own huge pages.</summary>
    public bool NeedsHugePages { get; }

    /// <summary>Returns the locked bytes of this process. VFIO counts there; io_uring and RDMA do not.</summary>
    public static long MeasureLockedBytes() => NumberOf(WordAfter(TextOf("/proc/self/status"), "VmLck:")) * Units.KiB;

    /// <summary>Refuses a disk that another process drives. SPDK would notice too late: under uio, its failed attempt
    /// ends the transfers of the other process.</summary>
    public void Lock()
    {
        // VFIO opens a group once only, which is the lock from the moment SPDK has it.
        string path = _isVfio ? $"{_root}/dev/vfio/{(HasIommu ? "" : "noiommu-")}{_group}" : $"{_folder}/config";
        _lock = Libc.open(path, Libc.O_RDWR | Libc.O_CLOEXEC, 0);
        Errno error = _lock < 0 ? Libc.LastErrno : Errno.None;
        FileLock exclusive = new() { Type = Libc.F_WRLCK };
        if (_isVfio) { Dispose(); }
        else if (_lock >= 0 && (Libc.fcntl(_lock, Libc.F_OFD_SETLK, &exclusive) != 0 || IsClaimed()))
        {
            error = Errno.Busy;
        }
        if (error is Errno.None) { return; }
        throw new SpdkException(error, error switch
        {
            Errno.Busy => "the disk is in use by another process, and only one can drive it: stop that one first",
            Errno.AccessDenied or Errno.NotPermitted => $"this user may not open {path}: run as root"
                + (HasIommu ? ", or give that file to this user" : ""),
            _ => $"{path} cannot be opened: {ErrnoText.Of(error)}",
        });
    }

    /// <summary>Refuses a machine or a process that cannot have SPDK's own memory.</summary>
    public void RequireMemory(int mib)
    {
        const string Pages = "/sys/kernel/mm/hugepages/hugepages-";
        long free = 0;
        foreach (int pageMib in (ReadOnlySpan<int>)[2, 32, 512, 1024]) // 32 and 512 on arm64 only
        {
            free += NumberOf(TextOf($"{_root}{Pages}{pageMib * 1024}kB/free_hugepages")) * pageMib;
        }
        long usualMib = Math.Max(2, NumberOf(WordAfter(TextOf($"{_root}/proc/meminfo"), "Hugepagesize:")) / 1024);
        if (NeedsHugePages && free < mib)
        {
            throw new SpdkException(Errno.NoMemory, $"SPDK needs {mib} MiB of huge pages, and {free} MiB are free: "
                + $"raise vm.nr_hugepages by {(mib - free + usualMib - 1) / usualMib} ('sysctl')");
        }
        string limit = WordAfter(TextOf($"{_root}/proc/self/limits"), "Max locked memory");
        bool mayLock = limit == "unlimited" || NumberOf(limit) >= mib * Units.MiB
            || (HexOf(WordAfter(TextOf($"{_root}/proc/self/status"), "CapEff:")) & CapabilityToLock) != 0;
        if (HasIommu && !mayLock)
        {
            throw new SpdkException(Errno.NotPermitted,
                $"SPDK locks {mib} MiB of memory and the buffers, and this process may lock "
                + $"{NumberOf(limit) / Units.MiB} MiB: set LimitMEMLOCK=infinity, or 'ulimit -l unlimited'");
        }
    }

    public void Dispose()
    {
        if (_lock >= 0) { _ = Libc.close(_lock); }
        _lock = -1;
    }

    private SpdkException WrongDriver(string driver)
    {
        string state = driver switch
        {
            "" => "the disk has no driver",
            "nvme" => "the disk belongs to the kernel's driver nvme, perhaps with mounted file systems",
            _ => $"the disk belongs to the driver {driver}",
        };
        string iommu = _group.Length > 0 ? ""
            : "switch the IOMMU on (firmware; intel_iommu=on on the kernel's command line), then ";
        return new SpdkException(Errno.Stale,
            $"{state}: {iommu}hand it over with 'driverctl set-override {_address} {Vfio}'");
    }

    /// <summary>An IOMMU cannot tell the devices of a group apart, so the kernel may drive none of them.</summary>
    private void RequireOwnGroup()
    {
        string members = $"{_folder}/iommu_group/devices";
        foreach (string member in Directory.Exists(members) ? Directory.GetFileSystemEntries(members) : [])
        {
            string driver = TargetOf($"{member}/driver");
            if (driver is "" or Vfio or "pci-stub" or "pcieport") { continue; }
            throw new SpdkException(Errno.Stale,
                $"the disk shares IOMMU group {_group} with {Path.GetFileName(member)}, which the driver {driver} "
                + $"has: move the disk to another slot, or hand that device to {Vfio} too");
        }
    }

    /// <summary>True if a program holds the lock that SPDK takes for a disk.</summary>
    private bool IsClaimed()
    {
        int fd = Libc.open($"{_root}/var/tmp/spdk_pci_lock_{_address}",
            Libc.O_RDONLY | Libc.O_CLOEXEC | Libc.O_NONBLOCK, 0);
        if (fd < 0) { return false; }
        FileLock shared = new() { Type = Libc.F_RDLCK };
        bool isClaimed = Libc.fcntl(fd, Libc.F_OFD_SETLK, &shared) != 0;
        _ = Libc.close(fd);
        return isClaimed;
    }

    /// <returns>Empty if the file cannot be read.</returns>
    private static string TextOf(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllText(path).Trim() : "";
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    /// <returns>The last part of a link's target; empty if there is no such link.</returns>
    private static string TargetOf(string link) => Path.GetFileName(new FileInfo(link).LinkTarget) ?? "";

    private static string WordAfter(string text, string label)
    {
        int at = text.IndexOf(label, StringComparison.Ordinal);
        return at < 0 ? "" : text[(at + label.Length)..].TrimStart().Split(' ', '\n')[0];
    }

    private static long NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : 0;

    private static ulong HexOf(string text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong bits) ? bits : 0;
}
