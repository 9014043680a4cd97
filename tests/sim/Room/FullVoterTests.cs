using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Osd.Space;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Kit;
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

    /// <summary>The absent voter may have the write, so it may be committed. Other blocks can be read.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [KnownFault]
    public void A_write_of_an_older_term_waits_for_room_while_a_voter_is_absent(bool isOtherDamaged)
    {
        OsdNode full = _pg.Followers[1];
        _pg.Do(full, TakeAllRoom);
        _pg.Followers[0].Host.Kill();
        _pg.Do(_pg.Leader, shard => _pg.Client.Write(shard, sequence: 1, Units.BlockBytes));
        ulong write = OnePg.GroupOn(_pg.Leader).LastIndex.Value;
        ElectLeaderAgain();
        if (isOtherDamaged) { _pg.Do(full, shard => shard.Host.OnEntryLost(OneShard.Pg, 1)); }
        _pg.World.RunFor(10 * Units.NanosPerSecond);
        Assert.DoesNotContain(_pg.Osds, IsReady);
        Assert.False(HasLogged("gives way")); // no other leader could be elected
        Assert.Equal(DataStatus.Again, _pg.Ask(tag: 10, shard => _pg.Client.Read(shard, tag: 10, blocks: 1)));
        _pg.Client.ObjectIndex = 0;
        Assert.Equal(DataStatus.Ok, _pg.Ask(tag: 11, shard => _pg.Client.Read(shard, tag: 11, blocks: 1)));

        _pg.Do(full, shard => shard.Objects.ReleaseAll(Filler));
        _pg.Until("it has the write", () => OnePg.ShardOf(full).Objects.LastVersionOf(OneShard.Pg) == write);
        _pg.Until("a leader is ready", () => _pg.Osds.Any(IsReady));
    }

    /// <summary>The absent voter may have the opening, and writes behind it that the readers' blocks do not show.
    /// </summary>
    [Fact]
    public void An_opening_that_may_be_committed_holds_up_only_the_former_writer_and_the_maps_of_readers()
    {
        _pg.Do(_pg.Followers[1], TakeAllRoom);
        _pg.Followers[0].Host.Kill();
        _pg.Do(_pg.Leader, shard => _pg.Client.Write(shard, sequence: 1, Units.BlockBytes));
        (_pg.Client.Generation, _pg.Client.ObjectIndex) = (2, 0);
        _pg.Do(_pg.Leader, shard => _pg.Client.Open(shard, tag: 9));
        ElectLeaderAgain();
        _pg.World.RunFor(10 * Units.NanosPerSecond);
        Assert.NotEqual(DataStatus.Ok, _pg.Client.Answers.GetValueOrDefault(9UL, DataStatus.Again));
        Assert.Equal(DataStatus.Ok, _pg.Ask(tag: 8, shard => _pg.Client.Read(shard, tag: 8, blocks: 1)));
        _pg.Client.Generation = 3;
        Assert.Equal(PgReplica.StatusOf(SessionVerdict.UnknownSession),
            _pg.Ask(tag: 7, shard => _pg.Client.Read(shard, tag: 7, blocks: 1)));
        _pg.Client.Generation = 1;
        Assert.Equal(DataStatus.Again, _pg.Ask(tag: 10, shard => _pg.Client.Read(shard, tag: 10, blocks: 1)));
        _pg.Client.Generation = 0;
        Assert.Equal(DataStatus.Ok, _pg.Ask(tag: 11, shard => _pg.Client.Read(shard, tag: 11, blocks: 1)));
        Assert.Equal(DataStatus.Again, _pg.Ask(tag: 12, shard => _pg.Client.MapBlock(shard, tag: 12)));
    }

    /// <summary>The absent voter may have a write that belongs to the snapshot, and a later leader could commit it.
    /// </summary>
    [Fact]
    public void The_first_read_of_an_open_images_snapshot_waits_until_its_PG_can_commit()
    {
        OsdNode full = _pg.Followers[1];
        _pg.Do(full, TakeAllRoom);
        _pg.Followers[0].Host.Kill();
        _pg.Do(_pg.Leader, shard => _pg.Client.Write(shard, sequence: 1, Units.BlockBytes));
        ElectLeaderAgain();
        _pg.World.RunFor(10 * Units.NanosPerSecond);
        ulong snapshot = OnePg.ShardOf(_pg.Leader).Map.Epoch.Value + 100, tag = 10;
        _pg.Mons[0].Host.Kill();
        _pg.Do(_pg.Leader, shard =>
            OneClient.PutImage(shard, OneClient.Image with { Snapshots = ChangeGateTests.Taken(snapshot) }, snapshot));
        (_pg.Client.Generation, _pg.Client.ObjectIndex, _pg.Client.Stamp) = (0, 0, snapshot);
        Assert.Equal(DataStatus.Again, ReadTwice());
        _pg.Do(full, shard => shard.Objects.ReleaseAll(Filler));
        _pg.Until("the leader is ready", () => IsReady(_pg.Leader));
        Assert.Equal(DataStatus.Ok, ReadTwice());

        DataStatus ReadTwice()
        {
            _ = _pg.Ask(++tag, shard => _pg.Client.Read(shard, tag, blocks: 1));
            _pg.World.RunFor(Units.NanosPerSecond);
            return _pg.Ask(++tag, shard => _pg.Client.Read(shard, tag, blocks: 1));
        }
    }

    [Fact]
    public void A_read_of_a_block_that_may_have_changed_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.ReadIgnoresUnapplied, "Again",
        () => A_write_of_an_older_term_waits_for_room_while_a_voter_is_absent(isOtherDamaged: false));

    /// <summary>Each of them lags, and the other could commit without it.</summary>
    [Fact]
    public void Two_slow_followers_take_an_entry_beyond_their_room()
    {
        foreach (OsdNode follower in _pg.Followers)
        {
            _pg.Do(follower, shard => TakeRoom(shard, () => shard.Space.FreeBytes < shard.Space.ReserveBytes / 4));
        }
        _pg.Do(_pg.Leader, shard =>
        {
            foreach (GroupPeer peer in OnePg.GroupOn(_pg.Leader).Peers)
            {
                shard.Host.SetCondition(peer.Link, peer.Link.Condition with { IsSlow = true });
            }
            _pg.Client.Write(shard, sequence: 1, Units.BlockBytes);
        });
        _pg.World.RunFor(100 * Units.NanosPerMilli);
        Assert.True(_pg.Client.Answers.GetValueOrDefault(2UL, DataStatus.Again) == DataStatus.Ok, "no commit");
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_follower_that_has_lost_its_granted_room_overbooks_only_if_it_is_needed(int full, bool overbooks)
    {
        foreach (OsdNode follower in _pg.Followers[..full])
        {
            _pg.World.Network.SlowDown(follower.Host, _pg.Leader.Host, 10 * Units.NanosPerMilli);
            _pg.Do(follower, shard => TakeRoom(shard, () =>
                !shard.Space.Fits(new RoomCost(1, NeedsTables: true, 0), RoomPurpose.Needed)));
        }
        Assert.Equal(DataStatus.Ok, WriteUnit(0, sequence: 1));
        _pg.World.RunFor(3 * Units.NanosPerSecond);
        Assert.Equal(overbooks, _pg.Followers.Any(osd => OnePg.ShardOf(osd).Objects.IsOverbooked));
    }

    [Fact]
    public void Two_spare_followers_are_noticed() => Defect.MustBeNoticed(SabotageKind.AllFollowersSpare, "no commit",
        Two_slow_followers_take_an_entry_beyond_their_room);

    [Fact]
    public void A_voter_that_returns_leaves_half_of_its_reserve()
    {
        OsdNode late = _pg.Followers[0];
        _pg.Do(late, shard => TakeRoom(shard, () => shard.Space.FreeBytes < shard.Space.ReserveBytes * 9 / 8));
        _pg.World.Network.Isolate(late.Host);
        _pg.World.RunFor(3 * Units.NanosPerSecond);
        for (uint unit = 0; unit < 128; unit++) { Assert.Equal(DataStatus.Ok, WriteUnit(unit, sequence: 1 + unit)); }
        _pg.World.Network.HealAll();
        for (int i = 0; i < 200; i++)
        {
            _pg.World.RunFor(50 * Units.NanosPerMilli);
            ShardSpace space = OnePg.ShardOf(late).Space;
            Assert.True(space.FreeBytes >= space.ReserveBytes / 2, "it has used up its reserve");
        }
        Assert.True(OnePg.GroupOn(late).IsRecovering); // the PG does not fit, and stays degraded
        Assert.Equal(DataStatus.Ok, WriteUnit(0, sequence: 200));
    }

    [Fact]
    public void A_spare_voter_that_overbooks_is_noticed() => Defect.MustBeNoticed(SabotageKind.SpareOverbooks,
        "used up its reserve", A_voter_that_returns_leaves_half_of_its_reserve);

    [Fact]
    public void An_overbooked_leader_hands_over_and_overwrites_go_on()
    {
        Assert.Equal(DataStatus.Ok, WriteUnit(0, sequence: 1));
        _pg.Do(_pg.Leader, TakeAllRoom);
        Assert.Equal(DataStatus.Again, WriteUnit(0, sequence: 2));
        _pg.Until("another one leads", () => _pg.Followers.Any(IsReady));
        _pg.World.RunFor(Units.NanosPerSecond);
        OsdNode leader = _pg.Followers.First(IsReady);
        OneClient client = new(OnePg.ShardOf(leader)) { ObjectIndex = 0 };
        _pg.Do(leader, shard => client.Write(shard, sequence: 2, Units.BlockBytes));
        _pg.Until("it is answered", () => client.Answers.Count == 1);
        Assert.Equal(DataStatus.Ok, client.Answers[3]);
    }

    /// <summary>The entry of the removal stands behind those for which the needed voter has no room.</summary>
    [Fact]
    public void A_removal_lets_a_PG_commit_again_and_an_older_map_shows_no_zeros()
    {
        OsdNode small = _pg.Followers[0];
        _pg.Do(small, shard => TakeRoom(shard, () => shard.Space.FreeBytes < shard.Space.ReserveBytes * 9 / 8));
        _pg.World.Network.Isolate(small.Host);
        _pg.World.RunFor(3 * Units.NanosPerSecond);
        for (uint unit = 0; unit < 128; unit++) { Assert.Equal(DataStatus.Ok, WriteUnit(unit, sequence: 1 + unit)); }
        _pg.World.Network.HealAll();
        _pg.Until("it needs the state", () => OnePg.GroupOn(small).IsRecovering);
        _pg.Followers[1].Host.Kill();
        _pg.World.RunFor(5 * Units.NanosPerSecond);
        Assert.True(OnePg.GroupOn(small).IsRecovering);

        Epoch removed = new(OnePg.ShardOf(_pg.Leader).Map.Epoch.Value + 100);
        foreach (OsdNode osd in (OsdNode[])[_pg.Leader, small])
        {
            _pg.World.Network.Cut(_pg.Mons[0].Host, osd.Host);
            _pg.Do(osd, shard =>
                OneClient.PutImage(shard, OneClient.Image with { State = ImageState.Purging }, removed.Value));
        }
        ImageInfo other = OneClient.Image with { Id = new ImageId(77), Name = "other" };
        _pg.Do(_pg.Leader, shard => OneClient.PutImage(shard, other, removed.Value + 1)); // the follower misses that
        // The state must stand for itself, without the entry of the removal that follows it.
        _pg.World.Network.SlowDown(_pg.Leader.Host, small.Host, 50 * Units.NanosPerMilli);
        _pg.Until("it has the state", () => !OnePg.GroupOn(small).IsRecovering);
        PgSessions sessions = OnePg.ShardOf(small).Pgs[0].Sessions;
        Assert.Null(sessions.Find(OneClient.Image.Id));
        Assert.True(sessions.PurgeEpoch >= removed, "an older map would be believed");
        _pg.Until("the leader has freed the image",
            () => OnePg.ShardOf(_pg.Leader).Objects.UsedBytesOf(OneShard.Pg) == 0);
    }

    /// <summary>The removal is committed, and stands behind entries that the voter refuses.</summary>
    [Fact]
    public void A_voter_that_lacks_a_removal_gets_the_state_although_the_third_is_absent()
    {
        OsdNode small = _pg.Followers[0];
        _pg.Do(small, TakeAllRoom);
        _pg.World.Network.Isolate(small.Host);
        Assert.Equal(DataStatus.Ok, WriteUnit(0, sequence: 1));
        ulong removed = OnePg.ShardOf(_pg.Leader).Map.Epoch.Value + 100;
        foreach (OsdNode osd in _pg.Osds)
        {
            _pg.Do(osd, shard =>
                OneClient.PutImage(shard, OneClient.Image with { State = ImageState.Purging }, removed));
            _pg.World.Network.Cut(_pg.Mons[0].Host, osd.Host);
        }
        _pg.Until("it is freed", () => OnePg.ShardOf(_pg.Leader).Pgs[0].Images.Removed().Count == 0);
        _pg.World.Network.Heal(small.Host, _pg.Leader.Host);
        _pg.World.RunFor(200 * Units.NanosPerMilli);
        _pg.Followers[1].Host.Kill();
        LogIndex last = OnePg.GroupOn(_pg.Leader).LastIndex;
        _pg.Until("it has the removal", () => OnePg.GroupOn(small) is { IsRecovering: false } it && it.Applied >= last);
    }

    [Fact]
    public void A_state_without_its_epoch_is_noticed() => Defect.MustBeNoticed(SabotageKind.TransferForgetsPurgeEpoch,
        "older map", A_removal_lets_a_PG_commit_again_and_an_older_map_shows_no_zeros);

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

    [Fact]
    public void A_backfill_that_finds_no_room_is_repeated_seldom_until_the_PG_shrinks()
    {
        OsdNode full = _pg.Followers[0];
        _pg.Do(full, TakeAllRoom);
        Assert.Equal(DataStatus.Ok, _pg.Ask(tag: 2, shard => _pg.Client.Write(shard, sequence: 1, Units.BlockBytes)));
        _pg.World.RunFor(150 * Units.NanosPerSecond);
        List<string> lines = _pg.Leader.Lines!;
        lines.Clear();
        _pg.World.RunFor(65 * Units.NanosPerSecond);
        Assert.InRange(lines.Count(line => line.Contains("hands its state over", StringComparison.Ordinal)), 2, 3);
        lines.Clear();
        Assert.True(_pg.World.RunUntil(() => HasLogged("no free space in the log"), 35 * Units.NanosPerSecond));
        Assert.Equal(DataStatus.Ok, _pg.Ask(tag: 3, shard => _pg.Client.DiscardObject(shard, sequence: 2)));
        _pg.Until("it has the trim", () => OnePg.GroupOn(full).Applied == OnePg.GroupOn(_pg.Leader).Applied);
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

    /// <summary>Writes the first block of one of the image's 128 units.</summary>
    private DataStatus WriteUnit(uint unit, ulong sequence)
    {
        _pg.Client.ObjectIndex = unit / 64;
        return _pg.Ask(1 + sequence, shard => _pg.Client.Write(shard, sequence, Units.BlockBytes, unit % 64 * 16));
    }

    private static void TakeRoom(OsdShard shard, Func<bool> isEnough)
    {
        for (uint index = 0; !isEnough(); index++)
        {
            shard.Objects.Reserve(Filler, new ObjectId(new ImageId(9), index), 0, 1);
        }
    }

    private static void TakeAllRoom(OsdShard shard)
    {
        TakeRoom(shard, () => shard.Objects.IsOverbooked);
        while (shard.Space.TakesBeyondRoom(Units.BlockBytes)) { }
    }
}
