using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Restores;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Pairs;

/// <summary>One OSD goes on alone, and dies. The monitor goes back to before that, and recovers its map from the OSD
/// that was left behind. That one must wait, and failovers must work again when both are back.</summary>
internal sealed class ForgottenPermitScenario(SimWorld world) : FailoverScenario(world, mons: 1)
{
    protected override void MakeTrouble()
    {
        (MonNode mon, OsdNode keeper, OsdNode behind) = (Mons[0], Osds[0], Osds[1]);
        AwaitBoth();
        mon.Host.CutPower();
        byte[]?[] copy = mon.Host.Disks[0].Copy();
        mon.Start();
        World.RunFor(12 * Units.NanosPerSecond);
        behind.Host.CutPower();
        AwaitAlone(osd => osd == keeper);
        keeper.Host.CutPower();
        mon.Host.CutPower();
        mon.Host.Disks[0].PutBack(copy);
        mon.Start();
        behind.Start();
        Await("the old store to be noticed", () => mon.Server is { IsLeader: true, IsStoreOld: true },
            30 * Units.NanosPerSecond, State);
        AdminNode admin = new(this, "rescuer");
        admin.Start();
        _ = MonRecovery.AcceptingGap(admin);
        admin.Stop();
        World.RunFor(6 * Units.NanosPerSecond);
        keeper.Start();
        AwaitBoth();
        keeper.Host.CutPower();
        AwaitAlone(osd => osd == behind);
        keeper.Start();
        AwaitBoth();
    }
}
