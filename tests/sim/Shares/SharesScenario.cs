using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Shares;

/// <summary>The trouble and the checks of `cluster`, while requests wait for their turn: one of three images has the
/// highest weight, and disks have queues.</summary>
internal sealed class SharesScenario(SimWorld world) : ClusterScenario(world, draw => (draw with
{
    Images = 3,
    Shards = 1,
    PgCount = Math.Min(draw.PgCount, 2),
    LogBytes = 8 * Units.MiB,
    MaxOps = 256,
    Depth = 8,
    MaxSectors = 128,
    LargeOneIn = 1,
    PauseMillis = 150,
    TroubleNanos = draw.TroubleNanos / 2,
}).WithSmallEntries())
{
    private bool _hasWaited;

    public static ControlRequest Weigh(string image, int weight) => new()
    {
        ImageLimit = new LimitRequest
        {
            Pool = PoolName,
            Image = image,
            Set = { new LimitRecord { Kind = LimitKind.Weight, Value = weight } },
        },
    };

    public override void OnIoEnded(long nanos)
    {
        foreach (OsdNode osd in Osds) { _hasWaited |= osd.IsStarted && OnePg.ShardOf(osd).Shares.Waiting > 0; }
    }

    protected override void BeginWork()
    {
        AdminNode admin = new(this, "operator");
        admin.Start();
        _ = admin.Command("image limit", Weigh(Images[0].Name, 100));
        admin.Stop();
        foreach (OsdNode osd in Osds) { osd.Disk.Faults.ServiceNanos = Units.NanosPerMilli / 2; }
        base.BeginWork();
        Await("a request to wait for its turn", () => _hasWaited, 60 * Units.NanosPerSecond);
    }
}
