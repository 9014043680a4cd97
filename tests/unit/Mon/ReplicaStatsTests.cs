using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: statistics that are sought by PG are those of the OSD's report, and no others are kept. Method:
/// random heartbeats, boots and new leaderships.</summary>
public sealed class ReplicaStatsTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_index_follows_the_reports(ulong seed)
    {
        MonFixture mon = new MonFixture().WithOsds(5).WithPool();
        (Prng prng, OsdReports reports) = (new Prng(seed), new OsdReports());
        PgInfo[] pgs = [.. mon.Map.Pgs];
        for (int step = 0; step < 1000; step++)
        {
            OsdId osd = new((uint)prng.Below(5));
            switch (prng.Below(50))
            {
                case 0: reports.Reset(step); break;
                case < 5: reports.OnBooted(osd, step); break;
                default: reports.Take(reports.Of(osd), RandomHeartbeat(prng, pgs), mon.Map); break;
            }
            Assert.Equal(reports.All.Sum(report => report.Pgs.Count), reports.ReplicaCount);
            foreach ((PgInfo pg, PgMember member) in pgs.SelectMany(pg => pg.Members, (pg, member) => (pg, member)))
            {
                PgStat? told = reports.Of(member.Osd).Pgs.GetValueOrDefault(pg.Id.Value);
                PgStat? valid = told?.Incarnation == pg.Incarnation ? told : null;
                Assert.Same(valid, reports.StatOf(pg, member));
                Assert.Equal(valid?.Role, reports.RoleOf(pg, member));
            }
        }
    }

    private static OsdHeartbeatRequest RandomHeartbeat(Prng prng, PgInfo[] pgs)
    {
        OsdHeartbeatRequest heartbeat = new() { Full = prng.Below(4) == 0 };
        for (int left = prng.Below(2 * pgs.Length); left > 0; left--)
        {
            PgInfo pg = pgs[prng.Below(pgs.Length)];
            heartbeat.Pgs.Add(new PgStat
            {
                Pg = pg.Id.Value,
                Incarnation = pg.Incarnation + (prng.Below(8) == 0 ? 1u : 0),
                Role = (PgRole)prng.Below(4),
                Removed = prng.Below(8) == 0,
            });
        }
        return heartbeat;
    }
}
