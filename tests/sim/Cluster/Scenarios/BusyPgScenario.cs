using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>A replica comes back that has been away for longer than the log reaches, over a slow
/// network, and small writes go on all over the PG: the log cannot wait until all of it has been
/// copied. It must get in sync even so. In even seeds, clients write faster than it can be copied to.</summary>
internal sealed class BusyPgScenario(SimWorld world) : ClusterScenario(world, Shape)
{
    private const long OneWayNanos = 15 * Units.NanosPerMilli;

    private bool _isFilling = true;
    private long _operations;
    private long _sinceNanos;

    private int WritesPerSecond => World.Seed % 2 == 0 ? 400 : 60;

    /// <summary>Large ones, until there is something to copy.</summary>
    public override int LargeOneIn => _isFilling ? 1 : int.MaxValue;

    public override bool IsQuiet =>
        !_isFilling && Operations - _operations > (World.Now - _sinceNanos) / (Units.NanosPerSecond / WritesPerSecond);

    private static ClusterDraw Shape(ClusterDraw draw) => draw with
    {
        Mons = 1,
        Osds = 3,
        Replicas = 3,
        Shards = 1,
        PgCount = 1,
        Images = 1,
        ObjectBytes = 4u << 20,
        ImageBytes = 48 * Units.MiB,
        LogBytes = 4 * Units.MiB,
        MaxOps = 256,
        Depth = 8,
        PauseMillis = 2,
        MaxSectors = 64,
        ReadPercent = 3,
        ZeroPercent = 2,
        TakeOverPerMillion = 0,
        KillClients = false,
        EmptyOneOsd = false,
        LossyFrames = false,
    };

    /// <summary>Anywhere: every write takes a unit of its own.</summary>
    public override long HotSpot(ImageHistory image, int spot) => World.Prng.Between(0, image.SectorCount - 1);

    protected override void MakeTrouble()
    {
        World.RunFor(1500 * Units.NanosPerMilli);
        OsdNode victim = Osds[World.Prng.Below(Osds.Count)];
        victim.Host.Kill();
        World.RunFor(700 * Units.NanosPerMilli);
        (_isFilling, _operations, _sinceNanos) = (false, Operations, World.Now);
        foreach (OsdNode other in Osds.Where(osd => osd != victim))
        {
            World.Network.SlowDown(other.Host, victim.Host, OneWayNanos);
            World.Network.SlowDown(victim.Host, other.Host, OneWayNanos);
        }
        victim.Start();
        Await("the replica in sync while its PG is written to",
            () => victim.IsStarted && AppliedOf(victim) + 64 >= Osds.Max(AppliedOf),
            30 * Units.NanosPerSecond, () => $"it has {AppliedOf(victim)} of {Osds.Max(AppliedOf)}");
        World.Network.HealAll();
    }

    /// <summary>What is not complete counts for nothing.</summary>
    public static ulong AppliedOf(OsdNode osd) =>
        osd.Server?.Shards.Single().Pgs.SingleOrDefault() is PgReplica { Group: { IsRecovering: false } group }
            ? group.Applied.Value : 0;
}
