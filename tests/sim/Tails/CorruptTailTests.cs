using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Restores;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Forks;
using Xunit;

namespace Fastblock.Tests.Sim.Tails;

/// <summary>Goal: a PG waits for the replica that may have a write which another disk has corrupted at the end of its
/// log, and only as long as that can help.</summary>
public sealed class CorruptTailTests
{
    private const long Patience = 8 * Units.NanosPerSecond;

    [Theory]
    [InlineData(TailPart.Payload)]
    [InlineData(TailPart.Records)]
    [InlineData(TailPart.Head)]
    public void A_write_on_two_replicas_is_kept_if_the_intact_one_returns_last(TailPart part)
    {
        using ForkBench bench = new(osds: 3);
        WriteOnTwo(bench);
        CutPowerAndCorrupt(bench, part, bench.Leader);
        bench.Leader.Start();
        bench.Followers[1].Start();
        Assert.False(bench.World.RunUntil(() => bench.Osds.Any(Leads), Patience));
        bench.Followers[0].Start();
        bench.RequireRest();
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(1, true)]
    public void A_witness_of_the_tail_makes_a_device_an_old_copy_only_if_no_peer_can_mend_it(int osds, bool isCopy)
    {
        using ForkBench bench = new(osds);
        bench.World.RunFor(Units.NanosPerSecond);
        if (osds > 1) { WriteOnTwo(bench); } else { bench.Write(0); }
        LogPosition told = OnePg.ShardOf(bench.Leader).Copies.Own.Now;
        CutPowerAndCorrupt(bench, TailPart.Head, bench.Leader);
        bench.Leader.Start();
        bench.Until("the OSD starts", () => bench.Leader.IsStarted);
        ShardRuns runs = OnePg.ShardOf(bench.Leader).Copies.Own.Runs;
        Assert.Equal(isCopy, OwnPosition.IsForeign(runs, told, toldBatch: 0));
        Assert.True(OwnPosition.IsForeign(runs, told with { Batch = told.Batch + 1 }, toldBatch: 0));
    }

    [Fact]
    public void The_two_other_replicas_do_not_wait_for_a_crashed_host()
    {
        using ForkBench bench = new(osds: 3);
        WriteOnTwo(bench);
        CutPowerAndCorrupt(bench, TailPart.Head, bench.Leader);
        foreach (OsdNode osd in bench.Followers) { osd.Start(); }
        bench.RequireAllWritten();
    }

    [Fact]
    public void A_candidate_that_has_the_tail_needs_no_third_vote()
    {
        using ForkBench bench = new(osds: 3);
        WriteOnTwo(bench);
        CutPowerAndCorrupt(bench, TailPart.Payload, bench.Leader);
        bench.Leader.Start();
        bench.Followers[0].Start();
        bench.RequireAllWritten();
    }

    [Theory]
    [InlineData(TailPart.Payload, 3)]
    [InlineData(TailPart.Head, 3)]
    [InlineData(TailPart.Payload, 1)]
    [InlineData(TailPart.Head, 1)]
    public void A_write_that_no_replica_has_whole_blocks_nothing(TailPart part, int osds)
    {
        using ForkBench bench = new(osds);
        bench.World.RunFor(Units.NanosPerSecond);
        bench.Write(0);
        bench.World.RunFor(5 * Units.NanosPerMilli);
        CutPowerAndCorrupt(bench, part, [.. bench.Osds]);
        foreach (OsdNode osd in bench.Osds) { osd.Start(); }
        bench.Write(0);
        bench.RequireRest();
        Assert.DoesNotContain(bench.Osds, osd => ForkBench.On(osd, 0)!.Group!.IsInDoubt);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Health_names_the_awaited_OSD_and_the_command_that_gives_it_up(bool isPair)
    {
        using OnePg pg = new(8, isPair: isPair);
        OsdNode absent = LeaveInDoubt(pg);
        AdminNode admin = new(pg, "operator");
        admin.Start();
        HealthItem awaited = Assert.Single(ItemsOf(admin), item => item.Code == "OSD_AWAITED");
        Assert.Equal($"osd.{absent.Id} on {absent.Host.Name}: 1 PGs", Assert.Single(awaited.Details));
        Assert.Contains($"'fastblock osd rm {absent.Id} --force'", awaited.Advice);

        ControlReply? reply = admin.Try(new() { OsdRemove = new() { Id = absent.Id!.Value, Force = true } });
        Assert.Equal(ControlStatus.StatusOk, reply?.Status);
        pg.Until("the PG goes on", () => pg.Osds.Any(Leads));
        Assert.DoesNotContain(ItemsOf(admin), item => item.Code == "OSD_AWAITED");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_PG_does_not_wait_for_a_voter_that_is_back_without_its_replica(bool isPair)
    {
        using OnePg pg = new(8, isPair: isPair);
        OsdNode absent = LeaveInDoubt(pg);
        absent.EmptyDevice(sameUuid: true);
        absent.Start();
        pg.Until("the PG goes on", () => pg.Osds.Any(Leads));
    }

    private static bool Leads(OsdNode osd) => osd.IsStarted && OnePg.GroupOn(osd) is { IsReady: true };

    private static HealthItem[] ItemsOf(AdminNode admin) =>
        [.. admin.Command("health", new ControlRequest { Health = new HealthRequest() }).HealthResult.Items];

    /// <summary>Writes without the second follower.</summary>
    private static void WriteOnTwo(ForkBench bench)
    {
        bench.World.RunFor(Units.NanosPerSecond);
        bench.World.Network.CutBoth(bench.Leader.Host, bench.Followers[1].Host);
        bench.Write(0);
    }

    private static void CutPowerAndCorrupt(ClusterScenario cluster, TailPart part, params OsdNode[] victims)
    {
        ShardLayout[] layouts = [.. victims.Select(osd => OnePg.ShardOf(osd).Layout)];
        foreach (OsdNode osd in cluster.Osds) { osd.Host.CutPower(); }
        foreach ((OsdNode osd, ShardLayout layout) in victims.Zip(layouts))
        {
            Assert.True(new LastBatch(osd.Disk, layout).TryCorrupt(part, bit: 333));
        }
        cluster.World.Network.HealAll();
    }

    /// <summary>Corrupts the leader's last batch, and starts all OSDs but one voter.</summary>
    /// <returns>That voter, for which the PG waits.</returns>
    private static OsdNode LeaveInDoubt(OnePg pg)
    {
        OsdNode absent = pg.Followers.First(osd => OnePg.GroupOn(osd) is not null);
        pg.World.RunFor(Units.NanosPerSecond);
        Assert.Equal(DataStatus.Ok, pg.Ask(tag: 2, shard => pg.Client.WriteBlocks(shard, sequence: 1, blocks: 1)));
        pg.World.RunFor(5 * Units.NanosPerMilli);
        CutPowerAndCorrupt(pg, TailPart.Records, pg.Leader);
        foreach (OsdNode osd in pg.Osds.Where(osd => osd != absent)) { osd.Start(); }
        Assert.False(pg.World.RunUntil(() => pg.Osds.Any(Leads), Patience));
        return absent;
    }
}
