using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Upkeep;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Splits;

/// <summary>Goal: health is quiet while a sound cluster grows, and names what the growth has left behind.</summary>
public sealed class GrowthHealthTests : SplitFixture
{
    [Theory]
    [InlineData("PG_INACTIVE", false)]
    [InlineData("PG_DEGRADED", false)]
    [InlineData("PG_DEGRADED", true)]
    public void Late_reports_of_a_change_are_no_warning_until_they_last_or_an_osd_fails(string code, bool fails)
    {
        Mon.WithOsds(3).WithPool(pgs: 4);
        Begin(8);
        PlayedGroups.Settle(Mon);
        Report(change: Lag);
        Assert.Equal(HealthLevel.HealthOk, Mon.Health().Level);
        if (fails) { Stop(0); } else { Mon.Now += PlannedChanges.ReportNanos; }
        Report(change: Lag);
        Assert.True(Mon.HasHealth(code));

        void Lag(OsdHeartbeatRequest beat)
        {
            foreach (PgStat stat in beat.Pgs.Where(stat => stat.Role is PgRole.Leader))
            {
                if (code == "PG_INACTIVE") { stat.Role = PgRole.Follower; } else { stat.MembersSeen.RemoveAt(1); }
            }
        }
    }
}
