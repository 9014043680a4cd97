using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: a bad payload in the log is reported until it is repaired, and no longer.</summary>
public sealed class RepairedLogTests
{
    [Fact]
    public void A_bad_payload_fails_fsck_and_is_reported_at_a_start_only_until_its_repair()
    {
        using OnePg pg = new(seed: 3, lendsPages: false);
        OsdNode osd = pg.Followers[0];
        osd.IsDamaged = true;
        Assert.Equal(DataStatus.Ok, pg.Ask(tag: 2, shard => pg.Client.WriteBlocks(shard, sequence: 1, blocks: 1)));
        pg.World.RunFor(2 * Units.NanosPerSecond);
        OsdShard before = OnePg.ShardOf(osd);
        Assert.True(before.SharedLog.TryGetPayloadAt(OneShard.Pg, OnePg.GroupOn(osd).LastIndex.Value,
            out LogLocation at));
        Assert.True(at.DeviceOffset < before.Layout.DataOffset);
        osd.Disk.Poke(OsdNode.OffsetOf(before, at.DeviceOffset), new byte[Units.BlockBytes]);

        Stop();
        SimFailure failure = Assert.Throws<SimFailure>(() => SimFsck.RequireClean(osd.Disk));
        Assert.Contains(nameof(LogCorruptionKind.BadPayload), failure.Message, StringComparison.Ordinal);
        Assert.Equal(1, Start().Corruptions);
        pg.Scrub();
        pg.Until("the repair", () => OnePg.ShardOf(osd).Counters.RepairedBlocks == 1);

        Stop();
        _ = SimFsck.RequireClean(osd.Disk);
        Assert.Equal(0, Start().Corruptions);

        void Stop()
        {
            pg.World.RunFor(Units.NanosPerSecond);
            osd.Host.Kill();
        }

        OsdShard Start()
        {
            osd.Start();
            pg.Until("the start", () => osd.IsStarted);
            pg.World.RunFor(3 * Units.NanosPerSecond);
            return OnePg.ShardOf(osd);
        }
    }
}
