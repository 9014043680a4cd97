using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: an image of 64 TiB gets its marks on a log of 16 MiB, and they act like those of single objects.
/// Method: the same steps run with both kinds of marks, and all reads must agree.</summary>
public sealed class LostRangeTests
{
    private const int Seeds = 8;

    [Fact]
    public void Ranges_read_like_single_marks_through_trims_cuts_snapshots_and_crashes()
    {
        for (ulong seed = 1; seed <= Seeds; seed++)
        {
            Assert.True(Run(seed, isHuge: false).SequenceEqual(Run(seed, isHuge: true)), $"seed {seed}: reads differ");
        }
    }

    [Theory]
    [InlineData((int)SabotageKind.ChangeEndsLostRange)]
    [InlineData((int)SabotageKind.TrimLeavesLostRange)]
    public void A_range_that_ends_wrongly_is_noticed(int kind) => Defect.MustBeNoticed((SabotageKind)kind,
        "reads differ", Ranges_read_like_single_marks_through_trims_cuts_snapshots_and_crashes);

    [Fact]
    public void New_replicas_get_the_ranges_and_scrubs_agree()
    {
        using OnePg pg = new(3);
        AdminNode admin = new(pg);
        admin.Start();
        ImageId image = OneClient.Image.Id;
        OsdShard shard = OnePg.ShardOf(pg.Leader);
        Assert.True(shard.Map.TryGetImage(image, out ImageInfo? info));
        _ = admin.Command("image resize", new ControlRequest
        {
            ImageResize = new() { Pool = "vol", Name = info.Name, SizeBytes = ClusterLimits.MaxImageBytes },
        });
        ControlRequest acquire = new()
        {
            ImageAcquire = new() { Image = image.Value, Instance = UuidBytes.ToBytes(pg.ClusterUuid), TakeOver = true },
        };
        _ = admin.Command("image acquire", acquire);
        foreach (OsdNode osd in pg.Osds)
        {
            osd.IsDamaged = true;
            pg.Do(osd, one => one.Host.OnEntryLost(OneShard.Pg, 1));
        }
        pg.World.RunFor(5 * Units.NanosPerSecond);
        _ = admin.Command("pg recover", new ControlRequest
        {
            PgRecover = new() { Pg = OneShard.Pg.Value, From = pg.Leader.Id!.Value, Damaged = true },
        });
        pg.Until("all replicas are whole",
            () => pg.Osds.All(osd => OnePg.ShardOf(osd).Pgs.Any(one => one.IsWhole && !one.Group!.IsSuspended)));
        pg.World.RunFor(5 * Units.NanosPerSecond);
        foreach (OsdShard one in pg.Osds.Select(OnePg.ShardOf))
        {
            Assert.True(one.Objects.IsLost(OneShard.Pg, new ObjectId(image, (1 << 24) - 1), 1023));
            Assert.True(HasFeature(one));
        }
        OsdNode leader = pg.Osds.Single(osd => OnePg.GroupOn(osd).IsLeader);
        OneClient reader = new(OnePg.ShardOf(leader)) { Generation = 0 };
        pg.Do(leader, one => reader.Read(one, tag: 1, blocks: 1));
        pg.Until("the read is answered", () => reader.Answers.Count > 0);
        Assert.Equal(DataStatus.Io, reader.Answers[1]);
        pg.Scrub();
    }

    private static bool HasFeature(OsdShard shard) =>
        (shard.Layout.Superblock.RefuseFeatures & ShardSuperblock.LostRanges) != 0;

    private static List<uint?> Run(ulong seed, bool isHuge)
    {
        using SalvageWorld world = new(seed, WriteOnceMode.All, isHuge);
        Prng prng = new(seed);
        world.Work(3);
        world.World.Do(shard => shard.Host.OnEntryLost(OneShard.Pg, 1));
        world.Recover(crashes: 0);
        Assert.Equal(isHuge, HasFeature(world.World.Shard!));
        Assert.InRange(world.World.Shard!.Kv.LogBytes, 1, 4096);
        (List<uint?> reads, int snapshots) = ([], 0);
        for (int step = 0; step < 12; step++)
        {
            uint obj = (uint)prng.Below(SalvageWorld.Objects);
            switch (prng.Below(7))
            {
                case 0 or 1 when seed % 2 == 0:
                    world.TakeSnapshot();
                    snapshots++;
                    break;
                case 0 or 2: world.Change(PgOpKind.Discard, obj, 0, 1024); break;
                case 3: world.Cut(Math.Max(obj, 1)); break;
                case 4: world.Change(PgOpKind.Discard, obj, prng.Below(100), 20); break;
                default: world.Change(PgOpKind.Write, obj, prng.Below(100), 2); break;
            }
            if (prng.Below(6) == 0) { Turn(world); }
            if (prng.Below(5) == 0)
            {
                world.World.CutPower();
                world.Restart();
            }
            if (step % 4 != 3) { continue; }
            for (int id = 0; id <= snapshots; id++) { reads.AddRange(world.ReadAll(id).Values); }
        }
        world.CheckStore();
        return reads;
    }

    /// <summary>Writes until the log has dropped the earlier entries, and the store has forgotten trimmed objects.
    /// </summary>
    private static void Turn(SalvageWorld world)
    {
        for (int round = 0; round < 2; round++)
        {
            for (int i = 0; i < 10; i++) { world.Change(PgOpKind.Write, obj: 0, first: 512, blocks: 32); }
            world.World.Do(shard => shard.SharedLog.CleanOnce());
            world.World.Sim.RunFor(300 * Units.NanosPerMilli);
        }
    }
}
