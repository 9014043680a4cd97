using System;
using System.IO;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Xunit;

namespace Fastblock.Tests.Unit.Copy;

/// <summary>Goal: an import finds the size of a disk's sectors, or asks for it.</summary>
public sealed class DiskSectorTests : IDisposable
{
    private readonly FormatBench _bench = new();

    [Theory]
    [InlineData("raw", 512, false)]
    [InlineData("raw", 4096, false)]
    [InlineData("raw", 4096, true)]
    [InlineData("qcow2", 512, false)]
    [InlineData("qcow2", 4096, true)]
    public void The_place_of_a_GPT_tells_them_and_the_disk_still_comes_whole(string format, int bytes, bool asPipe)
    {
        byte[] disk = FormatBench.GptDisk(bytes, sectors: 128);
        using (OutputFile output = OutputFile.Open(_bench.PathOf("disk"), replaces: false))
        {
            DiskWriter writer = FormatBench.WriterOf(format, output, disk.Length);
            writer.Begin();
            writer.WriteData(0, disk);
            writer.End();
            output.Complete();
        }
        using InputFile file = _bench.Input(File.ReadAllBytes(_bench.PathOf("disk")), asPipe);
        IDiskReader reader = DiskFormats.Open(file, format);
        Assert.Equal(bytes, DiskSectors.Of(file, reader));
        FormatBench.Same(disk, _bench.Read(reader, [], from: 0));
    }

    [Fact]
    public void A_GPT_counts_before_the_device_but_not_under_a_later_MBR()
    {
        Assert.Equal(512, Choose(FormatBench.GptDisk(512, sectors: 64), deviceBytes: 4096));
        byte[] disk = FormatBench.GptDisk(4096, sectors: 64);
        FormatBench.MbrDisk(512, 0x83, 2048, 1000).CopyTo(disk, 0);
        Assert.Equal(512, Choose(disk, deviceBytes: 512));
    }

    [Theory]
    [InlineData(512)]
    [InlineData(4096)]
    public void Without_a_table_the_device_tells_them(int bytes) => Assert.Equal(bytes, Choose(new byte[8192], bytes));

    [Theory]
    [InlineData(2048, 1000, 512, 512)]
    [InlineData(256, 1000, 4096, 4096)]
    [InlineData(256, 1 << 20, 4096, 512)] // too long for large sectors
    [InlineData(256, 1000, 512, null)]
    [InlineData(2048, 1000, 4096, null)]
    public void An_MBR_that_fits_both_sizes_needs_hints_that_agree(uint first, uint count, int device, int? expected)
    {
        byte[] head = FormatBench.MbrDisk(512, 0x83, first, count);
        if (expected is null) { FormatBench.Refused("--sector-size", () => Choose(head, device)); }
        else { Assert.Equal(expected, Choose(head, device)); }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_truncated_disk_with_large_sectors_does_not_pass_for_one_with_small_ones(bool asPipe)
    {
        byte[] cut = FormatBench.MbrDisk(4 << 20, 0x83, firstSector: 256, sectors: 3840);
        using InputFile file = _bench.Input(cut, asPipe);
        RawReader reader = (RawReader)DiskFormats.Open(file, "raw");
        FormatBench.Refused("--sector-size", () => DiskSectors.Of(file, reader));
        reader.SectorBytes = 4096;
        FormatBench.Refused($"needs {16 << 20} bytes", () => _bench.Read(reader, [], from: 0));

        using InputFile whole = _bench.Input(cut, asPipe);
        Assert.Equal(512, DiskSectors.Of(whole, DiskFormats.Open(whole, "raw", sizeBytes: cut.Length)));
    }

    public void Dispose() => _bench.Dispose();

    private static int Choose(byte[] head, int deviceBytes) =>
        DiskSectors.Choose("disk", new PartitionTable(head), sizeBytes: 1 << 30, deviceBytes);
}
