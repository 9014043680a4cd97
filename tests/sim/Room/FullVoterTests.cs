using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Room;

/// <summary>Goal: a trim gets past an entry for which voters have no room. Method: other data takes their room after
/// they have granted it.</summary>
public sealed class FullVoterTests : IDisposable
{
    private static readonly PgId Filler = new(new PoolId(9), 0);

    private readonly OnePg _pg = new(seed: 2);

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    [InlineData(true, false, true)]
    public void A_trim_commits_although_no_majority_takes_an_earlier_write(bool isOneAway, bool isOfOlderTerm,
        bool isOneDamaged)
    {
        foreach (OsdNode follower in _pg.Followers) { _pg.Do(follower, TakeAllRoom); }
        if (isOneAway) { _pg.Followers[0].Host.Kill(); }
        _pg.Do(_pg.Leader, shard => _pg.Client.Write(shard, sequence: 1, Units.BlockBytes));
        if (isOfOlderTerm) { ElectLeaderAgain(); }
        if (isOneDamaged) { _pg.Do(_pg.Followers[1], shard => shard.Host.OnEntryLost(OneShard.Pg, 1)); }
        _pg.Until("the leader gives way", () => HasLogged("gives way"));
        _pg.Until("a leader is ready", () => _pg.Osds.Any(IsReady));
        OsdNode leader = _pg.Osds.First(IsReady);
        OneClient client = new(OnePg.ShardOf(leader));
        _pg.Do(leader, shard => client.Write(shard, sequence: 1, Units.BlockBytes));
        _pg.Do(leader, shard => client.DiscardObject(shard, sequence: 2));
        _pg.Until("both are answered", () => client.Answers.Count == 2);
        Assert.Equal([DataStatus.NoSpace, DataStatus.Ok], client.Answers.Values);
    }

    /// <summary>The absent voter may have the write, so it may be committed.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_write_of_an_older_term_waits_for_room_while_a_voter_is_absent(bool isOtherDamaged)
    {
        OsdNode full = _pg.Followers[1];
        _pg.Do(full, TakeAllRoom);
        _pg.Followers[0].Host.Kill();
        _pg.Do(_pg.Leader, shard => _pg.Client.Write(shard, sequence: 1, Units.BlockBytes));
        ulong write = OnePg.GroupOn(_pg.Leader).LastIndex.Value;
        ElectLeaderAgain();
        if (isOtherDamaged) { _pg.Do(full, shard => shard.Host.OnEntryLost(OneShard.Pg, 1)); }
        _pg.Until("the leader gives way", () => HasLogged("gives way"));
        _pg.Until("it leads again", () => OnePg.GroupOn(_pg.Leader).IsLeader);
        _pg.World.RunFor(Units.NanosPerSecond);
        Assert.DoesNotContain(_pg.Osds, IsReady);

        _pg.Do(full, shard => shard.Objects.ReleaseAll(Filler));
        _pg.Until("it has the write", () => OnePg.ShardOf(full).Objects.LastVersionOf(OneShard.Pg) == write);
        _pg.Until("a leader is ready", () => _pg.Osds.Any(IsReady));
    }

    [Fact]
    public void A_full_replica_gets_in_sync_after_a_trim()
    {
        _pg.Do(_pg.Followers[0], TakeAllRoom);
        Assert.Equal(DataStatus.Ok, _pg.Ask(tag: 2, shard => _pg.Client.Write(shard, sequence: 1, Units.BlockBytes)));
        Assert.Equal(DataStatus.Ok, _pg.Ask(tag: 3, shard => _pg.Client.DiscardObject(shard, sequence: 2)));
        _pg.Until("it has the trim",
            () => OnePg.GroupOn(_pg.Followers[0]).Applied == OnePg.GroupOn(_pg.Leader).Applied);
        Assert.True(HasLogged("it gets the whole state"));
    }

    public void Dispose() => _pg.Dispose();

    private bool HasLogged(string text) =>
        _pg.Leader.Lines!.Exists(line => line.Contains(text, StringComparison.Ordinal));

    private static bool IsReady(OsdNode osd) => osd.IsStarted && OnePg.GroupOn(osd).IsReady;

    /// <summary>While one follower is cut off, only the longest log can win.</summary>
    private void ElectLeaderAgain()
    {
        foreach (OsdNode follower in _pg.Followers) { _pg.World.Network.Isolate(follower.Host); }
        _pg.Until("the leader steps down", () => !OnePg.GroupOn(_pg.Leader).IsLeader);
        _pg.World.Network.HealAll();
        _pg.World.Network.Isolate(_pg.Followers[0].Host);
        _pg.Until("it leads again", () => OnePg.GroupOn(_pg.Leader).IsLeader);
        _pg.World.Network.HealAll();
    }

    private static void TakeAllRoom(OsdShard shard)
    {
        for (uint index = 0; !shard.Objects.IsOverbooked; index++)
        {
            shard.Objects.ReserveLogged(Filler, new ObjectId(new ImageId(9), index), 0, 1);
        }
        while (shard.TakesBeyondRoom(Units.BlockBytes)) { }
    }
}
