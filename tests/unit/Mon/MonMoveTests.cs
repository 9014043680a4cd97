using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>The steps in which PGs move, and how many move together.</summary>
public sealed class MonMoveTests
{
    [Fact]
    public void Members_are_replaced_one_at_a_time_and_hosts_stay_apart()
    {
        MonFixture mon = new MonFixture().WithOsds(6, perHost: 2).WithPool(pgs: 32);
        Assert.Contains(mon.Map.Pgs, pg => pg.Members.Count(member => member.Osd.Value % 2 == 0) > 1);
        for (uint id = 0; id < 6; id += 2) { mon.Do(new() { OsdReweight = new() { Id = id, Weight = 0 } }); }
        PlayedGroups.Settle(mon, () => Assert.All(mon.Map.Pgs, pg =>
        {
            Assert.InRange(pg.Members.Except(pg.Voters).Count(), 0, 1);
            Assert.Equal([0u, 1, 2], pg.Members.Select(member => member.Osd.Value / 2).Order().ToArray());
        }));
        Assert.All(mon.Map.Pgs.SelectMany(pg => pg.Voters), voter => Assert.Equal(1u, voter.Osd.Value % 2));
    }

    [Theory]
    [InlineData(0, 256)]
    [InlineData(31, 16)]
    [InlineData(256, 2)]
    public void Small_pgs_share_a_place(long mebibytes, int moving)
    {
        MonFixture mon = new MonFixture(placeBytes: new MonOptions().PlaceBytes).WithOsds(3).WithPool(pgs: 512);
        mon.PgBytes = mebibytes * Units.MiB;
        mon.ReportAll();
        mon.WithOsds(1).ReportAll();
        while (mon.Tick()) { }
        Assert.Equal(moving, mon.Map.Pgs.Count(pg => !pg.IsSettled));
    }

    [Theory]
    [InlineData(4, 100, true)]
    [InlineData(4, 1000, false)]
    [InlineData(3, 100, false)]
    public void A_returning_replica_moves_if_its_pg_fits_only_elsewhere(int osds, long deviceMebibytes, bool moves)
    {
        MonFixture mon = new MonFixture().WithOsds(osds).WithPool(pgs: 1);
        mon.PgBytes = 200 * Units.MiB;
        PlayedGroups.Settle(mon);
        PgInfo pg = mon.Map.Pgs.Single();
        PgMember small = pg.Members.First(member => member.Osd != pg.PreferredLeader);
        OsdHeartbeatRequest leader = mon.HeartbeatOf(pg.PreferredLeader.Value), back = mon.HeartbeatOf(small.Osd.Value);
        leader.Pgs[0].Lacking.Add(new MemberLack { Osd = small.Osd.Value, Bytes = mon.PgBytes });
        (back.SizeBytes, back.UsedBytes, back.Pgs[0].UsedBytes) = (deviceMebibytes * Units.MiB, 0, 0);
        mon.Do(new() { OsdHeartbeat = leader });
        mon.Do(new() { OsdHeartbeat = back });
        for (int i = 0; i < 5; i++) { mon.Tick(); }
        pg = mon.Map.Pgs.Single();
        Assert.Equal((3, !moves), (pg.Members.Count, pg.IsTarget(small)));
    }
}
