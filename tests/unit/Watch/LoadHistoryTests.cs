using System;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Page;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Watch;

/// <summary>The last hour on the status page.</summary>
public sealed class LoadHistoryTests
{
    [Fact]
    public void A_monitor_without_viewers_keeps_one_hour_and_its_gaps()
    {
        ManualClock clock = new() { NowNanos = 0 };
        using BufferPool buffers = new([(4096, 1)]);
        Reactor reactor = new(0, clock, new Prng(1), new NullEventSource(), buffers);
        int looks = 0;
        SightFeed feed = new(reactor, async () =>
        {
            await ReactorTask.Completed;
            looks++;
            long step = clock.NowNanos / LoadHistory.StepNanos;
            return step == 400 ? new ClusterSight { Gap = SightGap.NoQuorum }
                : new ClusterSight { Overview = Overview(step, isLeaderNew: step == 401) };
        });
        feed.KeepHistory();
        for (int second = 0; second < 2 * 3600; second++)
        {
            clock.NowNanos = second * Units.NanosPerSecond;
            for (int i = 0; i < 3; i++) { _ = reactor.RunOnce(); }
        }
        Assert.Equal(Enumerable.Range(240, 240).Select(step => step is 400 or 401 ? null : (float?)(2 * step)),
            feed.ReadHistory().Select(load => load?.Reads));
        Assert.InRange(looks, 480, 484);
        clock.NowNanos += 3600 * Units.NanosPerSecond;
        Assert.All(feed.ReadHistory(), Assert.Null);
    }

    [Fact]
    public void Charts_have_gaps_and_say_in_words_what_they_show()
    {
        IoLoad?[] hour = new IoLoad?[LoadHistory.Steps];
        Assert.DoesNotContain("<svg", LoadCharts.Write(hour), StringComparison.Ordinal);
        hour[199] = new IoLoad { Reads = 3000, ReadBytes = 3 << 20, ReadWait = 3 };
        hour[200] = new IoLoad();
        hour[239] = new IoLoad { Reads = 1500, ReadWait = 6 };
        string html = LoadCharts.Write(hour);
        Assert.Equal(
        [
            "M199 0l0 0 1 50M239 25l0 0", "M199 50l0 0 1 0M239 50l0 0",
            "M199 0l0 0 1 50M239 50l0 0", "M199 50l0 0 1 0M239 50l0 0",
            "M199 38l0 0M239 0l0 0", "",
        ], Regex.Matches(html, " d=\"([^\"]*)").Select(path => path.Groups[1].Value));
        Assert.Equal(
        [
            "mean 1,500, peak 3,000 (10 min ago)", "mean 1 MiB/s, peak 3 MiB/s (10 min ago)",
            "mean 2.00 ms, peak 4.00 ms (now)",
        ], Regex.Matches(html, "Reads: ([^<]*)").Select(text => text.Groups[1].Value));
        Assert.Equal(3, Regex.Count(html, "Writes: none"));
        Assert.Equal(3, Regex.Count(html, "<svg role=\"img\" aria-label=\"\\w"));
    }

    [Fact]
    public void Figures_that_are_no_numbers_are_drawn_as_zero()
    {
        LoadHistory history = new();
        history.Add(0, Overview(float.NaN, isLeaderNew: false));
        history.Add(LoadHistory.StepNanos, Overview(float.MaxValue, isLeaderNew: false));
        Assert.Contains("no I/O", LoadCharts.Write(history.Read(LoadHistory.StepNanos)), StringComparison.Ordinal);
    }

    [Fact]
    public void Reads_without_a_measurable_wait_are_not_called_none() =>
        Assert.Contains("Reads: too short to measure", LoadCharts.Write([new IoLoad { Reads = 250 }]),
            StringComparison.Ordinal);

    private static OverviewResult Overview(float reads, bool isLeaderNew)
    {
        OsdLoad osd = new() { Load = new IoLoad { Reads = reads } };
        return new OverviewResult { Osds = { osd, osd, new OsdLoad() }, KnowsTargets = !isLeaderNew };
    }
}
