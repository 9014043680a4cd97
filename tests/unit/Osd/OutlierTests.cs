using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Outliers;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>The rules by which OSDs compare themselves. The scenario `halves` has them at work.</summary>
public sealed class OutlierTests
{
    private const long Minute = 60 * Units.NanosPerSecond;

    [Fact]
    public void A_probation_doubles_with_each_relapse_up_to_an_hour_and_a_good_day_resets_it()
    {
        Probation probation = new();
        long now = 0;
        Assert.False(probation.IsOn(now));
        foreach (long minutes in (long[])[1, 2, 4, 8, 16, 32, 60, 60])
        {
            probation.OnTrouble(now);
            probation.OnTrouble(now += Minute / 2); // the same trouble
            now += minutes * Minute;
            Assert.True(probation.IsOn(now - 1));
            Assert.Equal(minutes == 1, probation.IsRecent(now - 1));
            Assert.False(probation.IsOn(now));
        }
        probation.OnTrouble(now += 24 * 60 * Minute);
        Assert.False(probation.IsOn(now + Minute));
    }

    [Fact]
    public void A_host_counts_once_however_many_OSDs_it_has()
    {
        HostFigures figures = new();
        uint osd = 0;
        for (int i = 0; i < 10; i++) { figures.Add(osd++, "large", 1); }
        figures.Add(osd++, "small", 0);
        figures.Add(osd++, "", 1);
        Assert.Equal(0, figures.TakeMajority());
        figures.Add(osd++, "a", 1);
        Assert.Null(figures.TakeMajority());
        foreach ((string host, long figure) in new[] { ("a", 9L), ("a", 5L), ("b", 2L), ("", 100L) })
        {
            figures.Add(osd++, host, figure);
        }
        Assert.Equal(5, figures.TakeMedian());
        Assert.Null(figures.TakeMedian());
    }

    [Fact]
    public void The_OSDs_of_a_cluster_on_one_host_count_each()
    {
        HostFigures figures = new();
        uint osd = 0;
        figures.Add(osd, "", 1);
        figures.Add(osd, "", 1);
        Assert.Null(figures.TakeMajority()); // two shards of one OSD
        figures.Add(osd, "", 1);
        figures.Add(osd + 1, "", 1);
        Assert.Equal(1, figures.TakeMajority());
    }

    [Fact]
    public void Vitals_have_their_layout_and_any_bytes_give_sound_figures()
    {
        Vitals vitals = new()
        {
            Flags = VitalFlags.IsAnswer | VitalFlags.ReceiverLags,
            Stamp = 2,
            Run = 3,
            ReadNanos = 4,
            WriteNanos = 5,
            Load = 6,
            Epoch = 7,
        };
        byte[] body = new byte[Vitals.PaddedBytes];
        vitals.Write(body);
        Assert.Equal("110000000000000002000000000000000300000000000000040000000000000005000000000000000600000000000000"
            + "0700000000000000", Convert.ToHexString(body, 0, Vitals.SizeBytes));
        Assert.True(Vitals.TryRead(body, out Vitals read));
        Assert.Equal(vitals, read);
        Assert.True(Vitals.TryRead(body.AsSpan(0, 48), out read)); // of an older version
        Assert.Equal(vitals with { Epoch = 0 }, read);
        Assert.False(Vitals.TryRead(body.AsSpan(0, 47), out _));
        Array.Fill(body, (byte)0xFF);
        Assert.True(Vitals.TryRead(body, out read));
        Assert.Equal((1L << 48, 1L << 48, 1L << 48), (read.ReadNanos, read.WriteNanos, read.Load));
    }
}
