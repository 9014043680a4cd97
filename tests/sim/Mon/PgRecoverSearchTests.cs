using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Which PGs <c>pg recover --all</c> takes for lost.</summary>
public sealed class PgRecoverSearchTests
{
    private const int Pgs = 4;

    [Fact]
    public void An_election_is_waited_for()
    {
        using MonWorld world = WithLeaderlessPool(90);
        List<PgRecoverSearch.Result> found = Begin(world);
        Beat(world, PgRole.Candidate, seconds: 1);
        Assert.Empty(found);
        Beat(world, PgRole.Leader, seconds: 1);
        Assert.Empty(Assert.Single(found).Pgs);
    }

    [Fact]
    public void Who_has_no_leader_for_long_is_looked_at()
    {
        using MonWorld world = WithLeaderlessPool(91);
        List<PgRecoverSearch.Result> found = Begin(world);
        Beat(world, PgRole.Candidate, seconds: 10);
        Assert.Equal(Pgs, Assert.Single(found).Pgs.Count);
    }

    [Fact]
    public void The_last_report_of_a_dead_leader_is_not_believed()
    {
        using MonWorld world = WithLeaderlessPool(92);
        Beat(world, PgRole.Leader, seconds: 1);
        List<PgRecoverSearch.Result> found = Begin(world);
        world.Sim.RunFor(3 * Units.NanosPerSecond);
        Assert.Equal(Pgs, Assert.Single(found).Pgs.Count);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(60)]
    public void A_silent_OSD_that_counts_as_up_is_named(int seconds)
    {
        using MonWorld world = WithLeaderlessPool(94, downAfterSeconds: 60);
        Beat(world, PgRole.Leader, seconds: 1);
        List<PgRecoverSearch.Result> found = Begin(world, seconds);
        world.Sim.RunFor(6 * Units.NanosPerSecond);
        Assert.Equal(world.Client.Map.Osds.Single().Id.Value, Assert.Single(found).SilentOsd);
    }

    [Fact]
    public void A_sound_cluster_is_answered_after_its_next_reports()
    {
        using MonWorld world = WithLeaderlessPool(93);
        Beat(world, PgRole.Leader, seconds: 1);
        List<PgRecoverSearch.Result> found = Begin(world);
        Beat(world, PgRole.Leader, seconds: 1);
        Assert.Empty(Assert.Single(found).Pgs);
        Assert.Null(found[0].SilentOsd);
    }

    private static MonWorld WithLeaderlessPool(ulong seed, int downAfterSeconds = 2)
    {
        MonWorld world = new(seed, 1);
        world.Options = world.Options with { OsdDownAfterNanos = downAfterSeconds * Units.NanosPerSecond };
        world.StartAll();
        world.BootOsd();
        world.NewPool(Pgs);
        Beat(world, PgRole.Candidate, seconds: 1);
        PgStatsResult stats = world.Ask(new ControlRequest { PgStats = new PgStatsRequest() }).PgStatsResult;
        Assert.All(stats.Pgs, pg => Assert.Equal("inactive", pg.State));
        return world;
    }

    /// <summary>Starts a search; what it finds arrives in the box.</summary>
    private static List<PgRecoverSearch.Result> Begin(MonWorld world, int seconds = 60)
    {
        List<PgRecoverSearch.Result> box = [];
        world.Seat.Do(() => RunAsync().Start());
        return box;

        async ReactorTask RunAsync() =>
            box.Add(await PgRecoverSearch.FindAsync(world.Client, world.Seat.Reactor, seconds * Units.NanosPerSecond));
    }

    private static void Beat(MonWorld world, PgRole role, int seconds)
    {
        for (int i = 0; i < 2 * seconds; i++)
        {
            OsdInfo osd = world.Client.Map.Osds.Single();
            OsdHeartbeatRequest beat = new()
            {
                Id = osd.Id.Value,
                DeviceUuid = UuidBytes.ToBytes(osd.Device),
                Boots = osd.Boots,
                SizeBytes = Units.GiB,
                Full = true,
            };
            foreach (PgInfo pg in world.Client.Map.Pgs)
            {
                beat.Pgs.Add(new PgStat
                {
                    Pg = pg.Id.Value,
                    Incarnation = pg.Incarnation,
                    Durable = true,
                    Role = role,
                    Term = 1,
                    MembersSeen = { osd.Id.Value },
                });
            }
            Assert.False(world.Ask(new ControlRequest { OsdHeartbeat = beat }).OsdHeartbeatResult.WantBoot);
            world.Sim.RunFor(Units.NanosPerSecond / 2);
        }
    }
}
