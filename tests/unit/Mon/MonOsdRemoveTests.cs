using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>What <c>osd rm --force</c> says of PGs whose replicas are not all well: it is
/// the operator's last chance.</summary>
public sealed class MonOsdRemoveTests
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(4).WithPool(pgs: 16);

    [Fact]
    public void A_replica_whose_log_is_damaged_makes_no_majority()
    {
        PgInfo pg = PgOn(0, 1, 2);
        Stop(0);
        Report(1, pg, stat => (stat.Role, stat.Durable) = (PgRole.Lost, true));
        Report(2, pg, stat => stat.Role = PgRole.Candidate);
        ControlReply refused = Remove(0, force: true);
        Assert.Equal(ControlStatus.StatusWrongState, refused.Status);
        Assert.Contains($"pg {pg.Id}: no majority without it, no I/O until osd.1 and osd.2", refused.Text,
            StringComparison.Ordinal);
    }

    /// <summary>Votes alone are not enough. The one that is up to date may not lead, and the one that may is behind: it
    /// looks like an election that has just begun, and never ends.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Who_would_be_leader_is_waited_for_and_not_assumed(bool isCandidate)
    {
        PgRole other = isCandidate ? PgRole.Candidate : PgRole.CatchingUp;
        PgInfo pg = PgOn(0, 1, 2);
        Stop(0);
        Report(1, pg, stat => stat.Role = PgRole.CatchingUp);
        Report(2, pg, stat => stat.Role = other);
        ControlReply later = Remove(0, force: true);
        Assert.Equal(ControlStatus.StatusAgain, later.Status);
        Assert.Contains($"pg {pg.Id} has no leader yet", later.Text, StringComparison.Ordinal);
        for (int i = 0; i < 40; i++)
        {
            _mon.Now += Units.NanosPerSecond;
            _mon.ReportAll();
            Report(1, pg, stat => stat.Role = PgRole.CatchingUp);
            Report(2, pg, stat => stat.Role = other);
            _mon.Tick();
        }
        Assert.Equal(ControlStatus.StatusWrongState, Remove(0, force: true).Status);
        Report(2, pg, stat => stat.Role = PgRole.Leader);
        Assert.Equal(ControlStatus.StatusOk, Remove(0, force: true).Status);
    }

    [Fact]
    public void A_new_leading_monitor_waits_for_reports_before_it_says_anything()
    {
        Stop(0);
        _mon.Facts.Reset(_mon.Now);
        ControlReply later = Remove(0, force: true, allowLoss: true);
        Assert.Equal(ControlStatus.StatusAgain, later.Status);
        Assert.Contains("has not reported", later.Text, StringComparison.Ordinal);
        _mon.ReportAll();
        Assert.Equal(ControlStatus.StatusOk, Remove(0, force: true).Status);
    }

    [Fact]
    public void What_only_voters_that_are_being_left_have_is_not_nothing()
    {
        MonFixture mon = new MonFixture().WithOsds(2);
        mon.Do(new ControlRequest { PoolCreate = new PoolCreateRequest { Name = "one", PgCount = 1, Replicas = 1 } });
        mon.ReportAll();
        mon.Tick();
        PgInfo pg = mon.Map.Pgs.Single();
        PgMember has = pg.Members[0];
        PgMember next = new(new OsdId(1 - has.Osd.Value), MonFixture.Device(1 - has.Osd.Value));
        PgStat joint = MonFixture.Stat(pg, has.Osd.Value);
        joint.Membership = new PgMembership(1, 5) { Voters = [next], Outgoing = [has] }.ToRecord();
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { has.Osd.Value } } });
        mon.Do(new ControlRequest { OsdHeartbeat = mon.HeartbeatOf(has.Osd.Value, _ => joint) });
        mon.Tick();
        StopIn(mon, next.Osd.Value);
        joint.Role = PgRole.Candidate;
        joint.Membership = null;
        mon.Do(new ControlRequest { OsdHeartbeat = mon.HeartbeatOf(has.Osd.Value, _ => joint) });
        ulong incarnation = mon.Map.Pgs.Single().Incarnation;
        OsdRemoveRequest request = new() { Id = next.Osd.Value, Force = true };
        ControlReply refused = mon.Do(new ControlRequest { OsdRemove = request });
        Assert.Contains($"no I/O until osd.{has.Osd.Value} is part of", refused.Text, StringComparison.Ordinal);
        request.AllowDataLoss = true;
        Assert.Equal(ControlStatus.StatusOk, mon.Do(new ControlRequest { OsdRemove = request }).Status);
        Assert.Equal(incarnation, mon.Map.Pgs.Single().Incarnation);
    }

    [Fact]
    public void A_pg_that_cannot_be_made_any_more_begins_anew()
    {
        MonFixture mon = new MonFixture().WithOsds(5);
        mon.Do(new ControlRequest { PoolCreate = new PoolCreateRequest { Name = "new", PgCount = 16 } });
        StopIn(mon, 0);
        StopIn(mon, 1);
        mon.ReportAll();
        OsdRemoveRequest first = new() { Id = 0, Force = true };
        OsdRemoveRequest second = new() { Id = 1, Force = true };
        Assert.Contains("still being made", mon.Do(new ControlRequest { OsdRemove = first }).Text,
            StringComparison.Ordinal);
        (first.AllowDataLoss, second.AllowDataLoss) = (true, true);
        Assert.Equal(ControlStatus.StatusOk, mon.Do(new ControlRequest { OsdRemove = first }).Status);
        Assert.Equal(ControlStatus.StatusOk, mon.Do(new ControlRequest { OsdRemove = second }).Status);
        Assert.All(mon.Map.Pgs, pg => Assert.True(pg.Members.Count(member => member.Osd.Value >= 2) >= pg.Majority));
    }

    [Fact]
    public void A_new_pool_is_made_on_osds_that_are_up()
    {
        MonFixture mon = new MonFixture().WithOsds(5);
        StopIn(mon, 0);
        StopIn(mon, 1);
        mon.Do(new ControlRequest { PoolCreate = new PoolCreateRequest { Name = "new", PgCount = 16 } });
        Assert.All(mon.Map.Pgs, pg => Assert.All(pg.Members, member => Assert.True(member.Osd.Value >= 2)));
    }

    private PgInfo PgOn(params uint[] osds) =>
        _mon.Map.Pgs.First(pg => pg.Members.All(member => osds.Contains(member.Osd.Value)));

    private void Stop(uint osd) => StopIn(_mon, osd);

    private static void StopIn(MonFixture mon, uint id)
    {
        Assert.True(mon.Map.TryGetOsd(new OsdId(id), out OsdInfo? osd));
        mon.Do(new ControlRequest
        {
            OsdStop = new OsdStopRequest
            {
                Id = id,
                DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(id)),
                Boots = osd.Boots,
            },
        });
    }

    private void Report(uint osd, PgInfo pg, Action<PgStat> change) => _mon.Do(new ControlRequest
    {
        OsdHeartbeat = _mon.HeartbeatOf(osd, one =>
        {
            PgStat stat = _mon.StatOf(one, osd);
            if (one.Id == pg.Id) { change(stat); }
            return stat;
        }),
    });

    private ControlReply Remove(uint osd, bool force = false, bool allowLoss = false) => _mon.Do(new ControlRequest
    {
        OsdRemove = new OsdRemoveRequest { Id = osd, Force = force, AllowDataLoss = allowLoss },
    });
}
