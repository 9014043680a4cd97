using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: a shard reports what its sessions take, and a removal makes room in a crowded, idle log.</summary>
public sealed class RecordRoomTests
{
    [Fact]
    public void A_session_counts_from_its_opening_until_its_image_is_removed()
    {
        using OneShard world = new(81);
        _ = new OneClient(world);
        Assert.True(Reported(world) is { Sessions: 1, SessionBytes: RecordBudget.ClosedSessionBytes });
        world.Do(shard => shard.Host.FindGroup(OneShard.Pg)!.WantRelease(new(ulong.MaxValue)));
        Assert.Equal(RecordBudget.OpenSessionBytes - sizeof(ulong), Reported(world).SessionBytes); // it has no stamp
        for (byte i = 0; world.Shard!.Kv.LogBytes <= RecordBudget.WarnFrom(world.Shard.SharedLog.TotalBytes); i++)
        {
            KvBatch batch = new();
            Assert.True(batch.TryPut([(byte)'z', i], new byte[30_000]));
            world.Do(shard => Assert.Equal(Errno.None, shard.Kv.Commit(batch, null, out _)));
        }
        world.Do(shard => OneClient.PutImage(shard, OneClient.Image with { State = ImageState.Purging }, epoch: 9));
        ShardRecords left = Reported(world);
        Assert.Equal((0, 0, world.Shard.Kv.LogBytes), (left.Sessions, left.SessionBytes, left.RecordBytes));
    }

    private static ShardRecords Reported(OneShard world)
    {
        world.Sim.RunFor(4 * Units.NanosPerSecond);
        return world.Reports[^1].Records!;
    }
}
