using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>The cluster scenario on devices with the older format. Under load one OSD after the other gets
/// <c>osd.write_once = all</c> at run time. Many crash while their superblocks are written, or soon after. As in a real
/// cluster, an OSD starts without the setting and gets it again a little later. The cluster also begins with
/// plain CRCs, and its level rises at some moment.</summary>
internal sealed class SwitchScenario : ClusterScenario
{
    /// <summary>Interval of looks at a superblock; about as long as a write.</summary>
    private const long LookNanos = 100 * Units.NanosPerMicro;

    private readonly BriefCrashes _crashes;

    public SwitchScenario(SimWorld world) : base(world, Shape)
    {
        _crashes = new BriefCrashes(this);
        foreach (OsdNode osd in Osds) { osd.WriteOnce = WriteOnceMode.None; }
    }

    public override bool BeginsWithSums => false;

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
        foreach (OsdNode osd in Osds)
        {
            Require(!osd.WritesOnce, $"{osd.Host.Name} has switched without the setting");
            osd.WriteOnce = WriteOnceMode.New;
            World.Schedule(World.Prng.Between(1, Draw.TroubleNanos * 2 / 3), () => Tell(osd));
        }
        World.Schedule(World.Prng.Between(1, Draw.TroubleNanos * 2 / 3), () => IsUpgraded = true);
        _crashes.Begin();
        base.MakeTrouble();
        _crashes.End();
        Await("every OSD writes once", () => Osds.All(osd => osd.WritesOnce), 30 * Units.NanosPerSecond, State);
        Await("every shard keeps sums", () => Shards().TrueForAll(shard => shard.Format.KeepsSums),
            30 * Units.NanosPerSecond, State);
    }

    /// <summary>Gives the OSD the setting again and again, as the monitors do.</summary>
    private void Tell(OsdNode osd)
    {
        World.Schedule(World.Prng.Between(300, 900) * Units.NanosPerMilli, () => Tell(osd));
        if (!osd.IsStarted || osd.WritesOnce) { return; }
        osd.Server!.Tune(new OsdConfig { WriteOnce = WriteOnceMode.All });
        if (World.Prng.Below(3) > 0) { CrashAtSwitch(osd, osd.Host.Process!); }
    }

    /// <summary>Waits until the first pair of a superblock has the new format. The crash comes before the second pair
    /// has it, or during the first writes afterwards.</summary>
    private void CrashAtSwitch(OsdNode osd, SimProcess process)
    {
        if (osd.Host.Process != process || !osd.IsStarted) { return; }
        OsdShard shard = osd.Server!.Shards[0];
        if (!shard.Layout.WritesOnce)
        {
            World.Schedule(LookNanos, () => CrashAtSwitch(osd, process));
            return;
        }
        long nanos = World.Prng.Below(2) == 0 ? 1 : World.Prng.Between(1, 20 * Units.NanosPerMilli);
        World.Schedule(nanos, () =>
        {
            if (osd.Host.Process != process) { return; }
            bool isHalfDone = !shard.Objects.WritesOnce;
            _crashes.Strike(osd);
            if (isHalfDone && !osd.Host.IsRunning) { Reached.Mark("sim: crash within the switch of a format"); }
        });
    }
}
