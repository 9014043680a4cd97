using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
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
        Rot(damaged, first);
        damaged.Start();
        if (doAllRestart) { sound.Start(); }
        pg.Until("the PG serves", () => sound.IsStarted && OnePg.GroupOn(sound) is { IsReady: true });
        Assert.Contains(damaged.Lines!, line => line.Contains("cannot be read", System.StringComparison.Ordinal));
        OneClient client = new(OnePg.ShardOf(sound));
        pg.Do(sound, shard => client.Read(shard, tag: 1, blocks: 1));
        pg.Until("the read is answered", () => client.Answers.Count > 0);
        Assert.Equal(Writes, client.LastData[0]);
    }

    /// <summary>Damages a batch and all that repeat it.</summary>
    private static void Rot(OsdNode osd, ulong first)
    {
        osd.IsDamaged = true;
        byte[] block = new byte[Units.BlockBytes];
        for (long at = 0; at < osd.DiskBytes; at += Units.BlockBytes)
        {
            osd.Disk.Peek(at, block);
            if (BatchHeader.TryRead(block, out BatchHeader header) && header.Sequence >= first
                && header.Sequence <= first + LogEchoes.Depth)
            {
                osd.Disk.Poke(at, new byte[Units.BlockBytes]);
            }
        }
    }
}
