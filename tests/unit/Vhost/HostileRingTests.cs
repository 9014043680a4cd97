using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Vhost.Memory;
using Fastblock.Roles.Vhost.Virtio;
using Xunit;

namespace Fastblock.Tests.Unit.Vhost;

/// <summary>Goal: whatever a guest writes into its memory, its disk stops or its request fails; the process lives,
/// nothing outside of the guest's memory is touched, and nothing is written to the image that was not asked for.
/// Method: a table of wrong rings and requests (<see cref="HostileRings"/>), then noise.</summary>
public sealed unsafe class HostileRingTests
{
    public static TheoryData<bool, string> Names()
    {
        TheoryData<bool, string> names = [];
        foreach (HostileRing one in HostileRings.Split) { names.Add(false, one.Name); }
        foreach (HostileRing one in HostileRings.Packed) { names.Add(true, one.Name); }
        return names;
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_wrong_request_stops_its_disk_or_fails(bool isPacked, string name)
    {
        HostileRing one = (isPacked ? HostileRings.Packed : HostileRings.Split).Single(known => known.Name == name);
        using RingBench bench = new(isPacked, hasEventIndex: false);
        bench.Image.Data.AsSpan().Fill(0x5A);
        bench.Rig.At(HostileRings.StatusAt)[0] = 0xEE;
        one.Do(bench.Driver, bench.Rig);
        bench.Worker.OnKick();
        bench.Pump();
        Assert.Equal(one.End == HostileEnd.DiskStops, bench.Problem.Length > 0);
        Assert.Equal(one.End switch { HostileEnd.RequestFails => 1, HostileEnd.NotSupported => 2, _ => 0xEE },
            bench.Rig.At(HostileRings.StatusAt)[0]);
        Assert.Equal(-1, bench.Image.Data.AsSpan().IndexOfAnyExcept((byte)0x5A));
        Assert.Equal(0, bench.Worker.InFlight);
    }

    [Fact]
    public void There_are_many_of_them() =>
        Assert.True(HostileRings.Split.Length >= 40 && HostileRings.Packed.Length >= 40);

    /// <summary>The in-flight area as the guest's monitor has it, which may write anything there.</summary>
    private sealed class InflightNoise : IDisposable
    {
        private readonly byte* _map;
        private readonly ulong _bytes;

        public InflightNoise(int fd, int size)
        {
            _bytes = InflightArea.BytesFor(1, size);
            Assert.Null(SharedFile.TryMap(fd, 0, _bytes, out _map));
        }

        public void Add(Prng prng)
        {
            for (int i = prng.Below(4); i > 0; i--) { _map[prng.Below((int)_bytes)] = (byte)prng.Below(256); }
        }

        public void Dispose() => SharedFile.Unmap(_map, _bytes);
    }

    /// <summary>Sound requests, and words of the ring, its tables and the in-flight area that change while
    /// the device looks at them.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Noise_in_a_ring_hurts_nobody_else(bool isPacked)
    {
        Prng prng = new(77);
        int stopped = 0;
        long read = 0, written = 0;
        for (int round = 0; round < 400; round++)
        {
            using RingBench bench = new(isPacked, hasEventIndex: round % 2 == 0, size: 16,
                tracksInflight: round % 3 == 0);
            bench.Driver.IsIndirect = round % 5 == 0;
            bench.Image.Failure = round % 7 == 0 ? Errno.Io : Errno.None;
            using InflightNoise? inflight = bench.InflightFd >= 0
                ? new InflightNoise(bench.InflightFd, size: 16) : null;
            GuestLoad load = new(bench.Rig, bench.Driver, RingBench.ImageBytes, (ulong)round);
            for (int step = 0; step < 40 && bench.Problem.Length == 0; step++)
            {
                for (int i = prng.Below(6); i > 0; i--) { _ = load.TrySubmit(); }
                for (int i = prng.Below(4); i > 0; i--)
                {
                    int at = prng.Below(3) switch
                    {
                        0 => RingDriver.DescriptorsAt,
                        1 => RingDriver.DriverAt,
                        _ => RingDriver.TablesAt,
                    };
                    bench.Rig.At(at)[prng.Below(at == RingDriver.DriverAt ? 40 : 256)] = (byte)prng.Below(256);
                }
                bench.Worker.OnKick();
                _ = bench.Reactor.RunOnce();
                if (inflight is null || prng.Below(20) != 0) { continue; }
                inflight.Add(prng);
                bench.Crash(prng);
                bench.Start(ringBase: 0);
            }
            stopped += bench.Problem.Length > 0 ? 1 : 0;
            bench.Pump();
            Assert.Equal(0, bench.Worker.InFlight);
            Assert.Equal(0, bench.Reactor.Buffers.Outstanding);
            (read, written) = (read + bench.Port.Stats.Reads, written + bench.Port.Stats.Writes);
        }
        Assert.True(stopped > 20, $"{stopped} disks were stopped");
        Assert.True(read > 200 && written > 200, $"{read} reads and {written} writes succeeded");
    }
}
