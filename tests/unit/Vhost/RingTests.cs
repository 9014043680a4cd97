using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Memory;
using Fastblock.Roles.Vhost.Virtio;
using Xunit;

namespace Fastblock.Tests.Unit.Vhost;

/// <summary>Goal: a guest gets what it wrote, is told when it wants to be, and can tell us. Method: a driver of our
/// own, written from the standard, over real shared memory; random requests against a model.</summary>
public sealed class RingTests
{
    public static TheoryData<bool, bool, bool> Kinds()
    {
        TheoryData<bool, bool, bool> kinds = [];
        for (int i = 0; i < 8; i++) { kinds.Add((i & 1) != 0, (i & 2) != 0, (i & 4) != 0); }
        return kinds;
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Any_request_does_what_it_says(bool isPacked, bool hasEventIndex, bool isIndirect)
    {
        using RingBench bench = new(isPacked, hasEventIndex);
        bench.Driver.IsIndirect = isIndirect;
        GuestLoad load = new(bench.Rig, bench.Driver, RingBench.ImageBytes, seed: 11);
        Prng prng = new(12);
        for (int step = 0; load.Done < 5000; step++)
        {
            Assert.True(step < 100_000, $"{load.Done} requests have ended");
            for (int i = prng.Below(12); i > 0; i--) { _ = load.TrySubmit(); }
            if (bench.Driver.NeedsKick()) { bench.Worker.OnKick(); }
            for (int i = prng.Below(3); i >= 0; i--) { _ = bench.Reactor.RunOnce(); }
            load.Reap();
        }
        Assert.Equal("", bench.Problem);
        Drain(bench, load);
        Assert.True(load.Model.AsSpan().SequenceEqual(bench.Image.Data.AsSpan(0, RingBench.ImageBytes)));
        Assert.Equal(0, bench.Reactor.Buffers.Outstanding);
        Assert.Equal(0, bench.Port.Stats.Errors);
    }

    /// <summary>The addresses of the ring are even, but its region begins at an odd one. On arm64 the first look at
    /// such a ring would end the process, with the disks of all guests.</summary>
    [Fact]
    public void A_ring_that_lies_at_an_odd_place_of_its_region_is_refused()
    {
        using GuestRig rig = new();
        GuestMemory memory = new();
        GuestRegionPlace place = GuestRig.Places[0];
        Assert.Null(memory.TryAdd(rig.Fd, place with { UserAddress = place.UserAddress - 1 }));
        SplitRing ring = new(memory, new SplitDriver(rig, 64, true).Setup(0), null);
        Assert.Contains("not aligned", ring.Open(), StringComparison.Ordinal);
        memory.Clear();
    }

    /// <summary>Its first descriptors are in the ring, and the last of them leads to a table with the others.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_request_may_go_on_in_a_table(int direct)
    {
        using RingBench bench = new(isPacked: false, hasEventIndex: true);
        (bench.Driver.IsIndirect, ((SplitDriver)bench.Driver).DirectPieces) = (true, direct);
        GuestLoad load = new(bench.Rig, bench.Driver, RingBench.ImageBytes, seed: 13);
        while (load.Done < 1000)
        {
            for (int i = 0; i < 8; i++) { _ = load.TrySubmit(); }
            bench.Worker.OnKick();
            bench.Pump();
            load.Reap();
            Assert.Equal("", bench.Problem);
        }
        Assert.True(load.Model.AsSpan().SequenceEqual(bench.Image.Data.AsSpan(0, RingBench.ImageBytes)));
    }

    /// <summary>A driver that never kicks is looked after when the ring has come to rest, too.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_ring_without_kicks_is_polled(bool isPacked)
    {
        using RingBench bench = new(isPacked, hasEventIndex: false);
        bench.Worker.IsPolled = true;
        GuestLoad load = new(bench.Rig, bench.Driver, RingBench.ImageBytes, seed: 14);
        for (int round = 0; round < 100; round++)
        {
            while (!bench.Worker.TryRest()) { bench.Pump(); }
            Assert.True(load.TrySubmit());
            for (int step = 0; load.InFlight > 0; step++)
            {
                Assert.True(step < 1000, "nobody looks at the ring");
                bench.Clock.NowNanos += 10 * Units.NanosPerMicro;
                _ = bench.Reactor.RunOnce();
                load.Reap();
            }
        }
    }

    [Fact]
    public unsafe void Around_a_guests_memory_nobody_may_touch_anything()
    {
        using GuestRig rig = new();
        string maps = System.IO.File.ReadAllText("/proc/self/maps");
        ulong begin = (ulong)rig.At(0), end = begin + GuestRig.Bytes;
        Assert.Matches($"(?m)^[0-9a-f]+-{begin:x} ---p", maps);
        Assert.Matches($"(?m)^{end:x}-[0-9a-f]+ ---p", maps);
    }

    /// <summary>Both sides sleep whenever there is nothing to do, and only wake up when
    /// the other one tells them to.</summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    public void Nobody_sleeps_through_a_request_or_an_answer(bool isPacked, bool hasEventIndex, bool isIndirect)
    {
        using RingBench bench = new(isPacked, hasEventIndex, size: 16);
        bench.Driver.IsIndirect = isIndirect;
        GuestLoad load = new(bench.Rig, bench.Driver, RingBench.ImageBytes, seed: 21);
        Prng prng = new(22);
        int signals = 0;
        bool deviceSleeps = false, guestSleeps = false;
        for (int step = 0; load.Done < 3000; step++)
        {
            Assert.True(step < 200_000,
                $"{load.Done} requests have ended, {load.InFlight} are under way: device sleeps {deviceSleeps}, "
                    + $"guest sleeps {guestSleeps}");
            if (!guestSleeps)
            {
                load.Reap();
                for (int i = prng.Below(4); i > 0; i--) { _ = load.TrySubmit(); }
                if (bench.Driver.NeedsKick())
                {
                    bench.Worker.OnKick();
                    deviceSleeps = false;
                }
                guestSleeps = load.InFlight > 0 && prng.Below(2) == 0 && bench.Driver.TrySleep();
            }
            // A device that sleeps still hears of its I/O: its ring is left alone then.
            if (!bench.Reactor.RunOnce() && !deviceSleeps) { deviceSleeps = bench.Worker.TryRest(); }
            if (bench.Signals > signals) { guestSleeps = false; }
            signals = bench.Signals;
        }
        Assert.Equal("", bench.Problem);
    }

    /// <summary>Whatever was under way when the process ended is done by the next one, once as the guest sees it, and
    /// in the end the disk holds what it should.</summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    public void The_next_process_takes_up_what_the_last_one_left(bool isPacked, bool hasEventIndex, bool isIndirect)
    {
        using RingBench bench = new(isPacked, hasEventIndex, size: 32, tracksInflight: true);
        bench.Driver.IsIndirect = isIndirect;
        GuestLoad load = new(bench.Rig, bench.Driver, RingBench.ImageBytes, seed: 31);
        Prng prng = new(32);
        for (int life = 0; life < 300; life++)
        {
            for (int i = prng.Below(20); i > 0; i--)
            {
                for (int k = prng.Below(8); k > 0; k--) { _ = load.TrySubmit(); }
                bench.Worker.OnKick();
                _ = bench.Reactor.RunOnce();
                load.Reap();
            }
            bench.Crash(prng);
            bench.Start(ringBase: 0); // nobody else knows where it was
            Assert.Equal("", bench.Problem);
        }
        Drain(bench, load);
        Assert.True(load.Done > 3000, $"{load.Done}");
        Assert.True(load.Model.AsSpan().SequenceEqual(bench.Image.Data.AsSpan(0, RingBench.ImageBytes)));
    }

    /// <summary>A guest is paused while the cluster does not answer, and goes on there or here.</summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_stopped_ring_has_what_did_not_end(bool isPacked, bool isIndirect, bool isElsewhere)
    {
        using RingBench bench = new(isPacked, hasEventIndex: true, size: 32, tracksInflight: true);
        bench.Driver.IsIndirect = isIndirect;
        GuestLoad load = new(bench.Rig, bench.Driver, RingBench.ImageBytes, seed: 33);
        Prng prng = new(34);
        for (int pause = 0; pause < 200; pause++)
        {
            for (int i = prng.Below(20); i > 0; i--)
            {
                for (int k = prng.Below(8); k > 0; k--) { _ = load.TrySubmit(); }
                bench.Worker.OnKick();
                _ = bench.Reactor.RunOnce();
                load.Reap();
            }
            bench.Image.IsStuck = true;
            for (int k = prng.Below(8); k > 0; k--) { _ = load.TrySubmit(); }
            bench.Worker.OnKick();
            bench.Pump();
            bench.Worker.PutBack();
            uint ringBase = bench.Worker.Ring.Base;
            bench.Worker.Stop();
            bench.Image.IsStuck = false;
            bench.Image.Kick();
            bench.Pump(); // they end, but nobody hears of it
            Assert.Equal(0, bench.Port.Device.Orphans);
            bench.Start(ringBase, isElsewhere);
            Assert.Equal("", bench.Problem);
        }
        Drain(bench, load);
        Assert.True(load.Model.AsSpan().SequenceEqual(bench.Image.Data.AsSpan(0, RingBench.ImageBytes)));
    }

    /// <summary>Zeros without the unmap flag keep the space (virtio 1.2 §5.2.6.2).</summary>
    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void Zeros_free_the_space_only_if_the_guest_says_so(int flags, bool isKept)
    {
        using RingBench bench = new(isPacked: false, hasEventIndex: true);
        bench.Image.Mapped.AsSpan().Fill(true);
        const int At = 1 << 20;
        bench.Rig.Span(At, 33).Clear();
        bench.Rig.Span(At, 1)[0] = (byte)BlkType.WriteZeroes;
        bench.Rig.Span(At + 24, 1)[0] = 8; // sectors
        bench.Rig.Span(At + 28, 1)[0] = (byte)flags;
        Assert.True(bench.Driver.TryAdd(0, [(At, 32, false), (At + 32, 1, true)]));
        bench.Worker.OnKick();
        bench.Pump();
        Assert.True(bench.Driver.TryTake(out _, out _));
        Assert.Equal((isKept, true), (bench.Image.Mapped[0], bench.Image.Mapped[1]));
    }

    private static void Drain(RingBench bench, GuestLoad load)
    {
        for (int i = 0; i < 1000 && load.InFlight > 0; i++)
        {
            bench.Worker.OnKick();
            bench.Pump();
            load.Reap();
        }
        Assert.Equal(0, load.InFlight);
    }
}
