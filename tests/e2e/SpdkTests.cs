using System;
using System.IO;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Devices with spdk:, in a guest where SPDK is at hand, and what holds without it.</summary>
[Collection(E2eCollection.Guests)]
public sealed class SpdkTests
{
    /// <summary>As spdk.sh says it: most often, FASTBLOCK_SPDK is not set.</summary>
    private const int NotPossibleHere = 77;

    /// <summary>Goal: what was acknowledged survives a kill, and a change between SPDK and the kernel's driver, on a
    /// whole disk with and without an IOMMU, and on a blob. A removed disk ends its OSD. Method: see spdk-steps.sh.
    /// </summary>
    [Needs("qemu-system-x86_64", "busybox", "cpio", "mkfs.ext4", "dmsetup")]
    public void OSDs_work_through_SPDK_in_a_guest()
    {
        CommandResult result = Shell.Run(TimeSpan.FromMinutes(16), // longer than the script's own limit
            "bash", RepositoryFiles.PathOf("tests", "e2e", "guest", "spdk.sh"), Binary.Path);
        Assert.SkipWhen(result.Code == NotPossibleHere, result.Error.Trim());
        Assert.Contains("guest: all passed", result.Ok().Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("the form is spdk:ADDRESS", "inspect", "spdk:/dev/nvme0n1")]
    [InlineData("the form is spdk:ADDRESS", "osd", "--device", "spdk:", "--mon", "127.0.0.1:1")]
    [InlineData("only OSDs use SPDK", "mon", "mkfs", "--device", "spdk:ffff:ff:1f.7", "--mons", "127.0.0.1:1",
        "--auth", "optional")]
    [InlineData("--read-only writes nothing", "bench", "device", "--read-only", "--rw", "write")]
    [InlineData("--read-only writes nothing", "bench", "device", "--read-only", "--overwrite")]
    [InlineData("give --image or --address for RDMA", "bench", "compare")]
    [InlineData("--device and --spdk go together", "bench", "compare", "--device", "/dev/null")]
    [InlineData("--spdk is spdk:ADDRESS", "bench", "compare", "--device", "/dev/null", "--spdk", "0000:5e:00.0")]
    [InlineData("--address '10.0.0.1:7'", "bench", "compare", "--address", "10.0.0.1:7")]
    public void A_mistake_is_a_usage_error(string text, params string[] arguments) =>
        Shell.Fastblock(arguments).Refused(2, text);

    /// <summary>The address is that of no device, in case the machine has SPDK installed.</summary>
    [Fact]
    public void SPDK_is_looked_for_only_when_a_device_names_it()
    {
        static CommandResult Traced(string device) =>
            Shell.Run("env", "LD_DEBUG=libs", Binary.Path, "bench", "device", "--device", device, "--read-only");
        string missing = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        CommandResult plain = Traced(missing), named = Traced("spdk:ffff:ff:1f.7");
        plain.Refused(3, "does not exist");
        Assert.False(File.Exists(missing));
        Assert.DoesNotMatch("libspdk|librte", plain.Error);
        named.Refused(3, "find library=librte_eal");
        Assert.Matches("install SPDK 26\\.05|there is no PCI device", named.Error);
    }
}
