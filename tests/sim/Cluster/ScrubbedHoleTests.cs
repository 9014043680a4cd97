using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: scrubs find replicas that have the same checksums, and differ in what their holes mean.</summary>
public sealed class ScrubbedHoleTests
{
    private const int Blocks = OneClient.ObjectBytes / Units.BlockBytes;

    private static readonly ObjectId Target = new(OneClient.Image.Id, 1);

    /// <param name="holes">Number of replicas that have a hole in place of the zeros.</param>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Stored_zeros_and_a_hole_become_what_most_replicas_have(int holes)
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.ScrubIgnoresHoles, "the replicas still differ", Run);

        void Run()
        {
            using OnePg pg = WithHoles(holes);
            pg.Scrub();
            Assert.True(pg.Osds.All(osd => IsHole(osd) == (holes == 2)), "the replicas still differ");
            Assert.Equal((1, 0UL), Differences(pg));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_replica_that_lacks_a_part_of_a_lost_range_gets_it(bool atLeader)
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.ScrubIgnoresHoles, "Assert.Equal", Run);

        void Run()
        {
            using OnePg pg = WithRanges(leftOut: 2, atLeader);
            pg.Scrub();
            Assert.Equal((1, 0UL), Differences(pg));
            ObjectId lost = new(Target.Image, 2);
            Assert.All(pg.Osds, osd => Assert.True(OnePg.ShardOf(osd).Objects.IsLost(OneShard.Pg, lost, 0)));
        }
    }

    [Fact]
    public void Lost_ranges_without_a_majority_are_reported()
    {
        using OnePg pg = WithRanges(leftOut: 2);
        PutRange(pg, pg.Followers[1], leftOut: 3);
        pg.Scrub();
        Assert.Equal((1, 1UL), Differences(pg));
        foreach (OsdNode osd in pg.Followers) { PutRange(pg, osd, leftOut: null); }
        pg.Scrub();
        Assert.Equal((1, 0UL), Differences(pg));
    }

    [Fact]
    public void A_range_without_an_object_that_has_changed_since_is_no_difference()
    {
        using OnePg pg = WithRanges(leftOut: Target.Index);
        pg.Scrub();
        Assert.Equal((0, 0UL), Differences(pg));
    }

    /// <summary>Block 0 has zeros, and block 1 other data.</summary>
    private static OnePg WithHoles(int holes)
    {
        OnePg pg = new(6);
        Assert.Equal(DataStatus.Ok, pg.Ask(2, shard => pg.Client.Write(shard, 1, new byte[Units.BlockBytes])));
        Assert.Equal(DataStatus.Ok, pg.Ask(3, shard => pg.Client.Write(shard, 2, Units.BlockBytes, block: 1)));
        pg.World.RunFor(Units.NanosPerSecond);
        foreach (OsdNode osd in pg.Followers[..holes])
        {
            pg.Do(osd, shard => shard.Objects.ApplyDiscard(
                new ObjectChange(OneShard.Pg, Target, shard.Objects.VersionOf(OneShard.Pg, Target), 0, 1)));
            Assert.True(IsHole(osd));
        }
        return pg;
    }

    /// <summary>Four objects were lost before one of them was written. One replica's range lacks an object.</summary>
    private static OnePg WithRanges(uint leftOut, bool atLeader = false)
    {
        OnePg pg = new(7);
        Assert.Equal(DataStatus.Ok, pg.Ask(2, shard => pg.Client.Write(shard, 1, Units.BlockBytes)));
        pg.World.RunFor(Units.NanosPerSecond);
        OsdNode odd = atLeader ? pg.Leader : pg.Followers[0];
        foreach (OsdNode osd in pg.Osds) { PutRange(pg, osd, osd == odd ? leftOut : null); }
        return pg;
    }

    private static void PutRange(OnePg pg, OsdNode osd, uint? leftOut)
    {
        LostImage range = new(new ImageKey(OneShard.Pg, Target.Image), depth: 0, version: 1, 4 * Blocks, Blocks);
        Assert.True(leftOut is not { } index || range.TryRemove(index));
        pg.Do(osd, shard => shard.Objects.LostRanges.Put(range));
    }

    private static bool IsHole(OsdNode osd) =>
        OnePg.ShardOf(osd).Objects.Locator.Locate(OneShard.Pg, Target, 0).Source is ObjectRead.Source.Hole;

    /// <summary>Returns the differences that the leader has found, and those that remain.</summary>
    private static (long Found, ulong Left) Differences(OnePg pg)
    {
        OsdShard leader = OnePg.ShardOf(pg.Leader);
        return (leader.Counters.ScrubDifferences, leader.Scrubs.DifferentIn(OneShard.Pg));
    }
}
