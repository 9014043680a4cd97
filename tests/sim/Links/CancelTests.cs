using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Tests.Sim.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Links;

/// <summary>A copy of a write reaches its PG before or after the client's Cancel.</summary>
public sealed class CancelTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_cancelled_write_is_not_applied(bool cutsPower)
    {
        using OnePg pg = new(1);
        Assert.Equal(DataStatus.Ok, pg.Ask(8, shard => pg.Client.Write(shard, sequence: 7, Units.BlockBytes)));
        Assert.Equal(DataStatus.Ok, pg.Ask(20, shard => pg.Client.Cancel(shard, sequence: 9, tag: 20)));
        OsdNode leader = pg.Leader;
        if (cutsPower)
        {
            OsdNode[] all = [leader, .. pg.Followers];
            foreach (OsdNode osd in all) { osd.Host.CutPower(); }
            foreach (OsdNode osd in all) { osd.Start(); }
            pg.World.RunFor(10 * Units.NanosPerSecond);
            leader = Assert.Single(all, osd => OnePg.GroupOn(osd).IsLeader);
        }
        OneClient late = new(OnePg.ShardOf(leader));
        pg.Do(leader, shard => late.Write(shard, sequence: 9, Units.BlockBytes));
        pg.Until("the copy is answered", () => late.Answers.Count == 1);
        pg.Do(leader, shard => late.Read(shard, tag: 30, blocks: 1));
        pg.Until("the read is answered", () => late.Answers.Count == 2);
        Assert.Equal([DataStatus.Ok, DataStatus.Ok], late.Answers.Values);
        Assert.Equal(7, late.LastData[0]);
    }

    [Fact]
    public void A_cancel_waits_for_a_pending_copy()
    {
        using OnePg pg = new(2);
        foreach (OsdNode osd in pg.Followers) { osd.Disk.Faults.IsHung = true; }
        pg.Do(pg.Leader, shard => pg.Client.Write(shard, sequence: 9, Units.BlockBytes));
        pg.Do(pg.Leader, shard => pg.Client.Cancel(shard, sequence: 9, tag: 20));
        pg.World.RunFor(10 * Units.NanosPerMilli);
        Assert.False(pg.Client.Answers.ContainsKey(20));
        foreach (OsdNode osd in pg.Followers) { osd.Disk.Faults.IsHung = false; }
        pg.Until("the Cancel is answered", () => pg.Client.Answers.ContainsKey(20));
        Assert.Equal(DataStatus.Ok, pg.Ask(30, shard => pg.Client.Read(shard, tag: 30, blocks: 1)));
        Assert.Equal((DataStatus.Ok, 9), (pg.Client.Answers[20], (int)pg.Client.LastData[0]));
    }
}
