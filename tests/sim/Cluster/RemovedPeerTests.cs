using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Tests.Sim.Snapshots;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: a block that is bad on all other replicas waits for an OSD only until that OSD is removed.</summary>
public sealed class RemovedPeerTests : IDisposable
{
    private readonly HistoryRig _rig = new();

    public RemovedPeerTests()
    {
        Pg.Followers[0].Host.Kill();
        _rig.Store(Pg.Leader, Pg.Followers[1]);
        foreach (OsdNode osd in (OsdNode[])[Pg.Leader, Pg.Followers[1]])
        {
            _rig.MoveHome(osd);
            _rig.RotLive(osd);
        }
    }

    private OnePg Pg => _rig.Pg;

    public void Dispose() => _rig.Dispose();

    [Fact]
    public void A_read_fails_once_the_dead_osd_is_removed()
    {
        Assert.Equal(DataStatus.Again, Pg.Ask(100, shard => Pg.Client.Read(shard, 100, 1)));
        _rig.Lose(Pg.Followers[0]);
        Assert.Equal(DataStatus.Io, Pg.Ask(101, shard => Pg.Client.Read(shard, 101, 1)));
    }

    [Fact]
    public void A_backfill_replaces_the_removed_osd()
    {
        int newest = _rig.Stored(Pg.Leader, snapshot: 0, firstBlock: 1, n: 15);
        Assert.NotEqual(HistoryRig.Unreadable, newest);
        OsdNode spare = new(Pg, Pg.Osds.Count);
        spare.Start();
        _rig.Lose(Pg.Followers[0]);
        Pg.World.RunFor(60 * Units.NanosPerSecond);
        Assert.True(OnePg.GroupOn(spare) is { IsRecovering: false }, "the backfill has not ended");
        Assert.Equal(HistoryRig.Unreadable, _rig.Stored(spare, snapshot: 0, n: 1));
        Assert.Equal(newest, _rig.Stored(spare, snapshot: 0, firstBlock: 1, n: 15));
    }
}
