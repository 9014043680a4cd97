using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Life;

public sealed class OkToStopTests
{
    private MonFixture _mon = Settled(new MonFixture().WithOsds(3).WithPool());

    [Fact]
    public void One_replica_of_three_may_stop_and_two_never()
    {
        OkToStopResult one = Ask(0);
        Assert.Equal((StopVerdict.StopYes, 8u), (one.Verdict, one.Pgs));
        OkToStopResult two = Ask(0, 1);
        Assert.Equal((StopVerdict.StopNever, 8u), (two.Verdict, two.PgsNever));
        StopObstacle obstacle = Assert.Single(two.Obstacles);
        Assert.Equal("8 PGs of pool vol would keep 1 of 3 replicas", obstacle.Text);
        Assert.Equal(_mon.Map.Pgs.Select(pg => pg.Id.Value), obstacle.Pgs);
    }

    [Fact]
    public void A_restarted_osd_counts_only_when_its_leaders_have_reported_some_time_after_its_boot()
    {
        Stop(1);
        _mon.ReportAll();
        RequireWait("osd.1 is down", 0);
        Assert.Equal(StopVerdict.StopYes, Ask(1).Verdict);
        _ = _mon.Do(new ControlRequest { OsdBoot = MonFixture.BootOf(1) });
        RequireWait("osd.1 has not reported lately", 0);
        _mon.ReportAll();
        Assert.Equal(HealthLevel.HealthOk, _mon.Health().Level);
        RequireWait("osd.1 has only just started", 0);
        _ = Settled(_mon);
        Assert.Equal(StopVerdict.StopYes, Ask(0).Verdict);
    }

    [Fact]
    public void Missing_and_old_reports_mean_wait()
    {
        _mon.Facts.Reset(_mon.Now); // a new leader
        RequireWait("has not reported lately", 0);
        _mon.ReportAll();
        Assert.Equal(StopVerdict.StopYes, Ask(0).Verdict);
        _mon.Facts.OsdReports.Of(new OsdId(2)).OnDisconnected();
        RequireWait("osd.2 has not reported lately", 0);
        _mon.ReportAll();
        _mon.Now += StopCheck.FreshNanos + 1;
        _mon.Facts.ExtendGrace(_mon.Now); // the leader was paused
        RequireWait("has not reported lately", 0);
    }

    [Theory]
    [InlineData("unseen", "osd.2 is not up to date")]
    [InlineData("filling", "osd.2 is not up to date")]
    [InlineData("term", "osd.2 is not up to date")]
    [InlineData("lost", "osd.2 has lost its replica")]
    [InlineData("leaderless", "no leader has reported")]
    public void A_replica_that_is_up_may_not_count(string trouble, string reason)
    {
        PgInfo sick = _mon.Map.Pgs.First(pg => pg.PreferredLeader.Value == 1);
        for (uint osd = 0; osd < 3; osd++)
        {
            _ = _mon.Do(new ControlRequest
            {
                OsdHeartbeat = _mon.HeartbeatOf(osd, pg =>
                {
                    PgStat stat = _mon.StatOf(pg, osd);
                    if (pg.Id != sick.Id) { return stat; }
                    if (trouble == "unseen") { _ = stat.MembersSeen.Remove(2); }
                    if (trouble == "leaderless") { stat.Role = PgRole.Candidate; }
                    if (osd == 2 && trouble == "filling") { stat.Role = PgRole.CatchingUp; }
                    if (osd == 2 && trouble == "lost") { stat.Role = PgRole.Lost; }
                    if (osd == 2 && trouble == "term") { stat.Term++; }
                    return stat;
                }),
            });
        }
        RequireWait(reason, 0);
        Assert.Equal([sick.Id.Value], Assert.Single(Ask(0).Obstacles).Pgs);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_move_needs_the_majority_of_the_outgoing_voters_and_of_the_target(bool isJoint)
    {
        _mon = Settled(new MonFixture().WithOsds(3).WithPool(pgs: 1).WithOsds(1));
        PgMember[] old = Members(0, 1, 2), target = Members(0, 1, 3);
        MonChanges changes = new(_mon.Store);
        changes.Put(_mon.Map.Pgs.Single() with
        {
            Members = target,
            PreferredLeader = new OsdId(1),
            Reported = isJoint ? new PgMembership(1, 5) { Voters = target, Outgoing = old }
                : new PgMembership(1, 5) { Voters = old, Learners = Members(3) },
        });
        _mon.Apply(changes);
        uint missing = isJoint ? 2u : 3u;
        Stop(missing);
        _mon.ReportAll();
        RequireWait($"osd.{missing} is down", 0);
        Assert.Equal(StopVerdict.StopYes, Ask(isJoint ? 3u : 2u).Verdict);
    }

    [Fact]
    public void Never_is_the_answer_only_when_nothing_is_worth_waiting_for()
    {
        _ = _mon.Do(new ControlRequest { PoolCreate = new() { Name = "single", Replicas = 1, PgCount = 8 } });
        _mon.ReportAll();
        Assert.Equal(StopVerdict.StopNever, Ask(0).Verdict);
        Stop(1);
        OkToStopResult result = Ask(0);
        Assert.Equal(StopVerdict.StopWait, result.Verdict);
        Assert.Contains(result.Obstacles, obstacle => obstacle.Lasting
            && obstacle.Text.EndsWith("of pool single would keep 0 of 1 replicas", StringComparison.Ordinal));
    }

    /// <param name="mons">One letter each: Up to date, Behind, Joining, Leaving. The first is to stop.</param>
    [Theory]
    [InlineData("U", "StopNever")]
    [InlineData("UU", "StopNever")]
    [InlineData("UUU", "StopYes")]
    [InlineData("UUB", "StopWait")]
    [InlineData("BUU", "StopYes")]
    [InlineData("UUJ", "StopWait")]
    [InlineData("UUL", "StopWait")]
    [InlineData("UUUUB", "StopYes")]
    public void Monitors_keep_a_majority_before_and_after_a_change(string mons, string verdict)
    {
        _mon.Facts.Mons = [.. mons.Select((letter, id) => new MonStatus
        {
            Id = (uint)id,
            UpToDate = letter != 'B',
            State = letter == 'J' ? MonRecordState.MonJoining : letter == 'L' ? MonRecordState.MonLeaving : default,
        })];
        Assert.Equal(verdict, Ask(new OkToStopRequest { Mons = { 0 } }).OkToStopResult.Verdict.ToString());
    }

    [Fact]
    public void A_host_stands_for_its_osds_and_its_monitor()
    {
        _mon = Settled(new MonFixture().WithOsds(6, perHost: 2).WithPool());
        _mon.Facts.Mons = [new MonStatus { Id = 4, UpToDate = true }];
        OkToStopRequest request = new() { Hosts = { "h1" } };
        Assert.Equal(ControlStatus.StatusAgain, Ask(request).Status); // the monitor may be on that host
        ServerReport report = new() { Name = "mon.4", Host = "h1.example", Settings = { new Setting() } };
        _ = _mon.Facts.Servers.Take(report, client: null, _mon.Now);
        OkToStopResult result = Ask(request).OkToStopResult;
        Assert.Equal([2u, 3u], result.Osds);
        Assert.Equal([4u], result.Mons);
        Assert.Equal(ControlStatus.StatusNotFound, Ask(new OkToStopRequest { Hosts = { "h9" } }).Status);
        Assert.Equal(ControlStatus.StatusNotFound, Ask(new OkToStopRequest { Osds = { 9 } }).Status);
        Assert.Equal(ControlStatus.StatusNotFound, Ask(new OkToStopRequest { Mons = { 9 } }).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Ask(new OkToStopRequest()).Status);
    }

    private static MonFixture Settled(MonFixture mon)
    {
        mon.Now += StopCheck.SettleNanos;
        mon.ReportAll();
        return mon;
    }

    private static PgMember[] Members(params uint[] osds) =>
        [.. osds.Select(osd => new PgMember(new OsdId(osd), MonFixture.Device(osd)))];

    private void Stop(uint osd) => Assert.Equal(ControlStatus.StatusOk, _mon.Do(new ControlRequest
    {
        OsdStop = new OsdStopRequest { Id = osd, DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(osd)), Boots = 1 },
    }).Status);

    private ControlReply Ask(OkToStopRequest request) => _mon.Do(new ControlRequest { OkToStop = request });

    private OkToStopResult Ask(params uint[] osds) => Ask(new OkToStopRequest { Osds = { osds } }).OkToStopResult;

    private void RequireWait(string reason, uint osd)
    {
        OkToStopResult result = Ask(osd);
        Assert.Equal(StopVerdict.StopWait, result.Verdict);
        Assert.Contains(result.Obstacles, obstacle => obstacle.Text.EndsWith(reason, StringComparison.Ordinal));
    }
}
