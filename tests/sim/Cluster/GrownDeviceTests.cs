using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Tests.Sim.Disk;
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

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_power_cut_at_every_write_of_a_growth_loses_nothing_and_fsck_is_clean(ulong seed)
    {
        const int Blocks = 16;
        HashSet<string> seen = [];
        for ((int cut, bool hasStarted) = (1, false); !hasStarted; cut++)
        {
            using OneShard world = new((seed * 100) + (ulong)cut, 24 * Units.MiB) { Grows = true };
            OneClient client = new(world);
            world.Do(shard => client.WriteBlocks(shard, sequence: 1, Blocks));
            world.Require(() => client.Answers.ContainsKey(2), "the write is answered");
            Assert.Equal(DataStatus.Ok, client.Answers[2]);
            long before = world.Shard!.Layout.DataBytes;
            world.CutPower();

            world.Disk.Enlarge(48 * Units.MiB);
            world.Disk.Poke((48 * Units.MiB) - (1 << 17), Enumerable.Repeat((byte)0xEE, 1 << 17).ToArray());
            long last = world.Disk.BegunWrites + cut;
            world.BeginStart();
            world.Require(() => world.Disk.BegunWrites >= last || world.Shard is not null, "the write has begun");
            hasStarted = world.Shard is not null;
            world.CutPower();
            seen.UnionWith(SimFsck.RequireClean(world.Disk).Select(row => row.Kind));

            world.Start();
            world.PutPool();
            Assert.Equal(before + (22 * Units.MiB), world.Shard!.Layout.DataBytes);
            uint crc = Crc32C.Compute(Enumerable.Repeat((byte)1, Units.BlockBytes).ToArray());
            for (int block = 0; block < Blocks; block++)
            {
                Assert.Equal((Errno.None, crc), world.ReadBlock(new ObjectId(OneClient.Image.Id, 1), block));
            }
            world.CutPower();
            Assert.Equal(4, SimFsck.RequireClean(world.Disk).Count(row => row.Kind == "label"));
        }
        Assert.Superset(new HashSet<string> { "unused_room", "extension" }, seen);
    }
}
