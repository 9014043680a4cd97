using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Reports;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>The overview of each monitor, while leaders fail.</summary>
public sealed class MonOverviewTests
{
    [Theory]
    [InlineData(1UL, false)]
    [InlineData(2UL, true)]
    public void Each_monitor_has_the_overview_or_says_why_not(ulong seed, bool hasKeys)
    {
        using MonWorld world = new(seed, mons: 3) { HasKeys = hasKeys };
        world.StartAll();
        foreach (MonNode mon in world.Mons) { mon.Server!.Metrics = new MetricsTarget { Address = "0.0.0.0:9700" }; }
        _ = world.BootOsd();
        world.NewPool(pgs: 8);
        Pass(4);
        foreach (MonNode mon in world.Mons)
        {
            ClusterSight sight = Look(mon);
            Assert.Equal((SightGap.None, mon.IsLeader, mon.Id), (sight.Gap, sight.Leads, sight.Mon));
            Assert.Equal((8u, "h0"), (sight.Overview!.Status.Pgs, sight.Overview.Osds.Single().Host));
            Assert.Equal(world.Mons.Select(one => $"{one.Address.Address}:9700"),
                sight.Overview.Targets.Select(target => target.Address));
        }

        world.Leader!.CutPower();
        MonNode[] left = [.. world.Mons.Where(mon => mon.Server is not null)];
        Assert.Equal(SightGap.LeaderSilent, Look(left[0]).Gap);
        world.Require(() => world.Leader is not null, "a new leader");
        Pass(4);
        foreach (MonNode mon in left)
        {
            OverviewResult overview = Look(mon).Overview!;
            Assert.Contains(overview.Status.Health.Items, item => item.Code == "MON_DOWN");
            Assert.Equal(left.Select(one => one.Id), overview.Targets.Select(target => target.Id));
        }

        MonNode last = world.Leader!;
        left.Single(mon => mon != last).CutPower();
        Pass(6);
        Assert.Equal((SightGap.NoQuorum, 3), (Look(last).Gap, Look(last).Mons.Count));

        void Pass(int seconds) => _ = world.Sim.RunUntil(() => false, seconds * Units.NanosPerSecond);

        ClusterSight Look(MonNode mon)
        {
            ClusterSight? sight = null;
            mon.Host.Process!.Seats[0].Do(() => RunAsync().Start());
            world.Require(() => sight is not null, "a look", seconds: 4);
            return sight!;

            async ReactorTask RunAsync() => sight = await mon.Server!.LookAsync();
        }
    }
}
