using System;
using System.Linq;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Pairs;

/// <summary>Goal: the monitors' decisions on pools with two replicas. Method: a fixture with two OSDs.</summary>
public sealed class PairMonitorTests
{
    private const ulong Batch = 10;

    private readonly MonFixture _mon = new MonFixture().WithOsds(2);

    public PairMonitorTests()
    {
        SetMons(1, 2, 3);
        Assert.Equal("", Create("vol").Text);
        Report();
    }

    private PgInfo[] Pgs => [.. _mon.Map.Pgs];

    [Fact]
    public void Older_clients_read_three_replicas()
    {
        PoolInfo pool = _mon.Map.Pools.Single();
        Assert.Equal((2, 3U), (pool.Replicas, PoolRecord.Parser.ParseFrom(pool.ToBytes()).Replicas));
    }

    [Theory]
    [InlineData(new byte[] { 1 })]
    [InlineData(new byte[] { 1, 2 })]
    [InlineData(new byte[] { 2, 1, 1 })]
    public void A_missing_tie_breaker_needs_a_confirmation_and_is_reported(byte[] hosts)
    {
        Assert.False(_mon.HasHealth("NO_TIE_BREAKER"));
        SetMons(hosts);
        Assert.Matches("without the host 127.0.0.1.*--disks none", Create("more").Text);
        Assert.Equal("", Create("more", isSure: true).Text);
        Assert.True(_mon.HasHealth("NO_TIE_BREAKER"));
    }

    [Fact]
    public void The_host_that_asks_first_gets_all_PGs_that_it_wants()
    {
        Assert.True(Ask(osd: 1, pg: 0));
        Assert.False(Ask(osd: 0, pg: 1));
        Assert.True(Ask(osd: 1, pg: 1));
        _mon.Now += 2 * Units.NanosPerSecond;
        Assert.False(Ask(osd: 0, pg: 1));
        Assert.True(Ask(osd: 0, pg: 2));
        Assert.Matches("^osd.1 on .*: 2 PGs, since 1970", _mon.Health().Items.Single(item => item.Code == "PG_ALONE")
            .Details[1]);
    }

    [Theory]
    [InlineData(2UL, 8UL, true)]
    [InlineData(2UL, 7UL, false)]
    [InlineData(1UL, 8UL, false)] // a deposed leader has appended that configuration
    public void A_learner_gets_a_permit_if_its_log_shows_that_it_votes_again(ulong lastTerm, ulong index, bool gets)
    {
        LeaveBehind();
        PairPermit log = new() { Term = 3, LastTerm = lastTerm, ConfigIndex = index };
        Assert.Equal(gets, Ask(osd: 1, pg: 0, request => request.Wanted[0].MergeFrom(log)));
    }

    [Fact]
    public void The_voter_that_a_move_replaces_keeps_its_copy_when_the_newcomer_fails()
    {
        PgMember[] all = [.. new uint[] { 0, 1, 2 }.Select(id => new PgMember(new OsdId(id), MonFixture.Device(id)))];
        MonChanges changes = new(_mon.Store);
        changes.Put(Pgs[0] with
        {
            Members = [all[0], all[2]],
            PreferredLeader = all[0].Osd,
            Reported = new(1, 5) { Voters = all[..2], Learners = [all[2]] },
        });
        _mon.Apply(changes);
        Assert.True(Ask(osd: 0, pg: 0, request => request.Wanted[0].Partner = 2));
        Assert.Equal(all[1], Pgs[0].Permit!.Left);
    }

    [Theory]
    [InlineData(true, (int)PgRole.Follower, 0, 2)]
    [InlineData(false, (int)PgRole.Follower, 0, 1)]
    [InlineData(true, null, 0, 1)]
    [InlineData(true, (int)PgRole.Lost, 0, 1)]
    [InlineData(true, (int)PgRole.Follower, 1, 2)]
    [InlineData(true, (int)PgRole.Follower, 30, 1)]
    public void An_OSD_without_room_for_a_newcomer_gets_its_older_copy_back_if_that_can_catch_up(
        bool isLeft, int? role, int lackingMiB, int members)
    {
        PgStat copy = _mon.StatOf(Pgs[0], osd: 1);
        (copy.Role, copy.UsedBytes) = ((PgRole)(role ?? 0), 0);
        Report(shape: Shape);
        PgMember[] both = [.. Pgs[0].Members.OrderBy(member => member.Osd.Value)];
        MonChanges changes = new(_mon.Store);
        changes.Put(Pgs[0] with
        {
            Members = both[..1],
            PreferredLeader = both[0].Osd,
            Reported = new(2, 7) { Voters = both[..1] },
            Permit = new PgPermit(2) { Left = isLeft ? both[1] : null },
        });
        _mon.Apply(changes);
        Report(shape: Shape);
        Assert.Equal(members, Pgs[0].Members.Count);

        void Shape(OsdHeartbeatRequest beat)
        {
            PgStat? usual = beat.Pgs.FirstOrDefault(stat => stat.Pg == copy.Pg);
            if (beat.Id != 1)
            {
                usual!.UsedBytes = lackingMiB * Units.MiB;
                return;
            }
            (beat.SizeBytes, beat.UsedBytes) = (500 * Units.MiB, 430 * Units.MiB);
            if (usual is not null) { _ = beat.Pgs.Remove(usual); }
            if (role is not null) { beat.Pgs.Add(copy.Clone()); }
        }
    }

    [Fact]
    public void A_replaced_member_has_missed_a_split_only_if_it_does_not_vote_in_the_parent()
    {
        (PgMember keeper, PgMember left) = (Pgs[0].Members[0], Pgs[0].Members[1]);
        PgInfo child = Pgs[0] with
        {
            Id = new PgId(Pgs[0].Id.Pool, (uint)Pgs.Length),
            Reported = new(1, 5) { Voters = [keeper] },
            Permit = new PgPermit { Left = left },
        };
        Assert.Null(PgForks.FindUnsplit(_mon.Facts, child, left));
        Report(stat => stat.Role = PgRole.Follower);
        Assert.Equal(Pgs[0].Id, PgForks.FindUnsplit(_mon.Facts, child, left)?.Id);
    }

    [Fact]
    public void The_older_copy_is_the_partner_that_the_holder_names()
    {
        PgMember newcomer = new(new OsdId(2), MonFixture.Device(2));
        MonChanges changes = new(_mon.Store);
        changes.Put(Pgs[0] with { Reported = new(1, 5) { Voters = Pgs[0].Members, Learners = [newcomer] } });
        _mon.Apply(changes);
        Assert.True(Ask(osd: 0, pg: 0, request => request.Wanted[0].Partner = 2));
        Assert.Equal(newcomer, Pgs[0].Permit!.Left);
    }

    [Fact]
    public void The_removal_of_a_keeper_names_the_lost_writes()
    {
        LeaveBehind();
        _ = _mon.Do(new() { OsdStop = new() { DeviceUuid = MonFixture.BootOf(0).DeviceUuid, Boots = 1 } });
        Assert.Matches("pg 1.0: all writes since 1970", _mon.Do(new() { OsdRemove = new() { Force = true } }).Text);
    }

    [Theory]
    [InlineData(1, 0, true)]
    [InlineData(3, 2, true)]
    [InlineData(3, 0, false)]
    public void Permits_end_when_the_pool_has_three_replicas(int replicas, int growsFrom, bool gets)
    {
        MonChanges changes = new(_mon.Store);
        changes.Put(_mon.Map.Pools.Single() with { Replicas = replicas, GrowsFrom = growsFrom });
        _mon.Apply(changes);
        Assert.Equal(gets, Ask(osd: 0, pg: 0));
    }

    [Fact]
    public void A_new_pool_begins_although_one_host_has_failed()
    {
        _ = Create("more");
        for (int second = 0; second < 10; second++)
        {
            _mon.Now += Units.NanosPerSecond;
            _ = _mon.Do(new() { OsdHeartbeat = _mon.HeartbeatOf(0) });
            _ = _mon.Tick();
        }
        Assert.True(Ask(osd: 0, pg: 7));
    }

    [Fact]
    public void An_old_copy_gets_no_permit()
    {
        Assert.False(Ask(osd: 0, pg: 0, request => request.Position.Batch--));
        Assert.False(Ask(osd: 0, pg: 0, request => request.Position.Run++));
        Assert.False(Ask(osd: 0, pg: 0, request => request.Wanted[0].Incarnation++));
        Assert.True(Ask(osd: 0, pg: 0));
    }

    [Fact]
    public void Nonsense_gets_no_permit()
    {
        Assert.False(Ask(osd: 7, pg: 0));
        Assert.False(Ask(osd: 0, pg: 0, request => request.Position = null));
        Assert.False(Ask(osd: 0, pg: 0, request => request.Shard = uint.MaxValue));
        Assert.False(Ask(osd: 0, pg: 0, request => request.Wanted[0].Term = ulong.MaxValue));
        Assert.False(Ask(osd: 0, pg: 0, request => request.Wanted[0].Pg = ulong.MaxValue));
    }

    [Fact]
    public void A_monitor_that_goes_on_alone_gives_no_permit_until_both_replicas_report_one_term()
    {
        _mon.Apply(MonList.KeepOnly(_mon.Store, new MonId(0), null)!);
        Assert.False(Ask(osd: 0, pg: 0));
        Report(stat => stat.Term += stat.Role is PgRole.Leader ? 0UL : 1);
        Assert.All(Pgs, pg => Assert.Null(pg.Permit));
        Report();
        Assert.True(Ask(osd: 0, pg: 0));
    }

    [Fact]
    public void A_restored_monitor_gives_no_permit()
    {
        MonChanges changes = new(_mon.Store);
        changes.Put(StoreKeys.Restored, [1]);
        _mon.Apply(changes);
        Assert.False(Ask(osd: 0, pg: 0));
        Assert.True(_mon.Tick());
        Assert.All(Pgs, pg => Assert.Null(pg.Permit));
    }

    [Fact]
    public void One_OSD_may_stop_unless_it_has_the_only_copy()
    {
        Assert.Equal([StopVerdict.StopYes, StopVerdict.StopYes, StopVerdict.StopNever],
            [MayStop(0), MayStop(1), MayStop(0, 1)]);
        Assert.True(Ask(osd: 0, pg: 0));
        Assert.Equal([StopVerdict.StopWait, StopVerdict.StopYes], [MayStop(0), MayStop(1)]);
    }

    /// <summary>Lets osd.0 go on alone with the first PG, in term 2 and at index 7.</summary>
    private void LeaveBehind()
    {
        Assert.True(Ask(osd: 0, pg: 0));
        PgMember[] both = [.. Pgs[0].Members.OrderBy(member => member.Osd.Value)];
        PgMembership alone = new(2, 7) { Voters = both[..1], Learners = both[1..] };
        MonChanges changes = new(_mon.Store);
        changes.Put(Pgs[0] with { Reported = alone, Permit = Pgs[0].Permit! with { Holder = null } });
        _mon.Apply(changes);
    }

    private StopVerdict MayStop(params uint[] osds) =>
        _mon.Do(new() { OkToStop = new() { Osds = { osds } } }).OkToStopResult.Verdict;

    private ControlReply Create(string name, bool isSure = false) =>
        _mon.Do(new() { PoolCreate = new() { Name = name, Replicas = 2, PgCount = 4, AllowLessSafety = isSure } });

    private void SetMons(params byte[] hosts)
    {
        MonInfo[] mons = [.. hosts.Select((host, id) => new MonInfo(new MonId((uint)id),
            new NetAddress(new IPAddress([127, 0, 0, host]), (ushort)(3300 + id)), MonFixture.Device((uint)id)))];
        MonChanges changes = new(_mon.Store);
        changes.Put(MapKeys.Cluster, (_mon.Map.Cluster! with { Mons = mons }).ToBytes());
        _mon.Apply(changes);
    }

    private void Report(Action<PgStat>? change = null, Action<OsdHeartbeatRequest>? shape = null)
    {
        for (uint round = 0; round < 12; round++)
        {
            OsdHeartbeatRequest beat = _mon.HeartbeatOf(round % 2);
            shape?.Invoke(beat);
            foreach (PgStat stat in beat.Pgs)
            {
                stat.SettledCommit = stat.Role is PgRole.Leader ? stat.Commit : 0;
                change?.Invoke(stat);
            }
            beat.ReplacesPositions = _mon.Facts.Witness.Of(new OsdId(beat.Id));
            beat.Positions = new() { Shards = { new ShardPosition { Batch = Batch }, new ShardPosition() } };
            _mon.Now += 250 * Units.NanosPerMilli;
            _ = _mon.Do(new() { OsdHeartbeat = beat });
            _ = _mon.Tick();
        }
    }

    private bool Ask(uint osd, int pg, Action<PairPermitRequest>? change = null)
    {
        PairPermit wanted = new() { Pg = Pgs[pg].Id.Value, Incarnation = Pgs[pg].Incarnation, Term = 2 };
        wanted.Partner = osd ^ 1;
        PairPermitRequest request = new() { Osd = osd, Position = new() { Batch = Batch }, Wanted = { wanted } };
        change?.Invoke(request);
        return _mon.Do(new() { PairPermit = request }).PairPermitResult is { Granted.Count: 1 };
    }
}
