using System;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Storage.Label;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Label;

/// <summary>Goal: only bytes that clients never write decide whose a device is.</summary>
public sealed class OtherUseTests
{
    /// <summary>No multiple of 64 KiB, so that the signatures at the end do not fall on a label.</summary>
    private const int Bytes = (40 << 20) + (20 << 10);

    private const string Md = "FC4E2BA9";

    [Theory]
    [InlineData(Bytes)]
    [InlineData(40 << 20)]
    [InlineData(100 << 20)]
    public void No_signature_in_the_logs_or_the_data_disowns_a_device(int bytes)
    {
        FormatOptions options = Options() with { HasMargins = false };
        Assert.Equal(LabelStatus.Ok, DeviceGeometry.TryPlan(bytes, options, out DeviceGeometry plan, out _));
        long first = plan.FirstPartBytes + plan.LogOffset, end = plan.FirstPartBytes + plan.PartBytes;
        Assert.InRange(first, OtherUse.HeadBytes, end);
        Assert.InRange(end, first, OtherUse.TailOffset(bytes));
        byte[] signatures = new byte[end - first];
        for (int at = 0; at < signatures.Length; at += Units.SectorBytes)
        {
            ForeignData.MdMagic.CopyTo(signatures.AsSpan(at));
        }
        Assert.Null(UseOf(bytes, (first, signatures)));
    }

    [Theory]
    [InlineData(4096, Md, "Linux RAID")]
    [InlineData(Bytes - 8192, Md, "Linux RAID")]
    [InlineData((40 << 20) - 65536, Md, "Linux RAID")]
    [InlineData(Bytes - 512, "DE11DE11", "DDF")]
    [InlineData(Bytes - 1024, "496E74656C20526169642049534D", "Intel")]
    [InlineData(Bytes - 4096 + 60, "8374026D", "DRBD")]
    [InlineData(16384, "010100000000000000000001", "ZFS")]
    [InlineData(510, "55AA4546492050415254", "GPT")]
    public void A_program_that_leaves_the_first_label_is_known_by_its_signature(int at, string hex, string what) =>
        Assert.Contains(what, UseOf(Bytes, (at, Convert.FromHexString(hex))), StringComparison.Ordinal);

    [Fact]
    public void An_old_signature_in_added_room_does_not_count()
    {
        const int Size = 40 << 20;
        (long, byte[]) atEnd = ((2 * Size) - 8192, Convert.FromHexString(Md));
        Assert.Null(UseOf(Size, atEnd));
        Assert.NotNull(UseOf(Size, atEnd, (4096, Convert.FromHexString(Md))));
    }

    [Fact]
    public void An_unknown_program_counts_but_not_a_lost_label_or_what_a_forced_mkfs_has_left()
    {
        byte[] zeros = new byte[Units.BlockBytes], noise = new byte[Units.BlockBytes];
        noise.AsSpan().Fill(7);
        Assert.Contains("another program", UseOf(Bytes, (0, zeros), (4096, noise)), StringComparison.Ordinal);
        Assert.Null(UseOf(Bytes, (0, zeros)));
        Assert.Null(UseOf(Bytes, (0, noise)));
        Assert.Null(UseOf(Bytes, (4096, "EFI PART"u8.ToArray()), (20480, noise), (Bytes - 4096, noise)));
    }

    [Theory]
    [InlineData(96 << 20, 2, true)]
    [InlineData((256 << 20) + 4096, 3, true)]
    [InlineData(95 << 20, 1, false)]
    [InlineData(100 << 20, 3, false)]
    public void The_shards_stay_out_of_the_margins_where_the_device_has_room(int bytes, int shards, bool hasRoom)
    {
        Assert.Equal(LabelStatus.Ok,
            DeviceGeometry.TryPlan(bytes, Options() with { Shards = shards }, out DeviceGeometry plan, out _));
        Assert.Equal(hasRoom ? 4 << 20 : 64 << 10, plan.FirstPartBytes);
        Assert.Equal(hasRoom, plan.FirstPartBytes + (shards * plan.PartBytes) <= bytes - (2 << 20));
    }

    [Theory]
    [InlineData(8191, 2)]
    [InlineData(8192, 32)]
    [InlineData(4 << 20, 32)]
    public void The_margin_of_a_large_device_covers_the_search_of_mdadm(long mib, long marginMib)
    {
        Assert.Equal(LabelStatus.Ok, DeviceGeometry.TryPlan(mib << 20, Options(), out DeviceGeometry plan, out _));
        Assert.Equal((mib - marginMib) << 20, plan.FirstPartBytes + plan.PartBytes);
    }

    [Fact]
    public void Clearing_the_margins_leaves_only_the_labels_and_the_mark()
    {
        const int Size = 8 << 20;
        using FormatBench bench = new(Size);
        Span<byte> device = Contents(bench);
        device.Fill(7);
        Assert.Equal(Errno.None, bench.Run(Margins.ClearAsync(bench.Device)));
        for (int at = 0; at < Size; at += Units.BlockBytes)
        {
            bool isKept = at is 0 or 16384 or 32768 or (>= 4 << 20 and < 6 << 20) or (Size - 65536) or (Size - 32768);
            Assert.False(device.Slice(at, Units.BlockBytes).ContainsAnyExcept(isKept ? (byte)7 : (byte)0), $"{at}");
        }
    }

    private static unsafe Span<byte> Contents(FormatBench bench) =>
        new(bench.Device.ContentsAt(0), (int)bench.Device.SizeBytes);

    private static FormatOptions Options() => new()
    {
        Cluster = Guid.NewGuid(),
        Kind = NodeKind.Osd,
        NodeId = 1,
        Device = Guid.NewGuid(),
        HasMargins = true,
    };

    /// <summary>Formats a file without margins, changes it, and returns its other use.</summary>
    /// <param name="changes">One beyond the end enlarges the file to twice its size.</param>
    private static string? UseOf(int bytes, params (long At, byte[] Data)[] changes)
    {
        using FormatBench bench = new(bytes);
        Assert.Equal(LabelStatus.Ok, bench.Run(
            LabelledDevice.FormatAsync(bench.Reactor, bench.Device, Options() with { HasMargins = false })).Status);
        Span<byte> device = Contents(bench);
        foreach ((long at, byte[] data) in changes.Where(one => one.At < bytes)) { data.CopyTo(device[(int)at..]); }
        string path = Path.GetTempFileName();
        try
        {
            using (FileStream file = File.OpenWrite(path))
            {
                const int End = 1 << 20;
                file.Write(device[..End]);
                file.Position = bytes - End;
                file.Write(device[^End..]);
                foreach ((long at, byte[] data) in changes.Where(one => one.At >= bytes))
                {
                    file.SetLength(2L * bytes);
                    file.Position = at;
                    file.Write(data);
                }
            }
            return LabelPeek.OtherUseOf(path, bytes)?.What;
        }
        finally
        {
            File.Delete(path);
        }
    }
}
