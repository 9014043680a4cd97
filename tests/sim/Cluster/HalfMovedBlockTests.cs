using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: a crash in a move home does not keep two replicas of three from serving.</summary>
public sealed class HalfMovedBlockTests
{
    [Fact]
    [Reaches("osd: block without a good copy taken over")]
    [Reaches(RestChecker.HalfMovedMark)]
    public void A_restarted_leader_supplies_a_follower_without_the_third_replica()
    {
        using OnePg pg = new(8, lendsPages: false);
        OsdNode behind = pg.Followers[0];
        pg.World.Network.Isolate(behind.Host);
        Assert.Equal(DataStatus.Ok, pg.Ask(2, shard => pg.Client.Write(shard, 1, Units.BlockBytes)));
        pg.Do(behind, shard => shard.Host.OnEntryLost(OneShard.Pg, 1));
        pg.Do(pg.Leader, shard => shard.Mover.MoveHomeInTurnAsync(OneShard.Pg).Forget());
        pg.World.RunFor(10 * Units.NanosPerSecond);
        ObjectId target = new(OneClient.Image.Id, 1);
        long home = OnePg.HomeOf(pg.Leader, target, 0);
        Assert.Equal(DataStatus.Ok, pg.Ask(3, shard => pg.Client.Write(shard, 2, Units.BlockBytes)));
        pg.Leader.Host.Kill();
        pg.Followers[1].Host.Kill();
        byte[] newer = [.. Enumerable.Repeat((byte)2, Units.BlockBytes)];
        pg.Leader.Disk.Poke(home, newer);
        pg.World.Network.HealAll();
        pg.Leader.Start();
        pg.Until("the PG serves", () => pg.Leader.IsStarted && OnePg.GroupOn(pg.Leader).IsReady);
        pg.World.RunFor(3 * Units.NanosPerSecond);
        foreach (OsdNode osd in new[] { pg.Leader, behind })
        {
            Assert.Equal(BlockSum.Of(newer), OnePg.ShardOf(osd).Objects.Locator.Locate(OneShard.Pg, target, 0).Crc);
            Assert.Equal((0, 0), (OnePg.ShardOf(osd).Counters.ReadErrors, OnePg.ShardOf(osd).Repairs.StoredLosses));
        }
    }

    [Fact]
    public void A_comparison_waits_for_the_replay_and_then_reports_only_real_damage()
    {
        using OnePg pg = new(8, lendsPages: false);
        Assert.Equal(DataStatus.Ok, pg.Ask(2, shard => pg.Client.Write(shard, 1, Units.BlockBytes)));
        pg.Do(pg.Leader, shard => shard.Mover.MoveHomeInTurnAsync(OneShard.Pg).Forget());
        pg.World.RunFor(10 * Units.NanosPerSecond);
        ObjectId target = new(OneClient.Image.Id, 1);
        long home = OnePg.HomeOf(pg.Leader, target, 0);
        Assert.Equal(DataStatus.Ok, pg.Ask(3, shard => pg.Client.Write(shard, 2, Units.BlockBytes)));
        foreach (OsdNode osd in pg.Followers.Append(pg.Leader)) { osd.Host.Kill(); }
        pg.Leader.Disk.Poke(home, [.. Enumerable.Repeat((byte)2, Units.BlockBytes)]);
        pg.Leader.Start();
        pg.Until("the start", () => pg.Leader.IsStarted);
        ControlReply early = Compare(pg);
        Assert.Equal(ControlStatus.StatusAgain, early.Status);
        Assert.Matches("has not replayed its log", early.Text);

        foreach (OsdNode osd in pg.Followers) { osd.Start(); }
        pg.World.RunFor(10 * Units.NanosPerSecond);
        Assert.Equal(0UL, Compare(pg).PgDigestResult.DamagedBlocks);
        pg.Do(pg.Leader, shard => shard.Mover.MoveHomeInTurnAsync(OneShard.Pg).Forget());
        pg.World.RunFor(10 * Units.NanosPerSecond);
        pg.Leader.Disk.Poke(home, new byte[Units.BlockBytes]);
        Assert.Equal(1UL, Compare(pg).PgDigestResult.DamagedBlocks);
    }

    private static ControlReply Compare(OnePg pg)
    {
        ControlReply? reply = null;
        pg.Do(pg.Leader, shard => CompareAsync(shard).Start());
        pg.Until("the digest", () => reply is not null);
        return reply!;

        async ReactorTask CompareAsync(OsdShard shard) => reply = await shard.Digests.ComputeAsync(OneShard.Pg);
    }
}
