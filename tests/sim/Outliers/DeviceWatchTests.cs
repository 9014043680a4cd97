using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Outliers;
using Fastblock.Storage.Device;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Outliers;

/// <summary>Trials of one device, whose peers take a millisecond for each request.</summary>
public sealed class DeviceWatchTests
{
    private const long Milli = Units.NanosPerMilli;
    private const long Second = Units.NanosPerSecond;

    /// <summary>The verdict must not depend on the moment at which the requests end, nor on their kinds.</summary>
    [Theory]
    [InlineData(1, 0)]
    [InlineData(4, 0)]
    [InlineData(1, 1)]
    [InlineData(1, 4)]
    [InlineData(0, 2)]
    public void A_device_that_takes_seconds_fails_its_first_trial(int writers, int readers)
    {
        for (long nanos = 500 * Milli; nanos <= 4 * Second; nanos += 50 * Milli)
        {
            using Bench bench = new();
            bench.Disk.Faults = new DiskFaults { ReadDelayNanos = nanos, WriteDelayNanos = nanos };
            for (int i = 0; i < writers + readers; i++)
            {
                bench.Work(i < writers ? IoKind.Write : IoKind.Read, int.MaxValue, pauseNanos: i * Milli);
                bench.Run(130 * Milli);
            }
            bench.Run(6 * Second);
            Assert.True(bench.Finding is not null, $"a device that takes {nanos / Milli} ms has passed");
        }
    }

    /// <summary>A trial of writes lets reads run one at a time, too.</summary>
    [Theory]
    [InlineData(500, 0)]
    [InlineData(1300, 6)]
    public void One_slow_write_holds_reads_up_for_a_second_at_most(int millis, int mostLooks)
    {
        using Bench bench = new();
        bench.Disk.Faults = new DiskFaults { WriteDelayNanos = millis * Milli };
        for (int i = 0; i < 4; i++) { bench.Work(IoKind.Read, int.MaxValue, pauseNanos: 20 * Milli); }
        bench.Work(IoKind.Write, 1, pauseNanos: 0);
        bench.Run(20 * Second);
        Assert.InRange(bench.LooksInTrial, 0, mostLooks);
        Assert.Null(bench.Finding);
    }

    private sealed class Bench : IDisposable
    {
        private readonly SimWorld _world = new(1);
        private readonly AlignedMemory _block = new(Units.BlockBytes);
        private readonly SimSeat _seat;
        private readonly DeviceMeter _meter;

        public Bench()
        {
            SimHost host = _world.AddHost("osd");
            Disk = host.AddDisk(Units.MiB);
            _seat = host.Start().Seats[0];
            _meter = new DeviceMeter(_seat.Reactor, Disk.Open(_seat), new DeviceTrials());
            _seat.Do(() => LookAsync(new DeviceWatch(_meter, _meter)).Forget());
        }

        public SimDisk Disk { get; }
        public string? Finding { get; private set; }
        public int LooksInTrial { get; private set; }

        public void Run(long nanos) => _world.RunFor(nanos);

        /// <summary>Sends requests one after the other.</summary>
        public void Work(IoKind kind, int count, long pauseNanos)
        {
            _seat.Do(() => WorkAsync().Forget());

            async ReactorTask WorkAsync()
            {
                for (int i = 0; i < count; i++)
                {
                    _ = await _block.Request(kind, 0, 0, Units.BlockBytes).RunAsync(_meter);
                    if (pauseNanos > 0) { await _seat.Reactor.Delay(pauseNanos); }
                }
            }
        }

        public void Dispose()
        {
            _world.Dispose();
            _block.Dispose();
        }

        private async ReactorTask LookAsync(DeviceWatch watch)
        {
            while (Finding is null)
            {
                await _seat.Reactor.Delay(OutlierWatch.LookNanos);
                watch.Measure(isTimed: true, waitsForRoom: false);
                Finding = watch.Judge(20 * Milli, Milli, Milli);
                LooksInTrial += _meter.IsInTrial ? 1 : 0;
            }
        }
    }
}
