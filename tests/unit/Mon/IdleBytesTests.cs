using System;
using System.IO;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli;
using Fastblock.Roles.Shared.Pg;
using Xunit;
using static Fastblock.Roles.Shared.Pg.IndexTimes;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>The samples of a PG, the monitors' sums, and what df prints.</summary>
public sealed class IdleBytesTests
{
    private const long Start = (20_000 * Day) + 12_345;

    /// <summary>The PG applies one entry a second.</summary>
    [Theory]
    [InlineData(60)]
    [InlineData(Step)]
    public void Few_samples_date_all_entries_and_never_too_early(long shortestPause)
    {
        Prng prng = new(1);
        byte[] stored = [];
        for (long now = Start; now < Start + (4 * Week); now += prng.Between(shortestPause, Step + 2))
        {
            IndexTimes times = new();
            times.Merge(stored);
            Assert.True(times.TryAdd(now, (ulong)now));
            Assert.True(IsSound(stored = times.ToBytes()));
            foreach ((long age, long late) in new[] { (Day, 2 * Step), (Week, Day + (2 * Step)) })
            {
                ulong? index = times.IndexAt(now - age);
                if (now - age < Start) { Assert.Null(index); }
                else { Assert.InRange((long)index!.Value, now - age - late, now - age); }
            }
        }
    }

    [Fact]
    public void Neither_rest_nor_a_wrong_clock_changes_the_samples()
    {
        IndexTimes times = new();
        Assert.True(times.TryAdd(Start, 5));
        byte[] before = times.ToBytes();
        Assert.True(times.TryAdd(Start + (9 * Week), 5));
        Assert.False(times.TryAdd(1000, 9));
        Assert.False(times.TryAdd(long.MaxValue, 9));
        times.Merge(new byte[SampleBytes + 1]);
        times.Merge(new byte[MaxBytes + SampleBytes]);
        times.Merge(before, upTo: 4);
        Assert.Equal(before, times.ToBytes());
    }

    /// <summary>Each of eight PGs has 1 MiB.</summary>
    private static DfResult Df(Action<uint, PgStat> change)
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool();
        for (uint osd = 0; osd < 3; osd++)
        {
            OsdHeartbeatRequest beat = mon.HeartbeatOf(osd);
            foreach (PgStat stat in beat.Pgs)
            {
                stat.UsedBytes = Units.MiB;
                change(new PgId(stat.Pg).Number, stat);
            }
            _ = mon.Do(new() { OsdHeartbeat = beat });
        }
        return mon.Do(new() { Df = new() }).DfResult;
    }

    [Fact]
    public void Followers_stand_in_for_a_leader_and_an_empty_pg_needs_no_figure()
    {
        PoolUsage pool = Df((pg, stat) =>
        {
            if (pg == 0) { stat.UsedBytes = 0; }
            else if (stat.Role is not PgRole.Leader) { (stat.IdleDayBytes, stat.IdleWeekBytes) = (long.MaxValue, 3); }
        }).Pools[0];
        Assert.Equal((7 * Units.MiB, 21L), (pool.IdleDayBytes, pool.IdleWeekBytes));
    }

    [Fact]
    public void One_pg_that_does_not_know_makes_the_figure_unknown()
    {
        DfResult df = Df((pg, stat) =>
        {
            stat.IdleDayBytes = Units.KiB;
            if (pg != 3) { stat.IdleWeekBytes = 1; }
        });
        using StringWriter text = new();
        DfCommand.WriteText(text, df);
        Assert.Matches(@"IDLE DAY +IDLE WEEK\s+vol .* 8 KiB +unknown", text.ToString());
        using MemoryStream bytes = new();
        using (Utf8JsonWriter json = new(bytes)) { DfCommand.WriteJson(json, df); }
        Assert.True(bytes.ToArray().AsSpan().IndexOf("\"idle_day_bytes\":8192,\"idle_week_bytes\":null"u8) > 0);
    }
}
