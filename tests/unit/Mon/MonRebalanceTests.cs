using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Xunit;
using static Fastblock.Tests.Unit.Mon.PlayedGroups;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Monitors move PGs to where they should be, a few at a time; the groups
/// themselves are played by the test.</summary>
public sealed class MonRebalanceTests
{
    private const long Minutes = 60 * Units.NanosPerSecond;

    [Fact]
    public void Nothing_moves_in_a_pool_that_was_just_made()
    {
        MonFixture mon = new MonFixture().WithOsds(5).WithPool(pgs: 32);
        for (int i = 0; i < 5; i++) { Assert.False(mon.Tick()); }
        Assert.All(mon.Map.Pgs, pg => Assert.Null(pg.Reported));
    }

    [Fact]
    public void A_new_osd_gets_its_share_a_few_pgs_at_a_time_and_leads_its_share_in_the_end()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 32).WithOsds(1);
        int most = 0;
        Settle(mon, () => most = Math.Max(most, Joining(mon, 3)));
        Assert.Equal(mon.Options.MaxRecoveries, most);
        Assert.Equal(24, mon.Map.Pgs.Count(pg => pg.Has(new OsdId(3))));
        Assert.All(mon.Map.Pgs, pg => Assert.True(pg.IsSettled && pg.Members.Count == 3));
        for (uint osd = 0; osd < 4; osd++)
        {
            Assert.Equal(8, mon.Map.Pgs.Count(pg => pg.PreferredLeader.Value == osd));
        }
        Assert.False(mon.HasHealth("PG_MISPLACED"));
        Assert.False(mon.HasHealth("PG_RECOVERING"));
    }

    [Fact]
    public void A_plan_is_made_for_each_change_of_osds_and_not_for_what_is_carried_out_or_for_images()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 32);
        mon.Tick();
        Assert.Equal(1, mon.Upkeep.Planner.Goals.PlansMade);
        mon.WithOsds(1);
        Settle(mon);
        Assert.Equal(2, mon.Upkeep.Planner.Goals.PlansMade);
        mon.CreateImage();
        mon.Acquire(1, mon.Client);
        mon.Tick();
        Assert.False(mon.HasHealth("PG_MISPLACED"));
        Assert.Equal(2, mon.Upkeep.Planner.Goals.PlansMade);
        mon.Do(new ControlRequest { OsdReweight = new OsdReweightRequest { Id = 1, Weight = 512 } });
        Assert.True(mon.HasHealth("PG_MISPLACED"));
        Settle(mon);
        Assert.Equal(3, mon.Upkeep.Planner.Goals.PlansMade);
        mon.WithPool("other", pgs: 16);
        Settle(mon);
        Assert.Equal(4, mon.Upkeep.Planner.Goals.PlansMade);
    }

    [Fact]
    public void An_osd_that_is_out_is_emptied_and_one_that_is_in_again_is_filled()
    {
        MonFixture mon = new MonFixture().WithOsds(4).WithPool(pgs: 32);
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { 2 } } });
        Assert.True(mon.HasHealth("PG_MISPLACED"));
        Settle(mon);
        Assert.DoesNotContain(mon.Map.Pgs, pg => pg.Has(new OsdId(2)));
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { 2 }, In = true } });
        Settle(mon);
        Assert.Equal(24, mon.Map.Pgs.Count(pg => pg.Has(new OsdId(2))));
    }

    [Fact]
    public void A_weight_of_nothing_empties_an_osd_and_double_the_weight_doubles_its_share()
    {
        MonFixture mon = new MonFixture().WithOsds(5).WithPool(pgs: 32);
        mon.Do(new ControlRequest { OsdReweight = new OsdReweightRequest { Id = 0 } });
        mon.Do(new ControlRequest { OsdReweight = new OsdReweightRequest { Id = 1, Weight = 512 } });
        Settle(mon);
        Assert.DoesNotContain(mon.Map.Pgs, pg => pg.Has(new OsdId(0)));
        int half = mon.Map.Pgs.Count(pg => pg.Has(new OsdId(1)));
        Assert.InRange(half, 13, 14);
        Assert.Equal(ControlStatus.StatusInvalid,
            mon.Do(new ControlRequest
            {
                OsdReweight = new OsdReweightRequest { Id = 1, Weight = ulong.MaxValue },
            }).Status);
    }

    [Fact]
    public void A_silent_osd_is_put_out_after_ten_minutes_and_comes_back_in_with_its_boot()
    {
        MonFixture mon = new MonFixture().WithOsds(5).WithPool(pgs: 16);
        Silence(mon, 9 * Minutes, 4);
        Assert.True(Osd(mon, 4) is { Up: false, In: true });
        Assert.True(mon.HasHealth("OSD_DOWN"));
        Silence(mon, 2 * Minutes, 4);
        Assert.True(Osd(mon, 4) is { In: false, AutoOut: true });
        Assert.True(mon.HasHealth("OSD_OUT"));
        Settle(mon);
        Assert.DoesNotContain(mon.Map.Pgs, pg => pg.Has(new OsdId(4)));
        // It would be put out again at once: it comes in when it is there, also if the operator had put it out.
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { 4 } } });
        Assert.True(Osd(mon, 4) is { In: false, AutoOut: false });
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { 4 }, In = true } });
        Assert.True(Osd(mon, 4) is { In: false, AutoOut: true });
        mon.Do(new ControlRequest { OsdBoot = MonFixture.BootOf(4) });
        Assert.True(Osd(mon, 4) is { Up: true, In: true, AutoOut: false });
        Assert.False(mon.HasHealth("OSD_OUT"));
    }

    [Fact]
    public void What_the_operator_put_out_stays_out_when_it_boots()
    {
        MonFixture mon = new MonFixture().WithOsds(5);
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { 4 } } });
        mon.Do(new ControlRequest { OsdBoot = MonFixture.BootOf(4) });
        Assert.False(Osd(mon, 4).In);
    }

    [Fact]
    public void With_noout_nobody_is_put_out()
    {
        MonFixture mon = new MonFixture().WithOsds(5);
        mon.Do(new ControlRequest { ClusterFlags = new ClusterFlagsRequest { Set = (ulong)ClusterFlag.Noout } });
        Assert.True(mon.HasHealth("CLUSTER_FLAGS"));
        Silence(mon, 20 * Minutes, 4);
        Assert.True(Osd(mon, 4).In);
        mon.Do(new ControlRequest { ClusterFlags = new ClusterFlagsRequest { Clear = (ulong)ClusterFlag.Noout } });
        Silence(mon, 1 * Minutes, 4);
        Assert.False(Osd(mon, 4).In);
        Assert.Equal(ControlStatus.StatusInvalid,
            mon.Do(new ControlRequest { ClusterFlags = new ClusterFlagsRequest { Set = 64 } }).Status);
    }

    [Fact]
    public void Three_quarters_stay_in_however_silent_they_are()
    {
        MonFixture mon = new MonFixture().WithOsds(8);
        Silence(mon, 11 * Minutes, 3, 4, 5, 6, 7);
        Assert.Equal(6, mon.Map.Osds.Count(osd => osd.In));
    }

    [Fact]
    public void A_new_leading_monitor_gives_everybody_the_full_time()
    {
        MonFixture mon = new MonFixture().WithOsds(5);
        Silence(mon, 9 * Minutes, 4);
        mon.Facts.Reset(mon.Now);
        Silence(mon, 9 * Minutes, 4);
        Assert.True(Osd(mon, 4).In);
        Silence(mon, 2 * Minutes, 4);
        Assert.False(Osd(mon, 4).In);
    }

    [Fact]
    public void With_norebalance_only_missing_replicas_are_made_anew()
    {
        MonFixture mon = new MonFixture().WithOsds(4).WithPool(pgs: 16);
        mon.Do(new ControlRequest { ClusterFlags = new ClusterFlagsRequest { Set = (ulong)ClusterFlag.Norebalance } });
        mon.WithOsds(1);
        Settle(mon);
        Assert.DoesNotContain(mon.Map.Pgs, pg => pg.Has(new OsdId(4)));
        Silence(mon, 11 * Minutes, 0);
        Settle(mon);
        Assert.DoesNotContain(mon.Map.Pgs, pg => pg.Has(new OsdId(0)));
        Assert.All(mon.Map.Pgs, pg => Assert.Equal(3, pg.Members.Count));
    }

    [Fact]
    public void Replicas_of_an_osd_that_is_out_stay_when_there_is_no_other_place()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 16);
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { 1 } } });
        Settle(mon);
        Assert.All(mon.Map.Pgs, pg => Assert.Equal(3, pg.Members.Count));
        Assert.True(mon.HasHealth("POOL_TOO_FEW_DOMAINS"));
    }

    [Fact]
    public void A_lost_replica_leaves_its_group_and_comes_back()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 8);
        PgId first = mon.Map.Pgs.First().Id;
        mon.Do(new ControlRequest
        {
            OsdHeartbeat = mon.HeartbeatOf(1, pg => pg.Id == first
                ? new PgStat { Pg = pg.Id.Value, Incarnation = pg.Incarnation, Role = PgRole.Lost }
                : MonFixture.Stat(pg, 1)),
        });
        Assert.True(mon.HasHealth("OSD_LOST_DATA"));
        mon.Tick();
        Assert.Equal(2, Pg(mon, first).Members.Count);
        Assert.True(Pg(mon, first).Has(new OsdId(1)));
        CarryOut(mon);
        mon.Tick();
        mon.Tick();
        Assert.Equal(3, Pg(mon, first).Members.Count);
        Assert.False(Pg(mon, first).IsReported(new PgMember(new OsdId(1), MonFixture.Device(1))));
        Settle(mon);
        Assert.True(Pg(mon, first).IsSettled);
        Assert.Equal(3, Pg(mon, first).Voters.Count);
    }

    [Fact]
    public void A_report_of_an_older_configuration_changes_nothing()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 8).WithOsds(1);
        Settle(mon);
        PgInfo moved = mon.Map.Pgs.First(pg => pg.Reported is { Index: > 0 });
        PgStat stat = MonFixture.Stat(moved, moved.PreferredLeader.Value);
        stat.Membership = new PgMembership(99, moved.Reported!.Index) { Voters = [moved.Members[0]] }.ToRecord();
        mon.Do(new ControlRequest
        {
            OsdHeartbeat = mon.HeartbeatOf(moved.PreferredLeader.Value, pg => pg.Id == moved.Id ? stat : null),
        });
        Assert.False(mon.Tick());
        stat.Membership = new PgMembershipRecord { Term = 99, Index = moved.Reported.Index + 1 };
        mon.Do(new ControlRequest
        {
            OsdHeartbeat = mon.HeartbeatOf(moved.PreferredLeader.Value, pg => pg.Id == moved.Id ? stat : null),
        });
        Assert.False(mon.Tick());
    }

    [Fact]
    [Reaches("mon: a configuration that came to nothing is told")]
    public void A_replica_with_a_configuration_that_came_to_nothing_is_told_so_once_the_leader_is_beyond_it()
    {
        MonFixture mon = new MonFixture().WithOsds(4).WithPool(pgs: 8);
        Settle(mon);
        PgInfo pg = mon.Map.Pgs.First(one => !one.Has(new OsdId(3)));
        ulong known = pg.Reported?.Index ?? 0;
        OsdHeartbeatRequest stranger = mon.HeartbeatOf(3);
        stranger.Pgs.Add(
            new PgStat { Pg = pg.Id.Value, Incarnation = pg.Incarnation, Durable = true, ConfigIndex = known + 50 });
        mon.Do(new ControlRequest { OsdHeartbeat = stranger });
        Lead(settled: 0, config: known);
        Lead(settled: known + 60, config: known + 1); // it has committed one that the map has not heard of
        Assert.Equal(known, Pg(mon, pg.Id).Reported?.Index ?? 0);
        Lead(settled: known + 2, config: known); // an idle PG tells its term, once
        Lead(settled: known + 49, config: known);
        Assert.Equal((9UL, known + 2), (Pg(mon, pg.Id).Reported!.Term, Pg(mon, pg.Id).Reported!.Index));
        Lead(settled: known + 60, config: known);
        PgInfo told = Pg(mon, pg.Id);
        Assert.Equal((9UL, known + 60), (told.Reported!.Term, told.Reported.Index));
        Assert.True(PgMembership.IsSameSet(told.Reported.Voters, pg.Voters) && told.IsSettled);
        Lead(settled: known + 70, config: known);
        Assert.Equal(known + 60, Pg(mon, pg.Id).Reported!.Index);

        void Lead(ulong settled, ulong config)
        {
            uint leader = pg.PreferredLeader.Value;
            mon.Do(new ControlRequest
            {
                OsdHeartbeat = mon.HeartbeatOf(leader, one =>
                {
                    PgStat stat = MonFixture.Stat(one, leader);
                    if (one.Id == pg.Id) { (stat.Term, stat.SettledCommit, stat.ConfigIndex) = (9, settled, config); }
                    return stat;
                }),
            });
            mon.Tick();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_target_of_a_move_is_told_of_a_void_configuration_only_if_it_is_restored(bool isRestored)
    {
        MonFixture mon = new MonFixture().WithOsds(4).WithPool(pgs: 8);
        Settle(mon);
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { 2 } } });
        mon.Tick();
        PgInfo pg = mon.Map.Pgs.First(one => !one.IsSettled);
        uint target = pg.Members.Single(member => !pg.IsReported(member)).Osd.Value;
        uint leader = pg.Voters[0].Osd.Value;
        ulong known = pg.Reported!.Index;
        Report(target, new PgStat { ConfigIndex = known + 50, Aside = isRestored ? PgAside.Restored : PgAside.None });
        Report(leader, new PgStat { Role = PgRole.Leader, Term = 9, SettledCommit = known + 60, ConfigIndex = known });
        for (int i = 0; i < 5; i++) { mon.Tick(); }
        Assert.Equal(isRestored ? known + 60 : known, Pg(mon, pg.Id).Reported!.Index);

        void Report(uint osd, PgStat stat)
        {
            (stat.Pg, stat.Incarnation, stat.Durable) = (pg.Id.Value, pg.Incarnation, true);
            mon.Do(new ControlRequest
            {
                OsdHeartbeat = mon.HeartbeatOf(osd, one => one.Id == pg.Id ? stat : MonFixture.Stat(one, osd)),
            });
        }
    }

    /// <summary>The leader tells no configuration. One that can confirm has not seen the record yet.</summary>
    [Fact]
    public void Members_that_a_leaderless_replica_told_wait_for_a_leader_to_confirm_them()
    {
        MonFixture mon = new MonFixture().WithOsds(4).WithPool(pgs: 8);
        Settle(mon);
        PgInfo pg = mon.Map.Pgs.First(one => !one.Has(new OsdId(3)));
        uint leader = pg.PreferredLeader.Value;
        OsdHeartbeatRequest stranger = mon.HeartbeatOf(3);
        PgStat moved = MonFixture.Stat(pg, 3);
        (moved.ConfigIndex, moved.Membership) = (500, new PgMembership(9, 500) { Voters = pg.Members }.ToRecord());
        stranger.Pgs.Add(moved);
        mon.Do(new ControlRequest { OsdHeartbeat = mon.HeartbeatOf(leader, _ => null) });
        mon.Do(new ControlRequest { OsdHeartbeat = stranger });
        mon.Tick();
        Assert.True(Pg(mon, pg.Id).IsUnconfirmed);

        // The last report of a follower that is down confirms nothing.
        uint follower = pg.Members.First(member => member.Osd.Value != leader).Osd.Value;
        PgStat old = MonFixture.Stat(pg, follower);
        (old.Role, old.Membership) = (PgRole.Follower, new PgMembership(8, 60) { Voters = pg.Members }.ToRecord());
        mon.Do(new ControlRequest { OsdHeartbeat = mon.HeartbeatOf(follower, one => one.Id == pg.Id ? old : null) });
        OsdStopRequest stop =
            new() { Id = follower, DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(follower)), Boots = 1 };
        mon.Do(new ControlRequest { OsdStop = stop });
        mon.Tick();
        Assert.Equal((true, 500UL), (Pg(mon, pg.Id).IsUnconfirmed, Pg(mon, pg.Id).Reported!.Index));

        OsdHeartbeatRequest leads = mon.HeartbeatOf(leader, one => MonFixture.Stat(one, leader));
        mon.Do(new ControlRequest { OsdHeartbeat = leads });
        mon.Tick();
        Assert.Equal((true, 500UL), (Pg(mon, pg.Id).IsUnconfirmed, Pg(mon, pg.Id).Reported!.Index));
    }

    [Fact]
    public void A_change_that_waits_for_an_osd_which_went_out_is_given_up()
    {
        MonFixture mon = new MonFixture().WithOsds(4).WithPool(pgs: 16).WithOsds(2);
        mon.ReportAll();
        mon.Tick();
        PgInfo moving = mon.Map.Pgs.First(pg => !pg.IsSettled);
        OsdId joins = moving.Members.First(member => !PgMembership.Contains(moving.Voters, member)).Osd;
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { joins.Value } } });
        mon.Tick();
        Assert.DoesNotContain(Pg(mon, moving.Id).Members, member => member.Osd == joins);
    }

    [Fact]
    public void Nothing_is_moved_to_an_osd_that_is_nearly_full_or_down()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 16).WithOsds(2);
        OsdHeartbeatRequest full = mon.HeartbeatOf(3);
        full.UsedBytes = full.SizeBytes / 100 * 90;
        mon.Do(new ControlRequest { OsdHeartbeat = full });
        mon.Do(new ControlRequest
        {
            OsdStop = new OsdStopRequest { Id = 4, DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(4)), Boots = 1 },
        });
        for (int i = 0; i < 4; i++) { mon.Tick(); }
        Assert.All(mon.Map.Pgs, pg => Assert.True(pg.IsSettled));
        Assert.True(mon.HasHealth("PG_MISPLACED"));
    }

    [Fact]
    public void An_osd_is_removed_when_it_is_down_and_holds_nothing()
    {
        MonFixture mon = new MonFixture().WithOsds(4).WithPool(pgs: 16);
        Assert.Contains("running", Remove(mon, 3).Text, StringComparison.Ordinal);
        Silence(mon, 11 * Minutes, 3);
        ControlReply refused = Remove(mon, 3);
        Assert.Equal(ControlStatus.StatusWrongState, refused.Status);
        Assert.Contains("osd out 3", refused.Text, StringComparison.Ordinal);
        Settle(mon);
        Assert.Equal(ControlStatus.StatusOk, Remove(mon, 3).Status);
        Assert.False(mon.Map.TryGetOsd(new OsdId(3), out _));
        Assert.Equal(ControlStatus.StatusNotFound, Remove(mon, 3).Status);
        Assert.NotNull(mon.Do(new ControlRequest { Df = new DfRequest() }).DfResult);
        mon.WithOsds(0);
        Assert.Equal(4u, mon.Do(new ControlRequest { OsdNew = MonFixture.NewOsd(9, "h9") }).OsdNewResult.Id);
    }

    [Fact]
    public void With_force_an_osd_goes_whose_pgs_keep_a_majority_and_they_are_completed_elsewhere()
    {
        MonFixture mon = new MonFixture().WithOsds(4).WithPool(pgs: 16);
        Silence(mon, 3 * Units.NanosPerSecond, 3);
        Assert.Equal(ControlStatus.StatusOk, Remove(mon, 3, force: true).Status);
        Settle(mon);
        Assert.All(mon.Map.Pgs, pg => Assert.True(pg.IsSettled && pg.Members.Count == 3 && !pg.Has(new OsdId(3))));
    }

    [Fact]
    public void The_last_replica_is_given_up_only_when_that_was_said_and_then_the_pg_begins_anew()
    {
        MonFixture mon = new MonFixture().WithOsds(2);
        mon.Do(new ControlRequest { PoolCreate = new PoolCreateRequest { Name = "one", PgCount = 8, Replicas = 1 } });
        mon.ReportAll();
        mon.Tick();
        Silence(mon, 3 * Units.NanosPerSecond, 1);
        ControlReply refused = Remove(mon, 1, force: true);
        Assert.Equal(ControlStatus.StatusWrongState, refused.Status);
        Assert.Contains("no OSD has anything of it", refused.Text, StringComparison.Ordinal);
        ulong newest = mon.Map.Pgs.Max(pg => pg.Incarnation);
        ControlReply done = Remove(mon, 1, force: true, allowLoss: true);
        Assert.Equal(ControlStatus.StatusOk, done.Status);
        Assert.Equal(4, done.OsdRemoveResult.Lost.Count);
        Assert.Equal(4, mon.Map.Pgs.Count(pg => pg.Incarnation > newest && pg.State is PgState.Creating));
        Assert.All(mon.Map.Pgs, pg => Assert.Equal(0u, pg.Members.Single().Osd.Value));
    }

    [Fact]
    public void Racks_are_failure_domains_if_the_pool_says_so()
    {
        MonFixture mon = new();
        for (uint i = 0; i < 8; i++)
        {
            OsdNewRequest request = MonFixture.NewOsd(i, $"h{i}");
            request.Rack = $"r{i % 4}";
            mon.Do(new ControlRequest { OsdNew = request });
            mon.Do(new ControlRequest { OsdBoot = MonFixture.BootOf(i) });
        }
        PoolCreateRequest create = new()
        {
            Name = "vol",
            PgCount = 32,
            FailureDomain = FailureDomainKind.FailureDomainRack,
        };
        Assert.Equal(ControlStatus.StatusOk, mon.Do(new ControlRequest { PoolCreate = create }).Status);
        mon.ReportAll();
        mon.Tick();
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { 0, 4 } } });
        Settle(mon);
        Assert.All(mon.Map.Pgs,
            pg => Assert.Equal([1u, 2, 3], pg.Members.Select(member => member.Osd.Value % 4).Order().ToArray()));
        PoolCreateRequest five = new()
        {
            Name = "five",
            PgCount = 8,
            Replicas = 5,
            FailureDomain = FailureDomainKind.FailureDomainRack,
        };
        Assert.Contains("racks", mon.Do(new ControlRequest { PoolCreate = five }).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Status_tells_how_much_is_left_to_copy()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 16).WithOsds(1);
        mon.ReportAll();
        mon.Tick();
        RecoveryStatus recovery = mon.Do(new ControlRequest { Status = new StatusRequest() }).StatusResult.Recovery;
        Assert.Equal((uint)mon.Options.MaxRecoveries, recovery.PgsMoving);
        Assert.Equal(12u, recovery.PgsMoving + recovery.PgsWaiting);
        Assert.Equal(12 * 4096, recovery.BytesLeft);
        Assert.Equal(-1, recovery.SecondsLeft);
        Assert.Contains(mon.Do(new ControlRequest { PgStats = new PgStatsRequest() }).PgStatsResult.Pgs,
            pg => pg.State == "recovering");
        Settle(mon);
        Assert.Equal(0, mon.Do(new ControlRequest { Status = new StatusRequest() }).StatusResult.Recovery.BytesLeft);
    }

    // ---- the groups, played ----

    private static OsdInfo Osd(MonFixture mon, uint id)
    {
        Assert.True(mon.Map.TryGetOsd(new OsdId(id), out OsdInfo? osd));
        return osd;
    }

    private static PgInfo Pg(MonFixture mon, PgId id)
    {
        Assert.True(mon.Map.TryGetPg(id, out PgInfo? pg));
        return pg;
    }

    private static ControlReply Remove(MonFixture mon, uint osd, bool force = false, bool allowLoss = false) =>
        mon.Do(new ControlRequest
        {
            OsdRemove = new OsdRemoveRequest { Id = osd, Force = force, AllowDataLoss = allowLoss },
        });

    private static int Joining(MonFixture mon, uint osd) =>
        mon.Map.Pgs.Count(
            pg => pg.Members.Any(member => member.Osd.Value == osd && !PgMembership.Contains(pg.Voters, member)));

    /// <summary>Time passes, all others are heard.</summary>
    private static void Silence(MonFixture mon, long nanos, params uint[] silent)
    {
        long end = mon.Now + nanos;
        while (mon.Now < end)
        {
            mon.Now = Math.Min(end, mon.Now + Units.NanosPerSecond);
            foreach (uint id in mon.Map.Osds.Where(osd => osd.Up && !silent.Contains(osd.Id.Value))
                .Select(osd => osd.Id.Value).ToList())
            {
                mon.Do(new ControlRequest { OsdHeartbeat = mon.HeartbeatOf(id, _ => null) });
            }
            mon.Tick();
        }
        mon.ReportAll();
    }
}
