using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Forks;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Xunit;
using static Fastblock.Tests.Sim.Forks.ForkBench;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>Goal: while no monitor runs, a starting replica takes part only on the word of peers that cannot be old
/// copies themselves.</summary>
public sealed class WithoutWitnessTests
{
    private const long Second = Units.NanosPerSecond;
    private const string Unconfirmed = "a replica takes part that no witness has confirmed";

    /// <param name="osds">With one OSD, the PG has one replica.</param>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Copies_of_all_OSDs_serve_nothing_until_a_monitor_exposes_them(int osds)
    {
        using ForkBench bench = new(osds);
        WriteAndPutBack(bench, [.. bench.Osds]);
        RequireWaiting(bench, bench.Osds);
        bench.Mons[0].Start();
        bench.Until("the copies are noticed", () => bench.Osds.All(osd => On(osd, 0)!.Group!.IsSuspended));
        bench.World.RunFor(Second);
        Assert.DoesNotContain(bench.Osds, osd => OnePg.ShardOf(osd).Copies.IsConfirmed);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Copies_that_confirm_themselves_are_noticed(int osds) => Defect.MustBeNoticed(
        SabotageKind.CopiesConfirmCopies, Unconfirmed,
        () => Copies_of_all_OSDs_serve_nothing_until_a_monitor_exposes_them(osds));

    /// <summary>The third OSD runs on, and knows no more than the copies.</summary>
    [Fact]
    public void Two_copies_wait_although_a_peer_that_was_cut_off_agrees()
    {
        using ForkBench bench = new(osds: 3);
        OsdNode[] restored = [bench.Leader, bench.Followers[0]];
        bench.World.Network.Isolate(bench.Followers[1].Host);
        bench.World.RunFor(Second);
        List<byte[]?[]> copies = [.. restored.Select(osd => osd.Host.Disks[0].Copy())];
        bench.Write(Kept);
        bench.Mons[0].Host.Kill();
        foreach (OsdNode osd in restored) { osd.Host.CutPower(); }
        foreach ((OsdNode osd, byte[]?[] copy) in restored.Zip(copies))
        {
            osd.Host.Disks[0].PutBack(copy);
            osd.WasRestored = true;
            osd.Start();
        }
        bench.World.Network.HealAll();
        RequireWaiting(bench, restored);
    }

    [Fact]
    public void Sound_OSDs_that_have_all_restarted_go_on_when_a_monitor_is_back()
    {
        using ForkBench bench = new(osds: 3);
        bench.Mons[0].Host.Kill();
        foreach (OsdNode osd in bench.Osds) { osd.Host.Kill(); }
        foreach (OsdNode osd in bench.Osds) { osd.Start(); }
        RequireWaiting(bench, bench.Osds);
        bench.Mons[0].Start();
        bench.RequireAllWritten();
    }

    [Fact]
    public void OSDs_that_restart_in_turn_need_no_monitor()
    {
        using ForkBench bench = new(osds: 3);
        bench.Mons[0].Host.Kill();
        foreach (OsdNode osd in bench.Osds)
        {
            osd.Host.CutPower();
            osd.Start();
            bench.Until("the replica takes part", () => On(osd, 0)?.Group!.TakesPart is true);
            bench.Write(Kept);
        }
        bench.RequireAllWritten();
    }

    /// <summary>The link is open before the peers are confirmed, so the news needs a frame of its own.</summary>
    [Fact]
    public void An_OSD_without_monitors_takes_part_once_they_have_confirmed_its_peers()
    {
        using ForkBench bench = new(osds: 3);
        OsdNode cutOff = bench.Followers[0];
        bench.Mons[0].Host.Kill();
        foreach (OsdNode osd in bench.Osds) { osd.Host.Kill(); }
        foreach (OsdNode osd in bench.Osds) { osd.Start(); }
        RequireWaiting(bench, bench.Osds);
        bench.World.Network.CutBoth(cutOff.Host, bench.Mons[0].Host);
        bench.Mons[0].Start();
        bench.Until("the replica takes part", () => On(cutOff, 0)!.Group!.TakesPart);
    }

    [Fact]
    public void A_start_waits_for_an_absent_peer_until_a_monitor_is_back()
    {
        using ForkBench bench = new(osds: 3);
        bench.Mons[0].Host.Kill();
        foreach (OsdNode osd in bench.Followers) { osd.Host.Kill(); }
        bench.Followers[0].Start();
        bench.World.RunFor(20 * Second);
        Assert.DoesNotContain(bench.Osds, osd => On(osd, 0) is { IsServing: true });
        bench.Mons[0].Start();
        bench.RequireAllWritten();
    }

    [Fact]
    [KnownFault]
    public void A_sound_replica_waits_for_disputed_peers_until_a_monitor_is_back()
    {
        using ForkBench bench = new(osds: 3);
        WriteAndPutBack(bench, [.. bench.Followers, bench.Mons[0]]);
        bench.World.RunFor(8 * Second);
        bench.Mons[0].Host.Kill();
        bench.Leader.Start();
        bench.World.RunFor(20 * Second);
        Assert.All(bench.Followers, osd => Assert.True(OnePg.ShardOf(osd).Copies.HasDispute));
        Assert.False(On(bench.Leader, 0)!.Group!.TakesPart);
        bench.Mons[0].Start();
        new RestoreOperator(bench).AwaitCode("PG_DIVERGED");
    }

    private static void RequireWaiting(ForkBench bench, IReadOnlyList<OsdNode> osds)
    {
        bool TakesPart() => osds.Any(osd => On(osd, 0)?.Group!.TakesPart is true);
        Assert.False(bench.World.RunUntil(TakesPart, 20 * Second), Unconfirmed);
    }

    /// <summary>Ends all nodes after a write, and starts some of them on copies from before it.</summary>
    private static void WriteAndPutBack(ForkBench bench, List<ISimNode> restored)
    {
        bench.World.RunFor(Second);
        List<byte[]?[]> copies = restored.ConvertAll(node => node.Host.Disks[0].Copy());
        bench.Write(Kept);
        bench.World.RunFor(12 * Second); // the witnesses store it
        bench.Admin.Stop();
        foreach (ISimNode node in (ISimNode[])[.. bench.Osds, bench.Mons[0]]) { node.Host.CutPower(); }
        foreach ((ISimNode node, byte[]?[] copy) in restored.Zip(copies))
        {
            node.Host.Disks[0].PutBack(copy);
            if (node is OsdNode osd) { osd.WasRestored = true; }
            node.Start();
        }
    }
}
