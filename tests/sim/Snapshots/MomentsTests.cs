using Xunit;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Goal: the checker of snapshots accepts exactly the states that one moment can show. Method: write 1 goes to
/// one sector during ticks 10 to 20, and write 2 to another during 30 to 40.</summary>
public sealed class MomentsTests
{
    [Theory]
    [InlineData(5, 50, 0, 0, true)]
    [InlineData(5, 50, 1, 0, true)]
    [InlineData(5, 50, 1, 2, true)]
    [InlineData(5, 50, 0, 2, false)] // the later write without the earlier one
    [InlineData(21, 50, 0, 0, false)] // answered before the command
    [InlineData(5, 29, 1, 2, false)] // submitted after it
    [InlineData(5, 50, 2, 0, false)] // never written there
    public void Two_sectors_fit_one_moment(long begun, long ended, long first, long second, bool fits)
    {
        VolumeChange empty = new(0, 0, 0) { Answered = 0 };
        Moments moments = new(begun, ended);
        Assert.Equal(fits, (moments.Narrow([empty, new(1, 1, 10) { Answered = 20 }], first)
            ?? moments.Narrow([empty, new(2, 1, 30) { Answered = 40 }], second)) is null);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void An_unanswered_write_may_land_until_the_next_owner_comes(ulong owner, bool fits) => Assert.Equal(fits,
        new Moments(50, 60).Narrow([new(1, 1, 10), new(2, owner, 30) { Answered = 40 }], 1) is null);
}
