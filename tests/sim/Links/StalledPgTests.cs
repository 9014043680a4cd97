using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Links;

/// <summary>Single requests to a PG that stalls.</summary>
public sealed class StalledPgTests
{
    private const long Milli = Units.NanosPerMilli;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_comparison_that_was_given_up_ends_as_its_entry_does(bool matches)
    {
        using OnePg pg = new(1);
        byte expected = (byte)(matches ? 0 : 9);
        DataStatus outcome = matches ? DataStatus.Ok : DataStatus.Differs;
        HangFollowers(pg, true);
        pg.Do(pg.Leader, shard => pg.Client.Compare(shard, sequence: 1, expected, written: 5));
        LookForStalls(pg, 200 * Milli);
        Assert.Equal(DataStatus.Again, pg.Client.Answers[2]);
        ulong entry = OnePg.GroupOn(pg.Leader).LastIndex.Value;

        DataStatus early = Repeat(tag: 10);
        Assert.True(early == DataStatus.Again, $"the answer is {early} while the entry may commit");

        HangFollowers(pg, false);
        pg.Until("the entry is applied", () => OnePg.GroupOn(pg.Leader).Applied.Value >= entry);
        Assert.Equal(outcome, Repeat(tag: 11));
        Assert.Equal(entry, OnePg.GroupOn(pg.Leader).LastIndex.Value);
        Assert.Equal(DataStatus.Ok, pg.Ask(12, shard => pg.Client.Read(shard, tag: 12, blocks: 1)));
        Assert.Equal(matches, pg.Client.LastData.AsSpan().Contains((byte)5));

        DataStatus Repeat(ulong tag) =>
            pg.Ask(tag, shard => pg.Client.Compare(shard, sequence: 1, expected, written: 5, tag: tag));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_confirmed_read_that_has_waited_for_room_needs_no_other_replica(bool isAtFollower)
    {
        using OnePg pg = new(2);
        Assert.Equal(DataStatus.Ok, pg.Ask(8, shard => pg.Client.WriteBlocks(shard, sequence: 7, blocks: 1)));
        OsdNode osd = isAtFollower ? pg.Followers[0] : pg.Leader;
        OneClient reader = new(OnePg.ShardOf(osd)) { QueuedBytes = OnePg.ShardOf(osd).MaxAnswerBytes };
        pg.Do(osd, shard => reader.Read(shard, tag: 50, blocks: 1, DataFlags.AnyReplica));
        pg.Until("the read is confirmed", () => reader.HasWaitingReads);
        pg.World.Network.Isolate(osd.Host);
        reader.QueuedBytes = 0;
        pg.World.RunFor(20 * Milli);
        Assert.True(reader.Answers.ContainsKey(50), "the read holds the room of its link");
        Assert.Equal((DataStatus.Ok, 7), (reader.Answers[50], (int)reader.LastData[0]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_second_confirmation_is_noticed(bool isAtFollower) =>
        Defect.MustBeNoticed(SabotageKind.WaitingReadConfirmedAgain, "holds the room",
            () => A_confirmed_read_that_has_waited_for_room_needs_no_other_replica(isAtFollower));

    /// <summary>A write that just misses a batch of the followers waits for two.</summary>
    [Fact]
    public void A_write_that_waits_a_little_more_than_twice_as_long_as_usual_is_no_stall()
    {
        const long UsualNanos = 300 * Milli;
        using OnePg pg = new(3);
        pg.Do(pg.Leader, shard =>
        {
            for (int i = 0; i < 64; i++) { shard.Stalls.OnCommitted(UsualNanos); }
        });
        HangFollowers(pg, true);
        pg.Do(pg.Leader, shard => pg.Client.WriteBlocks(shard, sequence: 1, blocks: 1));
        LookForStalls(pg, UsualNanos * 5 / 2);
        Assert.False(pg.Client.Answers.ContainsKey(2), "the write is given up");
        LookForStalls(pg, UsualNanos);
        Assert.Equal(DataStatus.Again, pg.Client.Answers[2]);
    }

    [Fact]
    public void Too_little_patience_is_noticed() => Defect.MustBeNoticed(SabotageKind.MissedBatchTakenForStall,
        "is given up", A_write_that_waits_a_little_more_than_twice_as_long_as_usual_is_no_stall);

    /// <summary>A closed log stalls a PG that has no entry. Here the write that is given up waits for a merge instead.
    /// </summary>
    [Fact]
    public void A_PG_that_has_stalled_without_an_entry_tries_one_write_before_it_takes_more()
    {
        using OnePg pg = new(4);
        Assert.Equal(DataStatus.Ok, pg.Ask(2, shard => pg.Client.WriteBlocks(shard, sequence: 1, blocks: 1)));
        pg.World.RunFor(5000 * Milli);
        HangFollowers(pg, true);
        ulong last = OnePg.GroupOn(pg.Leader).LastIndex.Value;
        pg.Do(pg.Leader, shard =>
        {
            pg.Client.Write(shard, sequence: 2, Units.SectorBytes, tag: 3);
            pg.Client.WriteBlocks(shard, sequence: 3, blocks: 1);
            Assert.Equal(last, OnePg.GroupOn(pg.Leader).LastIndex.Value);
            shard.Pgs.Single().Writes.GiveUp();
        });
        pg.Until("the merge is proposed", () => OnePg.GroupOn(pg.Leader).LastIndex.Value > last);
        Assert.Equal(DataStatus.Again, pg.Client.Answers[4]);

        pg.Do(pg.Leader, shard => pg.Client.WriteBlocks(shard, sequence: 4, blocks: 1, firstBlock: 1));
        Assert.True(pg.Client.Answers.ContainsKey(5), "a second write is taken before the first has committed");
        Assert.Equal(DataStatus.Again, pg.Client.Answers[5]);

        HangFollowers(pg, false);
        pg.Until("the first write commits", () => pg.Client.Answers.ContainsKey(3));
        Assert.Equal(DataStatus.Ok, pg.Ask(6, shard => pg.Client.WriteBlocks(shard, sequence: 5, blocks: 1)));
    }

    [Fact]
    public void A_stalled_PG_that_is_trusted_again_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.StalledPgTrustedAgain, "a second write is taken",
            A_PG_that_has_stalled_without_an_entry_tries_one_write_before_it_takes_more);

    private static void HangFollowers(OnePg pg, bool isHung)
    {
        foreach (OsdNode osd in pg.Followers) { osd.Disk.Faults.IsHung = isHung; }
    }

    /// <summary>Lets time pass, and then tells the leader of a shortage.</summary>
    private static void LookForStalls(OnePg pg, long afterNanos)
    {
        pg.World.RunFor(afterNanos);
        pg.Do(pg.Leader, shard => shard.Stalls.OnShortage());
        pg.World.RunFor(Milli);
    }
}
