using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Disk;
using Xunit;

namespace Fastblock.Tests.Sim.Growth;

/// <summary>What the split of a large PG asks of its device.</summary>
public sealed class SplitCostTests
{
    [Fact]
    public void A_pg_splits_without_reading_or_writing_a_block_at_home()
    {
        const int Objects = 16_384;
        using OneShard world = new(1, (64 + (Objects / 10)) * Units.MiB);
        _ = new OneClient(world);
        bool isFilled = false;
        world.Do(shard => FillAsync(shard).Forget());
        world.Require(() => isFilled, "the objects are at home");

        List<long> offsets = [];
        world.Disk.OnRequest = offsets.Add;
        PgInfo child = new()
        {
            Id = new PgId(OneShard.Pg.Pool, 1),
            Members = [world.Self],
            Incarnation = 9,
            State = PgState.Forking,
            Depth = 1,
        };
        world.Do(shard =>
        {
            OneShard.Put(shard, MapKeys.Pg(child.Id), child.ToBytes(), 9);
            shard.OnMapChanged();
        });
        world.Require(() => world.Shard!.TryGetPg(child.Id, out PgReplica? pg) && pg.IsServing, "the child serves");
        world.Sim.RunFor(Units.NanosPerSecond);
        Assert.InRange(offsets.Count, 1, 200);
        Assert.InRange(offsets.Max(), 0, world.PartOffset + world.Shard!.Layout.DataOffset - 1);

        List<ImageUsage> usage = [];
        world.Shard.Objects.GetUsage(child.Id, usage);
        Assert.InRange(usage.Single().Objects, Objects * 45 / 100, Objects * 55 / 100);
        world.CutPower();
        Assert.Contains(("objects", $"{Objects}"),
            SimFsck.RequireClean(world.Disk).Single(row => row.Kind == "objects").Fields);

        // Clients would take too long. The last block of the log has zeros, and serves as every payload.
        async ReactorTask FillAsync(OsdShard shard)
        {
            LogLocation zeros = new(shard.Layout.DataOffset - Units.BlockBytes);
            for (uint index = 0; index < Objects; index++)
            {
                ObjectId obj = new(new ImageId(2), index);
                shard.Objects.ApplyWrite(new ObjectChange(OneShard.Pg, obj, 1, 0, 1),
                    zeros, [shard.Objects.ZeroBlockCrc]);
            }
            isFilled = await shard.Mover.MoveHomeInTurnAsync(OneShard.Pg) is Errno.None;
        }
    }
}
