using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Splits;

/// <summary>Majorities and maps that are lost during a split.</summary>
public sealed class SplitRecoveryTests : SplitFixture
{
    public SplitRecoveryTests()
    {
        Mon.Now += 10 * Units.NanosPerSecond;
        Mon.WithOsds(3).WithPool(pgs: 1);
    }

    [Fact]
    public void A_child_that_lies_in_the_survivor_of_its_parent_never_begins_empty()
    {
        Begin(2);
        Destroy(1, 2);
        Survive(pgs: 1);
        Assert.Contains("still a part of", Recover(1).Text);
        Assert.Equal("", Recover(0).Text);
        Assert.Equal((1, PgState.Active), (Pg(0).Depth, Pg(1).State));
        Assert.Contains("missed a split",
            Mon.Do(new() { PgRecover = new() { Pg = Pg(1).Id.Value, Empty = true } }).Text);
        Survive(pgs: 2);
        Assert.Equal("", Recover(1).Text);
        Assert.Equal(1, Pg(1).Depth);
    }

    [Fact]
    public void The_recovery_of_a_forked_child_narrows_its_parent()
    {
        Begin(2);
        Destroy(1, 2);
        Survive(pgs: 2);
        Assert.Equal("", Recover(1).Text);
        Assert.All(Mon.Map.Pgs, pg => Assert.Equal((1, PgState.Active), (pg.Depth, pg.State)));
    }

    [Fact]
    public void Without_any_replica_both_halves_begin_again()
    {
        Begin(2);
        Mon.WithOsds(3);
        Destroy(0, 1, 2);
        Assert.All(Mon.Map.Pgs, pg => Assert.Equal((1, PgState.Creating), (pg.Depth, pg.State)));
        Wait();
        Assert.Equal(2, Pool.PgCount);
    }

    [Fact]
    public void No_osd_may_stop_while_a_child_lacks_a_replica_and_a_leader()
    {
        Begin(2);
        Mon.Now += 3 * Units.NanosPerSecond;
        Report(forked: []);
        Assert.Equal(StopVerdict.StopYes, Ask());
        Report(forked: [], beat => beat.Pgs.Add(new PgStat(MonFixture.Stat(Pg(1), beat.Id))
        {
            Role = beat.Id == 0 ? PgRole.Candidate : PgRole.CatchingUp,
        }));
        Assert.Equal(StopVerdict.StopWait, Ask());

        StopVerdict Ask() => Mon.Do(new() { OkToStop = new() { Osds = { 0 } } }).OkToStopResult.Verdict;
    }

    [Fact]
    public void A_child_that_the_map_lacks_gets_the_voters_to_which_its_parent_had_moved()
    {
        PgMember[] kept = [Pg(0).Members[0]];
        MonChanges changes = new(Mon.Store);
        changes.Put(Pool with { Replicas = 1 });
        changes.Put(Pg(0) with
        {
            Members = kept,
            PreferredLeader = kept[0].Osd,
            Reported = new(1, 1) { Voters = Pg(0).Members },
        });
        Mon.Apply(changes);
        Report(change: beat =>
        {
            if (beat.Id != kept[0].Osd.Value) { return; }
            beat.Pgs[0].Membership = new PgMembership(1, 9) { Voters = kept }.ToRecord();
            beat.Pgs.Add(new PgStat { Pg = new PgId(Pool.Id, 1).Value, Incarnation = 77, Durable = true });
        });
        Mon.Tick();
        Assert.Equal(kept, Pg(1).Members);
    }

    [Fact]
    public void A_child_that_the_map_lacks_gets_a_record_with_its_own_incarnation()
    {
        PgStat child = new() { Pg = new PgId(Pool.Id, 1).Value, Incarnation = 77, Durable = true };
        Report(change: beat => beat.Pgs.Add(child));
        Wait();
        Assert.Equal((77UL, 2), (Pg(1).Incarnation, Pool.PgCount));
    }

    private void Survive(int pgs) => Mon.Do(new()
    {
        OsdHeartbeat = Mon.HeartbeatOf(0, pg => pg.Id.Number >= pgs ? null
            : new(MonFixture.Stat(pg, 0)) { Whole = true, Role = PgRole.Candidate }),
    });

    private ControlReply Recover(int pg) => Mon.Do(new() { PgRecover = new() { Pg = Pg(pg).Id.Value, From = 0 } });
}
