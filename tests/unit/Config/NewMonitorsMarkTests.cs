using System;
using System.IO;
using Fastblock.Roles.Shared.Access;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.Unit.Config;

/// <summary>Goal: no OSD believes any monitor because a command was killed long ago.</summary>
public sealed class NewMonitorsMarkTests
{
    [Theory]
    [InlineData(0, true)]
    [InlineData(-60, false)]
    [InlineData(60, false)]
    public void A_mark_counts_once_for_its_own_OSD_while_it_is_new(int minutes, bool counts)
    {
        using TempDirectory folder = new();
        string mons = folder.File("mons"), mark = NewMonitorsMark.PathOf(mons, 3);
        File.WriteAllText(mark, "");
        File.SetLastWriteTimeUtc(mark, DateTime.UtcNow.AddMinutes(minutes));
        Assert.False(NewMonitorsMark.TryTake(mons, 4));
        Assert.Equal(counts, NewMonitorsMark.TryTake(mons, 3));
        Assert.False(File.Exists(mark));
    }
}
