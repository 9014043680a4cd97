using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Copy;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Copy;

/// <summary>Goal: diffs with seals give the disk of their snapshot or an error, alone, merged and as a chain.</summary>
public sealed class SealedDiffTests : IDisposable
{
    private static readonly Guid Cluster = Guid.Parse("00010203-0405-0607-0809-0a0b0c0d0e0f");

    private readonly FormatBench _bench = new();
    private readonly BufferPool _pool = new([(CopyBatch.MaxBytes, 1)]);
    private readonly Random _random = new(1);
    private byte[] _disk = new byte[2048];

    [Fact]
    public void The_seal_has_the_bytes_of_its_page()
    {
        byte[] file = Write("x", "a>b", Seal(1, 2) with { KeyCheck = 9 });
        const string Image = "000102030405060708090A0B0C0D0E0F0700000000000000";
        Assert.Equal("efastblock seal1\n"u8.ToArray(), file[^93..^76]);
        Assert.Equal($"{Image}0100000000000000{Image}02000000000000000900000000000000",
            Convert.ToHexString(file[^76..^4]));
        Assert.Equal(Crc32C.Compute(file.AsSpan(..^4)), BitConverter.ToUInt32(file.AsSpan(^4)));
    }

    [Fact]
    public void Large_sectors_have_their_own_banner_and_outlast_a_merge()
    {
        byte[] first = Write("x", "a>b", Seal(1, 2) with { SectorBytes = 4096 });
        Assert.Equal("fastblock seal4\n"u8.ToArray(), first[^92..^76]);
        byte[] second = Write("x", "b>c", Seal(2, 3) with { SectorBytes = 4096 });
        Assert.Equal(Seal(1, 3) with { SectorBytes = 4096 }, Merge(first, second));
    }

    [Fact]
    public void Every_changed_byte_is_refused_and_in_a_file_before_the_first_write()
    {
        _disk = new byte[16 << 10];
        byte[] good = Write("x", "a>b", Seal(1, 2));
        FormatBench.Same(_disk, _bench.Read("diff", good, [], asPipe: true));
        for (int at = 0; at < good.Length; at += at < 100 || at > good.Length - 200 ? 1 : 97)
        {
            byte[] bad = [.. good];
            bad[at] ^= 2;
            using InputFile file = _bench.Input(bad);
            Assert.Throws<OperatorException>(() => new DiffReader(file).Begin(0));
            Assert.Throws<OperatorException>(() => _bench.Read("diff", bad, [], asPipe: true));
        }
        FormatBench.Refused("cut off", () => _bench.Read("diff", good[..^1], []));
        FormatBench.Refused("behind its last record", () => _bench.Read("diff", [.. good, 0], []));
    }

    [Fact]
    public void A_merge_checks_both_seals_and_joins_them()
    {
        _disk = new byte[64 << 10];
        byte[] first = Write("x", "a>b", Seal(1, 2));
        _disk = new byte[512]; // the result needs almost none of the first one's data
        byte[] second = Write("x", "b>c", Seal(2, 3));
        Assert.Equal(Seal(1, 3), Merge(first, second));
        Assert.Equal(Seal(1, 3) with { From = default }, Merge(Write("x", "a>b", null), second, trustsBase: true));
        FormatBench.Refused("same name", () => Merge(first, Write("x", "b>c", Seal(4, 5)), trustsBase: true));
        FormatBench.Refused("two images", () => Merge(first, Write("x", "b>c", Seal(2, 3, image: 8))));
        FormatBench.Refused("same key", () => Merge(first, Write("x", "b>c", Seal(2, 3) with { KeyCheck = 1 })));
        first[first.Length / 2] ^= 1;
        FormatBench.Refused("checksum", () => Merge(first, second));
    }

    [Fact]
    public void A_chain_gives_each_night_of_a_disk_that_shrinks_and_grows_from_any_offset()
    {
        _disk = [];
        for (uint night = 1; night <= 40; night++)
        {
            Array.Resize(ref _disk, (512 * _random.Next(2, night % 10 == 0 ? 20_000 : 200)) - (_random.Next(2) * 100));
            Write($"{_random.Next()}", night == 1 ? ">1" : $"{(night - 1) % 7}>{night % 7}", Seal(night - 1, night));
            int from = _random.Next(2) * 512 * _random.Next(_disk.Length / 512);
            FormatBench.Same(_disk[from..], Restore(null, from)[from.._disk.Length], (int)night);
        }
    }

    [Fact]
    public void A_folder_without_one_clear_chain_is_refused_and_earlier_nights_stay_within_reach()
    {
        FormatBench.Refused("has no file", () => Restore(null));
        Write("1", ">a", Seal(0, 1));
        Write("2", "a>b", Seal(1, 2));
        byte[] b = [.. _disk];
        Write("4", "c>d", Seal(3, 4));
        FormatBench.Refused("is missing", () => Restore(null));
        byte[] third = Write("3", "b>c", Seal(9, 3));
        FormatBench.Refused("same name", () => Restore(null));
        File.WriteAllBytes(_bench.PathOf("3.diff"), third[..^1]);
        FormatBench.Refused("cut off", () => Restore(null));
        FormatBench.Refused("cut off", () => Restore("d"));
        FormatBench.Same(b, Restore("b"));
        Write("3", "renamed>c", Seal(2, 3));
        Restore(null);
        FormatBench.Refused("no diff in", () => Restore("e"));
        Write("5", ">d", Seal(0, 4, image: 8));
        FormatBench.Refused("may be the last", () => Restore(null));
        FormatBench.Refused("may be the last", () => Restore("d"));
    }

    [Fact]
    public void A_folder_that_may_have_lost_its_newest_diff_needs_the_name_of_its_end()
    {
        Write("1", ">a", Seal(0, 1));
        Write("2", "a>b", Seal(1, 2));
        FormatBench.Refused("end at snapshot 'b', but newer ones may be lost", () => CountDiffs(null));
        Assert.Equal(2, CountDiffs("b"));
        Write("3", "b>", Seal(2, 0));
        Assert.Equal(3, CountDiffs(null));

        int CountDiffs(string? to)
        {
            using DiffFolder folder = new(_bench.PathOf(""));
            return folder.FindNamedChain(to, trustsBases: false).Count;
        }
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void Diffs_that_only_a_name_links_are_merged_and_chained_only_on_trust(bool sealsFirst, bool sealsSecond)
    {
        byte[] first = Write("1", ">a", sealsFirst ? Seal(0, 1) : null);
        byte[] second = Write("2", "a>b", sealsSecond ? Seal(1, 2) : null);
        FormatBench.Refused("--trust-base", () => Merge(first, second));
        Assert.False(File.Exists(_bench.PathOf("merged")));
        FormatBench.Refused("--trust-base", () => Restore(null));
        FormatBench.Same(_disk, Restore(null, trustsBases: true));
        Merge(first, second, trustsBase: true);
        FormatBench.Same(_disk, _bench.Read("diff", File.ReadAllBytes(_bench.PathOf("merged")), []));
    }

    public void Dispose()
    {
        _bench.Dispose();
        _pool.Dispose();
    }

    private static DiffSeal Seal(ulong from, ulong to, ulong image = 7) =>
        new(new SnapshotOrigin(Cluster, image, from), new SnapshotOrigin(Cluster, image, to));

    private byte[] Write(string name, string snapshots, DiffSeal? seal)
    {
        string path = _bench.PathOf($"{name}.diff");
        using OutputFile file = OutputFile.Open(path, replaces: true);
        DiffWriter writer = (DiffWriter)FormatBench.WriterOf(snapshots, file, _disk.Length);
        writer.Seal = seal;
        writer.Begin();
        FormatBench.Change(_random, _disk, FormatBench.Extents(_random, _disk.Length), writer);
        writer.End();
        file.Complete();
        return File.ReadAllBytes(path);
    }

    private DiffSeal? Merge(byte[] one, byte[] other, bool trustsBase = false)
    {
        using InputFile first = _bench.Input(one), second = _bench.Input(other, asPipe: true);
        using OutputFile file = OutputFile.Open(_bench.PathOf("merged"), replaces: true);
        MergeDiffCommand.Merge(first, second, file, new BootClock(), shows: false, trustsBase);
        using InputFile merged = InputFile.Open(_bench.PathOf("merged"));
        DiffReader reader = new(merged);
        reader.Begin(0);
        return reader.Seal;
    }

    private byte[] Restore(string? to, long from = 0, bool trustsBases = false)
    {
        using DiffFolder folder = new(_bench.PathOf(""));
        DiffChain chain = folder.FindChain(to, trustsBases);
        chain.Begin(from);
        byte[] disk = new byte[chain.SizeBytes];
        CopyBatch batch = new();
        for (bool hasMore = true; hasMore; batch.Reset(null))
        {
            batch.Reset(_pool.TryRent(CopyBatch.MaxBytes));
            hasMore = chain.Fill(batch);
            foreach (CopyExtent extent in batch.Extents)
            {
                Assert.True(extent.Offset >= from, "a range came twice");
                batch.DataOf(extent).CopyTo(disk.AsSpan((int)extent.Offset));
                from = extent.End;
            }
        }
        return disk;
    }
}
