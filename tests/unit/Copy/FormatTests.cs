using System;
using System.Collections.Generic;
using System.IO;
using System.IO.Compression;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Copy;

/// <summary>Goal: each format gives back what was written, and no file does more harm than an error. Method: seeded
/// disks, and files with changed or missing bytes.</summary>
public sealed class FormatTests : IDisposable
{
    private readonly FormatBench _bench = new();

    [Theory]
    [InlineData("raw")]
    [InlineData("qcow2")]
    [InlineData("a>b")]
    public void A_disk_comes_back_from_files_and_pipes_and_from_any_offset(string format)
    {
        for (int seed = 0; seed < 24; seed++)
        {
            Random random = new(seed);
            byte[] disk = new byte[512 * random.Next(1, seed % 3 == 0 ? 14_000 : 600)];
            byte[] file = _bench.Write(format, random, disk, FormatBench.Extents(random, disk.Length), seed % 2 == 0);
            FormatBench.Same(disk, _bench.Read(format, file, [], asPipe: true), seed);
            int from = 512 * random.Next(disk.Length / 512);
            FormatBench.Same(disk, _bench.Read(format, file, disk[..from], from: from), seed);
        }
    }

    [Theory]
    [InlineData("raw")]
    [InlineData("qcow2")]
    [InlineData("a>b")]
    public void A_draft_goes_on_only_with_its_source_and_a_whole_note(string format)
    {
        for (int seed = 0; seed < 12; seed++)
        {
            Random random = new(seed);
            byte[] disk = new byte[1 << 20];
            List<CopyExtent> extents = FormatBench.Extents(random, disk.Length);
            int saved = random.Next(1, extents.Count);
            string path = _bench.PathOf($"{seed}");
            using (OutputFile file = OutputFile.Open(path, replaces: false))
            {
                DiskWriter writer = FormatBench.WriterOf(format, file, disk.Length);
                writer.Begin();
                FormatBench.Change(random, disk, extents[..saved], writer);
                file.Save("one", extents[saved].Offset, writer.State);
                file.Write([.. Enumerable.Repeat((byte)7, 2 << 20)]);
                FormatBench.Refused("another command", () => OutputFile.Open(path, replaces: false));
            }
            Assert.False(File.Exists(path));
            byte[] note = File.ReadAllBytes(path + ".partial.state");
            if (seed == 1) { note[5] ^= 2; }
            File.WriteAllBytes(path + ".partial.state", note);
            if (seed == 2) { File.Delete(path + ".partial"); }
            using (OutputFile file = OutputFile.Open(path, replaces: false))
            {
                DiskWriter writer = FormatBench.WriterOf(format, file, disk.Length);
                Assert.Equal(seed < 3 ? 0 : extents[saved].Offset,
                    file.Resume(seed == 0 ? "two" : "one", writer.State));
                if (seed < 3) { writer.Begin(); }
                FormatBench.Change(random, disk, extents[(seed < 3 ? 0 : saved)..], writer);
                writer.End();
                file.Complete();
            }
            FormatBench.Same(disk, _bench.Read(format, File.ReadAllBytes(path), []), seed);
            Assert.Empty(Directory.GetFiles(_bench.PathOf(""), "*partial*"));
        }
    }

    [Theory]
    [InlineData("qcow2")]
    [InlineData("a>b")]
    public void A_file_that_is_cut_off_anywhere_is_refused(string format)
    {
        byte[] file = SmallFile(format);
        for (int length = 0; length < file.Length; length += length < 120 ? 1 : 1 + ((file.Length - length) / 8))
        {
            Assert.Throws<OperatorException>(() => _bench.Read(format, file[..length], [], asPipe: length % 2 == 0));
        }
    }

    [Theory]
    [InlineData("qcow2")]
    [InlineData("a>b")]
    public void Changed_bytes_lead_to_a_disk_or_an_error_within_fixed_memory(string format)
    {
        byte[] good = SmallFile(format);
        int refused = 0;
        for (int seed = 0; seed < 1000; seed++)
        {
            Random random = new(seed);
            byte[] file = [.. good];
            for (int changes = random.Next(1, 4); changes > 0; changes--)
            {
                int table = random.Next(2) * random.Next((file.Length >> 16) + 1) << 16;
                file[Math.Min(file.Length - 1, table + random.Next(table == 0 ? 104 : 16))] =
                    (byte)(random.Next(3) switch { 0 => 255, 1 => 1 << random.Next(8), _ => random.Next(24) });
            }
            long before = GC.GetAllocatedBytesForCurrentThread();
            try { _bench.Read(format, file, [], asPipe: seed % 4 == 0); }
            catch (OperatorException) { refused++; }
            Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 24 << 20);
        }
        Assert.InRange(refused, 300, 950);
    }

    [Theory]
    [InlineData(0, 0, "is no qcow2 file")]
    [InlineData(7, 1, "version 1")]
    [InlineData(15, 200, "a backing file")]
    [InlineData(23, 22, "clusters have 2^22 bytes")]
    [InlineData(24, 128, "at most 64 TiB")]
    [InlineData(27, 1, "L1 table does not fit")]
    [InlineData(35, 2, "encryption")]
    [InlineData(47, 8, "L1 table has the offset")]
    [InlineData(79, 2, "marked as corrupt")]
    [InlineData(79, 4, "an external data file")]
    [InlineData(79, 8, "an unknown compression")]
    [InlineData(72, 1, "unknown features")]
    [InlineData(2 << 16, 0x40, "does not unpack")]
    public void A_qcow2_file_is_refused_with_its_reason(int at, byte value, string text)
    {
        byte[] file = SmallFile("qcow2");
        file[at] = value;
        FormatBench.Refused(text, () => _bench.Read("qcow2", file, []));
    }

    [Fact]
    public void A_small_qcow2_file_cannot_name_one_table_for_64_TiB()
    {
        byte[] file = new byte[18 << 16];
        new Qcow2Header(16, 64 * Units.TiB, 2 << 16, 1 << 16, 1).ToBytes().CopyTo(file, 0);
        for (int at = 2 << 16; at < file.Length; at += 8) { file[at + 5] = 1; }
        FormatBench.Refused("more tables", () => _bench.Read("qcow2", file, []));
    }

    [Fact]
    public void Contents_never_choose_the_format()
    {
        byte[] disk = [.. SmallFile("qcow2"), .. new byte[504]];
        FormatBench.Refused("looks like qcow2", () => _bench.Read(null, disk, []));
        FormatBench.Same(disk, _bench.Read("raw", disk, []));
        FormatBench.Refused("looks like gzip", () => _bench.Read(null, [0x1f, 0x8b, 8], []));
    }

    [Fact]
    public void A_part_of_a_sector_is_filled_up_only_in_a_file_whose_size_is_stated()
    {
        FormatBench.Refused("give --size 512", () => _bench.Read(null, [1, 2, 3], []));
        FormatBench.Same([1, 2, 3, .. new byte[509]], _bench.ReadRaw([1, 2, 3], statedBytes: 512));
        FormatBench.Refused("cut off", () => _bench.Read(null, [1, 2, 3], [], asPipe: true));
        FormatBench.Refused("cut off", () => _bench.ReadRaw([1, 2, 3], statedBytes: 512, asPipe: true));
    }

    [Fact]
    public void A_raw_disk_that_is_cut_at_a_sector_looks_whole()
    {
        byte[] disk = [1, .. new byte[1022], 2];
        FormatBench.Same(disk[..512], _bench.Read(null, disk[..512], [], asPipe: true));
    }

    [Theory]
    [InlineData(0x80, 8, 4096, false, null)]
    [InlineData(0x80, 8, 3584, false, "needs 4096 bytes, and it has only 3584")]
    [InlineData(0x00, 8, 3584, true, "needs 4096 bytes, and it has only 3584")]
    [InlineData(0x00, 8, 4100, false, "ends within a sector")]
    [InlineData(0x4E, 8, 3584, false, null)] // a file system's boot code
    [InlineData(0x00, 0, 3584, false, null)] // an entry without an end
    public void A_raw_disk_that_ends_before_its_partitions_needs_its_size(byte status, uint endSector, int length,
        bool asPipe, string? expected)
    {
        byte[] disk = new byte[length];
        (disk[446], disk[450], disk[454], disk[510], disk[511]) = (status, 0xEE, 1, 0x55, 0xAA);
        BitConverter.GetBytes(unchecked(endSector - 1)).CopyTo(disk, 458);
        if (expected is null) { FormatBench.Same(disk, _bench.ReadRaw(disk, statedBytes: 0, asPipe)); }
        else { FormatBench.Refused(expected, () => _bench.ReadRaw(disk, statedBytes: 0, asPipe)); }
        FormatBench.Same(disk, _bench.ReadRaw(disk, DiskSize.InSectors(length), asPipe)[..length]);
    }

    [Theory]
    [InlineData(512, false)]
    [InlineData(4096, false)]
    [InlineData(4096, true)]
    public void A_raw_disk_that_ends_before_the_backup_of_its_GPT_is_refused(int sectorBytes, bool asPipe)
    {
        byte[] disk = FormatBench.GptDisk(sectorBytes, sectors: 64);
        FormatBench.Same(disk, _bench.ReadRaw(disk, statedBytes: 0, asPipe));
        FormatBench.Refused($"needs {disk.Length} bytes", () => _bench.ReadRaw(disk[..^512], statedBytes: 0, asPipe));
    }

    [Needs("gzip")]
    public void A_packed_raw_disk_that_ends_within_a_sector_needs_its_size()
    {
        using MemoryStream packed = new();
        using (GZipStream packer = new(packed, CompressionLevel.Fastest)) { packer.Write(new byte[1000]); }
        FormatBench.Refused("ends within a sector", () => Read(statedBytes: 0));
        Assert.Equal(1024, Read(statedBytes: 1024).Length);

        byte[] Read(long statedBytes)
        {
            using InputFile file = _bench.Input(packed.ToArray());
            return _bench.Read(DiskFormats.Open(file, "raw.gz", statedBytes), [], from: 0);
        }
    }

    public void Dispose() => _bench.Dispose();

    private byte[] SmallFile(string format) => _bench.Write(format, new Random(1), new byte[100 << 10],
        [new(0, 512, CopyExtent.Zeros), new(1024, 512, CopyExtent.Zeros), new(2048, 1024, 0)]);
}
