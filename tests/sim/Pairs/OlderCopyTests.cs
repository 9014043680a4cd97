using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Snapshots;
using Xunit;

namespace Fastblock.Tests.Sim.Pairs;

/// <summary>Goal: a block that has rotted on a pair's keeper reaches the new replica from the older copy.</summary>
public sealed class OlderCopyTests : IDisposable
{
    private readonly HistoryRig _rig = new(isPair: true);

    private OnePg Pg => _rig.Pg;
    private PgInfo Info => Pg.Mons[0].Server!.Store.Map.Pgs.Single();

    public void Dispose() => _rig.Dispose();

    /// <param name="isIncomplete">True if the older copy is in the middle of a backfill when it is marked out.</param>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void The_older_copy_supplies_a_rotten_block(bool isKept, bool isIncomplete)
    {
        OsdNode older = Pg.Followers.Single(HasReplica), spare = Pg.Followers.Single(osd => osd != older);
        ulong first = _rig.Take("first"), snapshot = isKept ? first : 0;
        _rig.Store(Pg.Leader, older);
        int contents = _rig.Stored(older, snapshot);
        _rig.MoveHome(older);
        Pg.World.Network.Isolate(older.Host);
        Pg.Until("the failover", () => Info.HasLeftBehind);
        _rig.Write(firstBlock: 16);
        LogIndex missed = OnePg.GroupOn(Pg.Leader).LastIndex;
        while (OnePg.GroupOn(Pg.Leader).BaseIndex < missed) { _rig.Write(firstBlock: 16); }
        _rig.MoveHome(Pg.Leader);
        if (isKept) { _rig.Rot(Pg.Leader, root: false); } else { _rig.RotLive(Pg.Leader); }
        _ = _rig.KeepBusy(older); // keeps its own backfill from ending
        if (isIncomplete)
        {
            Pg.World.Network.HealAll();
            Run(seconds: 90);
            Assert.True(OnePg.GroupOn(older).IsRecovering);
        }
        _rig.MarkOut(older);
        Pg.Until("the new learner", () => !OnePg.GroupOn(Pg.Leader).Members.IsMember(new(older.Id!.Value)));
        Pg.World.Network.HealAll();
        Pg.World.Network.CutBoth(Pg.Leader.Host, spare.Host);
        Run(seconds: 10);
        Assert.Equal(isIncomplete, OnePg.GroupOn(older).IsRecovering);
        Pg.World.Network.HealAll();
        Run(seconds: 90);
        Assert.False(HasReplica(older));
        Assert.Equal(contents, _rig.Stored(spare, snapshot));
    }

    private static bool HasReplica(OsdNode osd) => OnePg.ShardOf(osd).Pgs.Count > 0;

    private void Run(int seconds) => Pg.World.RunFor(seconds * Units.NanosPerSecond);
}
