using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Fastblock.Roles.Osd.Reports;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>What the shards of an OSD share about state transfers.</summary>
public sealed class TransferSlotsTests
{
    [Fact]
    public void All_shards_together_have_as_many_places_as_the_limit_says_and_urgent_ones_as_many_again()
    {
        TransferSlots places = new(2);
        Assert.Equal([true, true, false],
            Enumerable.Range(0, 3).Select(_ => places.TryTake(isUrgent: false)).ToArray());
        Assert.Equal([true, true, false], Enumerable.Range(0, 3).Select(_ => places.TryTake(isUrgent: true)).ToArray());
        places.Return();
        places.Return();
        Assert.False(places.TryTake(isUrgent: false));
        places.Return();
        Assert.True(places.TryTake(isUrgent: false));
    }

    /// <summary>Also when the one that returns a place wants it back at once.</summary>
    [Fact]
    public void Who_has_waited_for_longest_gets_the_next_place()
    {
        TransferSlots places = new(1);
        List<string> offered = [];
        Assert.True(places.TryTake(isUrgent: false));
        places.StandInLine(() => offered.Add("first"));
        places.StandInLine(() => offered.Add("second"));
        places.Return();
        Assert.False(places.TryTake(isUrgent: false));
        Assert.Equal(["first"], offered);
        places.Return();
        Assert.Equal(["first", "second"], offered);
        places.Return();
        Assert.Equal(0, places.Taken);
    }

    [Fact]
    public void A_place_is_offered_to_nobody_while_urgent_ones_are_beyond_the_limit()
    {
        TransferSlots places = new(1);
        int offers = 0;
        Assert.True(places.TryTake(isUrgent: false) && places.TryTake(isUrgent: true));
        places.StandInLine(() => offers++);
        places.Return();
        Assert.Equal(0, offers);
        places.Return();
        Assert.Equal(1, offers);
    }

    /// <summary>Goal: no race lets more in than there are places, or loses one. Method: threads take and return
    /// them as fast as they can.</summary>
    [Fact]
    public void Threads_never_take_more_places_than_there_are()
    {
        const int Limit = 3;
        TransferSlots places = new(Limit);
        int inside = 0;
        int most = 0;
        Thread[] threads = [.. Enumerable.Range(0, 4).Select(_ => new Thread(Take))];
        foreach (Thread thread in threads) { thread.Start(); }
        foreach (Thread thread in threads) { thread.Join(); }
        Assert.InRange(most, 1, Limit);
        Assert.Equal(0, places.Taken);

        void Take()
        {
            for (int i = 0; i < 50_000; i++)
            {
                if (!places.TryTake(isUrgent: false))
                {
                    // A place that is offered is returned at once.
                    if (i % 16 == 0) { places.StandInLine(places.Return); }
                    continue;
                }
                int now = Interlocked.Increment(ref inside);
                int before = Volatile.Read(ref most);
                while (now > before && Interlocked.CompareExchange(ref most, now, before) != before)
                {
                    before = Volatile.Read(ref most);
                }
                _ = Interlocked.Decrement(ref inside);
                places.Return();
            }
        }
    }
}
