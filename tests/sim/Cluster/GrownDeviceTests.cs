using System;
using Fastblock.Native.Base;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>A device that was enlarged under its OSD.</summary>
public sealed class GrownDeviceTests
{
    [Theory]
    [InlineData(64, true)]
    [InlineData(96, false)]
    public void An_osd_says_that_its_device_has_more_room_than_it_uses(int mib, bool isSaid)
    {
        using OneShard world = new(3) { FormattedBytes = mib * Units.MiB };
        world.Start();
        Assert.Equal(isSaid,
            world.LogLines.Exists(line => line.Contains("the device has grown to 96 MiB", StringComparison.Ordinal)));
        world.Restart();
        world.PutPool();
    }
}
