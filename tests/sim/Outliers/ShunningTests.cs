using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Outliers;

/// <summary>Three OSDs, of which the first has a fault. These cases are too rare for the scenario `halves`.</summary>
public sealed class ShunningTests
{
    private const long Milli = Units.NanosPerMilli;
    private const long Second = Units.NanosPerSecond;

    /// <summary>Under load such a device keeps the buffers for the peers' frames, so their vitals stay away.</summary>
    [Fact]
    public void A_slow_device_is_judged_by_the_last_times_of_peers_that_have_fallen_silent() => Run(trio =>
    {
        trio.StartClients();
        trio.Victim.Disk.Faults = new DiskFaults { ReadDelayNanos = 1900 * Milli, WriteDelayNanos = 1900 * Milli };
        foreach (OsdNode other in trio.Osds.Skip(1)) { trio.Sim.Network.CutBoth(trio.Victim.Host, other.Host); }
        trio.Sim.RunFor(8 * Second);
        Assert.Equal(OsdTrouble.Slow, ShardOf(trio.Victim).Outliers.Trouble);
    });

    /// <summary>It gets no maps, so it would serve no new image.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_OSD_that_reaches_no_monitor_leads_nothing_until_it_does(bool seeksOutliers) => Run(trio =>
    {
        foreach (OsdNode osd in trio.Osds)
        {
            if (!seeksOutliers) { ShardOf(osd).Outliers.FloorNanos = 0; }
        }
        trio.StartClients();
        trio.Sim.Network.CutBoth(trio.Victim.Host, trio.Mons[0].Host);
        trio.Sim.RunFor(15 * Second);
        Assert.Empty(LedBy(trio.Victim));
        trio.Sim.Network.HealAll();
        trio.Sim.RunFor(60 * Second);
        Assert.NotEmpty(LedBy(trio.Victim));
    });

    /// <summary>It would serve no snapshot that the missed map has brought.</summary>
    [Fact]
    public void An_OSD_that_has_missed_the_last_map_of_a_stopped_monitor_leads_nothing_until_it_has_it() =>
        Run(HandsOverForItsOldMap);

    [Fact]
    public void An_OSD_that_leads_with_an_old_map_would_be_noticed() => Assert.Contains("leads with an old map",
        Assert.ThrowsAny<Exception>(() => Run(HandsOverForItsOldMap, SabotageKind.OldMapLeads)).Message,
        StringComparison.Ordinal);

    [Fact]
    public void An_OSD_with_an_old_map_leads_nothing_after_a_peer_has_stopped() => Run(trio =>
    {
        ulong snapshot = StopMonitorAfterASnapshot(trio, missing: 1);
        trio.Sim.RunFor(4 * Second);
        trio.Osds[2].Host.Kill();
        trio.Sim.RunFor(30 * Second);
        Assert.Empty(LedBy(trio.Victim));
        Assert.Equal((int)trio.Draw.PgCount, LedBy(trio.Osds[1]).Count());
        Assert.Equal(DataStatus.Ok, AskToRead(trio, trio.Osds[1], snapshot));
    });

    /// <summary>An OSD that starts without monitors has no map at all.</summary>
    [Fact]
    public void An_OSD_with_an_old_map_leads_again_when_no_peer_has_a_newer_one() => Run(trio =>
    {
        _ = StopMonitorAfterASnapshot(trio, missing: 1);
        trio.Sim.RunFor(4 * Second);
        foreach (OsdNode osd in trio.Osds.Skip(1))
        {
            Assert.True(ShardOf(trio.Victim).Host.IsShunned);
            osd.Host.Kill();
            osd.Start();
            trio.Sim.RunFor(5 * Second);
        }
        Assert.False(ShardOf(trio.Victim).Host.IsShunned);
    });

    /// <summary>With two that miss it, this shows a fault of docs/operate/known-issues.md.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [KnownFault]
    public void No_leader_changes_without_monitors_unless_most_peers_have_a_newer_map(int missing) => Run(trio =>
    {
        ulong[] before = Terms(trio);
        ulong snapshot = StopMonitorAfterASnapshot(trio, missing);
        trio.Sim.RunFor(15 * Second);
        Assert.Equal(before, Terms(trio));
        Assert.Equal(missing == 0 ? DataStatus.Ok : DataStatus.Again, AskToRead(trio, trio.Victim, snapshot));
    });

    [Fact]
    public void An_OSD_that_rebuilds_its_map_of_free_pages_leads_nothing_until_that_is_done() => Run(trio =>
    {
        ShardOf(trio.Victim).Objects.Blobs.IsIncomplete = true;
        trio.StartClients();
        trio.Sim.RunFor(2 * Second);
        Assert.Empty(LedBy(trio.Victim));
        trio.Victim.Host.Process!.Seats[0].Do(ShardOf(trio.Victim).Objects.OnRebuilt);
        trio.Sim.RunFor(10 * Second);
        Assert.NotEmpty(LedBy(trio.Victim));
    });

    [Fact]
    public void OSDs_that_all_rebuild_their_maps_of_free_pages_elect_leaders_and_serve() => Run(trio =>
    {
        foreach (OsdNode osd in trio.Osds) { ShardOf(osd).Objects.Blobs.IsIncomplete = true; }
        trio.Victim.Host.Kill();
        trio.StartClients();
        trio.Sim.RunFor(6 * Second);
        Assert.All(trio.Osds.Skip(1), osd => Assert.True(ShardOf(osd).Host.IsShunned));
        Assert.Equal((int)trio.Draw.PgCount, trio.Osds.Skip(1).Sum(osd => LedBy(osd).Count()));
        int written = trio.Clients[0].Work!.Written;
        trio.Sim.RunFor(Second);
        Assert.True(trio.Clients[0].Work!.Written > written);
    });

    [Fact]
    public void The_old_maps_of_its_peers_do_not_shun_an_OSD_that_has_monitors() => Run(trio =>
    {
        trio.Victim.Host.Kill();
        trio.Sim.RunFor(10 * Second);
        foreach (OsdNode other in trio.Osds.Skip(1)) { trio.Sim.Network.CutBoth(other.Host, trio.Mons[0].Host); }
        trio.Victim.Start();
        trio.Sim.RunFor(15 * Second);
        Assert.False(ShardOf(trio.Victim).Host.IsShunned);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_host_that_loses_packets_lags_and_never_flaps(ulong seed) => Run(trio =>
    {
        trio.StartClients();
        trio.Sim.Network.LoseSome(trio.Victim.Host, perMillion: 100_000);
        for (int second = 1; second <= 40; second++)
        {
            trio.Sim.RunFor(Second);
            OsdTrouble trouble = ShardOf(trio.Victim).Outliers.Trouble;
            Assert.True(trouble is OsdTrouble.Lagging || (trouble is OsdTrouble.None && second < 30), $"{trouble}");
            Assert.DoesNotContain(trio.Osds.Skip(1), osd => ShardOf(osd).Host.IsShunned);
        }
    }, seed: seed);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_OSD_that_crashes_or_pauses_flaps(bool crashes) => Run(trio =>
    {
        for (int i = 0; i < 2; i++)
        {
            if (crashes) { trio.Victim.Host.Kill(); } else { trio.Victim.Host.Process!.Pause(850 * Milli); }
            trio.Sim.RunFor(100 * Milli);
            if (crashes) { trio.Victim.Start(); }
            trio.Sim.RunFor(5 * Second);
        }
        for (int second = 0; second < 65; second++)
        {
            OsdTrouble trouble = ShardOf(trio.Victim).Outliers.Trouble;
            Assert.True(trouble is OsdTrouble.Flapping || (trouble is OsdTrouble.None && second > 50), $"{trouble}");
            trio.Sim.RunFor(Second);
        }
    });

    /// <summary>Each peer loses the victim in turn. The victim always has a majority, so no election helps.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.None), false)]
    [InlineData(nameof(SabotageKind.LostPeerPreferred), false)]
    [InlineData(nameof(SabotageKind.FlappingOsdLeads), true)]
    public void An_OSD_that_most_peers_keep_losing_stops_leading(string defect, bool leads) => Run(trio =>
    {
        for (int i = 0; i < 4; i++)
        {
            trio.Sim.Network.CutBoth(trio.Victim.Host, trio.Osds[1 + (i % 2)].Host);
            trio.Sim.RunFor(Second);
            trio.Sim.Network.HealAll();
            trio.Sim.RunFor(3 * Second);
        }
        Assert.Equal(leads, LedBy(trio.Victim).Any());
    }, Enum.Parse<SabotageKind>(defect));

    /// <summary>The victim has no floor, so it does not heed the opinion of its peers.</summary>
    [Theory]
    [InlineData(nameof(SabotageKind.None), false)]
    [InlineData(nameof(SabotageKind.FlappingOsdLeads), false)]
    [InlineData(nameof(SabotageKind.LostPeerPreferred), true)]
    public void A_leader_does_not_give_way_to_an_OSD_that_it_keeps_losing(string defect, bool givesWay) => Run(trio =>
    {
        ShardOf(trio.Victim).Outliers.FloorNanos = 0;
        for (int i = 0; i < 2; i++)
        {
            trio.Sim.RunFor(5 * Second);
            trio.Victim.Host.Process!.Pause(2 * Second);
        }
        trio.Sim.RunFor(2 * Second);
        Assert.True(LeadsForVictim());
        trio.Sim.RunFor(20 * Second);
        Assert.False(ShardOf(trio.Victim).Host.IsShunned);
        Assert.Equal(givesWay, !LeadsForVictim());

        bool LeadsForVictim() => LedBy(trio.Osds[2]).Any(pg => pg.Info!.PreferredLeader.Value == trio.Victim.Id);
    }, Enum.Parse<SabotageKind>(defect));

    [Fact]
    public void Without_a_floor_a_slow_device_leads_and_a_hung_one_holds_up_no_request() => Run(trio =>
    {
        foreach (OsdNode osd in trio.Osds) { ShardOf(osd).Outliers.FloorNanos = 0; }
        trio.StartClients();
        trio.Victim.Disk.Faults = new DiskFaults { ReadDelayNanos = 300 * Milli };
        trio.Sim.RunFor(10 * Second);
        Assert.False(ShardOf(trio.Victim).Host.IsShunned);
        trio.Waits.IsBounded = true;
        trio.Victim.Disk.Faults = new DiskFaults { IsHung = true };
        trio.Sim.RunFor(5 * Second);
        Assert.True(ShardOf(trio.Victim).Host.IsShunned);
        trio.Sim.RunFor(20 * Second);
        Assert.True(ShardOf(trio.Victim).Outliers.IsHung);
        Assert.Empty(LedBy(trio.Victim));
    });

    /// <summary>A leader that refuses all writes for a full follower sends it nothing, and gets no Raft frame
    /// back.</summary>
    [Fact]
    public void A_resting_leader_learns_that_a_follower_takes_overwrites_again() => Run(trio =>
    {
        RaftHost follower = ShardOf(trio.Osds[1]).Host;
        PeerLink link = ShardOf(trio.Victim).Host.FindLink(new NodeId(trio.Osds[1].Id!.Value))!;
        long frames = follower.RaftFramesSent;
        link.TakesOverwrites = false;
        trio.Sim.RunFor(500 * Milli);
        Assert.Equal(frames, follower.RaftFramesSent);
        Assert.True(link.TakesOverwrites);
    });

    private static void HandsOverForItsOldMap(Trio trio)
    {
        trio.StartClients();
        _ = StopMonitorAfterASnapshot(trio, missing: 1);
        trio.Sim.RunFor(4 * Second);
        Assert.False(LedBy(trio.Victim).Any(), "it leads with an old map");
        trio.Sim.Network.HealAll();
        trio.Mons[0].Start();
        trio.Sim.RunFor(60 * Second);
        Assert.NotEmpty(LedBy(trio.Victim));
    }

    /// <param name="missing">Number of OSDs that do not get the map with the snapshot.</param>
    /// <returns>The id of the snapshot.</returns>
    private static ulong StopMonitorAfterASnapshot(Trio trio, int missing)
    {
        AdminNode admin = new(trio, "operator");
        admin.Start();
        foreach (OsdNode osd in trio.Osds.Take(missing)) { trio.Sim.Network.CutBoth(osd.Host, trio.Mons[0].Host); }
        ulong epoch = ShardOf(trio.Victim).Map.Epoch.Value;
        SnapshotName name = new() { Image = ImageOf(trio).Value, Name = "last" };
        ControlReply reply = admin.Command("a snapshot", new() { SnapshotCreate = new() { Snapshots = { name } } });
        trio.Sim.RunFor(100 * Milli);
        trio.Mons[0].Host.Kill();
        Assert.Equal(missing, trio.Osds.Count(osd => ShardOf(osd).Map.Epoch.Value <= epoch));
        return reply.SnapshotListResult.Id;
    }

    /// <summary>Returns a leader's last answer to a reader with the newest map, who tries for a second.</summary>
    private static DataStatus AskToRead(Trio trio, OsdNode leader, ulong snapshot)
    {
        Epoch newest = new(trio.Osds.Where(osd => osd.IsStarted).Max(osd => ShardOf(osd).Map.Epoch.Value));
        DataStatus status = DataStatus.Again;
        for (int i = 0; i < 10 && status is DataStatus.Again; i++)
        {
            leader.Host.Process!.Seats[0].Do(
                () => status = LedBy(leader).First().Stamps.Admit(ImageOf(trio), snapshot, newest));
            trio.Sim.RunFor(100 * Milli);
        }
        return status;
    }

    private static ImageId ImageOf(Trio trio) => ShardOf(trio.Victim).Map.Images.Single().Id;

    private static ulong[] Terms(Trio trio) => [.. ShardOf(trio.Osds[2]).Pgs.Select(pg => pg.Group!.Term.Value)];

    private static OsdShard ShardOf(OsdNode osd) => osd.Server!.Shards[0];

    private static IEnumerable<PgReplica> LedBy(OsdNode osd) => ShardOf(osd).Pgs.Where(pg => pg.Group!.IsLeader);

    private static void Run(Action<Trio> test, SabotageKind defect = SabotageKind.None, ulong seed = 1)
    {
        SimResult result = SimRunner.Run("shunning", seed, world => new Trio(world, test),
            new SimOptions { Sabotage = defect });
        Assert.True(result.Failure is null, result.Report);
    }

    private sealed class Trio(SimWorld world, Action<Trio> test) : ClusterScenario(world, Shape)
    {
        public SimWorld Sim => World;
        public OsdNode Victim => Osds[0];
        public WaitBound Waits { get; } = new() { IsBounded = false };

        public void StartClients() => BeginWork();

        public override void OnIoEnded(long nanos) => Waits.OnEnded(nanos);

        /// <summary>One in each object, so that most PGs have work.</summary>
        public override long HotSpot(ImageHistory image, int spot) => (image.SectorCount * spot / Draw.HotSpots) + 64;

        public override void Run()
        {
            Build();
            World.RunFor(5 * Second);
            Assert.NotEmpty(LedBy(Victim));
            test(this);
        }

        private static ClusterDraw Shape(ClusterDraw draw) => draw with
        {
            Mons = 1,
            Osds = 3,
            Shards = 1,
            Replicas = 3,
            PgCount = 16,
            Images = 1,
            ObjectBytes = 64u << 10,
            ImageBytes = Units.MiB,
            HotSpots = 16,
            MaxOps = 256,
            MaxSectors = 24,
            ReadPercent = 50,
            Depth = 4,
            PauseMillis = 100,
            TakeOverPerMillion = 0,
            KillClients = false,
        };
    }
}
