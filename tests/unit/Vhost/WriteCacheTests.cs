using Fastblock.Native.Base;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Virtio;
using Xunit;

namespace Fastblock.Tests.Unit.Vhost;

/// <summary>A disk announces no write cache, and still serves guests that have seen one.</summary>
public sealed class WriteCacheTests
{
    private const int WritebackAt = 32;

    [Fact]
    public void A_disk_starts_with_write_through_and_keeps_the_features_of_a_cache()
    {
        BlkDevice device = new("disk", Units.MiB);
        // QEMU refuses to move a guest to a disk that lacks a feature which the guest has accepted.
        Assert.True(device.Features.HasFlag(VirtioFeatures.BlkFlush | VirtioFeatures.BlkConfigWce));
        byte[] config = new byte[BlkDevice.ConfigBytes];
        device.WriteConfig(config);
        Assert.Equal(0, config[WritebackAt]);
        Assert.True(device.TryChangeConfig(WritebackAt, [1]));
        device.WriteConfig(config);
        Assert.Equal(1, config[WritebackAt]);
        _ = device.BeginSession();
        device.WriteConfig(config);
        Assert.Equal(0, config[WritebackAt]);
    }
}
