using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Forks;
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
        _ = Salvage(pg);
        ImageId image = OneClient.Image.Id;
        foreach (OsdShard one in pg.Osds.Select(OnePg.ShardOf))
        {
            Assert.True(one.Objects.IsLost(OneShard.Pg, new ObjectId(image, (1 << 24) - 1), 1023));
        }
        OsdNode leader = pg.Osds.Single(osd => OnePg.GroupOn(osd).IsLeader);
        OneClient reader = new(OnePg.ShardOf(leader)) { Generation = 0 };
        pg.Do(leader, one => reader.Read(one, tag: 1, blocks: 1));
        pg.Do(leader, one => reader.Read(one, tag: 2, blocks: 1, DataFlags.Inherits)); // as for a clone
        pg.Until("the reads are answered", () => reader.Answers.Count == 2);
        Assert.Equal([DataStatus.Io, DataStatus.Io], reader.Answers.Values);
        pg.Scrub();
    }

    /// <summary>Of every three objects, one is trimmed, one is written, and one stays lost.</summary>
    [Fact]
    public void Ranges_outlast_a_transfer_of_changes_and_a_split()
    {
        const uint Objects = 24;
        using OnePg pg = new(3);
        Assert.Equal(DataStatus.Ok, pg.Ask(tag: 2, shard => pg.Client.Write(shard, sequence: 1, Units.BlockBytes)));
        AdminNode admin = Salvage(pg);
        OsdNode leader = pg.Osds.Single(osd => OnePg.GroupOn(osd).IsLeader), late = pg.Osds.First(osd => osd != leader);
        pg.Do(late, shard =>
        {
            while (shard.Recovery.TryBeginIn(isUrgent: true)) { } // the leader notes changes from its first attempt on
            shard.Host.OnEntryLost(OneShard.Pg, 1);
        });
        pg.World.RunFor(2 * Units.NanosPerSecond);
        ulong fenced = OnePg.ShardOf(leader).Pgs[0].Sessions.Find(OneClient.Image.Id)!.OwnerGeneration;
        OneClient client = new(OnePg.ShardOf(leader)) { Generation = fenced + 1 };
        Ask(client.Open);
        for (uint index = 0; index < Objects; index++)
        {
            client.ObjectIndex = index;
            if (index % 3 == 0) { Ask(shard => client.DiscardObject(shard, index + 1)); }
            if (index % 3 == 1) { Ask(shard => client.Write(shard, index + 1, Units.BlockBytes)); }
        }
        pg.Do(late, shard =>
        {
            while (shard.Recovery.In > 0) { shard.Recovery.EndIn(); }
        });
        Check(pgs: 1);
        _ = admin.Command("pool set", new ControlRequest { PoolSet = new() { Name = "vol", Pgs = 2 } });
        Check(pgs: 2);
        foreach (OsdNode osd in pg.Osds)
        {
            osd.Host.CutPower();
            osd.Start();
        }
        Check(pgs: 2);

        void Ask(Action<OsdShard> send)
        {
            client.Answers.Clear();
            pg.Do(leader, send);
            pg.Until("the request is answered", () => client.Answers.Count > 0);
            Assert.Equal([DataStatus.Ok], client.Answers.Values);
        }

        void Check(int pgs)
        {
            pg.Until("all replicas are whole", () => pg.Osds.All(osd => osd.IsStarted && OnePg.ShardOf(osd).Pgs
                .Count(one => one.IsWhole && one.Group!.Applied == one.Group.LastIndex) == pgs));
            foreach (OsdShard shard in pg.Osds.Select(OnePg.ShardOf))
            {
                for (uint index = 0; index < Objects; index++)
                {
                    ObjectId obj = new(OneClient.Image.Id, index);
                    PgId id = shard.Pgs.Single(one => one.Range.Covers(obj)).Id;
                    Assert.True((shard.Objects.IsLost(id, obj, 0), shard.Objects.IsLost(id, obj, 1023))
                        == (index % 3 == 2, index % 3 != 0), $"object {index} has wrong marks in pg {id} of {pgs}");
                }
            }
        }
    }

    [Fact]
    public void A_transfer_that_leaves_marks_out_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.LostRangeSentAsChanges, "wrong marks", Ranges_outlast_a_transfer_of_changes_and_a_split);

    /// <summary>The call stands for a store of the PG's state that a full log has put off.</summary>
    [Fact]
    public void Only_a_whole_replica_forgets_a_trimmed_object()
    {
        using ForkBench bench = new(osds: 3);
        bench.TurnLogsOver();
        bench.Write(ForkBench.Kept);
        bench.World.RunFor(Units.NanosPerSecond);
        ObjectId obj = ForkBench.ObjectOf(ForkBench.Given);
        foreach (OsdNode osd in bench.Followers)
        {
            (OsdShard shard, PgReplica pg) = (OnePg.ShardOf(osd), ForkBench.On(osd, 0)!);
            bool needsState = osd == bench.Followers[1];
            bool? isKept = null;
            osd.Host.Process!.Seats[0].Do(() =>
            {
                shard.Objects.ApplyDiscard(
                    new ObjectChange(pg.Id, obj, pg.Group!.BaseIndex.Value, 0, pg.BlocksPerObject));
                if (needsState) { pg.Group.OnLogLost(); }
                pg.OnReleaseWanted(pg.Group.Applied);
                isKept = shard.Objects.VersionOf(pg.Id, obj) > 0;
            });
            bench.Until("the loop turns", () => isKept is not null);
            Assert.Equal(needsState, isKept);
        }
    }

    /// <summary>Gives the image 64 TiB, damages all replicas, and lets the PG go on from one.</summary>
    private static AdminNode Salvage(OnePg pg)
    {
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
        return admin;
    }

    private static List<uint?> Run(ulong seed, bool isHuge)
    {
        using SalvageWorld world = new(seed, isHuge);
        Prng prng = new(seed);
        world.Work(3);
        world.World.Do(shard => shard.Host.OnEntryLost(OneShard.Pg, 1));
        world.Recover(crashes: 0);
        Assert.Equal(isHuge, !world.World.Shard!.Objects.LostRanges.IsEmpty);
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
