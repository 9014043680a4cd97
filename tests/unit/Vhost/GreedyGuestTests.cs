using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Virtio;
using Fastblock.Tests.Unit.Client;
using Xunit;

namespace Fastblock.Tests.Unit.Vhost;

/// <summary>Goal: a guest that wants more than its share waits, or its disk stops; nobody else notices. All its
/// requests name the same few bytes of its memory, so that it costs it nothing to ask for much.</summary>
public sealed unsafe class GreedyGuestTests
{
    private const int HeaderAt = 1 << 20;
    private const int StatusAt = HeaderAt + 64;
    private const int DataAt = GuestRig.RegionBytes;
    private const int MiB = 1 << 20;

    /// <summary>Those that end within one iteration come on top of those that are under way.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void More_requests_than_a_ring_has_places_stop_the_disk_alone(bool tracksInflight)
    {
        using RingBench bench = new(isPacked: false, hasEventIndex: false, size: 16, tracksInflight);
        bench.Driver.IsIndirect = true;
        bench.Image.IsStuck = true;
        for (int i = 0; i < 15; i++) { Ask(bench, BlkType.Read, 512); }
        bench.Worker.OnKick();
        bench.Pump();
        Assert.Equal(15, bench.Image.Pending);
        Ask(bench, BlkType.GetId, 20);
        for (int i = 1; i < 16; i++) { ((SplitDriver)bench.Driver).Offer(15); }
        bench.Image.IsStuck = false;
        bench.Image.Kick();
        bench.Worker.OnKick();
        bench.Pump();
        Assert.NotEqual("", bench.Problem);
        Assert.Equal(0, bench.Worker.InFlight);
    }

    /// <summary>What a guest's monitor shares with us may change between any two reads of it.</summary>
    [Fact]
    public void Nothing_that_is_counted_in_the_inflight_area_overflows()
    {
        const int Size = 16;
        byte[] area = new byte[PackedInflight.BytesFor(Size)];
        PackedDescriptor* ring = stackalloc PackedDescriptor[Size];
        fixed (byte* at = area)
        {
            PackedInflight inflight = new(at, Size);
            int place = 0;
            bool lap = true;
            Assert.Null(inflight.Recover(ring, ref place, ref lap, out _));
            ushort* heads = (ushort*)(at + 12); // of the free list: as it will be, and as it is
            for (int i = 0; i < 70_000; i++)
            {
                (heads[0], heads[1]) = (0, 0);
                _ = inflight.Begin();
                heads[1] = 3;
                inflight.Add(new PackedDescriptor { Length = 1 }, isLast: true);
            }
        }
    }

    /// <summary>They are copied when the ring stops.</summary>
    [Fact]
    public void Writes_under_way_have_a_limit_and_all_get_done()
    {
        using RingBench bench = new(isPacked: false, hasEventIndex: false, size: 128);
        bench.Driver.IsIndirect = true;
        bench.Image.IsStuck = true;
        bench.Rig.Span(DataAt, MiB).Fill(0x77);
        for (int i = 0; i < 127; i++) { Ask(bench, BlkType.Write, MiB); }
        bench.Worker.OnKick();
        bench.Pump();
        Assert.Equal(127, bench.Worker.InFlight);
        Assert.InRange(bench.Image.Pending, 8, 32);
        bench.Image.IsStuck = false;
        bench.Image.Kick();
        bench.Pump();
        Assert.Equal(0, bench.Worker.InFlight);
        Assert.Equal(127, bench.Port.Stats.Writes);
        Assert.Equal(-1, bench.Image.Data.AsSpan(0, MiB).IndexOfAnyExcept((byte)0x77));
    }

    /// <summary>A ring that stops has copied what is under way; what still waited is not begun any more.</summary>
    [Fact]
    public void Requests_that_wait_end_with_their_ring()
    {
        RingBench bench = new(isPacked: false, hasEventIndex: false, size: 128);
        bench.Driver.IsIndirect = true;
        bench.Image.IsStuck = true;
        bench.Rig.Span(DataAt, MiB).Fill(0x77);
        for (int i = 0; i < 127; i++) { Ask(bench, i % 2 == 0 ? BlkType.Write : BlkType.Read, MiB); }
        bench.Worker.OnKick();
        bench.Pump();
        int submitted = bench.Image.Submitted;
        Assert.Equal(submitted, bench.Image.Pending);
        bench.Worker.Stop();
        Assert.Equal(submitted, bench.Port.Device.Orphans); // the next ring waits for these alone
        bench.Rig.Span(DataAt, MiB).Fill(0x11);
        bench.Image.IsStuck = false;
        bench.Image.Kick();
        bench.Pump();
        Assert.Equal(0, bench.Port.Device.Orphans);
        Assert.Equal(submitted, bench.Image.Submitted);
        Assert.Equal(-1, bench.Image.Data.AsSpan(0, MiB).IndexOfAnyExcept((byte)0x77));
        Assert.Equal(0, bench.Reactor.Buffers.Outstanding);
        bench.Dispose();
    }

    /// <summary>Four disks whose PGs do not answer have taken all that there is; two others
    /// wait, and their guests go.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Guests_that_go_while_they_wait_hurt_nobody(bool isWrite)
    {
        int share = isWrite ? 31 : 11;
        List<RingBench> benches = [];
        for (int i = 0; i < 6; i++)
        {
            RingBench bench = new(isPacked: false, hasEventIndex: false, size: 64, beside: benches.FirstOrDefault());
            benches.Add(bench);
            bench.Driver.IsIndirect = true;
            bench.Image.IsStuck = true;
            for (int k = i < 4 ? share : 60; k > 0; k--) { Ask(bench, isWrite ? BlkType.Write : BlkType.Read, MiB); }
            bench.Worker.OnKick();
            bench.Pump();
        }
        benches[4].Worker.Stop();
        benches[5].Worker.Stop();
        foreach (RingBench bench in benches)
        {
            bench.Image.IsStuck = false;
            bench.Image.Kick();
            bench.Pump();
        }
        Assert.All(benches, bench => Assert.Equal(0, bench.Worker.InFlight));
        Assert.All(benches[..4], bench => Assert.Equal(share, bench.Port.Stats.Reads + bench.Port.Stats.Writes));
        foreach (RingBench bench in benches) { bench.Dispose(); }
    }

    /// <summary>Four disks wait for PGs that do not answer, with all that there is.</summary>
    [Theory]
    [InlineData(false, 48)]
    [InlineData(false, 9)]
    [InlineData(false, 4)]
    [InlineData(true, 48)]
    public void A_fifth_disk_goes_on(bool isWrite, int budgetMib)
    {
        BlkType type = isWrite ? BlkType.Write : BlkType.Read;
        List<RingBench> benches = Crowd(type, budgetMib);
        benches[4].Image.IsStuck = false;
        benches[4].Image.Kick();
        benches[4].Pump();
        Assert.Equal(0, benches[4].Worker.InFlight);
        Assert.Equal(20, benches[4].Port.Stats.Reads + benches[4].Port.Stats.Writes);
        foreach (RingBench bench in benches) { bench.Dispose(); }
    }

    /// <summary>What one disk's requests have left behind is for the disk that has waited longest,
    /// not for its own next ones.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Disks_take_turns(bool isWrite)
    {
        List<RingBench> benches = Crowd(isWrite ? BlkType.Write : BlkType.Read);
        int before = benches[4].Image.Pending;
        benches[0].Image.IsStuck = false;
        benches[0].Image.Kick();
        _ = benches[0].Reactor.RunOnce();
        benches[0].Image.IsStuck = true;
        benches[0].Pump();
        Assert.InRange(benches[4].Image.Pending, before + 2, 10);
        foreach (RingBench bench in benches) { bench.Dispose(); }
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 8)]
    public void A_disks_share_is_used_to_the_end_by_the_largest_pieces(bool isWrite, int pieces)
    {
        using RingBench bench = new(isPacked: false, hasEventIndex: false, imageBytes: 4 * MiB);
        bench.Driver.IsIndirect = true;
        bench.Image.IsStuck = true;
        for (int i = 0; i < 20; i++) { Ask(bench, isWrite ? BlkType.Write : BlkType.Read, 4 * MiB); }
        bench.Worker.OnKick();
        bench.Pump();
        Assert.Equal(pieces, bench.Image.Pending);
    }

    /// <summary>A guest's firmware reads a whole file with one request.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_request_may_have_any_length(bool isPacked)
    {
        const int Large = 35 * MiB;
        using RingBench bench = new(isPacked, hasEventIndex: false, imageBytes: 40 * MiB);
        bench.Driver.IsIndirect = true;
        byte[] given = ClientBench.Pattern(MiB, 7);
        given.CopyTo(bench.Rig.Span(DataAt, MiB));
        Ask(bench, BlkType.Write, Large, sector: 3);
        Run();
        for (int at = 0; at < Large; at += MiB)
        {
            Assert.True(bench.Image.Data.AsSpan((3 * 512) + at, MiB).SequenceEqual(given), $"{at}");
        }
        Assert.Equal(-1, bench.Image.Data.AsSpan((3 * 512) + Large).IndexOfAnyExcept((byte)0));

        bench.Image.Data.AsSpan((3 * 512) + Large - MiB, MiB).Fill(0x33); // the last part is written over the others
        Ask(bench, BlkType.Read, Large, sector: 3);
        Run();
        Assert.Equal(-1, bench.Rig.Span(DataAt, MiB).IndexOfAnyExcept((byte)0x33));
        Assert.Equal((Large, Large), (bench.Port.Stats.ReadBytes, bench.Port.Stats.WrittenBytes));

        void Run()
        {
            bench.Rig.At(StatusAt)[0] = 0xEE;
            bench.Worker.OnKick();
            bench.Pump();
            Assert.Equal(0, bench.Rig.At(StatusAt)[0]);
            Assert.True(bench.Driver.TryTake(out _, out _));
        }
    }

    /// <summary>Five disks of one core that do not answer; each wants more than its share, and four
    /// shares are all that there is.</summary>
    private static List<RingBench> Crowd(BlkType type, int budgetMib = 48)
    {
        int bytes = (type == BlkType.Write ? 4 * MiB : 3 * MiB) - 4096;
        List<RingBench> benches = [];
        for (int i = 0; i < 5; i++)
        {
            RingBench bench = new(isPacked: false, hasEventIndex: false, imageBytes: 4 * MiB,
                beside: benches.FirstOrDefault(), budgets: new CoreBudgets(budgetMib * MiB));
            benches.Add(bench);
            bench.Driver.IsIndirect = true;
            bench.Image.IsStuck = true;
            for (int k = 0; k < 20; k++) { Ask(bench, type, bytes); }
            bench.Worker.OnKick();
            bench.Pump();
        }
        return benches;
    }

    /// <summary>One request, whose data are the same MiB again and again.</summary>
    private static void Ask(RingBench bench, BlkType type, int bytes, long sector = 0)
    {
        // one for each kind: the device reads it when it takes the request
        int headerAt = HeaderAt + 128 + ((int)type * 16);
        Span<byte> header = bench.Rig.Span(headerAt, 16);
        BinaryPrimitives.WriteUInt32LittleEndian(header, (uint)type);
        BinaryPrimitives.WriteInt64LittleEndian(header[8..], sector);
        List<(int, int, bool)> pieces = [(headerAt, 16, false)];
        for (int left = bytes; left > 0; left -= MiB)
        {
            pieces.Add((DataAt, Math.Min(left, MiB), type != BlkType.Write));
        }
        pieces.Add((StatusAt, 1, true));
        Assert.True(bench.Driver.TryAdd(0, pieces));
    }
}
