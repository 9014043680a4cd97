using System;
using System.Buffers.Binary;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Storage.Device;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Label;

/// <summary>Labels, keys and seams of a device with two shards that grows.</summary>
public sealed class DeviceGrowthTests : IDisposable
{
    private const int Mib = (int)Units.MiB, Block = Units.BlockBytes, Area = HeaderBlock.AreaBytes;

    /// <summary>No multiple of 64 KiB.</summary>
    private const int FirstBytes = (3 * Mib) + Block;

    private static readonly byte[] Secret = [.. Enumerable.Range(1, NodeKeyBlock.KeyBytes).Select(i => (byte)i)];

    private readonly FormatBench _bench = new(Block);
    private CrashDevice _disk = null!;

    public void Dispose() => _bench.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void After_a_power_cut_at_any_write_a_start_finds_the_old_device_or_finishes_the_new_one(bool isWhole)
    {
        int cut = 1, finished = 0;
        for (bool wasCut = true; wasCut; cut++)
        {
            _ = Format(8 * Mib);
            _disk.Media[^(2 * Area)..].Fill(0xEE);
            (_disk.CutAtWrite, _disk.LastWriteWhole) = (_disk.Writes + cut, isWhole);
            var growth = DeviceGrowth.OpenAsync(_bench.Reactor, _disk, grows: true);
            while (!growth.IsCompleted && !_disk.IsCut) { _ = _bench.Reactor.RunOnce(); }
            wasCut = _disk.IsCut;
            _disk = _disk.Restart(_bench.Reactor);
            Assert.All(_bench.Run(LabelInspector.LabelsAsync(_disk)).Where(row => row.Kind == "label"),
                row => Assert.Contains(("state", "Valid"), row.Fields));

            DeviceLabel label = Open(8 * Mib, grows: false);
            finished += label.Extensions.Count;
            if (label.Extensions.Count == 0) { label = Open(8 * Mib); }
            Assert.False(_disk.Media.Slice(FirstBytes - Area, Area).ContainsAnyExcept((byte)0));
            Assert.False(_disk.Media[^(2 * Mib)..^Area].ContainsAnyExcept((byte)0));
            for (int copy = 0; copy < LabelFormat.Copies; copy++)
            {
                int at = (int)LabelFormat.CopyOffset(copy, 8 * Mib);
                _ = LabelFormat.TryRead(_disk.Media[at..], at, out _, out DeviceLabel? read);
                Assert.Equal(label.Extensions, read!.Extensions);
            }
            _disk.Media[..Area].Clear();
            Assert.Equal(Secret, _bench.Run(NodeKeyBlock.ReadAsync(_disk, label.Device, label.DeviceBytes))!.Secret);
        }
        Assert.InRange(finished, 8, cut - 4);
    }

    [Fact]
    public unsafe void Requests_across_seams_touch_only_the_pieces_of_their_shard()
    {
        _ = Format(13 * Mib);
        _ = Open(8 * Mib);
        DeviceLabel label = Open(13 * Mib);
        DevicePiece[] pieces = label.PiecesOf(0);
        DevicePartition part = new(_bench.Reactor, _disk, pieces);
        byte[] expected = _disk.Media.ToArray();
        long from = label.PartBytes - (2 * Block);
        int bytes = (int)pieces[1].Bytes + (3 * Block);

        // Three segments, with gaps in memory. The first seam lies within the second one.
        using AlignedMemory data = new(bytes + (2 * Block)), read = new(bytes);
        for (int i = 0; i < data.Bytes / Block; i++) { data.Span(i * Block, Block).Fill((byte)(1 + (i % 200))); }
        IoOperation write = data.Request(IoKind.Write, from, 0, Block, durable: true);
        Assert.True(write.TryAddSegment(data.Pointer + (2 * Block), 2 * Block));
        Assert.True(write.TryAddSegment(data.Pointer + (5 * Block), bytes - (3 * Block)));
        byte[] all = [.. data.Span(0, Block), .. data.Span(2 * Block, 2 * Block),
            .. data.Span(5 * Block, bytes - (3 * Block))];
        Assert.Equal(Errno.None, _bench.Run(write.RunAsync(part)));
        RequireMedium();
        Assert.Equal(Errno.None, _bench.Run(read.Request(IoKind.Read, from, 0, bytes).RunAsync(part)));
        Assert.True(read.Span(0, bytes).SequenceEqual(all));

        Assert.Equal(Errno.None, _bench.Run(part.DiscardAsync(from, bytes)));
        Array.Fill(all, (byte)0xDD);
        RequireMedium();

        _disk.Fails = (_, offset, _) => offset == pieces[1].OffsetBytes;
        Assert.Equal(Errno.Io, _bench.Run(read.Request(IoKind.Read, from, 0, bytes).RunAsync(part)));

        void RequireMedium()
        {
            all[..(2 * Block)].CopyTo(expected, pieces[0].EndBytes - (2 * Block));
            all[(2 * Block)..^Block].CopyTo(expected, pieces[1].OffsetBytes);
            all[^Block..].CopyTo(expected, pieces[2].OffsetBytes);
            Assert.True(_disk.Media.SequenceEqual(expected), "other blocks have changed");
        }
    }

    [Fact]
    public void A_request_that_runs_over_a_seam_is_noticed() => Defect.MustBeNoticed(SabotageKind.SeamCrossed,
        "other blocks have changed", Requests_across_seams_touch_only_the_pieces_of_their_shard);

    [Fact]
    public void Extensions_have_their_place_in_the_label_and_nonsense_there_is_damage()
    {
        _ = Format(8 * Mib);
        _ = Open(8 * Mib);
        (int At, long Value)[] fields =
            [(56, 2), (72, 1 << 25), (96, 8 * Mib), (136, 1), (144, FirstBytes), (152, 23 * Area)];
        Assert.All(fields, one => Assert.Equal(one.Value, BitConverter.ToInt64(_disk.Media[one.At..])));
        foreach ((int at, _) in fields[2..])
        {
            foreach (long value in (long[])[0, -1, 17, (3 * Mib) - Area, long.MaxValue, long.MinValue])
            {
                byte[] block = _disk.Media[..Block].ToArray();
                BinaryPrimitives.WriteInt64LittleEndian(block.AsSpan(at), value);
                HeaderBlock.Seal(block, LabelFormat.Magic, LabelFormat.Version);
                Assert.Equal(BlockState.Damaged, LabelFormat.TryRead(block, 0, out _, out _));
            }
        }
    }

    [Fact]
    public void A_device_grows_sixteen_times_and_as_far_as_its_logs_allow()
    {
        DeviceLabel first = Format(FirstBytes), label = first;
        Assert.Same(first, DeviceGrowth.Plan(first, Mib, FirstBytes + (3 * Mib), out string limit));
        Assert.Empty(limit);
        for (int i = 1; i <= 17; i++) { label = DeviceGrowth.Plan(label, Mib, i * 10 * Mib, out limit); }
        Assert.Equal((160L * Mib, "a device grows at most 16 times"), (label.UsedBytes, limit));
        byte[] block = new byte[Block];
        LabelFormat.Write(block, label, 0);
        Assert.False(block.AsSpan(Units.SectorBytes).ContainsAnyExcept((byte)0));

        label = DeviceGrowth.Plan(first, Mib, Units.TiB, out limit);
        Assert.Equal(Units.GiB, label.PartBytes + label.AddedBytes);
        Assert.InRange(label.UsedBytes, 2 * Units.GiB, (2 * Units.GiB) + Mib);
        Assert.Equal("a shard with a log of 1 MiB covers at most 1 GiB", limit);
        Assert.Same(label, DeviceGrowth.Plan(label, Mib, 2 * Units.TiB, out _));
        label = DeviceGrowth.Plan(first, 20 * Units.GiB, 100 * Units.TiB, out _);
        Assert.Equal(DeviceGeometry.MaxPartBytes, label.PartBytes + label.AddedBytes);
    }

    [Fact]
    public void Labels_of_an_earlier_use_or_size_do_not_count_and_a_device_that_has_shrunk_is_refused()
    {
        DeviceLabel first = Format(8 * Mib);
        LabelFormat.Write(_disk.Media[^Area..], first with { Device = Guid.Empty, Sequence = 9 }, (8 * Mib) - Area);
        Assert.Equal(first.Device, Open(8 * Mib).Device);
        Assert.Equal(LabelStatus.TooSmall,
            _bench.Run(DeviceGrowth.OpenAsync(_bench.Reactor, Head(FirstBytes), grows: true)).Status);
        DevicePartition part = new(_bench.Reactor, _disk, first.PiecesOf(1));
        Assert.Equal(LabelStatus.Damaged, _bench.Run(ShardLayout.OpenAsync(_bench.Reactor, part, first, 1)).Status);
    }

    [Fact]
    public void A_start_mends_the_first_labels_on_which_an_enlarged_device_depends()
    {
        _ = Format(8 * Mib);
        _disk.Media[..Block].Clear();
        _disk.Media[HeaderBlock.SecondCopyOffset + 100] ^= 1;
        _ = Open(FirstBytes, grows: false);
        _ = Assert.Single(Open(8 * Mib).Extensions);

        // Another program takes the device, and leaves the last labels.
        _disk.Media[..Mib].Fill(0xEE);
        Assert.NotEqual(LabelStatus.Ok, _bench.Run(DeviceGrowth.OpenAsync(_bench.Reactor, _disk, grows: false)).Status);
        Assert.False(_disk.Media[..Mib].ContainsAnyExcept((byte)0xEE));
    }

    [Fact]
    public void Added_room_that_cannot_be_written_does_not_prevent_the_start()
    {
        _ = Format(8 * Mib);
        _disk.Fails = (_, offset, _) => offset >= FirstBytes;
        Assert.Empty(Open(8 * Mib).Extensions);
        _disk.Fails = null;
        _ = Assert.Single(Open(8 * Mib).Extensions);
    }

    private DevicePartition Head(long bytes) => new(_bench.Reactor, _disk, 0, bytes);

    private DeviceLabel Open(long bytes, bool grows = true)
    {
        LabelResult opened = _bench.Run(DeviceGrowth.OpenAsync(_bench.Reactor, Head(bytes), grows));
        Assert.True(opened.Status is LabelStatus.Ok, opened.Text);
        return opened.Label!;
    }

    /// <summary>Formats the beginning of a new disk.</summary>
    private DeviceLabel Format(long diskBytes)
    {
        _disk = new CrashDevice(_bench.Reactor, _bench.Reactor.Prng.Fork(), diskBytes);
        Guid uuid = new(7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1);
        _ = _bench.Run(new NodeKeyBlock { Secret = Secret }.WriteAsync(_disk, uuid, FirstBytes));
        return _bench.Run(LabelledDevice.FormatAsync(_bench.Reactor, Head(FirstBytes), new FormatOptions
        {
            Cluster = uuid,
            Kind = NodeKind.Osd,
            NodeId = 3,
            Device = uuid,
            Shards = 2,
            LogBytes = Mib,
            SegmentBytes = Area,
        })).Label!;
    }
}
