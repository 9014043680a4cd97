using Fastblock.Roles.Cli.Files;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>The mounts of a guest that 'backup get' may look for on its system disk.</summary>
public sealed class FstabTests
{
    [Theory]
    [InlineData("/dev/vda2", "UUID=1234", true)]
    [InlineData("/dev/vda2", "/dev/mapper/vg-data", true)]
    [InlineData("/dev/vda2", "/dev/disk/by-label/data", true)]
    [InlineData("/dev/vda2", "/dev/vda1", true)]
    [InlineData("/dev/vda2", "/dev/sda1", false)]
    [InlineData("UUID=1234", "/dev/sda1", false)]
    [InlineData("/dev/vda2", "/dev/disk/by-id/virtio-data-part1", false)]
    [InlineData("/dev/vda2", "nas:/data", false)]
    public void A_disk_that_is_named_by_its_place_may_be_another(string root, string data, bool isSure) =>
        Assert.Equal(isSure, new Fstab([$"{root} / ext4", $"{data}\t/data/ xfs"]).IsSureOf("/data"));
}
