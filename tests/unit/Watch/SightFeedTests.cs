using System.Threading.Tasks;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Page;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Watch;

/// <summary>The way from a monitor's reactor to its viewers.</summary>
public sealed class SightFeedTests
{
    [Fact]
    public async Task Viewers_share_one_look_and_learn_when_the_reactor_stands_still()
    {
        ManualClock clock = new();
        using BufferPool buffers = new([(4096, 1)]);
        Reactor reactor = new(0, clock, new Prng(1), new NullEventSource(), buffers);
        OverviewResult overview = new();
        ClusterSight next = new() { Overview = overview, MadeNanos = 7 };
        int looks = 0;
        SightFeed feed = new(reactor, async () =>
        {
            await ReactorTask.Completed;
            looks++;
            return next;
        });

        await LookAsync();
        _ = Parallel.For(0, 1000, _ => Assert.Same(next, feed.Take()));
        _ = reactor.RunOnce();
        Assert.Equal(1, looks);

        clock.NowNanos += 5 * Units.NanosPerSecond;
        ClusterSight stuck = await Task.Run(feed.Take); // the reactor does not turn
        Assert.Equal((SightGap.Busy, overview), (stuck.Gap, stuck.Overview));
        next = new ClusterSight { Gap = SightGap.NoQuorum };
        _ = reactor.RunOnce();
        Assert.Equal((2, SightGap.NoQuorum, 7), (looks, feed.Take().Gap, feed.Take().MadeNanos));

        async Task LookAsync()
        {
            Task<ClusterSight> viewer = Task.Run(feed.Take);
            while (looks == 0) { _ = reactor.RunOnce(); }
            _ = await viewer;
        }
    }
}
