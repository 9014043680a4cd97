using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Life;

/// <summary>A PG moves from the OSDs 0, 1, 2 to 2, 3, 4. OSD 2 is down, and OSD 0 is in doubt about its last batch,
/// which may have held the new configuration.</summary>
public sealed class AwaitedVoterTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_voter_is_not_given_up_while_the_target_may_have_gone_on(bool areLearnersDown)
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 1).WithOsds(2);
        MonChanges changes = new(mon.Store);
        changes.Put(mon.Map.Pgs.Single() with
        {
            Members = Members(2, 3, 4),
            PreferredLeader = new OsdId(2),
            Reported = new PgMembership(1, 5) { Voters = Members(0, 1, 2), Learners = Members(3, 4) },
        });
        foreach (OsdInfo osd in mon.Map.Osds.Where(osd => osd.Id.Value == 2 || (areLearnersDown && osd.Id.Value > 2)))
        {
            changes.Put(osd with { Up = false });
        }
        mon.Apply(changes);
        foreach (uint id in mon.Map.Osds.Where(osd => osd.Up).Select(osd => osd.Id.Value).ToList())
        {
            _ = mon.Do(new() { OsdHeartbeat = mon.HeartbeatOf(id, pg => StatOf(pg, id)) });
        }

        Assert.Equal(!areLearnersDown, mon.HasHealth("OSD_AWAITED"));
        ControlReply reply = mon.Do(new() { OsdRemove = new() { Id = 2, Force = true } });
        Assert.Equal(areLearnersDown ? ControlStatus.StatusWrongState : ControlStatus.StatusOk, reply.Status);
    }

    private static PgStat StatOf(PgInfo pg, uint osd) => new()
    {
        Pg = pg.Id.Value,
        Incarnation = pg.Incarnation,
        Durable = true,
        Whole = true,
        Term = 1,
        ConfigIndex = 5,
        Role = osd < 2 ? PgRole.Candidate : PgRole.Follower,
        InDoubt = osd == 0,
    };

    private static PgMember[] Members(params uint[] ids) =>
        Array.ConvertAll(ids, id => new PgMember(new OsdId(id), MonFixture.Device(id)));
}
