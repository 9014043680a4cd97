using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>A PG of one voter, as after <c>pg recover</c>, takes two others in. They
/// get their votes together.</summary>
public sealed class MonNewcomerTests
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool(pgs: 1);
    private readonly uint _voter;
    private readonly uint _one;
    private readonly uint _other;

    public MonNewcomerTests()
    {
        _voter = Pg.PreferredLeader.Value;
        uint[] newcomers = [.. Pg.Members.Select(member => member.Osd.Value).Where(osd => osd != _voter)];
        (_one, _other) = (newcomers[0], newcomers[1]);
        Lead(index: 5, voters: [_voter], learners: newcomers);
    }

    private PgInfo Pg => _mon.Map.Pgs.Single();

    [Fact]
    public void A_pg_with_fewer_voters_than_replicas_is_degraded()
    {
        Assert.True(_mon.HasHealth("PG_DEGRADED"));
        Assert.False(_mon.HasHealth("PG_RECOVERING"));
    }

    [Fact]
    public void One_that_dies_does_not_keep_the_other_from_its_vote()
    {
        Learn(_one, config: 5);
        RequireTarget(_voter, _one, _other);
        // While the other is being filled as well, it is worth waiting.
        Learn(_one, config: 4);
        Stop(_other);
        RequireTarget(_voter, _one, _other);
        Learn(_one, config: 5);
        RequireTarget(_voter, _one);
        Lead(index: 9, voters: [_voter, _one], learners: []);
        RequireTarget(_voter, _one);
        Assert.True(_mon.HasHealth("PG_DEGRADED"));
        _mon.Do(new ControlRequest { OsdBoot = MonFixture.BootOf(_other) });
        _mon.ReportAll();
        RequireTarget(_voter, _one, _other);
    }

    /// <summary>Two of five are gone for good. Both places are to be filled, and one of the
    /// two OSDs for that is down.</summary>
    [Fact]
    public void One_that_is_down_does_not_keep_the_other_from_being_filled_where_dead_ones_still_vote()
    {
        MonFixture mon = new MonFixture().WithOsds(7);
        mon.Do(new ControlRequest { PoolCreate = new PoolCreateRequest { Name = "vol", PgCount = 1, Replicas = 5 } });
        PlayedGroups.Settle(mon);
        uint[] members = [.. mon.Map.Pgs.Single().Members.Select(member => member.Osd.Value)];
        uint[] spare = [.. mon.Map.Osds.Select(osd => osd.Id.Value).Except(members)];
        foreach (uint osd in (uint[])[members[0], members[1], spare[0]]) { Stop(mon, osd); }
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { members[0], members[1] } } });
        mon.ReportAll();
        mon.Tick();
        uint[] able = [members[2], members[3], members[4], spare[1]];
        Assert.Equal(able.Order(), mon.Map.Pgs.Single().Members.Select(member => member.Osd.Value).Order());
        mon.Do(new ControlRequest { OsdBoot = MonFixture.BootOf(spare[0]) });
        PlayedGroups.Settle(mon);
        Assert.Equal([.. able.Append(spare[0]).Order()],
            mon.Map.Pgs.Single().Voters.Select(member => member.Osd.Value).Order());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void Without_a_known_leader_the_newest_report_of_a_follower_counts(uint ahead)
    {
        foreach (uint osd in (uint[])[0, 1, 2])
        {
            PgMembership seen = new(1, osd == ahead ? 9u : 7u) { Voters = Members([0, 1, 2]) };
            Report(osd, stat => (stat.Role, stat.Membership) = (PgRole.Follower, seen.ToRecord()));
        }
        _mon.Tick();
        Assert.Equal(9u, Pg.Reported!.Index);
    }

    private void RequireTarget(params uint[] osds)
    {
        _mon.Tick();
        Assert.Equal(osds.Order(), Pg.Members.Select(member => member.Osd.Value).Order());
    }

    /// <summary>The PG's leader reports a configuration.</summary>
    private void Lead(ulong index, uint[] voters, uint[] learners)
    {
        Report(_voter, stat => stat.Membership = new PgMembership(1, index)
        {
            Voters = Members(voters),
            Learners = Members(learners),
        }.ToRecord());
        _mon.Tick();
    }

    /// <summary>A learner has the configuration of this index in its log, and all before it.</summary>
    private void Learn(uint osd, ulong config) => Report(osd, stat => stat.ConfigIndex = config);

    private void Report(uint osd, Action<PgStat> change) => _mon.Do(new ControlRequest
    {
        OsdHeartbeat = _mon.HeartbeatOf(osd, pg =>
        {
            PgStat stat = _mon.StatOf(pg, osd);
            change(stat);
            return stat;
        }),
    });

    private void Stop(uint id) => Stop(_mon, id);

    private static void Stop(MonFixture mon, uint id)
    {
        Assert.True(mon.Map.TryGetOsd(new OsdId(id), out OsdInfo? osd));
        mon.Do(new ControlRequest
        {
            OsdStop = new OsdStopRequest { Id = id, DeviceUuid = UuidBytes.ToBytes(osd.Device), Boots = osd.Boots },
        });
    }

    private static PgMember[] Members(uint[] osds) =>
        Array.ConvertAll(osds, osd => new PgMember(new OsdId(osd), MonFixture.Device(osd)));
}
