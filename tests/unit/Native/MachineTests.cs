using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.Unit.Native;

/// <summary>An arm64 machine counts as physical, and its leaders trust their leases, only on good evidence.</summary>
public sealed class MachineTests
{
    [Theory]
    [InlineData(true, "class/dmi/id/product_name", "BlueField-2 SmartNIC Main Card", false)]
    [InlineData(true, "firmware/devicetree/base/compatible", "raspberrypi,4-model-b\0brcm,bcm2711\0", false)]
    [InlineData(true, "class/dmi/id/sys_vendor", "Amazon EC2\nc7g.metal", false)]
    [InlineData(true, "class/dmi/id/sys_vendor", "Amazon EC2\nc7g.large", true)]
    [InlineData(true, "class/dmi/id/sys_vendor", "QEMU", true)]
    [InlineData(true, "firmware/devicetree/base/compatible", "linux,dummy-virt\0", true)]
    [InlineData(true, "hypervisor/type", "xen", true)]
    [InlineData(true, "class/dmi/id/product_name", "", true)]
    [InlineData(false, "class/dmi/id/product_name", "BlueField-2 SmartNIC Main Card", true)]
    public void Only_a_named_machine_with_KVM_is_physical(bool hasKvm, string file, string text, bool isVirtual)
    {
        using TempDirectory root = new();
        _ = Directory.CreateDirectory(root.File("sys/hypervisor")); // empty wherever the kernel could run on Xen
        if (hasKvm) { _ = Directory.CreateDirectory(root.File("sys/class/misc/kvm")); }
        _ = Directory.CreateDirectory(Path.GetDirectoryName(root.File($"sys/{file}"))!);
        File.WriteAllText(root.File($"sys/{file}"), text);
        Assert.Equal(isVirtual, Machine.LooksVirtual(root.File("")));
    }
}
