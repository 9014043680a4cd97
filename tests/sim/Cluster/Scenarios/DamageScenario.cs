using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>The cluster scenario, and the medium of one OSD rots, drops writes, puts them elsewhere and becomes
/// unreadable in places. What is promised: never wrong data, and no error, since the other replicas are good. A
/// replica whose log lost what it had acknowledged says so and stays out until it is supplied again; and
/// everything acknowledged is on the other replicas: when the damaged OSD is taken away for good, all of it can
/// be read without a single error.</summary>
internal class DamageScenario : ClusterScenario
{
    private readonly MediumDamage _damage;
    private bool _retired;

    public DamageScenario(SimWorld world) : this(world, draw => draw, aimsAtPlaces: false) { }

    protected DamageScenario(SimWorld world, Func<ClusterDraw, ClusterDraw> shape, bool aimsAtPlaces)
        : base(world, draw => shape(Shape(draw))) =>
        _damage = new MediumDamage(this, Osds[world.Prng.Below(Osds.Count)]) { AimsAtPlaces = aimsAtPlaces };

    protected OsdNode Victim => _damage.Victim;

    public override long ScrubIntervalNanos => 3 * Units.NanosPerSecond;

    /// <summary>What a lost place page has named is free only after a restart.</summary>
    public override bool LosesRoom => true;

    protected override bool KeepsItsWord => false;

    public override bool IsRetired(OsdNode osd) => _retired && osd == Victim;

    public override string Describe() => $"{base.Describe()}; {_damage.Count} damages to {Victim.Host.Name}";

    private static ClusterDraw Shape(ClusterDraw draw) => draw.WithSmallEntries() with
    {
        Replicas = 3,
        EmptyOneOsd = false,
        LossyFrames = false,
        Depth = Math.Min(draw.Depth, 4),
        TroubleNanos = Math.Min(draw.TroubleNanos, 10 * Units.NanosPerSecond),
    };

    protected override void MakeTrouble()
    {
        _damage.Schedule();
        WatchScrubs(() => _retired);
        base.MakeTrouble();
    }

    protected override void Settle()
    {
        EndWork();
        ReadAllBack();
        RequireTrueReports();
        RequireRepair(Victim);
        AwaitEqualReplicas();
        OnRepaired();
        _retired = true;
        if (Victim.Host.IsRunning) { Victim.Host.Kill(); }
        Victim.IsDamaged = true; // also when nothing was found to damage: it is left out
        ReadAllBack();
        AwaitEqualReplicas();
    }

    /// <summary>Called when all replicas are equal again, and no client works.</summary>
    protected virtual void OnRepaired() { }

    /// <summary>A replica says that it lost records as long as it takes no part, and no longer.</summary>
    private void RequireTrueReports()
    {
        Require(Victim.IsStarted, $"the damaged OSD does not start: {Victim.Describe()}");
        foreach (OsdShard shard in Victim.Server!.Shards)
        {
            foreach (PgReplica pg in shard.Pgs)
            {
                Require(!pg.Group!.IsCorrupted || pg.Group.IsRecovering,
                    $"pg {pg.Id} was supplied again and still reports that it is lost");
                if (pg.Group is { IsRecovering: false } && _damage.IsLogDamaged(shard.Index))
                {
                    Reached.Mark("sim: replica with a damaged log supplied again");
                }
            }
        }
    }
}
