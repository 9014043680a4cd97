using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Forks;
using Xunit;

namespace Fastblock.Tests.Sim.Room;

/// <summary>Goal: what the monitors say of the room agrees with what clients meet. Method: a pool with one replica
/// splits, or is full for a moment.</summary>
public sealed class RoomReportTests
{
    [Fact]
    public void A_split_does_not_count_the_bytes_of_a_child_twice()
    {
        using ForkBench bench = new(osds: 1);
        bench.World.RunFor(6 * Units.NanosPerSecond); // all PGs are reported
        long stored = Usage(bench).StoredBytes;
        Assert.True(stored > 0);
        foreach (uint pgs in (uint[])[2, 4, 8])
        {
            bench.Split(pgs);
            Assert.Equal(stored, Usage(bench).StoredBytes);
        }
    }

    [Fact]
    public void Health_tells_of_a_refusal_after_the_room_is_back()
    {
        using ForkBench bench = new(osds: 1);
        OsdShard shard = OnePg.ShardOf(bench.Leader);
        PgId other = new(new PoolId(2), 0);
        Assert.False(HasHealth(bench, "WRITES_REFUSED"));
        bench.Leader.Host.Process!.Seats[0].Do(() =>
        {
            for (uint index = 0; !shard.Objects.IsOverbooked; index++)
            {
                shard.Objects.Reserve(other, new ObjectId(new ImageId(9), index), 0, 1);
            }
        });
        bench.Until("the OSD is marked", () => shard.Map.Osds.Single().Full);
        Assert.Equal(DataStatus.NoSpace, bench.Answer(bench.Send(bench.Leader, 0, DataOp.Write, 0)));
        Assert.True(HasHealth(bench, "OSD_FULL"));

        bench.Leader.Host.Process!.Seats[0].Do(() => shard.Objects.ReleaseAll(other));
        bench.Until("the mark is gone", () => !shard.Map.Osds.Single().Full);
        Assert.False(HasHealth(bench, "OSD_FULL"));
        Assert.True(HasHealth(bench, "WRITES_REFUSED"));

        shard.RefusedForRoomAtNanos -= OsdHeartbeat.RefusalToldNanos;
        bench.World.RunFor(2 * Units.NanosPerSecond);
        Assert.False(HasHealth(bench, "WRITES_REFUSED"));
    }

    private static PoolUsage Usage(ForkBench bench) =>
        bench.Admin.Command("df", new ControlRequest { Df = new() }).DfResult.Pools.Single();

    private static bool HasHealth(ForkBench bench, string code) =>
        bench.Admin.Command("health", new ControlRequest { Health = new() }).HealthResult.Items
            .Any(item => item.Code == code);
}
