using Fastblock.Net.Proto;
using Fastblock.Roles.Bench.Measure;
using Fastblock.Storage.Device;
using Xunit;

namespace Fastblock.Tests.Unit.Storage;

/// <summary>The kernel's counts, from sysfs to the line of <c>bench rw</c>.</summary>
public sealed class DiskStatsTests
{
    [Fact]
    public void Merged_requests_count_one_by_one() => Assert.Equal(new DiskStats("d", 12, 34, 4096, 7),
        DiskStats.Parse("d", "   10    2  96 1  30  4    8 1 0 1 1 0 0 0 0   7  1\n"));

    [Theory]
    [InlineData("")]
    [InlineData("1 2 3 4 5 6 7 8 9 10 11\n")]
    [InlineData("1 2 3 4 five 6 7 8 9 10 11 12 13 14 15 16 17")]
    public void A_short_or_strange_line_gives_no_counts(string line) => Assert.Null(DiskStats.Parse("d", line));

    [Theory]
    [InlineData("a", "; whole disks: 0.000 reads, 3.000 writes (0 bytes), 0.000 flushes")]
    [InlineData("b", "; whole disks: 0.000 reads, 6.000 writes (0 bytes), 0.000 flushes")]
    [InlineData("", "")]
    public void Each_reactor_and_each_disk_counts_once(string secondDisk, string end) =>
        Assert.Equal("kernel per operation: 2.500 sends, 0.000 ring entries" + end,
            KernelWork.Of(new DeviceWork([Shard("a"), Shard(secondDisk)]), new() { Sends = 5 })!.Describe(10));

    [Fact]
    public void Nothing_is_shown_while_an_osd_is_too_old_to_count()
    {
        DeviceWork work = new([Shard("a"), new DeviceCounts()]);
        Assert.Null(KernelWork.Of(work.Since(work), new()));
    }

    private static DeviceCounts Shard(string disk) =>
        new() { Kernel = new() { Sends = 10, Disk = disk, DiskWrites = 30 } };
}
