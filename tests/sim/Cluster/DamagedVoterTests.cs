using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
using Fastblock.Tests.Sim.Forks;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: real OSDs serve a PG whose leader is away, although one of the two others has a gap in its log.
/// </summary>
public sealed class DamagedVoterTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_pg_serves_its_newest_write(bool doAllRestart)
    {
        const byte Writes = 20;
        using OnePg pg = new(5);
        (OsdNode damaged, OsdNode sound) = (pg.Followers[0], pg.Followers[1]);
        ulong first = OnePg.ShardOf(damaged).SharedLog.LastSequence + 3;
        for (ulong i = 1; i <= Writes; i++)
        {
            Assert.Equal(DataStatus.Ok, pg.Ask(1 + i, shard => pg.Client.Write(shard, i, Units.BlockBytes)));
            pg.World.RunFor(10 * Units.NanosPerMilli);
        }
        pg.World.RunFor(4 * Units.NanosPerSecond);
        foreach (OsdNode osd in pg.Osds.Where(osd => doAllRestart || osd != sound)) { osd.Host.CutPower(); }
        Rot(damaged, first, first);
        damaged.Start();
        if (doAllRestart) { sound.Start(); }
        pg.Until("the PG serves", () => sound.IsStarted && OnePg.GroupOn(sound) is { IsReady: true });
        Assert.Contains(damaged.Lines!, line => line.Contains("cannot be read", System.StringComparison.Ordinal));
        OneClient client = new(OnePg.ShardOf(sound));
        pg.Do(sound, shard => client.Read(shard, tag: 1, blocks: 1));
        pg.Until("the read is answered", () => client.Answers.Count > 0);
        Assert.Equal(Writes, client.LastData[0]);
    }

    /// <summary>The sound follower has the split, but not its commit. Only the absent leader has the child's write.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_child_whose_fork_was_lost_waits_for_the_leader(bool returns)
    {
        using ForkBench bench = new(osds: 3);
        (OsdNode damaged, OsdNode sound) = (bench.Followers[0], bench.Followers[1]);
        OsdShard shard = OnePg.ShardOf(damaged);
        bench.SplitUntilLogged(bench.Leader);
        _ = bench.Send(bench.Leader, 0, DataOp.Write, ForkBench.Kept); // an idle leader would log more after its fork
        bench.Until("the follower has both entries",
            () => ForkBench.On(sound, 0)!.Group!.LastIndex == ForkBench.On(bench.Leader, 0)!.Group!.LastIndex);
        ulong first = shard.SharedLog.DurableSequence + 1;
        bench.Mons[0].Host.Kill();
        bench.World.Network.Isolate(sound.Host);
        _ = bench.LeaderOf(1);
        bench.Write(ForkBench.Given);
        ulong last = shard.SharedLog.LastSequence;
        for (int i = 0; i < 2 * LogEchoes.Depth; i++)
        {
            damaged.Host.Process!.Seats[0].Do(shard.Host.LogEnds);
            bench.World.RunFor(50 * Units.NanosPerMilli);
        }
        bench.Leader.Host.Kill();
        damaged.Host.CutPower();
        Rot(damaged, first, last);
        bench.World.Network.HealAll();
        bench.Mons[0].Start();
        damaged.Start();
        Assert.Equal(0, ForkBench.On(sound, 0)!.Splits.Depth);
        bench.Write(ForkBench.Kept);
        bench.World.RunFor(3 * Units.NanosPerSecond);
        if (returns)
        {
            bench.Leader.Start();
            bench.RequireRest();
            return;
        }
        bench.World.RunFor(40 * Units.NanosPerSecond);
        _ = bench.Admin.Command("osd rm", new ControlRequest
        {
            OsdRemove = new() { Id = bench.Leader.Id!.Value, Force = true, AllowDataLoss = true },
        });
        _ = bench.Admin.Command("pg recover",
            new ControlRequest { PgRecover = new() { Pg = ForkBench.Id(1).Value, From = sound.Id!.Value } });
        bench.Write(ForkBench.Given);
        bench.RequireAllWritten();
    }

    [Fact]
    public void A_child_that_has_forgotten_its_entries_and_votes_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.ForgottenForkVotes, "has changed", () => A_child_whose_fork_was_lost_waits_for_the_leader(true));

    /// <summary>Damages some batches and all that repeat them.</summary>
    private static void Rot(OsdNode osd, ulong first, ulong last)
    {
        osd.IsDamaged = true;
        byte[] block = new byte[Units.BlockBytes];
        for (long at = 0; at < osd.DiskBytes; at += Units.BlockBytes)
        {
            osd.Disk.Peek(at, block);
            if (BatchHeader.TryRead(block, out BatchHeader header) && header.Sequence >= first
                && header.Sequence <= last + LogEchoes.Depth)
            {
                osd.Disk.Poke(at, new byte[Units.BlockBytes]);
            }
        }
    }
}
