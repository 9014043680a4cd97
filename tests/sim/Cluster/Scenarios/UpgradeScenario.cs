using System;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>The cluster scenario with the data of an older release. Blocks get plain CRCs until the cluster's level
/// rises, at some moment under load. Its scrub of those blocks then meets writes and many crashes. Every other OSD
/// lends no pages, so that crashes also leave blocks that were being overwritten in place.</summary>
internal sealed class UpgradeScenario : ClusterScenario
{
    private readonly BriefCrashes _crashes;

    public UpgradeScenario(SimWorld world) : base(world, Shape)
    {
        _crashes = new BriefCrashes(this);
        for (int i = 0; i < Osds.Count; i += 2) { Osds[i].LendsNoPages = true; }
    }

    public override bool BeginsUpgraded => false;

    public override long HotSpot(ImageHistory image, int spot) => World.Prng.Between(0, image.SectorCount - 1);

    private static ClusterDraw Shape(ClusterDraw draw) => draw with
    {
        Images = 1,
        ObjectBytes = 512u << 10,
        ImageBytes = 2 * Units.MiB,
        LogBytes = 2 * Units.MiB,
        MaxSectors = 48,
        UnitPercent = 4 * (draw.Depth % 4),
        ReadPercent = 30,
        EmptyOneOsd = false,
        Depth = 4 + draw.Depth,
        OperationsPerSecond = 200,
        TroubleNanos = Math.Min(draw.TroubleNanos, 6 * Units.NanosPerSecond),
    };

    protected override void MakeTrouble()
    {
        SabotageKind defect = Sabotage.InUse;
        Sabotage.Use(SabotageKind.PlainSums);
        World.Schedule(World.Prng.Between(1, Draw.TroubleNanos * 2 / 3), () =>
        {
            Sabotage.Use(defect);
            IsUpgraded = true;
        });
        _crashes.Begin();
        base.MakeTrouble();
        _crashes.End();
        Await("the upgrade ends", () => HasEndedUpgrade, 120 * Units.NanosPerSecond, State);
    }
}
