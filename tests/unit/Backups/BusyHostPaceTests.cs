using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Worker.Jobs;
using Xunit;

namespace Fastblock.Tests.Unit.Backups;

/// <summary>Goal: a backup slows down only on a host without a spare core, and only without a rate of its own.
/// </summary>
public sealed class BusyHostPaceTests
{
    private readonly SeriesBench _bench = new(isEncrypted: false);
    private double? _spareSeconds = 0;

    [Theory]
    [InlineData(2, 0.7, 16, 0, 16)]
    [InlineData(64, 0.7, 16, 0, 16)]
    [InlineData(64, 1.1, 16, 0, 100)]
    [InlineData(1, 0.7, 16, 0, 100)]
    [InlineData(1, 0.4, 16, 0, 16)]
    [InlineData(2, null, 16, 0, 100)]
    [InlineData(2, 0.7, 0, 0, 100)]
    [InlineData(2, 0.7, 16, 50, 50)]
    public void The_rate_follows_the_spare_cores(int cores, double? spare, int limit, int own, int expected)
    {
        WorkMeter meter = MeterOf(cores, limit);
        meter.BytesPerSecond = own * Units.MiB;
        Assert.InRange(RateAt(meter, spare), expected - 1, expected + 1);
    }

    [Fact]
    public void The_limit_ends_once_clearly_more_than_a_core_is_spare()
    {
        WorkMeter meter = MeterOf(cores: 2, limit: 16);
        Assert.InRange(RateAt(meter, 0.5), 15, 17);
        Assert.InRange(RateAt(meter, 1.1), 15, 17);
        Assert.Equal(100, RateAt(meter, 1.5));
    }

    /// <summary>The last backup is of minute 1, the period an hour, and the job began in minute 61.</summary>
    [Theory]
    [InlineData(61, 0, false)]
    [InlineData(76, 51, false)]
    [InlineData(76, 49, true)]
    [InlineData(91, 100, true)]
    public void A_job_is_slowed_only_while_it_will_end_in_time(int minute, int percent, bool hurries)
    {
        const long Minute = 60_000;
        JobOrder order = new()
        {
            Kind = JobKind.Backup,
            Series = new() { State = new() { ProtectedMs = Minute } },
            Rules = new() { EveryMs = 60 * Minute },
            NowMs = 61 * Minute,
        };
        WorkMeter meter = new(_bench.Repo.Reactor) { TotalBytes = 100 };
        meter.Advance(percent);
        Assert.Equal(hurries, JobDeadline.MustHurry(order, meter, minute * Minute));
        order.Series.Role = SeriesRole.Demoting;
        Assert.True(JobDeadline.MustHurry(order, meter, minute * Minute));
    }

    [Fact]
    public void Spare_time_is_what_no_program_has_used()
    {
        Assert.Equal(24.0, SpareCpu.UnusedSeconds("cpu  100 200 400 800 1600 3200 6400 12800 0 0"));
        Assert.Null(SpareCpu.UnusedSeconds("cpu 1 2 3"));
        Assert.True(SpareCpu.ReadSeconds() > 0);
    }

    private WorkMeter MeterOf(int cores, int limit) => new(_bench.Repo.Reactor)
    {
        DefaultPace = new BusyHostPace(_bench.Repo.Reactor, limit * Units.MiB, cores, () => _spareSeconds).PayAsync,
    };

    /// <summary>Offers 100 MiB a second for two seconds, and returns the MiB of the second one.</summary>
    private long RateAt(WorkMeter meter, double? spareCores)
    {
        long before = 0;
        ReactorTask paid = ReactorTask.Completed;
        for (int step = 0; step < 200; step++)
        {
            if (step == 100) { before = meter.DoneBytes; }
            if (paid.IsCompleted) { paid = meter.PayAsync(Units.MiB); }
            _spareSeconds += spareCores / 100;
            _bench.Clock.NowNanos += 10 * Units.NanosPerMilli;
            _bench.Repo.Reactor.RunOnce();
        }
        return (meter.DoneBytes - before) / Units.MiB;
    }
}
