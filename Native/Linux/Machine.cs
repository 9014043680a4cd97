using System;
using System.IO;
using System.Runtime.Intrinsics.X86;

namespace Fastblock.Native.Linux;

/// <summary>The machine that this process runs on, physical or virtual.</summary>
internal static class Machine
{
    private const int FeaturesLeaf = 1;
    private const int HypervisorBit = 31;

    /// <summary>Id that the kernel drew at boot; Guid.Empty if it does not tell. All containers of a machine have the
    /// same, and so have virtual machines that continue from copies of one's memory.</summary>
    public static Guid BootId { get; } = ReadBootId();

    /// <summary>True if this machine runs on a hypervisor. It may then be paused, and its clocks with it, while others
    /// run on.</summary>
    public static bool IsVirtual { get; } = HasHypervisor();

    /// <summary>Detects a hypervisor on arm64, which has no bit for it. Only a kernel that could be a host itself (it
    /// has KVM) counts as physical. A guest with nested virtualization has KVM, too, but its firmware names its
    /// maker. A wrong "virtual" only slows reads; a wrong "physical" may serve old data.</summary>
    /// <param name="root">Folder that holds sys; empty = this machine's.</param>
    internal static bool LooksVirtual(string root)
    {
        if (!Directory.Exists($"{root}/sys/class/misc/kvm")) { return true; }
        string names = ReadOrEmpty($"{root}/sys/class/dmi/id/sys_vendor")
            + ReadOrEmpty($"{root}/sys/class/dmi/id/product_name")
            + ReadOrEmpty($"{root}/sys/firmware/devicetree/base/compatible")
            + ReadOrEmpty($"{root}/sys/hypervisor/type");
        foreach (string sign in (string[])
            ["virt", "qemu", "kvm", "xen", "vmware", "parallels", "hypervisor", "openstack", "compute engine"])
        {
            if (names.Contains(sign, StringComparison.OrdinalIgnoreCase)) { return true; }
        }
        return names.Length == 0
            || (names.Contains("Amazon EC2", StringComparison.Ordinal)
                && !names.Contains(".metal", StringComparison.Ordinal));
    }

    /// <summary>Intel and AMD reserve this bit of ECX for hypervisors, and all of them set it.</summary>
    private static bool HasHypervisor() => X86Base.IsSupported
        ? (X86Base.CpuId(FeaturesLeaf, 0).Ecx >> HypervisorBit & 1) != 0
        : LooksVirtual("");

    private static Guid ReadBootId() =>
        Guid.TryParse(ReadOrEmpty("/proc/sys/kernel/random/boot_id").Trim(), out Guid boot) ? boot : Guid.Empty;

    private static string ReadOrEmpty(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
