using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Cli.Copy;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Copy;

/// <summary>Goal: diffs have the bytes of their specification, and a merged one has the effect of its parts.</summary>
public sealed class DiffTests : IDisposable
{
    private readonly FormatBench _bench = new();

    [Fact]
    public void The_bytes_are_those_of_the_specification()
    {
        byte[] disk = new byte[1024];
        byte[] file = _bench.Write("a>bc", new Random(1), disk, [new(0, 512, CopyExtent.Zeros), new(512, 512, 0)]);
        FormatBench.Same([.. "rbd diff v1\nf\u0001\0\0\0at\u0002\0\0\0bcs\0\u0004\0\0\0\0\0\0"u8,
            .. "z\0\0\0\0\0\0\0\0\0\u0002\0\0\0\0\0\0w\0\u0002\0\0\0\0\0\0\0\u0002\0\0\0\0\0\0"u8, .. disk[512..],
            (byte)'e'], file);
    }

    [Fact]
    public void Merged_diffs_rebuild_a_disk_that_shrinks_and_grows()
    {
        for (int seed = 0; seed < 40; seed++)
        {
            Random random = new(seed);
            byte[] first = new byte[64 << 10], merged = [];
            random.NextBytes(first);
            byte[] disk = [.. first];
            for (int day = 0; day < 4; day++)
            {
                Array.Resize(ref disk, 512 * random.Next(1, seed == 0 ? 30_000 : 200));
                byte[] diff = _bench.Write($"{day}>{day + 1}", random, disk, FormatBench.Extents(random, disk.Length));
                merged = day == 0 ? diff : Merge(merged, diff, asPipe: seed % 2 == 1);
                FormatBench.Same(disk, _bench.Read("diff", merged, first), seed);
            }
        }
    }

    [Fact]
    public void A_merge_that_broke_off_goes_on()
    {
        Random random = new(3);
        byte[] disk = new byte[1 << 20];
        using InputFile first = Diff(">a"), second = Diff("a>b");
        Assert.Throws<TimeoutException>(() => Merge(first, second, new EndingClock(10)));
        Assert.InRange(Merge(first, second, new BootClock()).ResumedAt, 1, disk.Length - 1);
        FormatBench.Same(disk, _bench.Read("diff", File.ReadAllBytes(_bench.PathOf("merged")), []));

        InputFile Diff(string names) =>
            _bench.Input(_bench.Write(names, random, disk, FormatBench.Extents(random, disk.Length)));
    }

    [Fact]
    public void Records_out_of_order_are_imported_in_their_order_and_not_merged()
    {
        Random random = new(1);
        byte[] disk = new byte[1 << 20];
        byte[] diff = _bench.Write("a>b", random, disk,
            [.. FormatBench.Extents(random, disk.Length), .. FormatBench.Extents(random, disk.Length)]);
        FormatBench.Same(disk, _bench.Read("diff", diff, []));
        FormatBench.Refused("out of order", () => Merge(diff, _bench.Write("b>c", random, disk, [])));
    }

    [Fact]
    public void Diffs_that_do_not_fit_are_refused()
    {
        byte[] one = Of("a>b", 512), next = Of("b>c", 512);
        FormatBench.Refused("do not follow each other", () => Merge(next, one));
        FormatBench.Refused("do not follow each other", () => Merge(Of("a>", 512), Of(">b", 512)));
        FormatBench.Refused("cut off", () => Merge(one[..^1], next));
        Assert.Empty(Directory.GetFiles(_bench.PathOf(""), "merged*"));
        FormatBench.Refused("behind its last record", () => _bench.Read("diff", [.. one, .. next], []));
        FormatBench.Refused("part of a sector", () => _bench.Read("diff", Of("a>b", 100), []));

        byte[] Of(string names, int length) => _bench.Write(names, new Random(1), new byte[4096], [new(0, length, 0)]);
    }

    [Fact]
    public void Names_that_only_Ceph_allows_become_valid_and_stay_apart()
    {
        string[] names = ["a_b", "a b", "a,b", "_a_b", "?", "!", new('x', 70), new('x', 71)];
        HashSet<string> local = [.. Array.ConvertAll(names, name => ImportDiffCommand.LocalName(name)!)];
        Assert.Equal(names.Length, local.Count);
        Assert.Contains("a_b", local);
        Assert.All(local, name => Assert.True(Names.IsValidSnapshot(name), name));
    }

    public void Dispose() => _bench.Dispose();

    private byte[] Merge(byte[] one, byte[] other, bool asPipe = false)
    {
        using InputFile first = _bench.Input(one, asPipe), second = _bench.Input(other, asPipe);
        Merge(first, second, new BootClock());
        return File.ReadAllBytes(_bench.PathOf("merged"));
    }

    private CopyResult Merge(InputFile first, InputFile second, IClock clock)
    {
        using OutputFile file = OutputFile.Open(_bench.PathOf("merged"), replaces: true);
        return MergeDiffCommand.Merge(first, second, file, clock, shows: false, trustsBase: true);
    }

    /// <summary>Jumps by a minute at each look, and ends the work after some.</summary>
    private sealed class EndingClock(int looks) : IClock
    {
        private int _minutes;

        public long NowNanos =>
            ++_minutes < looks ? _minutes * 60 * Units.NanosPerSecond : throw new TimeoutException();

        public long WallMillis => 0;
    }
}
