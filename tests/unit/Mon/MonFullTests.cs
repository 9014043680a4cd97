using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Tests.Unit.Mon.PlayedGroups;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>PGs that move towards OSDs that are full, or become so.</summary>
public sealed class MonFullTests
{
    [Fact]
    public void A_move_to_an_osd_that_gets_full_is_taken_back_and_begins_anew_when_there_is_room()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 16).WithOsds(1);
        mon.ReportAll();
        mon.Tick();
        Assert.Equal(mon.Options.MaxRecoveries, mon.Map.Pgs.Count(pg => !pg.IsSettled));
        Fill(mon, 3, isFull: true);
        for (int i = 0; i < 4; i++) { mon.Tick(); }
        Assert.All(mon.Map.Pgs, pg => Assert.Equal([0u, 1, 2], Ids(pg.Members)));
        Assert.All(mon.Map.Pgs, pg => Assert.True(pg.IsSettled));
        RecoveryStatus waiting = mon.Do(new ControlRequest { Status = new StatusRequest() }).StatusResult.Recovery;
        Assert.Equal((0u, 12u), (waiting.PgsMoving, waiting.PgsWaiting));
        Fill(mon, 3, isFull: false);
        mon.Now += MonLimits.NoRoomNanos;
        mon.ReportAll();
        for (int i = 0; i < 4; i++) { mon.Tick(); }
        Assert.Equal(mon.Options.MaxRecoveries, mon.Map.Pgs.Count(pg => pg.Has(new OsdId(3)) && !pg.IsSettled));
    }

    /// <summary>It may have missed the removal that has emptied the pool.</summary>
    [Fact]
    public void An_osd_that_returns_has_time_to_catch_up_before_it_is_marked_as_full()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 4);
        Fill(mon, 2, isFull: true);
        mon.Tick();
        Assert.True(IsMarked());
        mon.Do(new ControlRequest { OsdBoot = MonFixture.BootOf(2) });
        Assert.True(IsMarked()); // it was never down
        mon.Do(new ControlRequest
        {
            OsdStop = new OsdStopRequest { Id = 2, DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(2)), Boots = 2 },
        });
        mon.Do(new ControlRequest { OsdBoot = MonFixture.BootOf(2) });
        mon.ReportAll();
        Fill(mon, 2, isFull: true);
        mon.Tick();
        Assert.False(IsMarked());
        mon.Now += MonLimits.CatchUpNanos;
        mon.ReportAll();
        Fill(mon, 2, isFull: true);
        mon.Tick();
        Assert.True(IsMarked());

        bool IsMarked() => mon.Map.Osds.Single(osd => osd.Id.Value == 2).Full;
    }

    [Fact]
    public void A_move_is_taken_back_under_norebalance_as_well()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 16).WithOsds(1);
        mon.ReportAll();
        mon.Tick();
        mon.Do(new ControlRequest { ClusterFlags = new ClusterFlagsRequest { Set = (ulong)ClusterFlag.Norebalance } });
        Fill(mon, 3, isFull: true);
        for (int i = 0; i < 4; i++) { mon.Tick(); }
        Assert.All(mon.Map.Pgs, pg => Assert.True(pg.IsSettled));
    }

    /// <summary>With the replica of a dead OSD no voter can stay, so another OSD gets the copy.</summary>
    [Fact]
    public void A_recovery_to_an_osd_that_gets_full_turns_to_another_one()
    {
        MonFixture mon = new MonFixture().WithOsds(6).WithPool(pgs: 64);
        mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { 2 } } });
        mon.Do(new ControlRequest
        {
            OsdStop = new OsdStopRequest { Id = 2, DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(2)), Boots = 1 },
        });
        LeadBy(mon, 0);
        mon.Tick();
        PgInfo[] begun = [.. mon.Map.Pgs.Where(pg => !pg.IsSettled && Votes(pg, 0))];
        Assert.Equal(mon.Options.MaxRecoveries, begun.Length);
        uint full = Joining(begun[0]);
        Fill(mon, full, isFull: true);
        for (int i = 0; i < 3; i++)
        {
            mon.Tick();
            LeadBy(mon, 0);
        }
        Assert.DoesNotContain(mon.Map.Pgs, pg => !pg.IsSettled && Joining(pg) == full);
        Assert.Equal(begun.Length, mon.Map.Pgs.Count(pg => !pg.IsSettled && Votes(pg, 0)));
    }

    [Theory]
    [InlineData(600, 0, 0)]
    [InlineData(400, 1, 1)]
    [InlineData(200, 2, 2)]
    [InlineData(10, 6, 6)]
    public void A_shard_of_an_osd_gets_as_many_pgs_as_fit(long mebibytes, int least, int most)
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 16).WithOsds(1);
        mon.PgBytes = mebibytes * Units.MiB;
        Settle(mon);
        for (int shard = 0; shard < 2; shard++)
        {
            Assert.InRange(mon.Map.Pgs.Count(pg => pg.Shard == shard && pg.Has(new OsdId(3))), least, most);
        }
    }

    [Fact]
    public void Writes_wait_for_the_room_of_voters_only()
    {
        MonFixture mon = new MonFixture().WithOsds(5);
        Fill(mon, 3, isFull: true);
        mon.Tick();
        Assert.False(WriteAdmission.IsMarked(mon.Map,
            new RaftMembers([new NodeId(0), new NodeId(1)], default, [new NodeId(3)])));
        Assert.True(WriteAdmission.IsMarked(mon.Map, new RaftMembers([new NodeId(0), new NodeId(3)])));
        Assert.True(WriteAdmission.IsMarked(mon.Map, new RaftMembers([new NodeId(0)], [new NodeId(3)])));
    }

    [Fact]
    public void An_osd_at_the_edge_of_being_full_is_no_epoch_for_every_heartbeat()
    {
        MonFixture mon = new MonFixture().WithOsds(3);
        Assert.Equal((true, true), Use(mon, 95));
        ulong revision = mon.Store.Revision;
        foreach (int percent in new[] { 94, 95, 93, 92, 99 }) { Assert.Equal((true, true), Use(mon, percent)); }
        Assert.Equal(revision, mon.Store.Revision);
        Assert.True(mon.HasHealth("OSD_FULL"));
        Assert.Equal((false, true), Use(mon, 91));
        Assert.Equal((false, true), Use(mon, 94));
        Assert.Equal((false, true), Use(mon, 82));
        Assert.Equal((false, false), Use(mon, 81));
        Assert.Equal((false, false), Use(mon, 84));
        Assert.False(mon.HasHealth("OSD_NEARFULL"));
    }

    [Fact]
    public void An_osd_that_had_no_room_is_full_for_some_seconds()
    {
        MonFixture mon = new MonFixture().WithOsds(3);
        Fill(mon, 1, isFull: true);
        mon.Tick();
        ulong revision = mon.Store.Revision;
        for (int i = 0; i < 4; i++)
        {
            mon.Now += MonLimits.NoRoomNanos / 2;
            mon.ReportAll();
            Fill(mon, 1, isFull: i % 2 == 1);
            mon.Tick();
        }
        Assert.Equal(revision, mon.Store.Revision);
        mon.Now += MonLimits.NoRoomNanos;
        mon.ReportAll();
        mon.Tick();
        Assert.True(mon.Map.TryGetOsd(new OsdId(1), out OsdInfo? osd) && !osd.Full);
    }

    [Fact]
    public void A_new_leader_shows_the_mark_that_refuses_writes_before_it_has_figures()
    {
        MonFixture mon = new MonFixture().WithOsds(3);
        Fill(mon, 1, isFull: true);
        mon.Tick();
        mon.Facts.Reset(mon.Now);
        Assert.True(mon.HasHealth("OSD_FULL"));
    }

    private static (bool Full, bool NearFull) Use(MonFixture mon, int percent)
    {
        OsdHeartbeatRequest beat = mon.HeartbeatOf(1);
        beat.SizeBytes = 1000 * Units.MiB;
        beat.UsedBytes = 10 * percent * Units.MiB;
        mon.Do(new ControlRequest { OsdHeartbeat = beat });
        mon.Tick();
        Assert.True(mon.Map.TryGetOsd(new OsdId(1), out OsdInfo? osd));
        return (osd.Full, osd.NearFull);
    }

    private static uint[] Ids(IReadOnlyList<PgMember> members) =>
        [.. members.Select(member => member.Osd.Value).Order()];

    private static bool Votes(PgInfo pg, uint osd) =>
        PgMembership.Contains(pg.Voters, new PgMember(new OsdId(osd), MonFixture.Device(osd)));

    private static uint Joining(PgInfo pg) =>
        pg.Members.Single(member => !PgMembership.Contains(pg.Voters, member)).Osd.Value;

    private static void Fill(MonFixture mon, uint osd, bool isFull)
    {
        OsdHeartbeatRequest beat = mon.HeartbeatOf(osd);
        beat.StoreFull = isFull;
        mon.Do(new ControlRequest { OsdHeartbeat = beat });
    }

    /// <summary>All OSDs that are up report; one of them leads everything that it has,
    /// and nobody anything else.</summary>
    private static void LeadBy(MonFixture mon, uint leader)
    {
        foreach (uint id in mon.Map.Osds.Where(osd => osd.Up).Select(osd => osd.Id.Value).ToList())
        {
            OsdHeartbeatRequest beat = mon.HeartbeatOf(id, pg =>
            {
                PgStat stat = mon.StatOf(pg, id);
                stat.Role = id == leader && Votes(pg, leader) ? PgRole.Leader : PgRole.Follower;
                return stat;
            });
            beat.StoreFull = mon.Map.TryGetOsd(new OsdId(id), out OsdInfo? osd) && osd.Full;
            mon.Do(new ControlRequest { OsdHeartbeat = beat });
        }
    }
}
