using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim;

/// <summary>A busy loop ends a simulation, and a frequent timer does not.</summary>
public sealed class SpinCheckerTests
{
    private const int Polls = 20_000;

    [Fact]
    public void A_loop_without_rest_is_noticed() => Assert.Equal("reactor 0 of a never rests",
        Assert.Throws<InvalidOperationException>(() => Poll(pauseNanos: 1)).Message);

    [Fact]
    public void A_loop_with_short_pauses_runs_to_its_end() => Assert.Equal(Polls, Poll(20 * Units.NanosPerMicro));

    private static int Poll(long pauseNanos)
    {
        using SimWorld world = new(1);
        SimSeat seat = world.AddHost("a").Start().Seats[0];
        int polls = 0;
        seat.Do(() => PollAsync().Start());
        world.RunFor(Units.NanosPerSecond);
        return polls;

        async ReactorTask PollAsync()
        {
            for (; polls < Polls; polls++) { await seat.Reactor.Delay(pauseNanos); }
        }
    }
}
