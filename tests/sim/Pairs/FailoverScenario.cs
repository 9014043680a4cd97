using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Growth;
using Fastblock.Tests.Sim.Restores;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Pairs;

/// <summary>Two hosts and a tie-breaker have one failure at a time. It lasts until clients have gone on, and no request
/// may wait for longer than the manual says. Then both replicas must vote again.</summary>
internal class FailoverScenario(SimWorld world, int mons = 3, int osds = 2)
    : ClusterScenario(world, draw => Shape(draw) with { Mons = mons, Osds = osds })
{
    private long _longestNanos;
    private string _story = "";

    protected enum Failure { Stop, Kill, PowerCut, WithMonitor, Isolation, OneWay, Link, Hang, Emptied, OldCopy }

    protected ClusterMap? Map => LeadingMon?.Server!.Store.Map;

    private MonNode? LeadingMon => Mons.FirstOrDefault(mon => mon.Server is { IsLeader: true });

    public override void OnIoEnded(long nanos) => _longestNanos = Math.Max(_longestNanos, nanos);

    public override string Describe() => $"{base.Describe()};{_story}";

    protected override void MakeTrouble()
    {
        Failure[] all = Enum.GetValues<Failure>();
        for (int round = 0; round < 3; round++)
        {
            AwaitBoth();
            Survive(all[World.Prng.Below(all.Length)], Osds[World.Prng.Below(2)]);
        }
        AwaitBoth();
    }

    protected void AwaitBoth()
    {
        Await("two voters in each PG", () => Map is { } map && map.Osds.TrueForAll(osd => osd.Up)
            && map.Pgs.All(pg => pg is { IsSettled: true, Permit: not null, Keeper: null }),
            60 * Units.NanosPerSecond, State);
        World.RunFor(World.Prng.Between(1000, 3000) * Units.NanosPerMilli);
    }

    protected void AwaitAlone(Func<OsdNode, bool> mayKeep)
    {
        Await("one OSD to serve all PGs", () => Osds.Any(osd => mayKeep(osd)
            && RestoreOperator.ReplicasOf(osd).All(pg => pg.IsServing && pg.Group!.Members.Voters.Length == 1)),
            30 * Units.NanosPerSecond, State);
        Work();
    }

    private static ClusterDraw Shape(ClusterDraw draw) => SplitScenarios.WithManyObjects(draw) with
    {
        PgCount = draw.PgCount,
        TakeOverPerMillion = 0,
        KillClients = false,
        MaxSectors = 24,
        OperationsPerSecond = 40,
        OutAfterNanos = draw.Lease ? 3 * Units.NanosPerSecond : 0,
    };

    private static int LongestMillis(Failure failure) => failure switch
    {
        Failure.Stop => 500,
        Failure.WithMonitor => 4000,
        Failure.Hang => 10_000,
        _ => 2000,
    };

    private void Work()
    {
        long wanted = Operations + 60;
        Await("clients to go on", () => Operations >= wanted, 60 * Units.NanosPerSecond, State);
        World.RunFor(2 * Units.NanosPerSecond);
    }

    protected void Survive(Failure failure, OsdNode victim)
    {
        byte[]?[]? copy = failure is Failure.OldCopy ? victim.Disk.Copy() : null;
        if (copy is not null) { Work(); }
        _story += $" {failure} of {victim.Host.Name}";
        Note(victim.Host, $"{failure}");
        _longestNanos = 0;
        Strike(failure, victim, Osds.First(osd => osd != victim));
        // Only PGs that are written notice a hung disk.
        if (failure is Failure.Hang) { World.RunFor(12 * Units.NanosPerSecond); }
        else { AwaitAlone(osd => osd != victim || failure is Failure.OneWay or Failure.Link); }
        victim.Disk.Faults = new DiskFaults();
        World.Network.HealAll();
        if (failure is Failure.Emptied) { victim.EmptyDevice(sameUuid: true); }
        if (copy is not null)
        {
            victim.Disk.PutBack(copy);
            victim.WasRestored = true;
        }
        if (!victim.Host.IsRunning) { victim.Start(); }
        foreach (MonNode mon in Mons.Where(mon => !mon.Host.IsRunning)) { mon.Start(); }
        World.RunFor(Units.NanosPerSecond);
        long millis = _longestNanos / Units.NanosPerMilli;
        long limit = LongestMillis(failure) + (Splitter is null ? 0 : 2000); // a new child needs a second permit
        Require(millis <= limit, $"{failure}: a request has waited for {millis} ms");
    }

    private void Strike(Failure failure, OsdNode victim, OsdNode other)
    {
        switch (failure)
        {
            case Failure.Stop: Stop(victim); break;
            case Failure.Kill: victim.Host.Kill(); break;
            case Failure.Isolation: World.Network.Isolate(victim.Host); break;
            case Failure.OneWay: World.Network.Cut(victim.Host, other.Host); break;
            case Failure.Link: World.Network.CutBoth(victim.Host, other.Host); break;
            case Failure.Hang: victim.Disk.Faults = new DiskFaults { IsHung = true }; break;
            default: victim.Host.CutPower(); break;
        }
        if (failure is Failure.WithMonitor) { LeadingMon!.Host.CutPower(); }
    }

    private void Stop(OsdNode osd)
    {
        bool hasStopped = false;
        osd.Host.Process!.Seats[0].Do(() => StopAsync().Start());
        Await("a clean stop", () => hasStopped, 5 * Units.NanosPerSecond, State);
        osd.Host.Kill();

        async ReactorTask StopAsync()
        {
            await osd.Server!.StopAsync();
            hasStopped = true;
        }
    }
}
